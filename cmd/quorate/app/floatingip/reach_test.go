package floatingip

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func (h *host) status() AddressStatus { return h.agent.Status().Address(address4.String()) }

// expectNoProblems fails unless every replica is eligible and reports nothing wrong.
func (s *simulation) expectNoProblems() {
	s.t.Helper()
	for _, h := range s.hosts {
		if status := h.status(); !status.Eligible || status.Problem != "" || status.Conflict != "" {
			s.t.Fatalf("%s: %+v", h, status)
		}
	}
}

func (s *simulation) expectCutOff(h *host) {
	s.t.Helper()
	if status := h.status(); status.Eligible || status.Holds || !strings.Contains(status.Problem, "the holder is unreachable on eth0") {
		s.t.Fatalf("%s: %+v", h, status)
	}
}

// forEachGap cuts both networks of lb2 for many durations, and calls check after each recovery.
func forEachGap(s *simulation, lb2 *host, check func(gap time.Duration)) {
	for gap := 200 * time.Millisecond; gap < 12*time.Second; gap += gap / 7 {
		s.do(func() { lb2.linkDown, lb2.carrier = true, true })
		time.Sleep(gap)
		s.do(func() { lb2.linkDown = false })
		time.Sleep(3 * time.Second)
		check(gap)
	}
}

func TestHolderKeepsAddressDuringGapAtStandby(t *testing.T) {
	simulate(t, "standby hears nothing", func(t *testing.T, s *simulation, lb1, lb2, _ *host) {
		forEachGap(s, lb2, func(gap time.Duration) {
			s.expect(0, lb1)
			s.expectNoProblems()
			s.do(func() {
				if takes := lb2.status().Takes; takes > 0 || s.resets > 0 || s.cache[address4] != lb1 {
					t.Fatalf("after %s: lb2 took the address %d times; %d resets; the client uses %s", gap, takes, s.resets, s.cache[address4])
				}
			})
		})
	})
	simulate(t, "standby hears a neighbor and takes the address", func(t *testing.T, s *simulation, lb1, lb2, _ *host) {
		s.do(func() { lb2.neighbor = true })
		forEachGap(s, lb2, func(time.Duration) {
			s.expect(0, lb1)
			s.expectRecord(lb1, 1)
			s.expectNoProblems() // in particular, no conflict remains after the split
		})
		if lb1.status().Takes != 1 || lb2.status().Takes == 0 {
			t.Errorf("lb1: %+v, lb2: %+v", lb1.status(), lb2.status())
		}
	})
	simulate(t, "port forwards long after the link is up", func(t *testing.T, s *simulation, lb1, lb2, _ *host) {
		s.do(func() { lb1.linkDown = true })
		s.expect(5*time.Second, lb2)
		s.do(func() { lb1.carrier = true })
		s.expect(30*time.Second, lb2)
		if status := lb1.status(); status.Holds {
			t.Errorf("%+v", status)
		}
	})
}

func TestLastSurvivorTakesAddressForFirstClient(t *testing.T) {
	simulate(t, "the other hosts lose power", func(t *testing.T, s *simulation, lb1, lb2, lb3 *host) {
		s.do(func() { lb1.linkDown, lb2.linkDown, s.idle = true, true, true })
		time.Sleep(10 * time.Second)
		s.expectCutOff(lb3)
		s.do(func() { s.idle = false })
		s.expect(300*time.Millisecond, lb3)
	})
}

func TestSeparateClientNetwork(t *testing.T) {
	const failover = quietAfter + cutOffAfter + time.Second
	for name, fail := range map[string]func(s *simulation, lb1, lb3 *host){
		"holder is cut off":                   func(s *simulation, lb1, _ *host) { s.do(func() { lb1.offSegment = true }) },
		"holder is cut off without clients":   func(s *simulation, lb1, _ *host) { s.do(func() { lb1.offSegment, s.idle = true, true }) },
		"holder is cut off, with one standby": func(s *simulation, lb1, lb3 *host) { lb3.kill(); s.do(func() { lb1.offSegment = true }) },
	} {
		simulate(t, name, func(t *testing.T, s *simulation, lb1, lb2, lb3 *host) {
			fail(s, lb1, lb3)
			s.expect(failover, lb2)
			for range 30 {
				s.expectCutOff(lb1)
				s.expect(time.Second, lb2)
			}
			if s.do(func() { lb1.offSegment = false }); !lb3.running {
				lb3.start()
			}
			s.expect(2*time.Second, lb2)
			s.expectRecord(lb2, 2)
			s.expectNoProblems()
		})
	}
	simulate(t, "holder cannot send", func(t *testing.T, s *simulation, lb1, lb2, _ *host) {
		s.do(func() { lb1.mute = true })
		s.expect(failover, lb2)
		s.expect(time.Minute, lb2)
		s.expectRecord(lb2, 2)
	})
	for _, neighbor := range []bool{false, true} {
		simulate(t, fmt.Sprint("standby is cut off, neighbor ", neighbor), func(t *testing.T, s *simulation, lb1, lb2, lb3 *host) {
			s.do(func() { lb2.offSegment, lb2.neighbor, s.idle = true, neighbor, true })
			s.expect(time.Minute, lb1)
			s.expectCutOff(lb2)
			lb1.kill()
			s.expect(400*time.Millisecond, lb3)
			s.expect(time.Minute, lb3)
			s.expectRecord(lb3, 2)
		})
	}
	simulate(t, "holder with clients stays in a split network", func(t *testing.T, s *simulation, lb1, lb2, _ *host) {
		s.do(func() { lb1.offSegment, lb1.neighbor = true, true })
		time.Sleep(time.Minute)
		if !lb1.status().Holds || lb2.status().Holds || !strings.Contains(lb2.status().Problem, "unreachable") {
			t.Errorf("lb1: %+v, lb2: %+v", lb1.status(), lb2.status())
		}
	})
}

// maxRate returns the most packets that h has sent within one second.
func (h *host) maxRate() (n int) {
	h.s.do(func() {
		for i, first := range h.sent {
			later := slices.IndexFunc(h.sent[i:], func(t time.Time) bool { return t.Sub(first) > time.Second })
			if later < 0 {
				later = len(h.sent) - i
			}
			n = max(n, later)
		}
	})
	return n
}

func TestReflectedPacketsAreIgnored(t *testing.T) {
	simulate(t, "hairpin mode", func(t *testing.T, s *simulation, lb1, _, _ *host) {
		s.do(func() { s.hairpin, lb1.sent = true, nil })
		s.expect(time.Minute, lb1)
		s.expectNoProblems()
		if rate := lb1.maxRate(); rate > 1 {
			t.Errorf("the holder sends up to %d packets per second", rate)
		}
	})
}

func TestForeignHostIsReportedByHolder(t *testing.T) {
	for _, claim := range []*Claim{nil, {ID: claimID("replica of another cluster")}} {
		simulate(t, fmt.Sprint(claim), func(t *testing.T, s *simulation, lb1, _, _ *host) {
			s.do(func() { lb1.inbox = append(lb1.inbox, packet{ip: address4, sender: testMAC, claim: claim}) })
			s.expect(time.Second, lb1)
			if conflict := lb1.status().Conflict; conflict != testMAC.String() {
				t.Errorf("the conflict is %q", conflict)
			}
			s.expect(conflictMemory, lb1)
			s.expectNoProblems()
		})
	}
}

func TestTakeoverOfManyAddressesIsPaced(t *testing.T) {
	for _, x := range []struct {
		addresses int
		within    time.Duration
	}{{8, 600 * time.Millisecond}, {64, 7 * time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			ips := []netip.Addr{address4}
			for len(ips) < x.addresses {
				ips = append(ips, ips[len(ips)-1].Next())
			}
			s := startSimulation(t, ips...)
			lb1, lb2, lb3 := s.hosts[0], s.hosts[1], s.hosts[2]
			time.Sleep(30 * time.Second)
			lb2.shutDown()
			lb3.shutDown()
			time.Sleep(2 * time.Second) // the limit applies to each process
			lb2.start()
			time.Sleep(30 * time.Second)
			s.do(func() { lb1.linkDown, lb1.carrier, lb2.neighbor = true, true, true })
			time.Sleep(x.within)
			s.do(func() {
				for _, ip := range ips {
					if s.cache[ip] != lb2 || !lb2.responds(ip) {
						t.Errorf("%d addresses: lb2 does not serve %s after %s", x.addresses, ip, x.within)
					}
				}
			})
			time.Sleep(10 * time.Second)
			for _, h := range s.hosts {
				if rate := h.maxRate(); rate > 12 {
					t.Errorf("%d addresses: %s sent %d packets in a second", x.addresses, h, rate)
				}
			}
		})
	}
}
