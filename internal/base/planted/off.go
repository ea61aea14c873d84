//go:build !planted

package planted

import "github.com/quorate/quorate/fsm"

// On says whether the program has the bug.
func (Bug) On() bool { return false }

// Entry is e as a replica applies it.
func Entry(e fsm.Entry) fsm.Entry { return e }

// Snapshot is s as a replica saves it.
func Snapshot(s *fsm.State) *fsm.State { return s }
