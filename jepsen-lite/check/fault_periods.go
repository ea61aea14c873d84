package check

import (
	"strings"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// trouble is when something was broken. What nobody could do then is no violation.
type trouble struct {
	down   map[string]spans       // replicas and workers that did not run
	stops  map[string][]time.Time // when a replica was asked to end
	cuts   []history.Operation
	unrest spans                // faults that hit replicas, and the time that the cluster needed after them
	late   map[string]spans     // when a replica was so slow that it may have taken a worker for gone. "": any replica
	slow   []*history.Operation // Late, for a while that a busy machine needs. See busy
	hit    map[string]spans     // faults, by whom they hit
	pairs  map[[2]string]spans
}

func troubles(r *Run) *trouble {
	t := &trouble{down: map[string]spans{}, stops: map[string][]time.Time{}, late: map[string]spans{}, hit: map[string]spans{}, pairs: map[[2]string]spans{}}
	down, hit, unrest := map[string][]span{}, map[string][]span{}, []span(nil)
	var late []*history.Operation
	for i := range r.Operations {
		o := &r.Operations[i]
		replica := history.IsReplica(o.Who)
		switch o.Kind {
		case history.Down:
			down[o.Who] = append(down[o.Who], during(o))
			if o.What == history.InOrder {
				t.stops[o.Who] = append(t.stops[o.Who], o.Began)
			}
		case history.Late:
			if o.What == history.OfLeader {
				continue
			}
			if o.Ended.Sub(o.Began) > slow {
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
			hit[o.Who] = append(hit[o.Who], during(o))
		default:
			continue
		}
		if replica {
			unrest = append(unrest, during(o))
		}
	}
	for who, list := range down {
		t.down[who] = union(list)
	}
	for who, list := range hit {
		t.hit[who] = union(list)
	}
	for _, o := range late {
		who := "" // the machine was busy
		if t.hit[o.Who].touch(during(o)) {
			who = o.Who // it was frozen, for example
		}
		t.late[who] = union(append(t.late[who], during(o)))
	}
	t.unrest = union(unrest)
	return t
}

// stalled is how long such a replica needs for an answer. To take a worker for gone, it must have waited
// at least a second for a connection.
const stalled = 500 * time.Millisecond

// probed is how long a replica may think that it cannot reach a worker when it can again: it tries
// every 5 s.
const probed = 6 * time.Second

// lately says whether a replica may think, in a span, that it cannot reach a worker: just before that
// it could not, or it was so slow that it may have thought so.
func (t *trouble) lately(replica, worker string, s span) bool {
	s = s.longer(probed)
	return t.late[""].touch(s) || t.late[replica].touch(s) || t.between(replica, worker, history.Workers).touch(s)
}

// between returns when a replica could not talk to another replica, a worker or a user: one of them
// did not run, or they did not hear each other.
func (t *trouble) between(replica, other, group string) spans {
	pair := [2]string{replica, other}
	all, ok := t.pairs[pair]
	if !ok {
		var list []span
		list = append(append(list, t.down[replica]...), t.down[other]...)
		for i := range t.cuts {
			if t.cuts[i].Concerns(replica, other, group) {
				list = append(list, during(&t.cuts[i]))
			}
		}
		all = union(list)
		t.pairs[pair] = all
	}
	return all
}
