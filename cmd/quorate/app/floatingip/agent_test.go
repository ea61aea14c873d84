package floatingip

import (
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
)

// simulate runs a test once lb1 holds address4. All durations are in virtual time.
func simulate(t *testing.T, name string, test func(t *testing.T, s *simulation, lb1, lb2, lb3 *host)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := startSimulation(t, address4)
			s.expect(10*time.Second, s.hosts[0])
			test(t, s, s.hosts[0], s.hosts[1], s.hosts[2])
		})
	})
}

func (s *simulation) expect(after time.Duration, want *host) {
	s.t.Helper()
	if got := s.holderAfter(after, address4); got != want {
		s.t.Fatalf("%s is the holder after %s, want %s", got, after, want)
	}
}

func (s *simulation) expectRecord(holder *host, generation int) {
	s.t.Helper()
	if r := s.record(0); r.Holder != holder.name || r.Generation != generation {
		s.t.Fatalf("record %+v, want %s in generation %d", r, holder, generation)
	}
}

func TestRestartInPlaceMovesNoAddress(t *testing.T) {
	simulate(t, "holder and standby", func(t *testing.T, s *simulation, lb1, lb2, _ *host) {
		s.do(func() { lb1.busyUntil = time.Now().Add(time.Hour) })
		for _, h := range []*host{lb1, lb2, lb1} {
			h.agent.Detach()
			h.stop()
			h.start(h.agent.Held()...)
			s.expect(0, lb1)
			s.expect(2*lifetime, lb1)
		}
		s.expectRecord(lb1, 1)
		if lb1.aborted > 0 || lb1.removals > 0 {
			t.Errorf("%d resets of connections, and %d removals of the address", lb1.aborted, lb1.removals)
		}
	})
}

func TestFailover(t *testing.T) {
	simulate(t, "crash", func(t *testing.T, s *simulation, lb1, lb2, _ *host) {
		lb1.kill()
		s.expect(400*time.Millisecond, lb2)
		lb1.start()
		s.expect(100*time.Millisecond, lb2)
		s.expect(time.Minute, lb2)
		s.expectRecord(lb2, 2)
	})
	simulate(t, "link loss", func(t *testing.T, s *simulation, lb1, lb2, _ *host) {
		s.do(func() { lb1.linkDown = true })
		s.expect(500*time.Millisecond, lb2)
		s.do(func() { lb1.linkDown = false })
		s.expect(time.Minute, lb2)
		s.expectRecord(lb2, 2)
	})
	simulate(t, "holder cut off", func(t *testing.T, s *simulation, lb1, lb2, _ *host) {
		s.do(func() { lb1.cutOff = true })
		s.expect(3*time.Second, lb2)
		s.expect(time.Minute, lb2)
		s.expectRecord(lb2, 2)
		if conflict := lb1.agent.Status().Addresses[0].Conflict; conflict != "" {
			t.Errorf("lb1 reports a conflict with %s", conflict)
		}
	})
	// Raft takes up to 3 s to notice that the leader is gone. The manual promises 5 s in all.
	for delay := time.Duration(0); delay <= 3*time.Second; delay += 100 * time.Millisecond {
		simulate(t, "holder notices a partition after "+delay.String(), func(t *testing.T, s *simulation, lb1, lb2, _ *host) {
			s.do(func() { lb1.cutOff, lb1.assumesLeaderUntil = true, time.Now().Add(delay) })
			s.expect(4800*time.Millisecond, lb2)
		})
	}
	simulate(t, "no quorum", func(t *testing.T, s *simulation, lb1, lb2, lb3 *host) {
		s.do(func() { lb2.cutOff, lb3.cutOff = true, true })
		s.expect(time.Minute, lb1)
		lb1.kill()
		lb2.kill()
		s.expect(lifetime+time.Second, lb3)
	})
	simulate(t, "two crashes, then a cold start alone", func(t *testing.T, s *simulation, lb1, lb2, lb3 *host) {
		lb1.kill()
		lb2.kill()
		s.expect(400*time.Millisecond, lb3)
		lb3.kill()
		time.Sleep(time.Minute)
		lb2.start()
		s.expect(startWait+500*time.Millisecond, lb2)
	})
	simulate(t, "short pauses move nothing", func(t *testing.T, s *simulation, lb1, lb2, _ *host) {
		lb1.pause(2 * time.Second)
		lb2.pause(time.Minute)
		s.expect(10*time.Second, lb1)
		s.expectRecord(lb1, 1)
	})
	simulate(t, "hang", func(t *testing.T, s *simulation, lb1, lb2, _ *host) {
		lb1.pause(lifetime + time.Second)
		for range 100 {
			s.expect(10*time.Millisecond, lb2)
		}
	})
	simulate(t, "not ready", func(t *testing.T, s *simulation, lb1, lb2, _ *host) {
		s.do(func() { lb1.notReady = true })
		s.expect(notReadyGrace+200*time.Millisecond, lb2)
	})
}

func TestPlannedMove(t *testing.T) {
	assign := func(s *simulation, to *host) {
		s.do(func() { s.records[0].Holder = to.name; s.records[0].Generation++ })
	}
	simulate(t, "waits for a request", func(t *testing.T, s *simulation, lb1, _, lb3 *host) {
		s.do(func() { lb1.busyUntil = time.Now().Add(5 * time.Second) })
		assign(s, lb3)
		s.expect(4*time.Second, lb1)
		s.do(func() {
			if len(lb1.blocked) > 0 {
				t.Error("new connections are blocked while an old one is open")
			}
		})
		s.expect(1100*time.Millisecond, lb3)
		s.expectRecord(lb3, 2)
		s.do(func() {
			if lb1.aborted > 0 || len(lb1.blocked) > 0 {
				t.Errorf("%d requests aborted, still blocked: %v", lb1.aborted, lb1.blocked)
			}
		})
	})
	simulate(t, "is bounded", func(t *testing.T, s *simulation, lb1, lb2, _ *host) {
		s.do(func() { lb1.busyUntil = time.Now().Add(time.Hour) })
		lb1.shutDown()
		s.expect(0, lb2)
		if lb1.aborted != 1 {
			t.Errorf("%d resets", lb1.aborted)
		}
	})
	simulate(t, "is canceled if the successor fails", func(t *testing.T, s *simulation, lb1, lb2, _ *host) {
		s.do(func() { lb1.busyUntil = time.Now().Add(time.Hour) })
		assign(s, lb2)
		s.expect(11*time.Second, lb1)
		lb2.kill()
		s.expect(10*time.Second, lb1)
		s.expectRecord(lb1, 3)
		s.do(func() {
			if lb1.aborted > 0 || len(lb1.blocked) > 0 {
				t.Errorf("%d requests aborted, still blocked: %v", lb1.aborted, lb1.blocked)
			}
		})
	})
	// The record of lb2 is committed after lb2 has passed the address on.
	for name, restartsFirst := range map[string]bool{"to a third replica": false, "back to the recorded holder": true} {
		simulate(t, "is not caused by a late record after a move "+name, func(t *testing.T, s *simulation, lb1, lb2, lb3 *host) {
			s.do(func() { s.stalled = true })
			lb1.shutDown()
			want := lb3
			if restartsFirst {
				lb1.start()
				want = lb1
			}
			s.expect(2*time.Second, lb2)
			lb2.shutDown()
			lb2.start()
			s.expect(2*time.Second, want)
			assign(s, lb2)
			s.expect(2*time.Second, want)
			s.do(func() { s.stalled = false })
			s.expect(2*time.Second, want)
			s.expectRecord(want, 3)
			assign(s, lb2)
			s.expect(time.Second, lb2)
		})
	}
	simulate(t, "can be reversed immediately", func(t *testing.T, s *simulation, lb1, lb2, _ *host) {
		for _, to := range []*host{lb2, lb1, lb2, lb1} {
			assign(s, to)
			s.expect(500*time.Millisecond, to)
		}
	})
	simulate(t, "can return to a holder that was never recorded", func(t *testing.T, s *simulation, lb1, lb2, lb3 *host) {
		s.do(func() { s.stalled = true })
		lb1.shutDown()
		s.expect(2*time.Second, lb2)
		for _, to := range []*host{lb3, lb2} {
			assign(s, to)
			s.expect(time.Second, to)
		}
	})
	simulate(t, "rolling restart", func(t *testing.T, s *simulation, _, _, _ *host) {
		for _, h := range s.hosts {
			h.shutDown()
			s.holderAfter(0, address4)
			h.start()
			time.Sleep(time.Second)
		}
	})
}

func TestAddressOwnership(t *testing.T) {
	simulate(t, "deleted address is restored", func(t *testing.T, s *simulation, lb1, _, _ *host) {
		s.do(func() { clear(lb1.expiry) })
		s.expect(scanInterval+tick, lb1)
	})
	simulate(t, "address removed from the setting", func(t *testing.T, s *simulation, _, _, _ *host) {
		s.do(func() { s.records = nil })
		time.Sleep(2 * tick)
		if holders := s.holders(address4); len(holders) > 0 {
			t.Errorf("holders %v", holders)
		}
	})
	simulate(t, "permanent address is left alone", func(t *testing.T, s *simulation, lb1, _, _ *host) {
		s.do(func() {
			clear(lb1.expiry)
			lb1.permanent = []netip.Prefix{netip.PrefixFrom(address4, 32)}
		})
		s.expect(10*time.Second, lb1) // no other replica takes an address that is in use
		if status := lb1.agent.Status().Addresses[0]; status.Holds || !strings.Contains(status.Problem, "already configured") || !status.IsConfiguredOnHost {
			t.Errorf("%+v", status)
		}
		lb1.shutDown()
	})
	synctest.Test(t, func(t *testing.T) {
		s := startSimulation(t)
		s.do(func() { s.foreign, s.records = true, []fsm.FloatingIP{{Address: address4.String()}} })
		time.Sleep(10 * time.Second)
		if status := s.hosts[0].agent.Status().Addresses[0]; len(s.holders(address4)) > 0 || status.Conflict != testMAC.String() {
			t.Errorf("an address that another host uses: %+v", status)
		}
		s.do(func() { s.foreign = false })
		s.expect(time.Second, s.hosts[0])
	})
}

// After any sequence of faults, each address soon has exactly one holder, which then stays and,
// with a quorum, is recorded.
func TestRandomFaults(t *testing.T) {
	ips := []netip.Addr{address4, address6}
	for seed := range uint64(30) {
		synctest.Test(t, func(t *testing.T) {
			t.Log("seed", seed)
			r, s := rand.New(rand.NewPCG(seed, 0)), startSimulation(t, ips...)
			if s.holderAfter(time.Second, address4) == s.holderAfter(0, address6) {
				t.Fatal("the addresses are not spread")
			}
			for range 12 {
				switch h := s.hosts[r.IntN(3)]; {
				case !h.running:
					h.start()
				case r.IntN(4) == 0:
					[]func(){h.kill, h.shutDown, func() { h.pause(time.Duration(r.IntN(5000)) * time.Millisecond) }}[r.IntN(3)]()
				default:
					s.do(func() { *[]*bool{&h.linkDown, &h.cutOff, &h.notReady}[r.IntN(3)] = r.IntN(2) == 0 })
				}
				time.Sleep(time.Duration(r.IntN(2000)) * time.Millisecond)
			}
			healthy := s.hosts[r.IntN(3)]
			if s.do(func() { healthy.linkDown, healthy.notReady = false, false }); !healthy.running {
				healthy.start()
			}
			time.Sleep(8 * time.Second)
			for i, ip := range ips {
				holder := s.holderAfter(0, ip)
				if s.holderAfter(2*time.Second, ip) != holder || (holder.cluster().HasLeader && s.record(i).Holder != holder.name) {
					t.Errorf("%s: holder %s, then %v, record %+v", ip, holder, s.holders(ip), s.record(i))
				}
			}
		})
	}
}
