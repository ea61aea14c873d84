package fsm

import (
	"slices"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// A Ramp is the slow start of a context: the period in which its share of new sessions rises to the
// normal share. It is recorded when the context begins to serve, so that all replicas agree on it,
// and neither the restart of a replica nor a change of the settings starts one. The zero value
// means that the context has had no slow start.
type Ramp struct {
	Start, End int64 // Unix ms
}

// serves reports whether context c of n accepts new sessions and is not on standby.
func (n *Node) serves(c *Context) bool {
	return n.Removed == 0 && n.Load > 0 && n.Effective(c) == EffEnabled
}

// startRamps records a ramp in each context of n that begins to serve and has slow_start. The node
// must be a copy that has not been stored yet, but it can share its virtual hosts with the state.
func (s *State) startRamps(n *Node) {
	if len(s.Settings().Applications) == 0 {
		return
	}
	old := s.Node(n.Route)
	isSameRegistration := old != nil && old.Number == n.Number
	copied := false
	for i := range n.VHosts {
		for k, c := range n.VHosts[i].Contexts {
			if !n.serves(&c) {
				continue
			}
			wasServing := isSameRegistration && old.servesAt(n.VHosts[i].ID, c.Path)
			if wasServing {
				continue
			}
			length := s.Application(c.Path, n.VHosts[i].Aliases, n.Config.Balancer).SlowStart
			if length == 0 {
				continue
			}
			if !copied {
				n.VHosts = n.clone().VHosts
				copied = true
			}
			n.VHosts[i].Contexts[k].Ramp = Ramp{s.Time(), s.Time() + length}
		}
	}
}

// servesAt is like serves, for the context at p on the virtual host with the given ID.
func (n *Node) servesAt(vhost int, p Path) bool {
	i, exists := slices.BinarySearchFunc(n.VHosts, vhost, func(v VHost, id int) int { return v.ID - id })
	if !exists {
		return false
	}
	at, ok := n.VHosts[i].find(p)
	return ok && n.serves(&n.VHosts[i].Contexts[at])
}

// rewindClock moves a ramp that starts in the future back to now, and reports whether it did.
func (r *Ramp) rewindClock(now int64) bool {
	if r.Start <= now {
		return false
	}
	*r = Ramp{now, now + r.End - r.Start}
	return true
}

func (r *Ramp) write(w *canonical.Writer) {
	w.Array(2)
	w.Int(r.Start)
	w.Int(r.End)
}

func (r *Ramp) read(from *canonical.Reader) {
	from.Array(2)
	r.Start = from.Int()
	r.End = from.Int()
}
