//go:build planted

package planted

import (
	"os"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
)

var present = Bug(os.Getenv(Variable))

// On reports whether the bug is enabled.
func (b Bug) On() bool { return b == present }

// Entry returns the entry to apply in place of e, as altered by the enabled bug.
func Entry(e fsm.Entry) fsm.Entry {
	e.Commands = slices.Clone(e.Commands)
	for i := range e.Commands {
		c := &e.Commands[i]
		switch present {
		case NoDedupe:
			c.ID = fsm.CommandID{}
		case MapOrder:
			set := map[string]bool{}
			for _, a := range c.Aliases {
				set[a] = true
			}
			c.Aliases = nil
			for a := range set {
				c.Aliases = append(c.Aliases, a)
			}
		}
	}
	if LocalClock.On() {
		e.Time = time.Now().UnixMilli()
	}
	return e
}

// Snapshot returns the state to save in place of s, as altered by the enabled bug.
func Snapshot(s *fsm.State) *fsm.State {
	if !LossySnapshot.On() {
		return s
	}
	e := fsm.Entry{Schema: s.Schema(), Time: s.Time()}
	for _, n := range s.Nodes() {
		e.Commands = append(e.Commands, fsm.Command{Op: fsm.OpStatus, Origin: fsm.FromWorker, Route: n.Route})
	}
	without, _, err := fsm.Apply(s, e)
	if err != nil {
		panic(err)
	}
	return without
}
