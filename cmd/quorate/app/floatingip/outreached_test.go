package floatingip

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAddressMovesToAStandbyThatReachesMoreWorkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startSimulation(t, address4)
		first, best := s.holderAfter(5*time.Second, address4), s.hosts[2]
		if first == best {
			t.Fatalf("%s holds the address from the start", best)
		}
		for range 3 {
			s.do(func() { first.reachingMore = []string{best.name} })
			s.holderAfter(minReachGrace-time.Second, address4)
			s.do(func() { first.reachingMore = nil })
			if got := s.holderAfter(time.Second, address4); got != first {
				t.Fatalf("a short difference moved the address to %s", got)
			}
		}
		s.do(func() { first.reachingMore = []string{best.name} })
		if got := s.holderAfter(minReachGrace+2*time.Second, address4); got != best {
			t.Fatalf("%s holds the address, want %s", got, best)
		}
		s.do(func() { first.reachingMore = nil })
		if got := s.holderAfter(3*minReachGrace, address4); got != best || s.record(0).Holder != best.name {
			t.Errorf("after the recovery, %s holds the address and %s is recorded", got, s.record(0).Holder)
		}
	})
}

// One interval can pass between the checks of two replicas, although both reach the same workers.
func TestMoveWaitsForTwoHealthChecks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startSimulation(t, address4)
		first, best := s.holderAfter(5*time.Second, address4), s.hosts[2]
		s.do(func() { first.reachingMore, first.healthInterval = []string{best.name}, time.Minute })
		if got := s.holderAfter(2*time.Minute-time.Second, address4); got != first {
			t.Fatalf("the address moved to %s before the second check", got)
		}
		if got := s.holderAfter(3*time.Second, address4); got != best {
			t.Errorf("%s holds the address, want %s", got, best)
		}
	})
}

func TestBetterStandbyMustBeEligibleAndHaveQuorum(t *testing.T) {
	v := trioView(1)
	v.peers[0].reachesMore, v.peers[0].eligible = true, false
	v.peers[1].reachesMore, v.peers[1].claim.Quorum = true, false
	if got := v.betterStandbys(); len(got) > 0 {
		t.Errorf("with a quorum: %+v", got)
	}
	v.self.claim.Quorum = false
	if got := v.betterStandbys(); len(got) != 1 || got[0].name != "lb3" {
		t.Errorf("without a quorum: %+v", got)
	}
}
