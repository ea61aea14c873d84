package eventlog

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/raftnode"
)

// Reachability and leadership are not in the Raft log; each replica determines them locally.
// Operators still need their history, so each replica records the changes it observes. `quorate
// events` interleaves these observations with the log entries.

// View is a replica's local view of the cluster at one point in time.
type View struct {
	At           time.Time
	Started      time.Time // start of this process
	Version      string
	Index        uint64 // index of the applied state
	Leader       string // name of the leader; empty if there is none
	Term         uint64
	LeaderSince  time.Time                    // when the leader was elected; zero if unknown
	Members      []raftnode.Member            // for this replica, only Self and Report.Moved are used
	Unreachable  []fsm.JVMRoute               // workers that are unreachable from this replica
	Unhealthy    []raftnode.Unhealthy         // applications that this replica has found unhealthy
	Overloaded   []overload.Usage             // applications that are overloaded on any replica
	Conditions   []api.Event                  // an event that would begin each of the other conditions, such as a problem
	Cause        func(fsm.JVMRoute) string    // returns why a worker is unreachable
	Registered   func(fsm.JVMRoute) bool      // reports whether a worker is registered
	RegisteredAt func(fsm.JVMRoute) time.Time // returns when a worker registered
}

// mayPredateStart reports whether a worker's outage, noticed at the given time, may have begun before
// this replica started.
func (v *View) mayPredateStart(r fsm.JVMRoute, noticed time.Time) bool {
	return noticed.Sub(v.Started) < observation.DetectionDelay && v.RegisteredAt(r).Before(v.Started)
}

// observer turns the differences between consecutive views into events.
type observer struct {
	name    string // name of this replica
	seen    bool   // at least one view has been processed
	leader  string
	term    uint64
	moved   uint64                     // term of the last leadership transfer by an operator
	workers map[fsm.JVMRoute]time.Time // time at which each unreachable worker became unreachable
	peers   map[string]peer            // the other members, by ID

	unhealthy  unhealthySet
	overloaded []overload.Usage
	others     observation.Conditions // those of View.Conditions

	coalescer observation.Coalescer
	recorded  observation.Conditions // according to the events that record has returned
}

// record returns the events to record for a view: the changes, with those of flapping conditions coalesced.
func (o *observer) record(v *View) []api.Event {
	v.At = v.At.Truncate(time.Millisecond) // as in the files
	news := o.coalescer.Filter(v.At, v.Index, append(o.observe(v), o.observeRemovals(v)...))
	if len(news) > 0 {
		o.recorded = o.recorded.After(news)
	}
	return news
}

// observeRemovals returns an event that ends the conditions of each removed worker. It is not listed, because
// the Raft log records the removal.
func (o *observer) observeRemovals(v *View) (news []api.Event) {
	removed := map[string]bool{}
	for _, e := range o.recorded {
		_, isStillSeen := o.others[observation.KeyOf(&e)]
		if e.Route != "" && !isStillSeen && !v.Registered(fsm.JVMRoute(e.Route)) {
			removed[e.Route] = true
		}
	}
	for _, route := range slices.Sorted(maps.Keys(removed)) {
		news = append(news, o.stamp(v, api.Event{Op: observation.Gone, Route: route}))
	}
	// A condition that outlasts its worker is recorded again for the next view.
	maps.DeleteFunc(o.others, func(_ observation.Key, e api.Event) bool { return removed[e.Route] })
	return news
}

func (o *observer) stamp(v *View, e api.Event) api.Event {
	e.Index = v.Index
	e.Time = v.At.UTC()
	e.Replica = o.name
	e.Position = -1
	return e
}

// observeOthers emits an event for each of View.Conditions that has begun or ended.
func (o *observer) observeOthers(v *View, tell func(api.Event)) {
	current := observation.Conditions{}
	for _, e := range v.Conditions {
		key := observation.KeyOf(&e)
		if _, isRepeated := current[key]; isRepeated {
			continue
		}
		begin, isKnown := o.others[key]
		if !isKnown {
			begin = o.stamp(v, e)
			tell(e)
		}
		current[key] = begin
	}
	maps.DeleteFunc(o.others, func(key observation.Key, _ api.Event) bool { return current[key].Op != "" })
	for _, e := range o.others.Sorted() {
		e.Op = observation.EndOf(e.Op)
		e.Detail = "after " + textfmt.Duration(v.At.Sub(e.Time))
		e.Brief = ""
		tell(e)
	}
	o.others = current
}

// Values of Event.Detail for MEMBER events.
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
func (o *observer) observe(v *View) (news []api.Event) {
	tell := func(e api.Event) { news = append(news, o.stamp(v, e)) }
	if !o.seen {
		tell(api.Event{Op: "START", Detail: fmt.Sprintf("%s ago, version %s", textfmt.Duration(v.At.Sub(v.Started)), v.Version), Brief: "version " + v.Version})
	}
	if v.Leader != o.leader || (v.Term != o.term && v.Leader != "") {
		if v.Leader == "" {
			const why = "election in progress or quorum lost"
			tell(api.Event{Op: "LEADER", Term: v.Term, Detail: "none: " + why, Brief: why})
		} else {
			detail := fmt.Sprintf("term %d", v.Term)
			if !o.seen && !v.LeaderSince.IsZero() && v.LeaderSince.Before(v.Started) {
				detail += "; elected before " + o.name + " started"
			}
			tell(api.Event{Op: "LEADER", Term: v.Term, Peer: v.Leader, Detail: "is the leader, " + detail, Brief: detail})
		}
		o.leader, o.term = v.Leader, v.Term
	}
	o.observeTransfers(v, tell)
	o.observeWorkers(v, tell)
	o.observeApplications(v, tell)
	o.observeOverloads(v, tell)
	o.observePeers(v, tell)
	o.observeOthers(v, tell)
	o.seen = true
	return news
}

// observeTransfers emits an event for each leadership transfer by an operator. It learns of a
// transfer from the peer report of the replica that received the request.
func (o *observer) observeTransfers(v *View, tell func(api.Event)) {
	for i := range v.Members {
		x := v.Members[i].Report.Moved
		if x == nil || x.Term <= o.moved {
			continue
		}
		if o.moved = x.Term; !o.seen {
			continue // the transfer happened before this replica started
		}
		reason := ""
		if x.Reason != "" {
			reason = `"` + x.Reason + `"`
		}
		tell(api.Event{Op: "TRANSFER", Term: x.Term, Peer: x.Leader, Source: x.By, Detail: reason})
	}
}

func (o *observer) observeWorkers(v *View, tell func(api.Event)) {
	lost := make(map[fsm.JVMRoute]time.Time, len(v.Unreachable))
	for _, r := range v.Unreachable {
		since, known := o.workers[r]
		if !known {
			since = v.At
			earlier := ""
			if v.mayPredateStart(r, since) {
				earlier = "possibly since before " + o.name + " started"
			}
			tell(api.Event{Op: "LOST", Route: string(r), Detail: strings.Join(textfmt.NonEmpty(v.Cause(r), earlier), "; ")})
		}
		lost[r] = since
	}
	for _, r := range slices.Sorted(maps.Keys(o.workers)) {
		if _, still := lost[r]; !still && v.Registered(r) { // see observeRemovals
			after := "after "
			if v.mayPredateStart(r, o.workers[r]) {
				after = "after at least "
			}
			tell(api.Event{Op: "BACK", Route: string(r), Detail: after + textfmt.Duration(v.At.Sub(o.workers[r]))})
		}
	}
	o.workers = lost
}

func (o *observer) observePeers(v *View, tell func(api.Event)) {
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
			tell(api.Event{Op: "LOST", Peer: m.Name, Detail: m.Error})
		case m.Reachable && !was.lost.IsZero():
			is.lost = time.Time{}
			tell(api.Event{Op: "BACK", Peer: m.Name, Detail: "after " + textfmt.Duration(v.At.Sub(was.lost))})
		}
		switch {
		case o.seen && !known:
			tell(api.Event{Op: "MEMBER", Peer: m.Name, Detail: memberJoined})
		case known && m.Voter && !was.voter:
			tell(api.Event{Op: "MEMBER", Peer: m.Name, Detail: memberVotes})
		case known && !m.Voter && was.voter:
			tell(api.Event{Op: "MEMBER", Peer: m.Name, Detail: "is no longer a voter"})
		}
		peers[m.ID] = is
	}
	for _, id := range slices.Sorted(maps.Keys(o.peers)) {
		if was := o.peers[id]; peers[id].name != was.name && !was.lost.IsZero() {
			tell(api.Event{Op: observation.Gone, Peer: was.name}) // not listed, because the Raft log records the removal
			if is, isRenamed := peers[id]; isRenamed {
				is.lost = time.Time{} // so that the next view reports it under its name
				peers[id] = is
			}
		}
	}
	o.peers = peers
}
