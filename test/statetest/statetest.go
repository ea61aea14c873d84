// Package statetest builds replicated states for tests.
package statetest

import (
	"testing"

	"github.com/quorate/quorate/fsm"
)

// Newest returns the state of a new cluster with the newest schema version.
func Newest(t *testing.T) *fsm.State {
	return MustApply(t, fsm.New(), fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion})
}

// MustApply applies an operator's commands as one entry, and fails the test if any is rejected.
func MustApply(t *testing.T, s *fsm.State, cmds ...fsm.Command) *fsm.State {
	t.Helper()
	for i := range cmds {
		cmds[i].Origin = fsm.FromOperator
	}
	s, results, err := fsm.Apply(s, fsm.Entry{Schema: 1, Time: s.Time() + 1, Commands: cmds})
	if err != nil {
		t.Fatal(err)
	}
	for i, r := range results {
		if r.Code != fsm.OK {
			t.Fatalf("%+v: %s", cmds[i], r.Mess)
		}
	}
	return s
}
