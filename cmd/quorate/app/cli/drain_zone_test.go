package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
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

func TestReleaseOfAZoneNamesAwayWorkersWithoutOne(t *testing.T) {
	var stderr strings.Builder
	target := holdTarget{group: workerGroup{zone: "dc1"}}
	names := target.selectAway(&globals{stderr: &stderr}, []api.Away{{Route: "w1", Zone: "dc1"}, {Route: "w2", Zone: "dc2"}, {Route: "w3"}}, nil)
	if fmt.Sprint(names) != "[w1]" || !strings.Contains(stderr.String(), "no known zone: w3.") {
		t.Errorf("selected %q, with the warning %q", names, &stderr)
	}
}

// statusOfLayout returns a status with one replica for each word, named from lb1. A word is a zone, or
// "-" for none, followed by L for the leader, V for another voter, and ! if the replica is unreachable.
func statusOfLayout(layout string) *api.Status {
	s := new(api.Status)
	for i, word := range strings.Fields(layout) {
		r := api.Replica{Name: fmt.Sprint("lb", i+1), Zone: strings.Trim(word, "-LV!"), Voter: strings.ContainsAny(word, "LV"), Reachable: !strings.Contains(word, "!")}
		if strings.Contains(word, "L") {
			r.Role = "leader"
		}
		if r.Voter {
			s.Cluster.Voters++
			s.Cluster.WantedVoters++
		}
		s.Replicas = append(s.Replicas, r)
	}
	return s
}

func TestAdviceOnStoppingAZone(t *testing.T) {
	const run = "would remain; Before you stop them, run:; "
	apply := func(voters int) string {
		return run + fmt.Sprintf(`echo "shared: {voters: %d}" > voters.yaml; quorate config apply voters.yaml; quorate status --wait 60s; `, voters)
	}
	transfer := func(name string) string { return "quorate replicas transfer " + name + "; quorate status --wait 60s" }
	restore := func(voters int) string {
		return fmt.Sprintf("When they are back, set shared.voters to %d again.", voters)
	}
	for layout, want := range map[string]string{
		"aL bV cV":         "",
		"aV a bL b cV":     "",
		"aV bL bV":         "",
		"bL bV! cV!":       "",
		"aL aV bV bV -V":   "",
		"aL aV bV":         "(lb1, lb2) would lose the quorum: 1 of 3 voters " + apply(1) + transfer("lb3") + "; " + restore(3),
		"aV aV bL":         apply(1) + transfer("lb3") + "; " + restore(3),
		"aL aV b bV":       apply(1) + transfer("lb4") + "; " + restore(3),
		"aV aV aV bV bL":   apply(1) + transfer("lb5") + "; " + restore(5),
		"aV aV aV bV bL -": apply(1) + transfer("lb5") + "; " + restore(5),
		"aL aV aV bV cV":   apply(3) + restore(5),
		"aL aV bV b b":     apply(5) + restore(3),
		"aL aV bV b -":     apply(5) + restore(3),
		"aL aV! bV b b":    apply(1) + transfer("lb3") + "; " + restore(3),
		"aL b! b":          run + transfer("lb3"),
		"aL aV aV! b b":    apply(1) + transfer("lb4") + "; " + restore(3),
		"aL aV bV b b c!":  apply(5) + restore(3),
		"aL aV aV bV -V":   apply(3) + restore(5),
		"aL aV bV b b!":    apply(1) + transfer("lb3") + "; " + restore(3),
		"aL aV bV c":       apply(1) + transfer("lb3") + "; " + restore(3),
		"aL b":             run + transfer("lb2"),
		"aL bV cV!":        "1 of 3 voters would remain. First bring back lb3",
		"aL aV aV":         "0 of 3 voters would remain. First start a replica in another zone",
	} {
		got, steps := adviseOnStoppingZone(statusOfLayout(layout), "a")
		for _, line := range steps {
			got += "; " + strings.TrimSpace(line)
		}
		if !strings.HasSuffix(got, want) || (want == "" && got != "") {
			t.Errorf("%s:\ngot  %s\nwant %s", layout, got, want)
		}
	}
}

// The advice relies on `status --wait` to return only when the new number of voters is in effect.
func TestStatusWaitsForTheDemotionOfSurplusVoters(t *testing.T) {
	s := statusOfLayout("aV aV bL")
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

// The status also knows about broken links, failing disks and voters without a zone.
func TestAdviceAgreesWithTheStatus(t *testing.T) {
	for outcome, layout := range map[string]string{api.QuorumLost: "aL bV cV", api.QuorumUnknown: "aL bV -V"} {
		s := statusOfLayout(layout)
		s.Zones = &api.Zones{List: []api.Zone{{Name: "a", Replicas: &api.ZoneReplicas{QuorumWithout: outcome}}}}
		if warning, _ := adviseOnStoppingZone(s, "a"); warning == "" {
			t.Errorf("%s: no warning, although the quorum without the zone is %s", layout, outcome)
		}
	}
}

func TestQuorumWarningNeedsAStatusWithALeader(t *testing.T) {
	led, workersOnly := statusOfLayout("aL b"), sampleStatus()
	led.Cluster.Leader = "lb1"
	workersOnly.Zones = &api.Zones{List: []api.Zone{{Name: "a"}}}
	for _, c := range []struct {
		status any
		want   string
	}{
		{503, "quorate: warning: cannot tell whether the replicas of a can be stopped: lb1: refused\n"},
		{statusOfLayout("aV b"), ""},
		{workersOnly, ""},
		{led, "... would lose the quorum...\nBefore you stop them, run:\n  quorate replicas transfer lb2\n  quorate status --wait 60s\n"},
	} {
		g, output := stubs{on(api.GetStatus, c.status)}.connect()
		g.warnAboutQuorum(t.Context(), "a")
		wantText(t, output, c.want)
	}
}

func TestGroupSelectsOnlyTheWorkersOfTheApplication(t *testing.T) {
	declared := func(value string) stub {
		return on(api.GetSettings, api.SharedKeys{Keys: []api.SharedKey{{Key: "shared.zones", Value: value}}})
	}
	dc1, member := declared("- name: dc1"), shopWorker("w1", "a.example")
	member.Zone = "dc1"
	member.Contexts[0].Hold = &api.Hold{Mode: "drain"}
	list := api.Workers{Workers: []api.Worker{member, {Route: "w2", Domain: "green"}, {Route: "w3", Zone: "dc1"}}}
	workers := on(api.ListWorkers, list)
	holds := on(api.GetStatus, api.Status{Workers: api.WorkerSums{Holds: []api.Intent{{Route: "w1", Context: "/shop"}, {Route: "w3", Context: "/api"}}}})
	runStubbed(t, []stubbedCommand{
		{"drain --zone dc1", stubs{declared("[")}, 1, "quorate: shared.zones: ...\n"},
		{"drain --zone dc1 --context /shop", stubs{dc1, on(api.ListWorkers, list, 503)}, 1, "quorate: lb1: refused\n"},
		{"release --zone dc1 --context /shop", stubs{dc1, workers}, 1, "quorate: lb1: refused\n"},
		{"release --zone dc1 --context b.example/shop", stubs{dc1, workers, holds}, 1, "quorate: no worker has \"b.example/shop\"...\n"},
		{"release --domain blue --context /shop", stubs{workers, holds}, 1, "quorate: --domain: no worker of /shop is in the domain \"blue\"; none has a domain\n"},
	})
}

func TestGroupIncludesAwayWorkersWithOtherHolds(t *testing.T) {
	var stderr strings.Builder
	g := &globals{stderr: &stderr}
	away := []api.Away{{Route: "w1", Context: "/api", Domain: "blue", Zone: "dc1"}, {Route: "w2"}}
	wantText(t, (&holdTarget{group: workerGroup{domain: "blue"}, Path: "/shop"}).selectAway(g, away, nil), "[w1]")
	wantText(t, (&holdTarget{group: workerGroup{zone: "dc1"}}).selectAway(g, away[:1], nil), "[w1]")
	wantText(t, &stderr, "")
}

func TestDrainOfASiteSkipsOnlyItsOwnHolds(t *testing.T) {
	workers := []api.Worker{shopWorker("own", "a.example"), shopWorker("other", "b.example"), shopWorker("shared", "a.example")}
	for _, w := range workers {
		w.Contexts[0].Hold = &api.Hold{Mode: "hold", AllWorkers: w.Route == "shared"}
	}
	g, _ := stubs{listing(workers...)}.connect()
	target := holdTarget{Path: "/shop", Alias: "a.example"}
	names, err := target.withoutHeldWorkers(t.Context(), g, []string{"own", "other", "shared"})
	if err != nil {
		t.Fatal(err)
	}
	wantText(t, names, "[other shared]")
}

func TestOnlyAZoneWarnsAboutWorkersWithoutOne(t *testing.T) {
	zones := on(api.GetSettings, api.SharedKeys{Keys: []api.SharedKey{{Key: "shared.zones", Value: "- name: dc1"}}})
	workers := listing(api.Worker{Route: "w1", Domain: "blue", Zone: "dc1"}, api.Worker{Route: "w2"})
	for group, want := range map[workerGroup]string{
		{domain: "blue"}: "",
		{zone: "dc1"}:    "quorate: warning: workers without a zone are not selected, and count for --keep: w2\n",
	} {
		g, output := stubs{zones, workers}.connect()
		names, err := (&holdTarget{group: group}).selectWorkers(t.Context(), g, nil, false)
		if err != nil {
			t.Fatal(err)
		}
		wantText(t, names, "[w1]")
		wantText(t, output, want)
	}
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
