package floatingip

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

// trioView returns the view of replica self in a healthy trio in which lb1 is the recorded holder.
func trioView(self int) view {
	v := view{record: fsm.FloatingIP{Holder: "lb1", Generation: 5}, tenure: 5, confirmed: true, holderMayLive: true}
	for i := 1; i <= 3; i++ {
		c := candidate{name: fmt.Sprint("lb", i), claim: Claim{Quorum: true, Epoch: 5, ID: uint32(i)}, eligible: true, holds: i == 1}
		if i == self {
			v.self = c
		} else {
			v.peers = append(v.peers, c)
		}
	}
	return v
}

func TestDecide(t *testing.T) {
	holderDown := func(v *view, probe probeResult) { v.peers, v.probe = v.peers[1:], probe }
	for _, x := range []struct {
		name      string
		self      int
		change    func(*view)
		action    action
		successor string
	}{
		{"holder keeps", 1, func(*view) {}, actionNone, ""},
		{"holder keeps without quorum or peers", 1, func(v *view) { v.self.claim.Quorum, v.peers = false, nil }, actionNone, ""},
		{"holder keeps during a short pause", 1, func(v *view) { v.notReadyFor = time.Second }, actionNone, ""},
		{"unready holder hands over", 1, func(v *view) { v.notReadyFor = notReadyGrace }, actionHandOver, "lb2"},
		{"last replica keeps while it stops", 1, func(v *view) { v.stopping, v.peers = true, nil }, actionNone, ""},
		{"stopping holder skips an ineligible peer", 1, func(v *view) { v.stopping, v.peers[0].eligible = true, false }, actionHandOver, "lb3"},
		{"minority holder hands over to the majority", 1, func(v *view) {
			v.self.claim.Quorum, v.peers[0].claim.Quorum, v.minorityFor = false, false, minorityGrace
		}, actionHandOver, "lb3"},
		{"holder without a link releases", 1, func(v *view) { v.broken = true }, actionRelease, "lb2"},
		{"holder follows a newer record", 1, func(v *view) { v.record = fsm.FloatingIP{Holder: "lb3", Generation: 6} }, actionHandOver, "lb3"},
		{"holder replaces an older record", 1, func(v *view) { v.record = fsm.FloatingIP{Holder: "lb3", Generation: 4} }, actionRecord, ""},
		{"move to an ineligible replica is canceled", 1, func(v *view) {
			v.record, v.peers[1].eligible = fsm.FloatingIP{Holder: "lb3", Generation: 6}, false
		}, actionRecord, ""},
		{"unconfirmed holder is not recorded", 1, func(v *view) { v.record, v.confirmed = fsm.FloatingIP{Holder: "lb3", Generation: 4}, false }, actionNone, ""},
		{"holder that nobody hears withdraws", 1, func(v *view) { v.unheardFor = cutOffAfter }, actionWithdraw, "lb2"},
		{"holder ignores an invitation", 1, func(v *view) { v.self.claim.Quorum, v.rival = false, new(invitation(v.record)) }, actionNone, ""},
		{"holder yields to a newer claim", 1, func(v *view) { v.rival = &Claim{Quorum: true, Epoch: 6} }, actionRelease, ""},
		{"holder ignores a claim without quorum", 1, func(v *view) { v.rival = &Claim{Epoch: 6} }, actionNone, ""},

		{"standby waits", 2, func(*view) {}, actionNone, ""},
		{"recorded replica does not take the address back", 2, func(v *view) { v.record.Holder = "lb2" }, actionNone, ""},
		{"silent holder is probed", 2, func(v *view) { v.peers[0].silent = true }, actionProbe, "lb2"},
		{"quiet holder is probed, but not displaced", 2, func(v *view) { v.holderQuiet, v.probe = true, probeUnanswered }, actionProbe, ""},
		{"isolated standby does not take", 2, func(v *view) { holderDown(v, probeIsolated) }, actionProbe, "lb2"},
		{"vacant address is taken on a quiet network", 2, func(v *view) { holderDown(v, probeIsolated); v.holderMayLive = false }, actionTake, "lb2"},
		{"standby that is cut off goes last", 2, func(v *view) { holderDown(v, probeUnanswered); v.self.cutOff = true }, actionDefer, "lb3"},
		{"holder that another standby hears is not displaced", 2, func(v *view) {
			holderDown(v, probeUnanswered)
			v.holderQuiet, v.peers[0].hearsHolder = true, true
		}, actionProbe, "lb2"},
		{"another successor goes first", 2, func(v *view) {
			v.peers[0].holds, v.peers[0].handedTo, v.probe = false, "lb3", probeUnanswered
		}, actionProbe, "lb3"},
		{"unanswered probe", 2, func(v *view) { holderDown(v, probeUnanswered) }, actionTake, "lb2"},
		{"second candidate defers", 3, func(v *view) { holderDown(v, probeUnanswered) }, actionDefer, "lb2"},
		{"second candidate steps in", 3, func(v *view) { holderDown(v, probeUnanswered); v.deferredFor = rankDelay }, actionTake, "lb3"},
		{"last survivor takes", 3, func(v *view) { v.peers, v.probe, v.self.claim.Quorum = nil, probeUnanswered, false }, actionTake, "lb3"},
		{"cold start waits for peers", 2, func(v *view) { holderDown(v, probeUnanswered); v.starting = true }, actionProbe, "lb2"},
		{"unready replica never takes", 2, func(v *view) { holderDown(v, probeUnanswered); v.self.eligible = false }, actionNone, ""},
		{"address in use is not taken", 2, func(v *view) { holderDown(v, probeAnswered) }, actionProbe, "lb2"},
		{"exited holder's host still responds", 2, func(v *view) { holderDown(v, probeAnswered); v.holderGone = true }, actionTake, "lb2"},
		{"firewall refuses connections to a live holder", 2, func(v *view) {
			holderDown(v, probeClaimed)
			v.holderGone, v.rival = true, &Claim{Quorum: true}
		}, actionProbe, "lb2"},
		{"holder has not yet announced the election", 2, func(v *view) { holderDown(v, probeClaimed); v.rival = &Claim{} }, actionDefer, "lb2"},
		{"majority displaces a minority holder", 2, func(v *view) {
			holderDown(v, probeClaimed)
			v.rival, v.deferredFor = &Claim{}, electionGrace
		}, actionTake, "lb2"},
		{"minority displaces nobody", 2, func(v *view) {
			v.peers, v.probe, v.rival, v.self.claim.Quorum = nil, probeClaimed, &Claim{}, false
		}, actionProbe, "lb2"},
		{"successor needs no probe", 3, func(v *view) { v.peers[0].holds, v.peers[0].handedTo = false, "lb3" }, actionTake, "lb3"},
	} {
		v := trioView(x.self)
		x.change(&v)
		if d := decideAll([]view{v})[0]; d.action != x.action || d.successor != x.successor {
			t.Errorf("%s: %+v, want action %d and successor %q", x.name, d, x.action, x.successor)
		}
	}
}

func TestExactlyOneClaimWins(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	epochs := []uint16{0, 1, 2, 0x7fff, 0x8000, 0x8001, 0xffff}
	claim := func(id uint32) Claim { return Claim{r.IntN(2) == 0, epochs[r.IntN(len(epochs))], id} }
	for range 2000 {
		if a, b := claim(1), claim(2); a.beats(b) == b.beats(a) {
			t.Fatalf("%+v and %+v", a, b)
		}
	}
}

// Replicas that have the same information give each vacant address to exactly one of them, and
// spread the addresses evenly.
func TestVacantAddressesAreSpread(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		replicas := make([]candidate, 1+r.IntN(7))
		for i := range replicas {
			replicas[i] = candidate{name: fmt.Sprint("lb", i), eligible: i == 0 || r.IntN(4) > 0}
		}
		takers := make([]int, 1+r.IntN(10))
		var loads []int
		for i, self := range replicas {
			peers := slices.Delete(slices.Clone(replicas), i, i+1)
			r.Shuffle(len(peers), func(a, b int) { peers[a], peers[b] = peers[b], peers[a] })
			load := 0
			for address, d := range decideAll(slices.Repeat([]view{{self: self, peers: peers, probe: probeUnanswered}}, len(takers))) {
				if d.action == actionTake {
					takers[address]++
					load++
				}
			}
			if self.eligible {
				loads = append(loads, load)
			} else if load > 0 {
				t.Fatalf("seed %d: the ineligible %s takes an address", seed, self.name)
			}
		}
		if slices.Min(takers) != 1 || slices.Max(takers) != 1 || slices.Max(loads)-slices.Min(loads) > 1 {
			t.Fatalf("seed %d: takers per address %v, addresses per replica %v", seed, takers, loads)
		}
	}
}
