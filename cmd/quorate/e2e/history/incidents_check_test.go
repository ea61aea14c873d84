//go:build check

package history

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/faultnet"
	"github.com/quorate/quorate/test/loadgen"
)

// Each test in this file stages an incident, and then explains it with only the support bundle.

// awaitObservation waits until each of the replicas has recorded an observation.
func awaitObservation(c *e2ekit.Cluster, op string, replicas ...int) {
	c.T.Helper()
	for _, i := range replicas {
		r := c.Replicas[i]
		e2ekit.WaitFor(c.T, e2ekit.Timeout, r.Name+" to record "+op, func() error {
			if !slices.ContainsFunc(recordedEvents(c.T, r.Dir, op), func(e api.Event) bool { return e.Replica == r.Name }) {
				return errors.New("it has not")
			}
			return nil
		})
	}
}

// recordedEvents returns the events with an operation that a data directory has.
func recordedEvents(t testing.TB, dir, op string) (list []api.Event) {
	t.Helper()
	for lines := json.NewDecoder(strings.NewReader(e2ekit.Run(t, "replay", "log", "--op", op, "-o", "json", "--dir", dir))); lines.More(); {
		var e api.Event
		if err := lines.Decode(&e); err != nil {
			t.Fatal(err)
		}
		if e.Op == op { // gaps pass every filter
			list = append(list, e)
		}
	}
	return list
}

// startObservedCluster starts three replicas, and waits until they record observations.
func startObservedCluster(t *testing.T, conf localcluster.Config) *e2ekit.Cluster {
	t.Helper()
	c := e2ekit.NewCluster(t, conf)
	c.StartAll()
	awaitObservation(c, "START", 0, 1, 2)
	return c
}

// awaitShopStatus waits until each replica has responded to ten requests for /shop with a status, and returns
// the number of requests that it has sent.
func awaitShopStatus(c *e2ekit.Cluster, want int) (sent int) {
	c.T.Helper()
	for _, r := range c.Replicas {
		count := 0
		e2ekit.WaitFor(c.T, e2ekit.Timeout, fmt.Sprint("status ", want, " from ", r.Name), func() error {
			for count < 10 {
				got, _, err := e2ekit.Get(r.Traffic, "/shop/", "")
				sent++
				if got != want {
					return fmt.Errorf("status %d, %v", got, err)
				}
				count++
			}
			return nil
		})
	}
	return sent
}

// A supportBundle is all that is left of a cluster.
type supportBundle struct {
	t    *testing.T
	file string
}

// collectBundle writes a support bundle, and kills the replicas.
func collectBundle(t *testing.T, c *e2ekit.Cluster) supportBundle {
	t.Helper()
	b := supportBundle{t, filepath.Join(t.TempDir(), "bundle.tar.gz")}
	_, out, errs := c.RunCLI(0, "doctor", "--config", c.Replicas[0].File, "--bundle", b.file) // its exit code reflects the incident
	if !strings.Contains(out+errs, b.file) {
		t.Fatal(out, errs)
	}
	for i := range c.Replicas {
		c.KillReplica(i)
	}
	return b
}

// wantReplay runs a subcommand of replay on the bundle, and checks that its output matches each pattern.
func (b supportBundle) wantReplay(command string, patterns ...string) {
	b.t.Helper()
	out := e2ekit.Run(b.t, slices.Concat([]string{"replay"}, strings.Fields(command), []string{"--dir", b.file})...)
	b.t.Logf("quorate replay %s\n%s", command, out)
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(out) {
			b.t.Errorf("replay %s does not match %s", command, pattern)
		}
	}
}

// under returns a pattern for a line of the list that follows a heading of the report.
func under(heading, line string) string { return heading + `\n(?: +(?:\d|since ).*\n)* +.*` + line }

func TestCheckBundleExplainsCrashedWorkers(t *testing.T) {
	t.Parallel()
	c := startObservedCluster(t, localcluster.Config{})
	workers := []*localcluster.Worker{c.StartWorker("w1", "/shop"), c.StartWorker("w2", "/shop")}
	served := awaitShopStatus(c, http.StatusOK)
	for _, w := range workers {
		w.Kill()
	}
	failed := awaitShopStatus(c, http.StatusServiceUnavailable)
	awaitObservation(c, "UNAVAILABLE", 0, 1, 2)
	c.StartWorker("w1", "/shop")
	awaitObservation(c, "AVAILABLE", 0, 1, 2)

	collectBundle(t, c).wantReplay("report", fmt.Sprintf("/shop: %d of %d requests failed", failed, served+failed),
		`: unavailable: .*unreachable.*seen by lb1, lb2, lb3`,
		under("Before the start:", "w1 became unreachable"), under("Before the start:", "w2 became unreachable"), under("Before the end:", "w1 "))
}

func TestCheckBundleExplainsFailingHealthPage(t *testing.T) {
	t.Parallel()
	c := startObservedCluster(t, localcluster.Config{})
	_, first := c.StartInDomain("app1")
	_, second := c.StartInDomain("app2")
	e2ekit.AwaitCLI(t, c, "config apply "+c.WriteShared("applications: [{context: /shop, health_check: {path: /shop/ready, interval: 200ms}}]"), 0)
	awaitShopStatus(c, http.StatusOK)
	first.Store(true)
	second.Store(true)
	awaitObservation(c, "FAILING", 0, 1, 2)
	awaitShopStatus(c, http.StatusInternalServerError)

	collectBundle(t, c).wantReplay("report", `/shop: 30 of 60 requests failed`, under("Before and in its first minute:", "app. /shop failed its health check: GET /shop/ready: status 500"))
}

func TestCheckBundleExplainsWrongRule(t *testing.T) {
	t.Parallel()
	c := startObservedCluster(t, localcluster.Config{})
	c.StartWorker("w1", "/shop")
	awaitShopStatus(c, http.StatusOK)
	e2ekit.AwaitCLI(t, c, "config apply --reason lockdown "+c.WriteShared("rules: [{path_prefix: /shop, allow_clients: [10.0.0.0/8]}]"), 0)
	for range 6 { // the history has no earlier minute to compare with, so most requests must be refused
		awaitShopStatus(c, http.StatusForbidden)
	}

	b := collectBundle(t, c)
	b.wantReplay("report", `/shop .* 180 refused`, `/shop: Refused 180 requests with 403 by shared\.rules\[0\]`,
		under("Before and in its first minute:", "rules.*lockdown"))
	b.wantReplay("why http://localhost/shop/", "403", "allow_clients")
}

func TestCheckBundleExplainsBadCanary(t *testing.T) {
	t.Parallel()
	c := startObservedCluster(t, localcluster.Config{})
	c.StartInDomain("blue1")
	e2ekit.AwaitCLI(t, c, "rollout start /shop --to green --steps 50,100 --min-requests 30 --no-wait", 0)
	_, broken := c.StartInDomain("green1")
	broken.Store(true)
	traffic, _ := c.Addresses()
	users := loadgen.Start(t, loadgen.Config{Targets: traffic, Clients: 20, Rate: 100, MayFail: true, Visit: loadgen.Get("/shop/")})
	c.WantOutput("rollout status /shop --wait", 1, "Rolled back by quorate")
	users.Stop()

	collectBundle(t, c).wantReplay("report", `/shop: [1-9]\d* of \d+ requests failed`, `rollout: started to green`,
		`rolled back at 50%; new version: [1-9]\d* of \d+ requests failed; old version: 0 of`)
}

func TestCheckBundleExplainsPartition(t *testing.T) {
	t.Parallel()
	if err := faultnet.BetweenReplicas(); err != nil {
		t.Skip(err)
	}
	network := faultnet.NewNetwork()
	t.Cleanup(network.Close)
	c := startObservedCluster(t, localcluster.Config{Network: network})
	old := c.StartWorker("w1", "/shop")
	awaitShopStatus(c, http.StatusOK)

	// The application moves to a worker of which lb3 cannot learn.
	network.Set(faultnet.CutOff("lb3"))
	awaitObservation(c, "LOST", 0, 1, 2)
	_, mcmp := c.Addresses()
	e2ekit.NewWorker(t, localcluster.WorkerConfig{Name: "w2", Contexts: []string{"/shop"}, Balancers: mcmp[:2]}).Register()
	for i := range 2 {
		e2ekit.WaitFor(t, e2ekit.Timeout, "w2 to register", func() error {
			if w := c.WorkerAt(i, "w2"); w == nil || w.Status != "up" {
				return fmt.Errorf("%+v", w)
			}
			return nil
		})
	}
	old.Kill()
	for range 10 {
		e2ekit.Get(c.Replicas[2].Traffic, "/shop/", "")
	}
	awaitObservation(c, "UNAVAILABLE", 2)
	network.Set(nil)
	awaitObservation(c, "AVAILABLE", 2)
	awaitObservation(c, "BACK", 0)

	collectBundle(t, c).wantReplay("report", `/shop: 10 of 40 requests failed`, `: unavailable: .*seen by lb3, but not by lb1, lb2`,
		under("Observations", "replica lb3 unreachable.*seen by lb1, lb2"), under("Observations", `no leader.*seen by .*lb3`))
}

func TestCheckBundleExplainsForgottenHold(t *testing.T) {
	t.Parallel()
	c := startObservedCluster(t, localcluster.Config{})
	c.StartWorker("w1", "/shop")
	last := c.StartWorker("w2", "/shop")
	c.WantOutput("hold w1 --reason kernel-update", 0)
	awaitShopStatus(c, http.StatusOK)
	from := time.Now().Truncate(time.Second).Add(time.Second)
	e2ekit.WaitFor(t, e2ekit.Timeout, "the start of the report's period", func() error {
		if time.Since(from) < time.Second {
			return errors.New("it is in the future")
		}
		return nil
	})
	last.Kill()
	awaitShopStatus(c, http.StatusServiceUnavailable)
	awaitObservation(c, "UNAVAILABLE", 0, 1, 2)

	// The package incident tests a hold that is too old to be listed before the start.
	collectBundle(t, c).wantReplay("report --from "+from.UTC().Format(time.RFC3339), `: unavailable: .*w1 held`,
		under("Drains and holds from before the period", `w1 held: "kernel-update"; by `))
}
