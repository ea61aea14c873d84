package eventlog

import (
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/raftnode"
)

// minObservations is the number of observations that are always retained.
const minObservations = 1000

// observationLog holds observations in chronological order. Their sequence numbers start at 0.
type observationLog struct {
	list    []admin.Event
	evicted int                    // number of observations evicted from list
	lost    map[string]admin.Event // workers that were unreachable before the oldest retained observation
	silent  map[string]admin.Event // replicas that were unreachable before the oldest retained observation
	leader  admin.Event            // the last evicted LEADER event

	unhealthy unhealthySet // applications that were unhealthy before the oldest retained observation
}

func (s *observationLog) add(news []admin.Event) {
	s.list = append(s.list, news...)
	if over := len(s.list) - minObservations; over > minObservations {
		s.lost, s.silent = unreachableAfter(s.lost, s.list[:over], routeOf), unreachableAfter(s.silent, s.list[:over], peerOf)
		s.leader = leaderAfter(s.leader, s.list[:over])
		s.unhealthy = s.unhealthy.after(s.list[:over])
		s.list = slices.Clone(s.list[over:]) // copy, because readers may still hold subslices of the old list
		s.evicted += over
	}
}

// upTo returns the observations up to time t. The boolean result is false if t is before the oldest
// observation.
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

// unreachableAfter applies LOST and BACK events to a set of unreachable workers or replicas, and
// returns the result as a new set.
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

// leaderAfter returns the last LEADER event in the list, or its first argument if the list has
// none.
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

// membersAt reconstructs the members at an earlier time by reverting the membership changes
// observed after that time. It cannot restore members that have since been removed.
func membersAt(now []raftnode.Member, seen []admin.Event, at time.Time) []raftnode.Member {
	list := slices.Clone(now)
	for _, e := range slices.Backward(seen) {
		i := slices.IndexFunc(list, func(m raftnode.Member) bool { return m.Name == e.Peer })
		switch {
		case !e.Time.After(at):
			return list
		case e.Op != "MEMBER" || i < 0:
		case e.Detail == memberJoined:
			list = slices.Delete(list, i, i+1)
		default:
			list[i].Voter = e.Detail != memberVotes
		}
	}
	return list
}

func routeOf(e *admin.Event) string { return e.Route }
func peerOf(e *admin.Event) string  { return e.Peer }
