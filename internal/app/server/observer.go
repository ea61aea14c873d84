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
type View struct {
	At          time.Time
	Started     time.Time // start of this process
	Version     string
	Index       uint64 // index of the applied state
	Leader      string // name of the leader; empty if there is none
	Term        uint64
	LeaderSince time.Time // when the leader was elected; zero if unknown
	Members     []raftnode.Member
	Unreachable []fsm.JVMRoute            // workers that are unreachable from this replica
	Cause       func(fsm.JVMRoute) string // returns why a worker is unreachable
	Registered  func(fsm.JVMRoute) bool   // reports whether a worker is registered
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
func (o *observer) observe(v *View) (news []admin.Event) {
	tell := func(e admin.Event) {
		e.Index, e.Time, e.Replica, e.Position = v.Index, v.At.UTC(), o.name, -1
		news = append(news, e)
	}
	if !o.seen {
		tell(admin.Event{Op: "START", Detail: fmt.Sprintf("%s ago, version %s", textfmt.Duration(v.At.Sub(v.Started)), v.Version), Brief: "version " + v.Version})
	}
	if v.Leader != o.leader || v.Term != o.term && v.Leader != "" {
		if v.Leader == "" {
			const why = "election in progress or quorum lost"
			tell(admin.Event{Op: "LEADER", Term: v.Term, Detail: "none: " + why, Brief: why})
		} else {
			detail := fmt.Sprintf("term %d", v.Term)
			if !o.seen && !v.LeaderSince.IsZero() && v.LeaderSince.Before(v.Started) {
				detail += "; elected before " + o.name + " started"
			}
			tell(admin.Event{Op: "LEADER", Term: v.Term, Peer: v.Leader, Detail: "is the leader, " + detail, Brief: detail})
		}
		o.leader, o.term = v.Leader, v.Term
	}
	o.observeTransfers(v, tell)
	o.observeWorkers(v, tell)
	o.observePeers(v, tell)
	o.seen = true
	return news
}

// observeTransfers reports leadership transfers by operators. The replica that received the request
// includes it in its peer reports.
func (o *observer) observeTransfers(v *View, tell func(admin.Event)) {
	for i := range v.Members {
		x := v.Members[i].Report.Moved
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

func (o *observer) observeWorkers(v *View, tell func(admin.Event)) {
	lost := make(map[fsm.JVMRoute]time.Time, len(v.Unreachable))
	for _, r := range v.Unreachable {
		since, known := o.workers[r]
		if !known {
			since = v.At
			earlier := ""
			if v.At.Sub(v.Started) < DetectionDelay {
				earlier = "possibly since before " + o.name + " started"
			}
			tell(admin.Event{Op: "LOST", Route: string(r), Detail: strings.Join(textfmt.NonEmpty(v.Cause(r), earlier), "; ")})
		}
		lost[r] = since
	}
	for _, r := range slices.Sorted(maps.Keys(o.workers)) {
		// A removed worker needs no event, because the Raft log records its removal.
		if _, still := lost[r]; !still && v.Registered(r) {
			after := "after "
			if o.workers[r].Sub(v.Started) < DetectionDelay {
				after = "after at least "
			}
			tell(admin.Event{Op: "BACK", Route: string(r), Detail: after + textfmt.Duration(v.At.Sub(o.workers[r]))})
		}
	}
	o.workers = lost
}

func (o *observer) observePeers(v *View, tell func(admin.Event)) {
	peers := make(map[string]peer, len(v.Members))
	for _, m := range v.Members {
		if m.Self {
			continue
		}
		was, known := o.peers[m.ID]
		is := peer{name: m.Name, voter: m.Voter, lost: was.lost}
		switch {
		case !m.Reachable && was.lost.IsZero():
			is.lost = v.At
			if o.seen {
				tell(admin.Event{Op: "LOST", Peer: m.Name, Detail: m.Error})
			}
		case m.Reachable && !was.lost.IsZero():
			is.lost = time.Time{}
			tell(admin.Event{Op: "BACK", Peer: m.Name, Detail: "after " + textfmt.Duration(v.At.Sub(was.lost))})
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
func (s *Server) recordObservations(members []raftnode.Member) {
	now := s.replica.Status()
	state := s.replica.State().State
	if now.AppliedIndex == 0 {
		return // no cluster yet
	}
	s.entries.addObservations(s.observer.observe(&View{
		At: time.Now(), Started: s.start, Version: s.options.Version, Index: now.AppliedIndex, Leader: now.LeaderName, Term: now.Term, LeaderSince: now.LeaderSince, Members: members,
		Unreachable: s.proxy.Unreachable(),
		Cause: func(r fsm.JVMRoute) string {
			_, err := s.proxy.Reachable(r)
			if err == nil {
				return ""
			}
			return health.CauseWithoutAddress(err)
		},
		Registered: func(r fsm.JVMRoute) bool {
			n := state.Node(r)
			return n != nil && n.Removed == 0
		},
	}))
}

// minObservations is the number of observations that are always retained.
const minObservations = 1000

// observationLog holds observations in chronological order. Their sequence numbers start at 0.
type observationLog struct {
	list    []admin.Event
	evicted int                    // number of observations evicted from list
	lost    map[string]admin.Event // workers that were unreachable at the start of list
	silent  map[string]admin.Event // replicas that were unreachable at the start of list
	leader  admin.Event            // the last evicted LEADER event
}

func (s *observationLog) add(news []admin.Event) {
	s.list = append(s.list, news...)
	if over := len(s.list) - minObservations; over > minObservations {
		s.lost, s.silent = unreachableAfter(s.lost, s.list[:over], routeOf), unreachableAfter(s.silent, s.list[:over], peerOf)
		s.leader = leaderAfter(s.leader, s.list[:over])
		s.list = slices.Clone(s.list[over:]) // readers keep subslices of the old list
		s.evicted += over
	}
}

// upTo returns the observations up to t. known is false if t is before the oldest observation.
func (s *observationLog) upTo(t time.Time) (list []admin.Event, known bool) {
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
func (s *observationLog) unreachableAt(t time.Time) (lost map[string]admin.Event, known bool) {
	list, known := s.upTo(t)
	if !known {
		return nil, false
	}
	return unreachableAfter(s.lost, list, routeOf), true
}

// replicasAt returns the last LEADER event up to t, and the LOST event of each replica that was
// unreachable at t, by name.
func (s *observationLog) replicasAt(t time.Time) (leader admin.Event, silent map[string]admin.Event, known bool) {
	list, known := s.upTo(t)
	if !known {
		return admin.Event{}, nil, false
	}
	return leaderAfter(s.leader, list), unreachableAfter(s.silent, list, peerOf), true
}

func routeOf(e *admin.Event) string { return e.Route }
func peerOf(e *admin.Event) string  { return e.Peer }

// unreachableAfter applies LOST and BACK events to before, a set of unreachable workers or
// replicas, and returns the resulting set.
func unreachableAfter(before map[string]admin.Event, events []admin.Event, nameOf func(*admin.Event) string) map[string]admin.Event {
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
func (s *observationLog) startingAt(number int) ([]admin.Event, int) {
	return s.list[max(0, number-s.evicted):], s.evicted + len(s.list)
}
