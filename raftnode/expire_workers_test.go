package raftnode

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

func TestUnreachableWorkersRequiresAllReports(t *testing.T) {
	all := func(routes ...string) Report {
		var r Report
		for _, w := range routes {
			r.Unreachable = append(r.Unreachable, fsm.JVMRoute(w))
		}
		return r
	}
	heard := all("w1", "w2")
	heard.Heard = []Heard{{Route: "w1", Age: 299_999}, {Route: "w2", Age: 300_000}}
	for _, test := range []struct {
		name    string
		reports []Report
		want    string
	}{
		{"nobody is heard from", nil, "[]"},
		{"all agree", []Report{all("w1", "w2"), all("w2", "w1")}, "[w1 w2]"},
		{"one reaches it", []Report{all("w1", "w2"), all("w2")}, "[w2]"},
		{"one had a STATUS", []Report{all("w1", "w2"), heard}, "[w2]"},
		{"this one had a STATUS", []Report{heard, all("w1", "w2")}, "[w2]"},
	} {
		if got := fmt.Sprint(unreachableWorkers(test.reports, 5*time.Minute)); got != test.want {
			t.Errorf("%s: %s, want %s", test.name, got, test.want)
		}
	}
	for d, want := range map[time.Duration]string{5 * time.Minute: "5m", time.Hour: "1h", 10 * time.Second: "10s", 90 * time.Minute: "1h30m"} {
		if got := formatDuration(d); got != want {
			t.Errorf("%v in words: %s", d, got)
		}
	}
}

// A worker expires only when no replica can reach it. A static worker, registered when the cluster
// was formed, never expires.
func TestUnreachableWorkerExpires(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		lost := func() Report { return Report{Unreachable: []fsm.JVMRoute{"w1", "w2", "fixed"}} }
		c := newTestCluster(t, func(c *Config) {
			c.ExpireAfter, c.Report = time.Second, lost
			c.Workers = []fsm.Command{
				{Origin: fsm.FromSystem, Op: fsm.OpConfig, Route: "fixed", Config: &fsm.NodeConfig{Fixed: true, Type: "http", Host: "10.0.0.9", Port: 80}},
				{Origin: fsm.FromSystem, Op: fsm.OpStatus, Route: "fixed", Load: 60},
			}
		})
		// Two replicas reach w2, so that every quorum includes one of them even if a report is late.
		reachesW2 := func(c *Config) {
			c.Report = func() Report { return Report{Unreachable: []fsm.JVMRoute{"w1", "fixed"}} }
		}
		trio := []*testReplica{c.start("lb1"), c.start("lb2", reachesW2), c.start("lb3", reachesW2)}
		c.awaitReady(trio...)
		eventually(t, "the fixed worker is there", func() bool { return loadOf(trio[2], "fixed") == 60 })
		register(t, trio[0], "w2") // first, so that a replica that has applied w1's expiry also has w2
		mustPropose(t, trio[0], configCommand("w1"))
		isExpiry := func(e fsm.Event) bool { return e.Op == "EXPIRE" && e.Route == "w1" && e.Detail == "unreachable for 1s" }
		for _, r := range trio {
			eventually(t, "w1 expires on "+r.name, func() bool { return slices.ContainsFunc(r.events(), isExpiry) })
			if loadOf(r, "w1") != -2 {
				t.Errorf("%s still has w1", r.name)
			}
			if loadOf(r, "w2") != 50 {
				t.Errorf("%s has expired w2, which two replicas reach", r.name)
			}
			if loadOf(r, "fixed") != 60 {
				t.Errorf("%s has expired a fixed worker", r.name)
			}
		}
	})
}

func (r *testReplica) events() (list []fsm.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, res := range r.results {
		list = append(list, res.Events...)
	}
	return list
}
