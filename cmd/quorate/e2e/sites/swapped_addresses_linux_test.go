//go:build check

package sites

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/test/appserver"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/javatest"
	"github.com/quorate/quorate/test/loadgen"
	"github.com/quorate/quorate/test/sitenet"
	"github.com/quorate/quorate/test/sitetest"
	"github.com/quorate/quorate/test/testenv"
)

// Two Tomcats with different sites crash, and return with each other's addresses. Once a replica has seen
// them dead, no response may come from the wrong site. Otherwise the right sites must return.
func TestCheckSitesSwapAddresses(t *testing.T) {
	testenv.SkipIfShort(t)
	classes := os.Getenv(sitetest.TomcatVariable)
	if classes == "" {
		classes = appserver.BuildTomcat(t)
	}
	for name, c := range map[string]struct {
		steps       []func(*swap)
		mayMisroute bool
	}{
		"running-replicas":          {steps: []func(*swap){(*swap).awaitDeaths, (*swap).startTomcats}},
		"replicas-boot-first":       {steps: []func(*swap){(*swap).killReplicas, (*swap).startReplicas, (*swap).awaitDeaths, (*swap).startTomcats}},
		"dead-before-the-power-cut": {steps: []func(*swap){(*swap).awaitDeaths, (*swap).killReplicas, (*swap).startTomcats, (*swap).startReplicas}},
		"workers-boot-first":        {steps: workersBootFirst, mayMisroute: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if !sitenet.IsInNamespaces() {
				sitenet.RunInNamespaces(t, sitetest.TomcatVariable+"="+classes)
				return
			}
			if count, lasted := swapAddresses(t, c.steps); count > 0 && !c.mayMisroute {
				t.Errorf("the wrong site responded %d times, for %s", count, lasted)
			}
		})
	}
}

// If no replica has seen the Tomcats dead, the responses from the wrong site end within a status interval.
func TestCheckLatencyOfUnnoticedAddressSwap(t *testing.T) {
	testenv.SkipIfShort(t)
	if !sitenet.IsInNamespaces() {
		sitenet.RunInNamespaces(t, sitetest.TomcatVariable+"="+appserver.BuildTomcat(t))
		return
	}
	const limit = sitetest.JavaStatusInterval + time.Second
	if _, lasted := swapAddresses(t, workersBootFirst); lasted >= limit {
		t.Errorf("the wrong site responded for %s, want less than %s", lasted, limit)
	}
}

// workersBootFirst are the steps after which no replica has seen the Tomcats dead.
var workersBootFirst = []func(*swap){(*swap).killReplicas, (*swap).startTomcats, (*swap).startReplicas}

// swapAddresses crashes the Tomcats, takes the steps, and waits until both sites are served again. It
// returns the number of responses from the wrong site, and the time between the first and the last.
func swapAddresses(t *testing.T, steps []func(*swap)) (count int, lasted time.Duration) {
	s := &swap{Cluster: sitetest.StartCluster(t)}
	s.hosts = []*sitenet.Host{s.Network.AddHost(sitetest.MajoritySite), s.Network.AddHost(sitetest.MajoritySite)}
	s.startTomcats()
	s.awaitSites()
	for _, p := range s.tomcats {
		p.Kill()
	}
	slices.Reverse(s.hosts)
	stop := s.startVisitor()
	for _, step := range steps {
		step(s)
	}
	booted := time.Now()
	s.awaitSites()
	t.Logf("figure: served %s after the last start", time.Since(booted).Round(100*time.Millisecond))
	count, lasted = stop()
	t.Logf("figure: %d responses from the wrong site, for %s", count, lasted.Round(100*time.Millisecond))
	return count, lasted
}

// swapSites are the routes of the Tomcats, and the first labels of their host names.
var swapSites = []string{"shop", "intranet"}

// A swap is a cluster with one Tomcat for each of swapSites.
type swap struct {
	*sitetest.Cluster
	hosts   []*sitenet.Host
	tomcats []*javatest.Program
}

// startTomcats returns when the Tomcats have tried to register, a status interval after opening their ports.
func (s *swap) startTomcats() {
	s.tomcats = nil
	interval := fmt.Sprint(sitetest.JavaStatusInterval.Milliseconds())
	for i, h := range s.hosts {
		properties := []string{"-Daddress=" + h.Address, "-Dport=8080", "-Daliases=" + swapSites[i] + ".example", "-DregistrationDelay=" + interval}
		h.Run(func() {
			p := javatest.Start(s.T, os.Getenv(sitetest.TomcatVariable), properties, "quorate.Worker", swapSites[i], interval,
				strings.Join(sitetest.MCMPAddresses(s.Replicas), ","), "/app")
			s.T.Cleanup(p.Kill)
			s.tomcats = append(s.tomcats, p)
		})
	}
	for _, p := range s.tomcats {
		p.Expect("listening")
	}
}

func (s *swap) killReplicas() {
	for i := range s.Replicas {
		s.KillReplica(i)
	}
}

func (s *swap) startReplicas() {
	for i := range s.Replicas {
		s.StartReplica(i)
	}
}

// awaitDeaths waits until every replica has responded with 503 for long enough to have saved the deaths.
func (s *swap) awaitDeaths() {
	s.awaitResponses(func(string) string { return "503" })
	s.Must(syncutil.Sleep(s.T.Context(), 2*time.Second))
}

func (s *swap) awaitSites() { s.awaitResponses(func(site string) string { return site }) }

func (s *swap) awaitResponses(want func(site string) string) {
	e2ekit.WaitFor(s.T, sitetest.MaxRecovery, "the expected responses", func() error {
		for _, r := range s.Replicas {
			for _, site := range swapSites {
				if got := visitSwapSite(r.Traffic, site); got != want(site) {
					return fmt.Errorf("%s, %s: got %s, want %s", r.Name, site, got, want(site))
				}
			}
		}
		return nil
	})
}

// startVisitor requests both sites from all replicas. Its stop function returns the number of responses
// from the wrong site, and the time between the first and the last.
func (s *swap) startVisitor() (stop func() (int, time.Duration)) {
	traffic, _ := s.Addresses()
	load := loadgen.Start(s.T, loadgen.Config{Targets: traffic, Clients: 1, Rate: 5, Fresh: true, MayFail: true, Visit: func(c *loadgen.Client) {
		for range traffic {
			for _, site := range swapSites {
				c.Send(swapRequest(site))
			}
			c.NextTarget()
		}
	}})
	return func() (int, time.Duration) {
		wrong := load.Stop().Where(func(r loadgen.Record) bool { return r.Worker != "" && swapRequest(r.Worker).Host != r.Request.Host })
		if len(wrong) == 0 {
			return 0, 0
		}
		first, last := wrong[0], wrong[len(wrong)-1]
		return len(wrong), last.Sent.Add(last.Took).Sub(first.Sent.Add(first.Took))
	}
}

func swapRequest(site string) loadgen.Request {
	return loadgen.Request{Host: site + ".example", Path: "/app/"}
}

// visitSwapSite returns the worker that has responded, or else the status or the error.
func visitSwapSite(replica, site string) string {
	r := loadgen.NewClient(loadgen.Config{Fresh: true}).SendTo(replica, swapRequest(site))
	if r.Stage != loadgen.Complete {
		return r.Err.Error()
	}
	return cmp.Or(r.Worker, fmt.Sprint(r.Status))
}
