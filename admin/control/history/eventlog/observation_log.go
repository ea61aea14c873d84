package eventlog

import (
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/raftnode"
)

// minObservations is the number of observations that are always retained.
const minObservations = 1000

// observationLog holds the latest observations of this process in chronological order. Their sequence numbers
// start at 0.
type observationLog struct {
	list    []api.Event
	evicted int // number of observations evicted from list
}

func (s *observationLog) add(news []api.Event) {
	s.list = append(s.list, news...)
	over := len(s.list) - minObservations
	if over <= minObservations {
		return
	}
	// Earlier observations are found in the files by their time, so those of one instant stay together.
	for over > 0 && s.list[over-1].Time.Equal(s.list[over].Time) {
		over--
	}
	s.list = slices.Clone(s.list[over:]) // copy, because readers may still hold subslices of the old list
	s.evicted += over
}

// startingAt returns the observations starting at a sequence number, and the next sequence number.
func (s *observationLog) startingAt(number int) ([]api.Event, int) {
	return s.list[max(0, number-s.evicted):], s.evicted + len(s.list)
}

// membersAt reconstructs the members at an earlier time by reverting the membership changes
// observed after that time. It cannot restore members that have since been removed.
func membersAt(now []raftnode.Member, seen []api.Event, at time.Time) []raftnode.Member {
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
