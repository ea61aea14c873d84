package overload

import (
	"log/slog"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"pgregory.net/rapid"
)

// A replica has clients that each keep one request in flight or queued.
type replica struct {
	harness
	*Applications
	id      string
	clients []*request
}

func newReplicas(n int, c fsm.Concurrency) (list []*replica) {
	c.Queue = 1000
	settings := &fsm.Settings{Applications: []fsm.Application{{Context: "/shop", Concurrency: c}}}
	for i := range n {
		s := NewApplications(slog.New(slog.DiscardHandler))
		s.Share("", n, nil)
		s.Update(settings)
		list = append(list, &replica{Queue: &s.Of(&settings.Applications[0]).Queue, Applications: s, id: strconv.Itoa(i)})
	}
	return list
}

// load replaces the requests.
func (r *replica) load(sessions, visitors int) {
	for _, c := range r.clients {
		r.leave(c)
	}
	r.clients = nil
	for i := range sessions + visitors {
		r.clients = append(r.clients, r.arrive(map[bool]string{true: "s", false: "v"}[i < sessions], "w1"))
	}
	r.settle()
}

func (r *replica) inFlight() int { return r.Usage()[0].InFlight }

func (r *replica) fetch(all []*replica) (peers []Peer) {
	for _, other := range all {
		if other != r {
			peers = append(peers, Peer{ID: other.id, Report: other.Report()})
		}
	}
	return peers
}

func (r *replica) endRound(replicas int, peers []Peer) {
	r.Share(r.id, replicas, peers)
	r.settle()
}

// run keeps the given sessions and visitors on each replica, and returns the requests in flight.
func run(all []*replica, d time.Duration, loads ...[2]int) (inFlight []int) {
	for range d / Round {
		for i, r := range all {
			r.load(loads[i][0], loads[i][1])
			r.endRound(len(all), r.fetch(all))
		}
	}
	for i, r := range all {
		r.load(loads[i][0], loads[i][1])
		inFlight = append(inFlight, r.inFlight())
	}
	return inFlight
}

func TestSharesFollowTheDemand(t *testing.T) {
	for _, limits := range []fsm.Concurrency{{Total: 99}, {PerWorker: 99}} {
		all := newReplicas(3, limits)
		for _, step := range []struct {
			loads [][2]int
			want  []int
		}{
			{[][2]int{{0, 300}, {0, 300}, {0, 300}}, []int{33, 33, 33}},
			{[][2]int{{0, 300}, {}, {}}, []int{97, 0, 0}},
			{[][2]int{{}, {}, {300, 0}}, []int{0, 0, 97}},
			{[][2]int{{0, 900}, {40, 0}, {20, 0}}, []int{39, 40, 20}},
			{[][2]int{{0, 900}, {900, 0}, {}}, []int{10, 88, 0}},
			{[][2]int{{5, 0}, {5, 0}, {5, 0}}, []int{5, 5, 5}},
		} {
			if got := run(all, 2*time.Second, step.loads...); !slices.Equal(got, step.want) {
				t.Errorf("%+v with the sessions and visitors %v: %v in flight, want %v", limits, step.loads, got, step.want)
			}
		}
	}
}

func TestRejectionsCountAsDemand(t *testing.T) {
	all := newReplicas(2, fsm.Concurrency{Total: 100})
	run(all, 2*time.Second, [2]int{0, 200}, [2]int{})
	for range 4 {
		for range 200 {
			all[1].current.Load().list[0].Record(0, false, true)
		}
		run(all, Round, [2]int{0, 200}, [2]int{})
	}
	if all[1].load(0, 200); all[1].inFlight() != 50 {
		t.Errorf("%d in flight", all[1].inFlight())
	}
}

func TestEveryReplicaKeepsASlot(t *testing.T) {
	busy := [2]int{9, 9}
	if got := run(newReplicas(3, fsm.Concurrency{Total: 1}), 2*time.Second, busy, busy, busy); !slices.Equal(got, []int{1, 1, 1}) {
		t.Errorf("%v in flight", got)
	}
}

func TestSilentPeerKeepsAtMostAnEqualShare(t *testing.T) {
	all := newReplicas(3, fsm.Concurrency{Total: 99})
	run(all, 2*time.Second, [2]int{}, [2]int{300, 0}, [2]int{})
	survivor, peers := all[0], all[0].fetch(all)
	peers[0].Silent, peers[1].Silent = true, true
	for _, c := range []struct {
		peers []Peer
		want  int
	}{{peers, 99 - 33 - 1}, {nil, 99}} {
		for range 3 {
			survivor.load(300, 0)
			survivor.endRound(3, c.peers)
		}
		if survivor.inFlight() != c.want {
			t.Errorf("with %d silent peers: %d in flight, want %d", len(c.peers), survivor.inFlight(), c.want)
		}
	}
}

// The replicas fetch reports and end their rounds in any order, while the demand jumps.
func TestSharesNeverExceedTheLimit(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n, size := rapid.IntRange(2, 4).Draw(t, "replicas"), rapid.IntRange(4, 30).Draw(t, "limit")
		all := newReplicas(n, rapid.SampledFrom([]fsm.Concurrency{{Total: size}, {PerWorker: size}}).Draw(t, "limits"))
		fetched, demand := map[*replica][]Peer{}, rapid.SampledFrom([]int{0, 0, 3, 40})
		for range 150 {
			switch r := all[rapid.IntRange(0, n-1).Draw(t, "replica")]; {
			case rapid.IntRange(0, 3).Draw(t, "operation") == 0:
				r.load(demand.Draw(t, "sessions"), demand.Draw(t, "visitors"))
			case fetched[r] == nil:
				fetched[r] = r.fetch(all)
			default:
				r.endRound(n, fetched[r])
				fetched[r] = nil
			}
			var inFlight []int
			for _, r := range all {
				inFlight = append(inFlight, r.inFlight())
			}
			if sum(inFlight) > size {
				t.Fatalf("%v in flight", inFlight)
			}
		}
	})
}

func TestChangedLimitsApplyToWaitingRequests(t *testing.T) {
	r := newReplicas(1, fsm.Concurrency{Total: 2})[0]
	r.load(5, 5)
	for _, c := range []struct {
		limits fsm.Concurrency
		want   int
	}{{fsm.Concurrency{Total: 4}, 4}, {fsm.Concurrency{Total: 1}, 4}, {fsm.Concurrency{Total: 20}, 10}} {
		c.limits.Queue = 1000
		r.Update(&fsm.Settings{Applications: []fsm.Application{{Context: "/shop", Concurrency: c.limits}}})
		if r.settle(); r.inFlight() != c.want {
			t.Errorf("%+v: %d in flight, want %d", c.limits, r.inFlight(), c.want)
		}
	}
}

func TestSessionPassesLongRequests(t *testing.T) {
	for _, limits := range []fsm.Concurrency{{Total: 30}, {PerWorker: 30}} {
		for _, flood := range []string{"v", "s"} {
			s := simulation{all: newReplicas(3, limits)}
			s.run(time.Second,
				&stream{replica: 0, name: "v", worker: "a", every: 100 * time.Millisecond, takes: never},
				&stream{replica: 1, name: "v", worker: "a", every: 100 * time.Millisecond, takes: never})
			others := &stream{replica: 2, name: flood, worker: "a", every: 20 * time.Millisecond, takes: 500 * time.Millisecond}
			s.run(4*time.Second, others)
			session := &stream{replica: 0, name: "s", worker: "a", every: never, takes: tick}
			s.run(2*time.Second, others, session)
			if session.served != 1 {
				t.Errorf("%+v with a flood of %s: the session is still waiting", limits, flood)
			}
		}
	}
}

func TestLongestWaitingSessionGetsTheNextSlot(t *testing.T) {
	claim := func(long, waited int) Claim {
		return Claim{Sessions: 50, Long: long, Waited: waited}
	}
	for _, c := range []struct {
		claims []Claim
		want   []int
	}{
		{[]Claim{claim(12, 5), claim(18, 2)}, []int{13, 17}},
		{[]Claim{claim(12, 2), claim(18, 5)}, []int{11, 19}},
		{[]Claim{claim(12, 0), claim(18, 0)}, []int{15, 15}},
	} {
		if got := divideAll(30, c.claims); !slices.Equal(got, c.want) {
			t.Errorf("%+v: got %v, want %v", c.claims, got, c.want)
		}
	}
}

func TestUsageShowsWhatSilentPeersLeave(t *testing.T) {
	r := newReplicas(3, fsm.Concurrency{PerWorker: 12, Total: 30})[0]
	r.load(1, 0)
	r.endRound(3, []Peer{{ID: "1", Silent: true}, {ID: "2", Silent: true}})
	if u := r.Usage()[0]; u.UsablePerWorker != 4 || u.UsableTotal != 10 {
		t.Errorf("beside silent peers: %+v", u)
	}
	r.endRound(1, nil)
	if u := r.Usage()[0]; u.UsablePerWorker != 0 || u.UsableTotal != 0 {
		t.Errorf("alone: %#v", u)
	}
}
