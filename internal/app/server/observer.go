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

// Which workers and replicas answer, and who leads, is not in the log: each replica finds it out for itself.
// People ask for it all the same, so each replica remembers what has changed lately. `quorate events` shows
// that between the entries of the log.

// view is what this replica sees at one moment.
type view struct {
	at      time.Time
	start   time.Time // of this process
	version string
	index   uint64 // of the state
	leader  string // name, "" without one
	term    uint64
	since   time.Time // it leads; zero: not known
	members []raftnode.Member
	lost    []fsm.JVMRoute            // workers that it does not reach
	why     func(fsm.JVMRoute) string // it does not reach a worker
	there   func(fsm.JVMRoute) bool   // the worker is registered
}

// observer tells what has changed from one view to the next.
type observer struct {
	name    string // of this replica
	seen    bool   // there was a view before
	leader  string
	term    uint64
	moved   uint64                     // the last term for which an operator has made a replica the leader
	workers map[fsm.JVMRoute]time.Time // that were lost, and when
	peers   map[string]peer            // the other members, by id
}

// What a MEMBER event says.
const (
	memberJoined = "joined"
	memberVotes  = "votes"
)

type peer struct {
	name  string
	voter bool
	lost  time.Time // zero: it answers
}

// look returns what is new in a view. The first one only says that this replica has started, and who leads.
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

// lookAtOrders tells who has moved the leadership. The replica that was asked knows it, and reports it to the others.
func (o *observer) lookAtOrders(v *view, tell func(admin.Event)) {
	for i := range v.members {
		x := v.members[i].Report.Moved
		if x == nil || x.Term <= o.moved {
			continue
		}
		if o.moved = x.Term; !o.seen {
			continue // it was before this replica has started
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
		if _, still := lost[r]; !still && v.there(r) { // else the log says why it is gone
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
	o.peers = peers // the log says who was removed
}

// watch is called each second with what the other replicas have told.
func (s *Server) watch(members []raftnode.Member) {
	now := s.replica.Status()
	state := s.replica.State().State
	if now.AppliedIndex == 0 {
		return // there is no cluster yet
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

// mostSights is how many a replica remembers at least.
const mostSights = 1000

// sights are what a replica has seen, in the order of time. Each has a number, from 0.
type sights struct {
	list      []admin.Event
	forgotten int                    // how many there were before list
	lost      map[string]admin.Event // workers that were lost when list begins
	silent    map[string]admin.Event // replicas that did not answer then
	leader    admin.Event            // the last LEADER before it
}

func (s *sights) add(news []admin.Event) {
	s.list = append(s.list, news...)
	if over := len(s.list) - mostSights; over > mostSights {
		s.lost, s.silent = lostAfter(s.lost, s.list[:over], routeOf), lostAfter(s.silent, s.list[:over], peerOf)
		s.leader = leaderAfter(s.leader, s.list[:over])
		s.list = slices.Clone(s.list[over:]) // readers keep slices of the old one
		s.forgotten += over
	}
}

// upTo returns those up to a moment. It does not know a time before the replica has started.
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

// lostAt returns the workers that were lost at a moment, by name, with the event, if that is known.
func (s *sights) lostAt(t time.Time) (lost map[string]admin.Event, known bool) {
	list, known := s.upTo(t)
	if !known {
		return nil, false
	}
	return lostAfter(s.lost, list, routeOf), true
}

// replicasAt returns the last event about a leader at a moment, and the replicas that did not answer, by name.
func (s *sights) replicasAt(t time.Time) (leader admin.Event, silent map[string]admin.Event, known bool) {
	list, known := s.upTo(t)
	if !known {
		return admin.Event{}, nil, false
	}
	return leaderAfter(s.leader, list), lostAfter(s.silent, list, peerOf), true
}

func routeOf(e *admin.Event) string { return e.Route }
func peerOf(e *admin.Event) string  { return e.Peer }

// lostAfter returns which workers or replicas are lost after some events. before has those that were lost already.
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

// leaderAfter returns the last event about a leader.
func leaderAfter(before admin.Event, events []admin.Event) admin.Event {
	for _, e := range slices.Backward(events) {
		if e.Op == "LEADER" {
			return e
		}
	}
	return before
}

// from returns those from a number on, and the number after the last one.
func (s *sights) from(number int) ([]admin.Event, int) {
	return s.list[max(0, number-s.forgotten):], s.forgotten + len(s.list)
}
