//go:build !planted

package planted

import "github.com/quorate/quorate/fsm"

// On reports whether the bug is enabled, which it never is without the build tag.
func (Bug) On() bool { return false }

// Entry returns e unchanged.
func Entry(e fsm.Entry) fsm.Entry { return e }

// Snapshot returns s unchanged.
func Snapshot(s *fsm.State) *fsm.State { return s }
