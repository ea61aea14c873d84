package fsm

import (
	"strings"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// A change of the shared settings replaces all of them, so it must not follow a change that its author has
// not seen. The leader checks that before it appends the entry.

// GuardFailed is the rejection of a command whose guard does not hold.
const GuardFailed = "the shared settings were changed at the same time; try again"

const guardPrefix = "if:"

// Guard makes the entry that starts with c depend on the shared settings and static workers being those of s.
// The command must be an OpSettings, OpConfig or OpDrop, none of which uses ReplicaID.
func (s *State) Guard(c *Command) {
	sum := s.settings.sum
	for _, n := range s.Nodes() {
		if n.Config.Fixed && n.Removed == 0 {
			sum = sum.add(digest(kindNode, string(n.Route), func(w *canonical.Writer) { n.write(w, s.Schema()) }))
		}
	}
	c.ReplicaID = guardPrefix + sum.hash().String()
}

// IsGuarded reports whether Guard has been called for c.
func (c *Command) IsGuarded() bool {
	return c.Origin == FromOperator && strings.HasPrefix(c.ReplicaID, guardPrefix)
}

// Unguard removes the guard of c, if it has one. A guard must not be stored, because it is a hash of secrets.
func (c *Command) Unguard() {
	if c.IsGuarded() {
		c.ReplicaID = ""
	}
}

// Satisfies reports whether the guard of c holds in s.
func (s *State) Satisfies(c *Command) bool {
	var now Command
	s.Guard(&now)
	return c.ReplicaID == now.ReplicaID
}
