package check

import (
	"strings"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/cutkind"
	"github.com/quorate/quorate/jepsen-lite/internal/sites"
)

// faultPeriods records when each part of the system was faulty. A failure that was unavoidable
// during such a period is not a violation.
type faultPeriods struct {
	down   map[string]spans       // downtime, by replica or worker
	sick   map[string]spans       // periods in which the application failed, by worker
	stops  map[string][]time.Time // starts of graceful shutdowns, by replica
	cuts   []history.Operation
	unrest spans // faults that affected replicas, the recovery periods after them, and the times without a leader
	// late holds, by replica, the periods in which the replica was so slow that it may have marked
	// a healthy worker unreachable. The key "" applies to all replicas.
	late  map[string]spans
	slow  []*history.Operation // history.Late operations that suggest an overloaded host; see hostOverloaded
	hit   map[string]spans     // periods of injected faults, by target
	pairs map[[2]string]spans
}

func newFaultPeriods(r *Run) *faultPeriods {
	t := &faultPeriods{down: map[string]spans{}, sick: map[string]spans{}, stops: map[string][]time.Time{}, late: map[string]spans{}, hit: map[string]spans{}, pairs: map[[2]string]spans{}}
	down, hit, unrest := map[string][]span{}, map[string][]span{}, []span(nil)
	var late []*history.Operation
	for i := range r.Operations {
		o := &r.Operations[i]
		replica := history.IsReplica(o.Who)
		switch o.Kind {
		case history.Down:
			down[o.Who] = append(down[o.Who], spanOf(o))
			if o.What == history.InOrder {
				t.stops[o.Who] = append(t.stops[o.Who], o.Began)
			}
		case history.Sick:
			t.sick[o.Who] = union(append(t.sick[o.Who], spanOf(o)))
		case history.Late:
			if o.What == history.OfLeader {
				continue
			}
			if o.Ended.Sub(o.Began) > slowResponse {
				t.slow = append(t.slow, o)
			}
			if o.Ended.Sub(o.Began) > stalled {
				late = append(late, o)
			}
		case history.Cut:
			t.cuts = append(t.cuts, *o)
			replica = replica || history.IsReplica(o.Via)
		case history.Recovery:
			replica = !strings.HasPrefix(o.What, history.WorkersAgain)
		case history.Fault:
			replica = strings.Contains(o.Who, "lb") || o.Who == "all"
			hit[o.Who] = append(hit[o.Who], spanOf(o))
		default:
			continue
		}
		if replica {
			unrest = append(unrest, spanOf(o))
		}
	}
	for who, list := range down {
		t.down[who] = union(list)
	}
	for who, list := range hit {
		t.hit[who] = union(list)
	}
	for _, o := range late {
		who := "" // by default, assume an overloaded host, which affects all replicas
		if t.hit[o.Who].overlaps(spanOf(o)) {
			who = o.Who // a fault such as freeze explains the delay, so only this replica is affected
		}
		t.late[who] = union(append(t.late[who], spanOf(o)))
	}
	t.unrest = union(append(unrest, leaderPeriods(r).gaps()...))
	return t
}

// leaderPeriods returns the periods in which the replicas reported a leader.
func leaderPeriods(r *Run) spans {
	var led []span
	for o := range r.operationsOf(history.Leader) {
		led = append(led, spanOf(o))
	}
	return union(led)
}

// stalled is the response time above which a replica counts as so slow that it may have marked a
// healthy worker unreachable. A replica does so only after waiting at least one second for a
// connection.
const stalled = 500 * time.Millisecond

// probeDelay is how long a replica may consider a recovered worker unreachable. Replicas probe
// every 5 s.
const probeDelay = 6 * time.Second

// maySuspect reports whether a replica may have considered a worker unreachable during the span s.
// This is possible if the worker was unreachable or the replica was stalled during the span or
// shortly before it.
func (t *faultPeriods) maySuspect(replica, worker string, s span) bool {
	s = s.extendBack(probeDelay)
	return t.late[""].overlaps(s) || t.late[replica].overlaps(s) || t.between(replica, worker, history.Workers).overlaps(s)
}

// mayAvoid reports whether a replica may have considered a worker unreachable or its application
// unhealthy during the span s.
func (t *faultPeriods) mayAvoid(replica, worker string, s span) bool {
	return t.maySuspect(replica, worker, s) || t.sick[worker].overlaps(s)
}

// losesOnlyConnections reports whether a request can have lost its connections to a worker during the span s,
// although the worker was reachable at the end. Either the connections were reset, or they timed out in a
// cut that healed before the end of s. A timeout explains only an error response.
func (t *faultPeriods) losesOnlyConnections(request *history.Operation, worker string, s span) bool {
	for i := range t.cuts {
		cut := &t.cuts[i]
		timedOut := request.Outcome == history.Refused && cut.Ended.Sub(cut.Began) >= sites.SilenceTimeout && cut.Ended.Before(s.to)
		if (cut.What == cutkind.Resets || timedOut) && cut.Concerns(request.Via, worker, history.Workers) && (spans{spanOf(cut)}).overlaps(s) {
			return true
		}
	}
	return false
}

// between returns the periods in which a replica could not communicate with another replica, a
// worker or a client, because one of them was down or they were partitioned.
func (t *faultPeriods) between(replica, other, group string) spans {
	pair := [2]string{replica, other}
	all, ok := t.pairs[pair]
	if !ok {
		var list []span
		list = append(append(list, t.down[replica]...), t.down[other]...)
		for i := range t.cuts {
			if t.cuts[i].Concerns(replica, other, group) {
				list = append(list, spanOf(&t.cuts[i]))
			}
		}
		all = union(list)
		t.pairs[pair] = all
	}
	return all
}
