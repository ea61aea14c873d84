// Package connectivity combines the replicas' reports into one picture of who reaches whom. It uses
// no I/O, clock or goroutines.
//
// Silence alone proves nothing: a replica that nobody reaches can be down or partitioned. A link is
// therefore broken only if the replicas at both ends are known to be running, and a link that
// nobody reports is assumed to work.
package connectivity

import (
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
)

// settleTime is how long a link must keep its state before anything is concluded from it. It
// exceeds the time in which all replicas notice that one of them has stopped or returned.
const settleTime = 5 * time.Second

// A Link is the result of one replica's calls to another member.
type Link struct {
	To  string `json:"to"` // the member's ID
	Up  bool   `json:"up,omitempty"`
	Age int64  `json:"age_ms"` // how long the link has been up, or down

	Refused bool `json:"refused,omitempty"` // the member's host responds, but nothing listens on its cluster port
}

func (l Link) age() time.Duration { return time.Duration(l.Age) * time.Millisecond }

func (l Link) isSettledUp() bool { return l.Up && l.age() >= settleTime }

func (l Link) isSettledDown() bool { return !l.Up && l.age() >= settleTime }

// A Replica is one member's part of a Picture.
type Replica struct {
	ID       string
	Name     string
	Voter    bool
	Responds bool   // it is the replica that builds the picture, or that replica reaches it
	Links    []Link // empty if its report is outdated, or if its version reports no links

	Witness     bool           // it sends no requests to workers
	Unreachable []fsm.JVMRoute // the workers that it cannot reach, sorted
	Unchecked   []fsm.JVMRoute // the workers that it has not checked yet, sorted
}

// linkTo returns the replica's link to a member. An unknown link is neither up nor settled.
func (r Replica) linkTo(id string) Link {
	for _, l := range r.Links {
		if l.To == id {
			return l
		}
	}
	return Link{}
}

// A Picture is what one replica knows about all members, including itself.
type Picture []Replica

// hasLink reports whether any link from or to r matches.
func (p Picture) hasLink(r Replica, matches func(Link) bool) bool {
	return slices.ContainsFunc(p, func(other Replica) bool {
		return matches(r.linkTo(other.ID)) || matches(other.linkTo(r.ID))
	})
}

// isBroken reports whether a cannot call b, although both have been running for settleTime.
func (p Picture) isBroken(a, b Replica) bool {
	return a.linkTo(b.ID).isSettledDown() && p.hasLink(a, Link.isSettledUp) && p.hasLink(b, Link.isSettledUp)
}

// areSeparated reports whether the link between a and b is broken in either direction.
func (p Picture) areSeparated(a, b Replica) bool { return p.isBroken(a, b) || p.isBroken(b, a) }

// HasBrokenLink reports whether a link from or to the member with the given ID is broken.
func (p Picture) HasBrokenLink(id string) bool {
	i := slices.IndexFunc(p, func(r Replica) bool { return r.ID == id })
	return i >= 0 && slices.ContainsFunc(p, func(other Replica) bool { return p.areSeparated(p[i], other) })
}

// A BrokenLink is a pair of running replicas of which one cannot call the other.
type BrokenLink struct {
	From, To string // replica names
	Mutual   bool   // the opposite direction is also broken
	Age      time.Duration
}

// BrokenLinks returns one element for each pair of replicas with a broken link.
func (p Picture) BrokenLinks() (list []BrokenLink) {
	for i, a := range p {
		for k, b := range p {
			if !p.isBroken(a, b) {
				continue
			}
			mutual := p.isBroken(b, a)
			if !mutual || i < k {
				list = append(list, BrokenLink{From: a.Name, To: b.Name, Mutual: mutual, Age: a.linkTo(b.ID).age()})
			}
		}
	}
	return list
}
