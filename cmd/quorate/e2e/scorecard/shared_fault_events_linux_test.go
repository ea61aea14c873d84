//go:build check

package scorecard

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/jepsen-lite/intercept"
	"github.com/quorate/quorate/test/scoring"
	"github.com/quorate/quorate/test/sitetest"
)

const (
	// recoverySpread is the time between the recoveries of the first and the last Tomcat.
	recoverySpread = 5 * time.Second
	// faultAftermath outlasts the return of all workers, and a grace period that starts meanwhile.
	faultAftermath = 3*checkInterval + sessionGrace

	// swapGap is the time for which nothing listens if workers swap their addresses between two checks.
	swapGap = 300 * time.Millisecond
	// longDowntime outlasts the 10 s for which a replica that was down still trusts the workers' addresses.
	longDowntime = 12 * time.Second

	// failingDomain is the last search domain. No worker's name is in it.
	failingDomain = "corp.test"
)

var sharedFaultEvents = slices.Concat([]event{
	{name: "firewall", title: "A firewall rejects connections to the only Tomcat for 2 s",
		prepare: withOnlyNamedWorker, happen: (*shop).rejectConnections, goals: onlyDelays},
	{name: "search-domain", title: "One DNS search domain fails, and a Tomcat gets another address",
		prepare: withSearchDomains, happen: (*shop).failSearchDomain, goals: unnoticed},
	{name: "sites-swap", title: "Two sites' Tomcats crash, and swap their addresses",
		prepare: withOtherSite, happen: (*shop).swapAddresses, goals: onlyDelays},
	{name: "sites-restart", title: "The same, but they keep their addresses",
		prepare: withOtherSite, happen: (*shop).crashBothSites, goals: onlyDelays},
	{name: "idle-sites-swap", title: "Two idle sites' Tomcats swap their addresses between two checks",
		prepare: withIdleSites, whileIdle: (*shop).swapBetweenChecks, happen: (*shop).awaitWorkers},
	{name: "power-cut", title: "A power cut; the load balancers boot first",
		prepare: withTwoWorkers, happen: (*shop).bootBalancersFirst, goals: keepsSessions},
	{name: "power-cut-workers-first", title: "A power cut; the Tomcats boot first",
		prepare: withTwoWorkers, happen: (*shop).bootWorkersFirst, goals: keepsSessions},
	{name: "power-cut-swap", title: "A power cut, after which two sites swap their addresses", prepare: withOtherSite, happen: (*shop).bootWithSwappedAddresses},
	{name: "unseen-swap", title: "The same, but the load balancers boot last, after more than 10 s", prepare: withOtherSite, happen: (*shop).swapBeforeBalancersBoot},
}, healingFaults(5*time.Second), healingFaults(time.Minute))

// healingFaults returns the failures of something that all workers or all replicas share. They must
// move no session, and fail no more requests than with HAProxy.
func healingFaults(lasts time.Duration) (events []event) {
	storage := new(sharedStorage)
	for _, f := range []struct {
		name, title string
		prepare     func(*shop)
		cause       func(*shop, time.Duration)
	}{
		{"dns", "DNS fails", withNames, (*shop).failDNS},
		{"database", "The database of all Tomcats fails", withNames, (*shop).failDatabase},
		{"threads", "All threads of all Tomcats hang", withNames, (*shop).hangThreads},
		{"storage", "The disks of all replicas stall", storage.prepare, storage.stall},
		{"link", "One load balancer is cut off from the others and the Tomcats", withNames, (*shop).cutLink},
	} {
		events = append(events, event{
			name:    fmt.Sprintf("%s-%.0fs", f.name, lasts.Seconds()),
			title:   fmt.Sprintf("%s for %.0f s", f.title, lasts.Seconds()),
			prepare: f.prepare,
			happen: func(s *shop) {
				f.cause(s, lasts)
				s.markRepaired()
				time.Sleep(faultAftermath)
			},
			goals: scoring.Goals{NoLostSessions: true, MatchesPeer: true},
		})
	}
	return events
}

func (s *shop) failDNS(lasts time.Duration) {
	s.nameServer.Fail()
	defer s.nameServer.Recover()
	time.Sleep(lasts)
	if s.nameServer.Failures() == 0 {
		s.t.Error("no lookup has failed")
	}
	if lasts > 2*checkInterval { // every replica has then tried a lookup
		for i := range replicaCount {
			if err := s.candidate().CheckReported(i, problem.DNSFailing, s.workers[0].name()); err != nil {
				s.t.Error(err)
			}
		}
	}
}

func (s *shop) failDatabase(lasts time.Duration) { s.failTomcats(lasts, "break /shop", "repair /shop") }

func (s *shop) hangThreads(lasts time.Duration) { s.failTomcats(lasts, "hang", "resume") }

// failTomcats sends a command to all Tomcats at once, and later the remedy to one after the other.
func (s *shop) failTomcats(lasts time.Duration, command, remedy string) {
	for _, w := range s.workers {
		w.tomcat.Do(command)
	}
	ended := time.After(lasts)
	for _, w := range s.workers {
		s.wantOutOfOrder(w)
	}
	<-ended
	for i, w := range s.workers {
		if i > 0 {
			time.Sleep(recoverySpread / time.Duration(len(s.workers)-1))
		}
		w.tomcat.Do(remedy)
	}
}

// A sharedStorage holds the data directories of all replicas.
type sharedStorage struct {
	mu           sync.RWMutex // while it is locked, the replicas' writes and syncs block
	blockedCalls atomic.Int64 // the number of writes and syncs that have blocked
}

// prepare intercepts the replicas' system calls, which slows down every write, also to sockets.
func (st *sharedStorage) prepare(s *shop) {
	withNames(s)
	calls := []intercept.Rule{{Number: intercept.Write}, {Number: intercept.Pwrite}, {Number: intercept.Fsync}, {Number: intercept.Fdatasync}}
	s.configureCluster = func(c *cluster) {
		for _, r := range c.Replicas {
			handle := func(call *intercept.Call) intercept.Answer {
				if strings.HasPrefix(call.File(), r.Dir+"/") {
					st.await()
				}
				return intercept.Answer{}
			}
			r.Command = func(cmd *exec.Cmd) { s.must(intercept.Wrap(cmd, calls, handle)) }
		}
	}
}

func (st *sharedStorage) await() {
	if !st.mu.TryRLock() {
		st.blockedCalls.Add(1)
		st.mu.RLock()
	}
	st.mu.RUnlock()
}

func (st *sharedStorage) stall(s *shop, lasts time.Duration) {
	leaders := s.leaders()
	st.mu.Lock()
	defer st.mu.Unlock()
	ctx, cancel := context.WithTimeout(s.t.Context(), lasts)
	defer cancel()
	// An idle cluster writes nothing, so the workers and the operator make changes.
	for _, w := range s.workers {
		w.tomcat.Do("load 90")
	}
	change := api.WeightRequest{Route: s.workers[0].route, Percent: new(90)}
	s.inEachCluster(func(c *cluster) error {
		_, _, err := api.SetWorkerWeight.Call(ctx, c.Replicas[leaders[c]], change)
		if err == nil {
			return fmt.Errorf("%s has made a change despite the stall", c.name)
		}
		return nil
	})
	<-ctx.Done()
	if st.blockedCalls.Load() == 0 {
		s.t.Error("no write has blocked")
	}
}

// cutLink separates one load balancer of each column from the workers and the other replicas, but not
// from clients.
func (s *shop) cutLink(lasts time.Duration) {
	s.network.Isolate(sitetest.MinoritySite)
	defer s.network.Heal()
	ended := time.After(lasts)
	if s.probe(s.candidate().addresses[sitetest.MinorityReplica], "", s.sessionRequest(), time.Second).IsServed() {
		s.t.Error("the replica reaches a worker despite the fault")
	}
	<-ended
}

func withOnlyNamedWorker(s *shop) {
	withOnlyWorker(s)
	withNames(s)
}

func (s *shop) rejectConnections() {
	w := s.workers[0]
	s.runOnHost(w, "nft", "add table ip firewall; add chain ip firewall input { type filter hook input priority 0; };"+
		"add rule ip firewall input tcp dport 8080 reject with tcp reset")
	ended := time.After(2 * time.Second)
	s.wantOutOfOrder(w)
	<-ended
	s.runOnHost(w, "nft", "delete table ip firewall")
	s.markRepaired()
	time.Sleep(returnTime)
}

// withSearchDomains gives all hosts the resolver settings of a Kubernetes pod, with which even a full
// name is first tried in every search domain.
func withSearchDomains(s *shop) {
	withTwoWorkers(s)
	withNames(s)
	text := string(s.nameServer.ResolvConf()) + "search cluster.test " + failingDomain + "\noptions ndots:5\n"
	s.must(os.WriteFile("/etc/resolv.conf", []byte(text), 0o644)) // sitenet has mounted a file of the test there
}

func (s *shop) failSearchDomain() {
	w := s.workers[0]
	s.nameServer.FailDomain(failingDomain)
	time.Sleep(returnTime)
	old := w.address
	s.moveToNewAddress(w)
	time.Sleep(returnTime)
	w.host.RemoveAddress(old)
	s.markRepaired()
	time.Sleep(faultAftermath)
}

// killWorkers kills all workers, and waits until their service managers would restart them.
func (s *shop) killWorkers() {
	for _, w := range s.workers {
		w.kill()
	}
	time.Sleep(restartDelay)
}

func (s *shop) crashBothSites() {
	s.killWorkers()
	s.bootWorkers()
}

func (s *shop) swapAddresses() {
	s.killWorkers()
	s.swapHosts()
	s.bootWorkers()
}

func withIdleSites(s *shop) {
	withOtherSite(s)
	s.hasOnlyVisitors = true
}

// swapBetweenChecks replaces each Tomcat by one at the other's address. A JVM can need longer to start
// than a check interval, so the successors start beforehand, and only open their ports afterwards.
func (s *shop) swapBetweenChecks() {
	predecessors := []worker{*s.workers[0], *s.workers[1]}
	for i, w := range s.workers {
		other := predecessors[1-i]
		w.host, w.address = other.host, other.address
		w.options = append(w.options, "-DopensLate=true")
		s.launchTomcat(w, registrationDelay)
	}
	for _, w := range s.workers {
		w.tomcat.Expect("started")
	}
	for i, w := range s.workers {
		w.endSessions(predecessors[i].tomcat.Kill)
		s.placeOn(w, w.host)
	}
	time.Sleep(swapGap)
	for _, w := range s.workers {
		w.tomcat.Do("open")
	}
	s.markRepaired()
}

func (s *shop) swapHosts() {
	first, second := s.workers[0], s.workers[1]
	firstHost := first.host
	s.placeOn(first, second.host)
	s.placeOn(second, firstHost)
	s.hasSwapped = true
}

// bootWorkers starts all Tomcats after a failure, which ends when they listen.
func (s *shop) bootWorkers() {
	s.relaunchTomcats(s.workers...)
	s.markRepaired()
	s.awaitWorkers()
}

// awaitWorkers waits until all Tomcats have registered, and have had time to return to service.
func (s *shop) awaitWorkers() {
	for _, w := range s.workers {
		w.awaitRegistration()
	}
	if s.hasSwapped {
		s.markRegistered()
	}
	time.Sleep(sitetest.JavaStatusInterval + returnTime)
}

// cutPower kills the load balancers, and then the workers, so that no load balancer sees a worker fail.
func (s *shop) cutPower() {
	s.killBalancers(0, 1, 2)
	s.killWorkers()
}

func (s *shop) bootBalancersFirst() {
	s.cutPower()
	s.startBalancers(0, 1, 2)
	time.Sleep(checkInterval)
	s.bootWorkers()
}

func (s *shop) bootWorkersFirst() {
	s.cutPower()
	s.restartTomcats(s.workers...)
	s.startBalancers(0, 1, 2)
	s.markRepaired()
	time.Sleep(sitetest.JavaStatusInterval + returnTime)
}

func (s *shop) bootWithSwappedAddresses() {
	s.cutPower()
	s.startBalancers(0, 1, 2)
	time.Sleep(checkInterval)
	s.swapHosts()
	s.bootWorkers()
}

// swapBeforeBalancersBoot lets no load balancer see a refused connection. They start while the Tomcats
// listen, but have not registered yet.
func (s *shop) swapBeforeBalancersBoot() {
	restored := time.After(longDowntime)
	s.cutPower()
	s.swapHosts()
	<-restored
	s.relaunchTomcats(s.workers...)
	s.startBalancers(0, 1, 2)
	s.markRepaired()
	s.awaitWorkers()
}
