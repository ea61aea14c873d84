package server

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/raftnode"
)

// Reachability and leadership are not in the Raft log; each replica determines them locally.
// Operators still need their history, so each replica records the changes it observes. `quorate
// events` interleaves these observations with the log entries.

// View is a replica's local view of the cluster at one point in time.
type view struct {
	at      time.Time
	start   time.Time // start of this process
	version string
	index   uint64 // index of the applied state
	leader  string // name of the leader; empty if there is none
	term    uint64
	since   time.Time // when the leader was elected; zero if unknown
	members []raftnode.Member
	lost    []fsm.JVMRoute            // workers that are unreachable from this replica
	why     func(fsm.JVMRoute) string // returns why a worker is unreachable
	there   func(fsm.JVMRoute) bool   // reports whether a worker is registered
}

// observer turns the differences between consecutive views into events.
type observer struct {
	name    string // name of this replica
	seen    bool   // at least one view has been processed
	leader  string
	term    uint64
	moved   uint64                     // term of the last leadership transfer by an operator
	workers map[fsm.JVMRoute]time.Time // unreachable workers, and since when
	peers   map[string]peer            // the other members, by ID
}

// Details of MEMBER events.
const (
	memberJoined = "joined"
	memberVotes  = "votes"
)

type peer struct {
	name  string
	voter bool
	lost  time.Time // zero while the peer is reachable
}

// observe returns events for the changes since the previous view. For the first view it reports the
// start of this replica and the current leader.
func (o *observer) look(v *view) (news []admin.Event) {
	tell := func(e admin.Event) {
		e.Index, e.Time, e.Replica, e.Position = v.index, v.at.UTC(), o.name, -1
		news = append(news, e)
	}
	if !o.seen {
		tell(admin.Event{Op: "START", Detail: fmt.Sprintf("%s ago, version %s", textfmt.Duration(v.at.Sub(v.start)), v.version), Brief: "version " + v.version})
	}
	if v.leader != o.leader || v.term != o.term && v.leader != "" {
		if v.leader == "" {
			const why = "election in progress or quorum lost"
			tell(admin.Event{Op: "LEADER", Term: v.term, Detail: "none: " + why, Brief: why})
		} else {
			detail := fmt.Sprintf("term %d", v.term)
			if !o.seen && !v.since.IsZero() && v.since.Before(v.start) {
				detail += "; elected before " + o.name + " started"
			}
			tell(admin.Event{Op: "LEADER", Term: v.term, Peer: v.leader, Detail: "is the leader, " + detail, Brief: detail})
		}
		o.leader, o.term = v.leader, v.term
	}
	o.lookAtOrders(v, tell)
	o.lookAtWorkers(v, tell)
	o.lookAtPeers(v, tell)
	o.seen = true
	return news
}

// observeTransfers reports leadership transfers by operators. The replica that received the request
// includes it in its peer reports.
func (o *observer) lookAtOrders(v *view, tell func(admin.Event)) {
	for i := range v.members {
		x := v.members[i].Report.Moved
		if x == nil || x.Term <= o.moved {
			continue
		}
		if o.moved = x.Term; !o.seen {
			continue // it happened before this replica started
		}
		reason := ""
		if x.Reason != "" {
			reason = `"` + x.Reason + `"`
		}
		tell(admin.Event{Op: "TRANSFER", Term: x.Term, Peer: x.Leader, Source: x.By, Detail: reason})
	}
}

func (o *observer) lookAtWorkers(v *view, tell func(admin.Event)) {
	lost := make(map[fsm.JVMRoute]time.Time, len(v.lost))
	for _, r := range v.lost {
		since, known := o.workers[r]
		if !known {
			since = v.at
			earlier := ""
			if v.at.Sub(v.start) < justStarted {
				earlier = "possibly since before " + o.name + " started"
			}
			tell(admin.Event{Op: "LOST", Route: string(r), Detail: strings.Join(textfmt.NonEmpty(v.why(r), earlier), "; ")})
		}
		lost[r] = since
	}
	for _, r := range slices.Sorted(maps.Keys(o.workers)) {
		// A removed worker needs no event, because the Raft log records its removal.
		if _, still := lost[r]; !still && v.there(r) {
			after := "after "
			if o.workers[r].Sub(v.start) < justStarted {
				after = "after at least "
			}
			tell(admin.Event{Op: "BACK", Route: string(r), Detail: after + textfmt.Duration(v.at.Sub(o.workers[r]))})
		}
	}
	o.workers = lost
}

func (o *observer) lookAtPeers(v *view, tell func(admin.Event)) {
	peers := make(map[string]peer, len(v.members))
	for _, m := range v.members {
		if m.Self {
			continue
		}
		was, known := o.peers[m.ID]
		is := peer{name: m.Name, voter: m.Voter, lost: was.lost}
		switch {
		case !m.Reachable && was.lost.IsZero():
			is.lost = v.at
			if o.seen {
				tell(admin.Event{Op: "LOST", Peer: m.Name, Detail: m.Error})
			}
		case m.Reachable && !was.lost.IsZero():
			is.lost = time.Time{}
			tell(admin.Event{Op: "BACK", Peer: m.Name, Detail: "after " + textfmt.Duration(v.at.Sub(was.lost))})
		}
		switch {
		case o.seen && !known:
			tell(admin.Event{Op: "MEMBER", Peer: m.Name, Detail: memberJoined})
		case known && m.Voter && !was.voter:
			tell(admin.Event{Op: "MEMBER", Peer: m.Name, Detail: memberVotes})
		case known && !m.Voter && was.voter:
			tell(admin.Event{Op: "MEMBER", Peer: m.Name, Detail: "is no longer a voter"})
		}
		peers[m.ID] = is
	}
	o.peers = peers // removals are in the Raft log
}

// recordObservations passes this replica's current view to the event log. It is called every
// second.
func (s *Server) watch(members []raftnode.Member) {
	now := s.replica.Status()
	state := s.replica.State().State
	if now.AppliedIndex == 0 {
		return // no cluster yet
	}
	s.entries.see(s.observer.look(&view{
		at: time.Now(), start: s.start, version: s.options.Version, index: now.AppliedIndex, leader: now.LeaderName, term: now.Term, since: now.LeaderSince, members: members,
		lost: s.proxy.Unreachable(),
		why: func(r fsm.JVMRoute) string {
			_, err := s.proxy.Reachable(r)
			if err == nil {
				return ""
			}
			return health.CauseWithoutAddress(err)
		},
		there: func(r fsm.JVMRoute) bool {
			n := state.Node(r)
			return n != nil && n.Removed == 0
		},
	}))
}

// minObservations is the number of observations that are always retained.
const mostSights = 1000

// observationLog holds observations in chronological order. Their sequence numbers start at 0.
type sights struct {
	list      []admin.Event
	forgotten int                    // number of observations evicted from list
	lost      map[string]admin.Event // workers that were unreachable at the start of list
	silent    map[string]admin.Event // replicas that were unreachable at the start of list
	leader    admin.Event            // the last evicted LEADER event
}

func (s *sights) add(news []admin.Event) {
	s.list = append(s.list, news...)
	if over := len(s.list) - mostSights; over > mostSights {
		s.lost, s.silent = lostAfter(s.lost, s.list[:over], routeOf), lostAfter(s.silent, s.list[:over], peerOf)
		s.leader = leaderAfter(s.leader, s.list[:over])
		s.list = slices.Clone(s.list[over:]) // readers keep subslices of the old list
		s.forgotten += over
	}
}

// upTo returns the observations up to t. known is false if t is before the oldest observation.
func (s *sights) upTo(t time.Time) (list []admin.Event, known bool) {
	if len(s.list) == 0 || t.Before(s.list[0].Time) {
		return nil, false
	}
	later := slices.IndexFunc(s.list, func(e admin.Event) bool { return e.Time.After(t) })
	if later < 0 {
		later = len(s.list)
	}
	return s.list[:later], true
}

// unreachableAt returns the LOST event of each worker that was unreachable at t, by name.
func (s *sights) lostAt(t time.Time) (lost map[string]admin.Event, known bool) {
	list, known := s.upTo(t)
	if !known {
		return nil, false
	}
	return lostAfter(s.lost, list, routeOf), true
}

// replicasAt returns the last LEADER event up to t, and the LOST event of each replica that was
// unreachable at t, by name.
func (s *sights) replicasAt(t time.Time) (leader admin.Event, silent map[string]admin.Event, known bool) {
	list, known := s.upTo(t)
	if !known {
		return admin.Event{}, nil, false
	}
	return leaderAfter(s.leader, list), lostAfter(s.silent, list, peerOf), true
}

func routeOf(e *admin.Event) string { return e.Route }
func peerOf(e *admin.Event) string  { return e.Peer }

// unreachableAfter applies LOST and BACK events to before, a set of unreachable workers or
// replicas, and returns the resulting set.
func lostAfter(before map[string]admin.Event, events []admin.Event, nameOf func(*admin.Event) string) map[string]admin.Event {
	lost := map[string]admin.Event{}
	maps.Copy(lost, before)
	for i := range events {
		e := &events[i]
		switch name := nameOf(e); {
		case name == "":
		case e.Op == "LOST":
			lost[name] = *e
		case e.Op == "BACK":
			delete(lost, name)
		}
	}
	return lost
}

// leaderAfter returns the last LEADER event in events, or before if there is none.
func leaderAfter(before admin.Event, events []admin.Event) admin.Event {
	for _, e := range slices.Backward(events) {
		if e.Op == "LEADER" {
			return e
		}
	}
	return before
}

// startingAt returns the observations starting at a sequence number, and the next sequence number.
func (s *sights) from(number int) ([]admin.Event, int) {
	return s.list[max(0, number-s.forgotten):], s.forgotten + len(s.list)
}
