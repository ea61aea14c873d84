package fsm

import (
	"strconv"
	"strings"
)

// Every CONFIG carries settings for the worker's whole balancer. Each of them has the value that most
// of the balancer's registered workers have sent. In a tie, the current value stays if it is among the
// most frequent, and otherwise the first in alphabetical order applies.

// majoritySchema is the first schema version with that rule. Before it, the last CONFIG decides.
const majoritySchema = 7

// A balancerField is a CONFIG parameter that applies to the whole balancer.
type balancerField struct {
	name   string
	format func(*Balancer) string
	copy   func(to, from *Balancer)
}

var balancerFields = []balancerField{
	newBalancerField("StickySession", strconv.FormatBool, func(b *Balancer) *bool { return &b.Sticky }),
	newBalancerField("StickySessionForce", strconv.FormatBool, func(b *Balancer) *bool { return &b.StickyForce }),
	newBalancerField("StickySessionRemove", strconv.FormatBool, func(b *Balancer) *bool { return &b.StickyDrop }),
	newBalancerField("StickySessionCookie", strconv.QuoteToASCII, func(b *Balancer) *string { return &b.Cookie }),
	newBalancerField("StickySessionPath", strconv.QuoteToASCII, func(b *Balancer) *string { return &b.PathParam }),
	newBalancerField("WaitWorker", strconv.Itoa, func(b *Balancer) *int { return &b.WaitWorker }),
	newBalancerField("Maxattempts", strconv.Itoa, func(b *Balancer) *int { return &b.MaxAttempts }),
}

func newBalancerField[T any](name string, format func(T) string, field func(*Balancer) *T) balancerField {
	return balancerField{
		name:   name,
		format: func(b *Balancer) string { return format(*field(b)) },
		copy:   func(to, from *Balancer) { *field(to) = *field(from) },
	}
}

// requestedBalancer returns the balancer that c describes, without a number.
func (c *NodeConfig) requestedBalancer() Balancer {
	b := Balancer{
		Name:        c.Balancer,
		Sticky:      c.Sticky,
		StickyForce: c.StickyForce,
		StickyDrop:  c.StickyDrop,
		Cookie:      c.Cookie,
		PathParam:   c.PathParam,
		WaitWorker:  c.WaitWorker,
		MaxAttempts: c.MaxAttempts,
	}
	if c.Fixed {
		b.Cookie = "JSESSIONID"
	}
	return b
}

// settingsRank orders the kinds of workers. Only the lowest rank that a balancer has is counted,
// because agents and static workers have defaults that nobody chose, and TCP workers have no sessions.
func (c *NodeConfig) settingsRank() int {
	switch {
	case c.IsTCP():
		return 3
	case c.Fixed:
		return 2
	case c.KeepsBalancer:
		return 1
	}
	return 0
}

// A tally counts the registered workers of one balancer and rank that have sent the same value of a field.
type tally struct {
	rank, workers int
	example       *Balancer // has the value; its other fields are arbitrary
}

func (f balancerField) tallyPrefix(balancer string) string {
	return balancer + keySeparator + f.name + keySeparator
}

// countSettings adds delta to the tallies of n, unless n is nil or removed.
func (s *State) countSettings(n *Node, delta int) {
	if n == nil || n.Removed != 0 {
		return
	}
	requested, rank := n.Config.requestedBalancer(), n.Config.settingsRank()
	for _, f := range balancerFields {
		key := f.tallyPrefix(requested.Name) + strconv.Itoa(rank) + f.format(&requested)
		old, _ := s.tallies.Get(key)
		if workers := old.workers + delta; workers > 0 {
			s.tallies.Put(key, tally{rank, workers, &requested})
		} else {
			s.tallies.Del(key)
		}
	}
}

// majorityOf returns a balancer with the value that the field must have. Its cost depends on the number
// of distinct values, not on the number of workers. Without workers, it returns the current balancer.
func (s *State) majorityOf(f balancerField, current *Balancer) *Balancer {
	best := tally{example: current}
	for next := range s.tallies.WithPrefix(f.tallyPrefix(current.Name)) {
		if best.workers > 0 && next.rank > best.rank {
			break
		}
		if next.workers > best.workers || (next.workers == best.workers && f.format(next.example) == f.format(current)) {
			best = next
		}
	}
	return best.example
}

// followMajority updates the settings of a balancer after its workers have changed.
func (t applier) followMajority(name string) {
	old := t.Balancer(name)
	if old == nil || t.Schema() < majoritySchema {
		return
	}
	next := *old
	var changes []string
	for _, f := range balancerFields {
		f.copy(&next, t.majorityOf(f, old))
		if was, is := f.format(old), f.format(&next); was != is {
			changes = append(changes, f.name+" "+was+" -> "+is)
		}
	}
	if len(changes) > 0 {
		t.putBalancer(&next)
		t.r.balancerChanged(name)
		t.addEvent(Event{Op: EventBalancer, Detail: name + ": " + strings.Join(changes, ", ")})
	}
}
