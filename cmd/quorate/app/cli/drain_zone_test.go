package cli

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/clitest"
	"github.com/quorate/quorate/test/servertest"
)

func TestZoneSelectsItsWorkers(t *testing.T) {
	t.Parallel()
	// The mock workers are in dc1, because they listen on loopback.
	s := servertest.Start(t, "shared.zones[0].name=dc1", "shared.zones[0].networks=127.0.0.0/8", "shared.zones[1].name=dc2", "shared.zones[2].name=dc3",
		"replica.zone=dc1", "shared.applications[0].context=/shop", "shared.applications[0].slow_start=10m")
	stop := addWorkers(t, s, "/shop", "", "w1", "w2")
	addWorkers(t, s, "/api", "", "w3")
	runAgainst(s, "workers add w4 --zone dc2 --context /shop --url http://"+startBackend(t)).want(t, 0)
	runAgainst(s, "release --zone dc2 --wait").want(t, 0, "w4 released")
	const quorum = "stopping the replicas of dc1 (lb1) would lose the quorum"
	for _, c := range []struct {
		command string
		code    int
		output  string
		held    []string
	}{
		{"drain --zone dc9", 1, `--zone: "dc9" is not in shared.zones; known names: dc1, dc2, dc3`, nil},
		{"workers add w5 --zone dc9 --url http://127.0.0.1:1", 1, "zone: dc9: must be one of the names in shared.zones: dc1, dc2, dc3", nil},
		{"release --zone dc9", 1, `--zone: "dc9" is not in shared.zones`, nil},
		{"hold --zone dc3", 1, `--zone: no worker of the cluster is in the zone "dc3"; it has workers in dc1, dc2`, nil},
		{"drain --zone dc2 --context /api", 1, `no worker of /api is in the zone "dc2"; it has workers in dc1`, nil},
		{"drain --zone=", 2, "--zone must not be empty", nil},
		{"drain w1 --zone dc1", 2, "cannot be used with a WORKER", nil},
		{"drain --zone dc1 --domain blue", 2, "--domain cannot be used with --zone", nil},
		{"drain --zone dc1 --dry-run", 0, "New sessions would fail for /api", nil},
		{"drain --zone dc1 --dry-run", 0, quorum, nil},
		{"drain --zone dc1 --keep 1", 1, "/api", nil},
		{"drain --zone dc1 --context /shop --keep 2", 1, "/shop", nil},
		{"drain --zone dc1 --context /shop --keep 1 --idle 0s", 0, "/shop of w2 drained", []string{"w1/shop", "w2/shop"}},
		{"release --zone dc1 --context /shop --wait --timeout 30s", 0, "/shop of w2 released", nil},
		{"hold --zone dc2 --keep 2", 0, "w4 held", []string{"w4"}},
		{"drain --zone dc1 --no-wait", 0, quorum, []string{"w1", "w2", "w3", "w4"}},
	} {
		result := runAgainst(s, c.command).want(t, c.code, c.output)
		if strings.Contains(result.stderr, "quorum") && (strings.Contains(c.command, "dc2") || strings.Contains(c.command, "--context")) {
			t.Errorf("%s warns about the quorum:\n%s", c.command, result.stderr)
		}
		wantHolds(t, s, "w", c.held...)
	}

	stop["w2"]()
	runAgainst(s, "release --zone dc1").want(t, 0, "w1 released", "w2 released")
	wantHolds(t, s, "w", "w4")
	var list api.Workers
	runAgainst(s, "workers -o json").decode(t, &list)
	if w := list.Workers[0]; w.Route != "w1" || w.SlowStart["/shop"] == 0 {
		t.Errorf("%s has the slow start %v, want one for w1", w.Route, w.SlowStart)
	}
}

func TestReleaseOfAZonesApplicationIncludesWorkersThatHaveUndeployedIt(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t, "shared.zones[0].name=dc1", "shared.zones[0].networks=127.0.0.0/8")
	stop := addWorkers(t, s, "/shop", "", "w1", "w2")
	stopOther := addWorkers(t, s, "/api", "", "other1", "other2")
	runAgainst(s, "hold --zone dc1 --context /shop").want(t, 0)
	runAgainst(s, "hold other2").want(t, 0)
	stop["w1"]()
	stop["w2"]()
	stopOther["other2"]()
	addWorkers(t, s, "/api", "", "w1")
	wantHolds(t, s, "w", "w1/shop", "w2/shop")
	if result := runAgainst(s, "release --zone dc1 --context /shop").want(t, 0); strings.Contains(result.stdout, "other") {
		t.Errorf("selected a worker that never had /shop:\n%s", result.stdout)
	}
	wantHolds(t, s, "", "other2")
}

func TestMaintenanceOfAZoneRespectsEarlierHolds(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t, "shared.zones[0].name=dc1")
	for _, name := range []string{"w1", "w2"} {
		s.AddWorker(t, servertest.Worker{Name: name, Contexts: []string{"/shop", "/api"}, Zone: "dc1"})
	}
	s.AddWorker(t, servertest.Worker{Name: "nowhere", Contexts: []string{"/shop", "/api"}})
	runAgainst(s, "hold w1 --reason corrupt").want(t, 0)
	runAgainst(s, "hold w2 --context /shop").want(t, 0)
	runAgainst(s, "drain --zone dc1 --context /shop --no-wait").want(t, 0, "left as they are: w2.")
	runAgainst(s, "drain --zone dc1 --no-wait").want(t, 0, "left as they are: w1.", "count for --keep: nowhere")
	runAgainst(s, "workers w1").want(t, 0, "corrupt")
	runAgainst(s, "release --zone dc1").want(t, 0, "w2 released", "Still held or draining: /shop of w2.", "w1 stays out of service", "`quorate release w1 --addr "+s.Admin+"`")
	wantHolds(t, s, "w", "w1", "w1/shop", "w2/shop")
	runAgainst(s, "drain w2 --no-wait").want(t, 0)
	runAgainst(s, "hold --zone dc1").want(t, 0)
	runAgainst(s, "release --zone dc1 --wait").want(t, 1, "no worker was released", "`quorate release w1 w2 --addr "+s.Admin+"`")
	runAgainst(s, "release w1 w2").want(t, 0)
	runAgainst(s, "hold --zone dc1 --context /shop").want(t, 0)
	wantHolds(t, s, "w", "w1/shop", "w2/shop")
	runAgainst(s, "drain w2 --context /api --no-wait").want(t, 0)
	runAgainst(s, "release --zone dc1 --wait --timeout 30s").want(t, 0, "w1 released, and accepts", "w2 is released, but none")
}

// startBackend returns the address of a server that responds to every request with 200.
func startBackend(t *testing.T) string {
	s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func TestZoneIsUnknownWithoutZones(t *testing.T) {
	t.Parallel()
	runAgainst(servertest.Start(t), "drain --zone dc1").want(t, 1, `"dc1" is not in shared.zones; the cluster has no zones`)
}

// The advice relies on `status --wait` to return only when the new number of voters is in effect.
func TestStatusWaitsForTheDemotionOfSurplusVoters(t *testing.T) {
	s := clitest.StatusOfLayout("aV aV bL")
	s.Cluster.ID, s.Cluster.Leader, s.Cluster.FailureTolerance = "id", "lb3", 1
	for i := range s.Replicas {
		s.Replicas[i].Ready = true
	}
	for wanted, want := range map[int]string{3: "", 1: "the surplus voters to be demoted"} {
		s.Cluster.WantedVoters = wanted
		if got := pendingCondition(s); got != want {
			t.Errorf("3 of %d voters: waiting for %q, want %q", wanted, got, want)
		}
	}
}

func TestGroupSelectsOnlyTheWorkersOfTheApplication(t *testing.T) {
	declared := func(value string) clitest.Stub {
		return clitest.On(api.GetSettings, api.SharedKeys{Keys: []api.SharedKey{{Key: "shared.zones", Value: value}}})
	}
	dc1, member := declared("- name: dc1"), clitest.ShopWorker("w1", "a.example")
	member.Zone = "dc1"
	member.Contexts[0].Hold = &api.Hold{Mode: "drain"}
	list := api.Workers{Workers: []api.Worker{member, {Route: "w2", Domain: "green"}, {Route: "w3", Zone: "dc1"}}}
	workers := clitest.On(api.ListWorkers, list)
	holds := clitest.On(api.GetStatus, api.Status{Workers: api.WorkerSums{Holds: []api.Intent{{Route: "w1", Context: "/shop"}, {Route: "w3", Context: "/api"}}}})
	runStubbed(t, []stubbedCommand{
		{"drain --zone dc1", clitest.Stubs{declared("[")}, 1, "quorate: shared.zones: ...\n"},
		{"drain --zone dc1 --context /shop", clitest.Stubs{dc1, clitest.On(api.ListWorkers, list, 503)}, 1, "quorate: lb1: refused\n"},
		{"release --zone dc1 --context /shop", clitest.Stubs{dc1, workers}, 1, "quorate: lb1: refused\n"},
		{"release --zone dc1 --context b.example/shop", clitest.Stubs{dc1, workers, holds}, 1, "quorate: no worker has \"b.example/shop\"...\n"},
		{"release --domain blue --context /shop", clitest.Stubs{workers, holds}, 1, "quorate: --domain: no worker of /shop is in the domain \"blue\"; none has a domain\n"},
	})
}

func TestReleaseOfAZonesApplicationRespectsEarlierHolds(t *testing.T) {
	t.Parallel()
	s := servertest.Start(t, "shared.zones[0].name=dc1", "shared.zones[0].networks=127.0.0.0/8")
	addWorkers(t, s, "/shop", "", "w1", "w2", "w3")
	runAgainst(s, "hold w1 --context /shop --reason corrupt").want(t, 0)
	runAgainst(s, "drain w2 --no-wait").want(t, 0)
	runAgainst(s, "hold --zone dc1 --context /shop").want(t, 0)
	runAgainst(s, "release --zone dc1 --context /shop").want(t, 0, "w1 stays out of service", "/shop of w3 released", "`quorate release w1 --context /shop")
	wantHolds(t, s, "w", "w1/shop", "w2")
}
