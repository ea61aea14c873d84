package memnet

import (
	"slices"
	"time"
)

// minRetransmitTimeout is the time after which TCP first retransmits a segment. It doubles with
// each attempt.
const minRetransmitTimeout = 200 * time.Millisecond

// HealWithBackoff is like Heal, but data that a sender wrote before it closed its stream arrives
// only with the next retransmission. Newer streams can therefore overtake it. HealWithBackoff
// returns the time by which all such data has arrived.
func (n *Network) HealWithBackoff(links ...Link) (delivered time.Time) {
	now := time.Now()
	delivered = now
	n.changeLinks(func() {
		for s := range n.streams {
			isHealed := slices.Contains(links, s.link) || slices.Contains(links, Link{s.link.From, s.link.To, 0})
			if !isHealed || !s.peer.closed || len(s.inbox) == 0 || s.inbox[0].end != nil {
				continue
			}
			arrival := nextRetransmission(s.inbox[0].at, now)
			for i := range s.inbox {
				s.inbox[i].at = arrival
			}
			if arrival.After(delivered) {
				delivered = arrival
			}
		}
		for _, l := range links {
			delete(n.cuts, l)
		}
	})
	return delivered
}

// nextRetransmission returns the first attempt after now to deliver a segment that was first due at
// the given time.
func nextRetransmission(due, now time.Time) time.Time {
	for timeout := minRetransmitTimeout; due.Before(now); timeout *= 2 {
		due = due.Add(timeout)
	}
	return due
}
