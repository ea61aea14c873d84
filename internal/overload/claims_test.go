package overload

import (
	"maps"
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// peerWith returns one of two replicas, with a claim for a worker of /shop, or for "".
func peerWith(id, worker string, c Claim) Peer {
	return Peer{ID: id, Report: Report{Replicas: 2, Claims: map[string]map[string]Claim{"/shop": {worker: c}}}}
}

func (r *replica) wantClaims(t *testing.T, want map[string]Claim) {
	t.Helper()
	got, listed := r.Report().Claims["/shop"]
	for worker, c := range got { // the tests of long requests cover the backlog
		got[worker] = Claim{Demand: c.Demand, Slots: c.Slots}
	}
	if !maps.Equal(got, want) || listed != (want != nil) {
		t.Errorf("got the claims %#v, want %#v", got, want)
	}
}

func divideAll(size int, claims []Claim) (slots []int) {
	for i := range claims {
		slots = append(slots, divide(size, claims, i))
	}
	return slots
}

func TestDivideServesSessionsThenVisitorsThenEveryone(t *testing.T) {
	for _, c := range []struct {
		name    string
		size    int
		demands []Demand
		want    []int
	}{
		{"no demand", 10, []Demand{{}, {}, {}}, []int{3, 3, 4}},
		{"fewer slots than replicas", 2, []Demand{{9, 9}, {}, {0, 9}}, []int{1, 1, 1}},
		{"enough for all", 20, []Demand{{3, 4}, {0, 3}}, []int{12, 8}},
		{"sessions in proportion", 12, []Demand{{41, 0}, {11, 0}}, []int{9, 3}},
		{"visitors in proportion", 12, []Demand{{0, 41}, {0, 11}}, []int{9, 3}},
		{"visitors get the rest", 12, []Demand{{5, 0}, {0, 99}}, []int{5, 7}},
		{"visitors get a tenth", 102, []Demand{{500, 0}, {0, 500}}, []int{91, 11}},
		{"visitors need less than a tenth", 102, []Demand{{500, 0}, {0, 4}}, []int{98, 4}},
	} {
		var claims []Claim
		for _, d := range c.demands {
			claims = append(claims, Claim{Demand: d})
		}
		got := divideAll(c.size, claims)
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestIdleReplicaReportsNothingAndForgetsItsWorkers(t *testing.T) {
	r := newReplicas(2, fsm.Concurrency{PerWorker: 10})[0]
	idle := []Peer{{ID: "1"}}
	r.wantClaims(t, nil)
	r.load(3, 0)
	r.load(0, 0)
	for range 4 { // the demand covers one second
		r.endRound(2, idle)
		r.wantClaims(t, map[string]Claim{"w1": {Demand: Demand{Sessions: 3}, Slots: 6}})
	}
	r.endRound(2, idle)
	r.wantClaims(t, nil)
	if len(r.workers) != 0 {
		t.Errorf("%d workers remain", len(r.workers))
	}
}

func TestSlotsAreClaimedOneRoundBeforeTheyAreUsed(t *testing.T) {
	r := newReplicas(2, fsm.Concurrency{Total: 20})[0]
	r.load(50, 0)
	for i, c := range []struct{ peerSlots, want int }{{1, 10}, {15, 10}, {6, 14}, {1, 19}} {
		r.endRound(2, []Peer{peerWith("1", "", Claim{Slots: c.peerSlots})})
		r.wantClaims(t, map[string]Claim{"": {Demand: Demand{Sessions: 50}, Slots: 19}})
		if r.inFlight() != c.want {
			t.Errorf("round %d: %d in flight, want %d", i, r.inFlight(), c.want)
		}
	}
}

func TestPeerWithoutAClaimHasTheEqualShareThatItKnows(t *testing.T) {
	for replicas, want := range map[int]int{0: 10, 4: 15} {
		r := newReplicas(2, fsm.Concurrency{Total: 20})[0]
		r.load(50, 0)
		for range 2 {
			r.endRound(2, []Peer{{ID: "1", Report: Report{Replicas: replicas}}})
		}
		if r.inFlight() != want {
			t.Errorf("beside a peer that counts %d replicas: %d in flight, want %d", replicas, r.inFlight(), want)
		}
	}
}

func TestClaimCoversTheSlotsThatAreStillInUse(t *testing.T) {
	r := newReplicas(2, fsm.Concurrency{Total: 20})[0]
	r.load(0, 8)
	r.endRound(2, []Peer{peerWith("1", "", Claim{Sessions: 500, Slots: 10})})
	r.wantClaims(t, map[string]Claim{"": {Demand: Demand{Visitors: 8}, Slots: 8}})
	r.load(0, 0)
	r.wantClaims(t, map[string]Claim{"": {Demand: Demand{Visitors: 8}, Slots: 2}})
}

func TestReplicaYieldsAWorkerThatOnlyAPeerUses(t *testing.T) {
	busy := peerWith("1", "w9", Claim{Sessions: 50, Slots: 5})
	silent := busy
	silent.Silent = true
	for _, c := range []struct {
		peer Peer
		want map[string]Claim
	}{
		{busy, map[string]Claim{"w9": {Slots: 1}}},
		{silent, nil},
		{peerWith("1", "", Claim{Sessions: 50, Slots: 5}), nil},
	} {
		r := newReplicas(2, fsm.Concurrency{PerWorker: 10})[0]
		r.endRound(2, []Peer{c.peer})
		r.wantClaims(t, c.want)
	}
}

func TestOddSlotGoesToTheReplicaWithTheHighestID(t *testing.T) {
	for peer, want := range map[string]int{"a": 6, "z": 5} {
		r := newReplicas(2, fsm.Concurrency{Total: 11})[0]
		r.load(50, 0)
		r.Share("m", 2, []Peer{peerWith(peer, "", Claim{Sessions: 50, Slots: 5})})
		r.wantClaims(t, map[string]Claim{"": {Demand: Demand{Sessions: 50}, Slots: want}})
	}
}

func TestWaitingVisitorsCountTowardsEveryWorker(t *testing.T) {
	r := newReplicas(1, fsm.Concurrency{PerWorker: 1})[0]
	r.arrive("s1", "w1")
	r.arrive("s2", "w2")
	visitors := r.arriveAll("v v v v v v", "w1")
	claim := Claim{Sessions: 1, Visitors: 4, Slots: 1}
	for range 6 { // longer than the demand lasts
		r.endRound(1, nil)
		r.wantClaims(t, map[string]Claim{"w1": claim, "w2": claim})
	}
	for _, v := range visitors {
		r.leave(v)
	}
	for range 5 {
		r.endRound(1, nil)
	}
	claim.Visitors = 0
	r.wantClaims(t, map[string]Claim{"w1": claim, "w2": claim})
}

func TestSlotsOfASilentPeerAreNotClaimed(t *testing.T) {
	r := newReplicas(2, fsm.Concurrency{Total: 20})[0]
	r.load(50, 0)
	silent := peerWith("1", "", Claim{Slots: 3})
	silent.Silent = true
	r.endRound(2, []Peer{silent})
	r.wantClaims(t, map[string]Claim{"": {Demand: Demand{Sessions: 50}, Slots: 17}})
}
