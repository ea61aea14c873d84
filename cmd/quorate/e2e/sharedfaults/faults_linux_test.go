//go:build check

package sharedfaults

import (
	"context"
	"fmt"
	"math"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/problem"
	"github.com/quorate/quorate/internal/testutil/appserver"
	"github.com/quorate/quorate/internal/testutil/e2ekit"
	"github.com/quorate/quorate/internal/testutil/loadgen"
	"github.com/quorate/quorate/internal/testutil/sitenet"
	"github.com/quorate/quorate/internal/testutil/sitetest"
)

// The default timing in docs/health-checks.md.
const (
	checkInterval = 5 * time.Second
	checkFall     = 3
	sessionGrace  = 10 * time.Second
)

const (
	// recoverySpread is the time between the recoveries of the first and the last Tomcat.
	recoverySpread = 5 * time.Second
	// faultAftermath outlasts the return of all workers, and a grace period that starts meanwhile.
	faultAftermath = 3*checkInterval + sessionGrace
)

// Sessions must stay when something that all workers or all replicas share fails, and leave only a
// worker that fails alone.
func TestCheckSharedFaults(t *testing.T) {
	classes := ""
	if !sitenet.IsInNamespaces() {
		classes = appserver.BuildTomcat(t)
	}
	for name, fault := range map[string]func(*shop, time.Duration){
		"dns":      (*shop).failDNS,
		"database": (*shop).failDatabase,
		"threads":  (*shop).hangThreads,
		"storage":  (*shop).stallStorage,
		"link":     (*shop).cutLink,
	} {
		for _, lasts := range []time.Duration{5 * time.Second, time.Minute} {
			runWithShop(t, fmt.Sprintf("%s-%.0fs", name, lasts.Seconds()), classes, func(s *shop) {
				s.compareWithHAProxy(func() { fault(s, lasts) })
			})
		}
	}
	runWithShop(t, "one-killed", classes, (*shop).testKilledWorker)
	runWithShop(t, "one-failing", classes, (*shop).testFailingWorker)
	runWithShop(t, "one-paused", classes, (*shop).testPausedWorker)
	runWithShop(t, "new-address", classes, (*shop).testNewAddress)
}

// wantSessionsToSurvive injects a fault that heals, and checks that quorate loses no session.
func (s *shop) wantSessionsToSurvive(fault func()) (quorate, haproxy shoppers) {
	var began time.Time
	quorate, haproxy = s.underLoad(func() {
		began = time.Now()
		fault()
		time.Sleep(faultAftermath)
	})
	s.logFigures(quorate, haproxy)
	for _, u := range quorate {
		s.wantSessionKept(u, began)
	}
	return quorate, haproxy
}

func (s *shop) compareWithHAProxy(fault func()) {
	quorate, haproxy := s.wantSessionsToSurvive(fault)
	failed, theirs := quorate.replies().Failed(), float64(len(haproxy.replies().Failed()))
	// Allow two standard deviations of the difference between two such counts, so none if HAProxy fails none.
	if limit := int(theirs + 2*math.Sqrt(2*theirs)); len(failed) > limit {
		s.T.Errorf("quorate failed %d requests, want at most %d; for example: %v", len(failed), limit, failed[0].Err)
	}
}

func (s *shop) failDNS(lasts time.Duration) {
	s.nameServer.Fail()
	defer s.nameServer.Recover()
	time.Sleep(lasts)
	if s.nameServer.Failures() == 0 {
		s.T.Error("no lookup has failed")
	}
	if lasts > 2*checkInterval { // every replica has then tried a lookup
		for i := range s.Replicas {
			if err := s.CheckReported(i, problem.DNSFailing, s.tomcats[0].name()); err != nil {
				s.T.Error(err)
			}
		}
	}
}

func (s *shop) failDatabase(lasts time.Duration) { s.failTomcats(lasts, "break /shop", "repair /shop") }

func (s *shop) hangThreads(lasts time.Duration) { s.failTomcats(lasts, "hang", "resume") }

// failTomcats sends a command to all Tomcats at once, and later the remedy to one after the other.
func (s *shop) failTomcats(lasts time.Duration, command, remedy string) {
	for _, w := range s.tomcats {
		w.Do(command)
	}
	ended := time.After(lasts)
	for _, w := range s.tomcats {
		s.wantOutOfOrder(w)
	}
	<-ended
	for i, w := range s.tomcats {
		if i > 0 {
			time.Sleep(recoverySpread / time.Duration(len(s.tomcats)-1))
		}
		w.Do(remedy)
	}
}

func (s *shop) wantOutOfOrder(w *namedTomcat) {
	if getSession(w.address+":8080", "", time.Second).IsServed() {
		s.T.Errorf("%s serves requests despite the fault", w.route)
	}
}

func (s *shop) stallStorage(lasts time.Duration) {
	leader, percent := s.Replicas[s.LeaderIndex()], 90
	s.storage.Lock()
	defer s.storage.Unlock()
	ended := time.After(lasts)
	// An idle cluster writes nothing, so the workers and the operator make changes.
	for _, w := range s.tomcats {
		w.Do("load 90")
	}
	ctx, cancel := context.WithTimeout(s.T.Context(), lasts)
	defer cancel()
	_, _, err := admin.SetWorkerWeight.Call(ctx, leader, admin.WeightRequest{Route: s.tomcats[0].route, Percent: &percent})
	<-ended
	if blocked := s.blockedCalls.Load(); err == nil || blocked == 0 {
		s.T.Errorf("the storage has not stalled: %d calls blocked, and a change returned %v", blocked, err)
	}
}

// cutLink separates a replica and its HAProxy from the workers and the other replicas, but not from clients.
func (s *shop) cutLink(lasts time.Duration) {
	s.Network.Isolate(sitetest.MinoritySite)
	defer s.Network.Heal()
	ended := time.After(lasts)
	if getSession(s.quorate[sitetest.MinorityReplica], "", time.Second).IsServed() {
		s.T.Error("the replica reaches a worker despite the fault")
	}
	<-ended
}

// A dead worker gets no grace: the very next request of each session is served by another.
func (s *shop) testKilledWorker() {
	victim := s.tomcats[0]
	var killed time.Time
	quorate, haproxy := s.underLoad(func() {
		victim.Kill()
		killed = time.Now()
		time.Sleep((checkFall + 1) * checkInterval)
	})
	s.logFigures(quorate, haproxy)
	for _, u := range quorate {
		after := u.replies.Between(killed, time.Now())
		if len(after) == 0 || len(after.Failed()) > 0 {
			s.T.Fatalf("after the kill, at %s: %s", u.address, after)
		}
		if u.isOn(victim) {
			s.T.Logf("figure: the failover at %s took %s", u.address, after[0].Took.Round(100*time.Microsecond))
		} else {
			s.wantSessionKept(u, killed)
		}
	}
}

// New sessions avoid a worker as soon as it fails its check, and its own leave after the grace period.
func (s *shop) testFailingWorker() {
	// The fault begins anywhere between two checks, whose interval jitter and a busy host can change.
	// Sessions move with the first check that fails after the grace period.
	const (
		minInterval, maxInterval = checkInterval * 8 / 10, checkInterval * 12 / 10

		latestDetection = checkFall*maxInterval + visitInterval
		earliestMove    = (checkFall-1)*minInterval + sessionGrace
		latestMove      = latestDetection + sessionGrace + maxInterval
	)
	victim := s.tomcats[0]
	var began time.Time
	quorate, haproxy := s.underLoad(func() {
		began = time.Now()
		victim.Do("break /shop")
		time.Sleep(latestMove + checkInterval)
	})
	s.logFigures(quorate, haproxy)
	for _, u := range quorate {
		servedFrom := latestDetection
		switch moved := u.replies.Moved(); {
		case !u.isOn(victim):
			s.wantSessionKept(u, began)
		case len(moved) == 0:
			s.T.Errorf("%s never moved the session %s", u.address, u.session)
		default:
			servedFrom = moved[0].Sent.Sub(began).Round(time.Millisecond)
			s.T.Logf("figure: %s moved the session after %s", u.address, servedFrom)
			if servedFrom < earliestMove || servedFrom > latestMove {
				s.T.Errorf("want a move after %s to %s", earliestMove, latestMove)
			}
		}
		if failed := u.replies.Between(began.Add(servedFrom), time.Now()).Failed(); len(failed) > 0 {
			s.T.Errorf("%s failed requests with the session %q later than %s after the fault: %s", u.address, u.session, servedFrom, failed)
		}
	}
}

func (s *shop) testPausedWorker() {
	s.wantSessionsToSurvive(func() {
		w := s.tomcats[0]
		s.Must(w.Signal(syscall.SIGSTOP))
		ended := time.After(30 * time.Second)
		time.Sleep(visitInterval) // a signal is asynchronous
		s.wantOutOfOrder(w)
		<-ended
		s.Must(w.Signal(syscall.SIGCONT))
	})
}

// The old address keeps working at first, so that only DNS tells the replicas about the new one.
// It is removed afterwards, which would expose any probe that still used it.
func (s *shop) testNewAddress() {
	quorate, _ := s.wantSessionsToSurvive(func() {
		w := s.tomcats[0]
		old := w.address
		w.address = w.host.AddAddress()
		s.nameServer.Set(w.name(), w.address)
		s.awaitNewAddress(w)
		w.host.RemoveAddress(old)
	})
	if failed := quorate.replies().Failed(); len(failed) > 0 {
		s.T.Errorf("requests failed: %s", failed)
	}
	s.Must(s.CheckWorkerStatus(s.tomcats[0].route, "up"))
}

// awaitNewAddress waits until the requests and the checks of all replicas use the address of w. The
// checks must not do so before the requests, and must follow with their next run.
func (s *shop) awaitNewAddress(w *namedTomcat) {
	const pollInterval = 200 * time.Millisecond
	changed := time.Now()
	requestsFrom, checksFrom := map[string]time.Duration{}, map[string]time.Duration{}
	e2ekit.WaitFor(s.T, 2*e2ekit.Timeout, "all replicas to use "+w.address, func() error {
		time.Sleep(pollInterval)
		for _, replica := range s.quorate {
			_, check := s.usedAddresses(replica, w)
			request, _ := s.usedAddresses(replica, w) // certainly sent after that check
			now := time.Since(changed).Round(time.Millisecond)
			if request == w.address && requestsFrom[replica] == 0 {
				requestsFrom[replica] = now
			}
			if check == w.address && checksFrom[replica] == 0 {
				checksFrom[replica] = now
			}
		}
		if len(requestsFrom) < len(s.quorate) || len(checksFrom) < len(s.quorate) {
			return fmt.Errorf("only the requests of %v and the checks of %v", requestsFrom, checksFrom)
		}
		return nil
	})
	for _, replica := range s.quorate {
		s.T.Logf("figure: the requests of %s followed after %s, and its checks after %s", replica, requestsFrom[replica], checksFrom[replica])
		if lag := checksFrom[replica] - requestsFrom[replica]; lag < 0 || lag > checkInterval*3/2 {
			s.T.Errorf("the requests and the checks of %s did not follow together", replica)
		}
	}
}

// usedAddresses returns the addresses at which w receives a request through a replica, and has
// received that replica's last health check.
func (s *shop) usedAddresses(replica string, w *namedTomcat) (request, check string) {
	client := loadgen.NewClient(loadgen.Config{Host: replica, Fresh: true})
	r := client.SendTo(replica, loadgen.Request{Path: "/shop/addresses;jsessionid=none." + w.route})
	if !r.IsServed() || r.Worker != w.route {
		s.T.Fatalf("want status 200 from %s: %s", w.route, r)
	}
	request, check, _ = strings.Cut(r.Body, " ")
	return request, check
}
