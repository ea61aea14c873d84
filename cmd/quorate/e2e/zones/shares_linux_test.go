//go:build check

package zones

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/sitenet"
	"github.com/quorate/quorate/test/sitetest"
	"github.com/quorate/quorate/test/testenv"
)

// maxOverload is the multiple of its fair share that locality can give to a worker.
const maxOverload = 1.5

// samplingError returns four standard deviations of a share that is measured with n requests.
func samplingError(share float64, n int) float64 {
	return 4 * math.Sqrt(share*(1-share)/float64(n))
}

// A phase is a period in which the same workers run. The bounds divide it into windows.
type phase struct {
	name    string
	workers []string
	bounds  []time.Time
}

// observePhase lets the clients run for a number of windows, each with a minimum duration and size.
func observePhase(t *testing.T, clients zoneLoads, name string, workers []string, windows int, least time.Duration, requests int) phase {
	t.Helper()
	p := phase{name, workers, []time.Time{time.Now()}}
	for range windows {
		clients.runFor(least, requests)
		p.bounds = append(p.bounds, time.Now())
	}
	return p
}

// judge checks that no worker is overloaded, in any window or in the whole phase, and that its share in
// each window equals that in the whole phase. It returns the highest multiple of the fair share in the
// phase and in a window, and the largest difference between the two.
func (p phase) judge(t *testing.T, all loadgen.Records) (inPhase, inWindow, swing float64) {
	t.Helper()
	fair := 1 / float64(len(p.workers))
	limit := maxOverload * fair
	whole := all.Between(p.bounds[0], p.bounds[len(p.bounds)-1])
	for _, worker := range p.workers {
		mean := whole.ShareOf(worker)
		inPhase = max(inPhase, mean/fair)
		if mean > limit+samplingError(limit, len(whole)) {
			t.Errorf("%s: %s got %.2f times its fair share of %d sessions", p.name, worker, mean/fair, len(whole))
		}
		for i := 1; i < len(p.bounds); i++ {
			window := all.Between(p.bounds[i-1], p.bounds[i])
			share := window.ShareOf(worker)
			inWindow, swing = max(inWindow, share/fair), max(swing, math.Abs(share-mean)/fair)
			if share > limit+samplingError(limit, len(window)) {
				t.Errorf("%s, window %d: %s got %.2f times its fair share of %d sessions", p.name, i, worker, share/fair, len(window))
			}
			if math.Abs(share-mean) > samplingError(mean, len(window)) {
				t.Errorf("%s, window %d: %s got %.1f%% of %d sessions, but %.1f%% in the whole phase", p.name, i, worker, 100*share, len(window), 100*mean)
			}
		}
	}
	return inPhase, inWindow, swing
}

// judgePhases judges each phase, and logs the extremes.
func judgePhases(t *testing.T, all loadgen.Records, phases ...phase) {
	t.Helper()
	var inPhase, inWindow, swing float64
	for _, p := range phases {
		a, b, c := p.judge(t, all)
		inPhase, inWindow, swing = max(inPhase, a), max(inWindow, b), max(swing, c)
	}
	t.Logf("figure: in multiples of the fair share, a worker got at most %.2f in a phase and %.2f in a window; the two differ by at most %.2f",
		inPhase, inWindow, swing)
}

// All demand arrives in a zone that has one of ten workers. The first window includes the start, when
// the replicas know nothing about the demand.
func TestCheckZonesSmallZoneSpills(t *testing.T) {
	t.Parallel()
	if !sitenet.IsInNamespaces() {
		sitenet.RunInNamespaces(t)
		return
	}
	c := startZoneCluster(t, twoPlusOne)
	workers := namesOfMocks(append(addMocks(c, sitenet.DC1, 1), addMocks(c, sitenet.DC2, 9)...))
	clients := startDemands(t, demand{sitenet.DC1, trafficAddressesIn(c, sitenet.DC1), 200, 1})
	p := observePhase(t, clients, "all demand in dc1", workers, 12, 5*time.Second, 1000)
	all := clients.stop()
	wantUnharmed(t, all, p.name)
	judgePhases(t, all, p)
	// Without locality, the limit would hold too.
	if got, want := all.ShareOf("dc1-1"), maxOverload/10; got < want-samplingError(want, len(all)) {
		t.Errorf("the local worker got %.1f%% of the sessions, want %.0f%%", 100*got, 100*want)
	}
	wantZoneMetric(c, all, twoZones)
}

func TestCheckZonesRollingRestart(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	if !sitenet.IsInNamespaces() {
		sitenet.RunInNamespaces(t)
		return
	}
	c := startZoneCluster(t, threeZones)
	workers := slices.Concat(addMocks(c, sitenet.DC1, 4), addMocks(c, sitenet.DC2, 4), addMocks(c, sitenet.DC3, 3))
	names := namesOfMocks(workers)
	clients := startDemands(t, equalDemand(c, threeZones, 100)...)
	observe := func(name string, running []string) phase {
		return observePhase(t, clients, name, running, 3, 2*time.Second, 600)
	}
	phases := []phase{observe("before the restarts", names)}
	for _, w := range workers {
		w.stop()
		phases = append(phases, observe("without "+w.name, sitetest.Subtract(names, []string{w.name})))
		w.start()
		c.AwaitWorkersUp(w.name)
		phases = append(phases, observe("after the restart of "+w.name, names))
	}
	all := clients.stop()
	wantUnharmed(t, all, "a rolling restart")
	judgePhases(t, all, phases...)
	// Only dc3 must spill, and only a tenth of its sessions while it has two workers. That is a thirtieth
	// of all sessions. Without locality, two thirds would cross.
	for _, p := range phases {
		list := all.Between(p.bounds[0], p.bounds[len(p.bounds)-1])
		if crossed := len(list.Where(crossesZones)); crossed > len(list)/10 {
			t.Errorf("%s: %d of %d sessions crossed zones", p.name, crossed, len(list))
		}
	}
}

// equalDemand returns the same rate of sessions with one request for each zone.
func equalDemand(c *sitetest.Cluster, zones []sitenet.Site, rate int) (list []demand) {
	for _, s := range zones {
		list = append(list, demand{s, trafficAddressesIn(c, s), rate, 1})
	}
	return list
}

func TestCheckZonesCanaryInOneZone(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	if !sitenet.IsInNamespaces() {
		sitenet.RunInNamespaces(t)
		return
	}
	c := startZoneCluster(t, threeZones)
	for _, s := range threeZones {
		addMocks(c, s, 2)
	}
	mustRunCLI(c, "rollout", "start", "/shop", "--to", "green", "--steps", "5,100", "--interval", "1h", "--no-wait")
	canary := &mockWorker{cluster: c, host: c.Network.AddHost(sitenet.DC3), name: "dc3-canary", domain: "green"}
	canary.start()
	for _, r := range c.Replicas {
		e2ekit.WaitFor(t, e2ekit.Timeout, r.Name+" to use the canary", func() error {
			if _, worker, err := e2ekit.Get(r.Traffic, "/shop/", ""); worker != canary.name {
				return fmt.Errorf("the response is from %q, %v", worker, err)
			}
			return nil
		})
	}
	clients := startDemands(t, equalDemand(c, threeZones, 100)...)
	clients.runFor(30*time.Second, 9000)
	all := clients.stop()
	wantUnharmed(t, all, "a canary")
	for _, s := range threeZones {
		t.Logf("figure: the canary got %.2f%% of the sessions of %s", 100*all.Where(sentFrom(s)).ShareOf(canary.name), s.Name)
	}
	percent := 100 * all.ShareOf(canary.name)
	t.Logf("figure: the canary got %.2f%% of all sessions", percent)
	if math.Abs(percent-5) > 1 {
		t.Error("want 5% ± 1")
	}
	old := all.Where(func(o loadgen.Record) bool { return o.Worker != canary.name })
	if crossed := len(old.Where(crossesZones)); crossed*100 >= len(old) {
		t.Errorf("%d of the old version's %d sessions crossed zones, want under 1%%", crossed, len(old))
	}
}

// The other zones serve the clients of a zone that has lost all its workers, and the zone takes them
// back when it has workers again.
func TestCheckZonesLossOfAllWorkers(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	if !sitenet.IsInNamespaces() {
		sitenet.RunInNamespaces(t)
		return
	}
	c := startZoneCluster(t, threeZones)
	lost := addMocks(c, sitenet.DC1, 3)
	addMocks(c, sitenet.DC2, 3)
	addMocks(c, sitenet.DC3, 3)
	for _, loss := range []struct {
		name string
		end  func(*mockWorker)
	}{
		{"a shutdown", (*mockWorker).stop},
		{"a crash", func(w *mockWorker) { w.Kill() }},
	} {
		var demands []demand
		for _, s := range threeZones {
			demands = append(demands, demand{s, trafficAddressesIn(c, s), 20, 3})
		}
		clients := startDemands(t, demands...)
		clients.runFor(5*time.Second, 500)
		clients.expectFailures() // in flight at the loss
		for _, w := range lost {
			loss.end(w)
		}
		began := time.Now()
		clients.runFor(15*time.Second, 2000)
		ended := time.Now()
		for _, w := range lost {
			w.start()
		}
		c.AwaitWorkersUp(namesOfMocks(lost)...)
		// The replicas recompute their shares only about once per second, and may have done so when the
		// zone had only its first worker.
		clients.runFor(3*time.Second, 300)
		returned := time.Now()
		clients.runFor(5*time.Second, 500)
		all := clients.stop()

		during := all.Where(sentFrom(sitenet.DC1)).Between(began, ended)
		t.Logf("figure: dc1 after %s: %s", loss.name, during)
		if len(during.Failed()) > 0 {
			t.Errorf("after %s, requests of dc1 failed", loss.name)
		}
		for _, s := range threeZones[1:] {
			wantUnharmed(t, all.Where(sentFrom(s)), s.Name+" during "+loss.name)
			served := during.Where(servedIn(s))
			if len(served) < len(during)/3 || len(served) == 0 {
				t.Errorf("after %s, %s served %d of the %d requests of dc1, want about half", loss.name, s.Name, len(served), len(during))
			}
		}
		after := all.Where(sentFrom(sitenet.DC1)).Between(returned, time.Now()).Started()
		if crossed := len(after.Where(crossesZones)); crossed*100 >= len(after) {
			t.Errorf("after %s and the workers' return, %d of %d new sessions of dc1 crossed zones", loss.name, crossed, len(after))
		}
	}
}
