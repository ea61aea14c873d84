package runner

import (
	"fmt"
	"strings"
)

// State is how far a replica has applied the log, and the hash of the resulting state.
type State struct {
	Name  string
	Index uint64
	Hash  string
}

// CheckEqualStates returns an error unless all replicas have the same index and hash.
func CheckEqualStates[R any](replicas []R, stateOf func(R) (State, error)) error {
	var seen []string
	for _, r := range replicas {
		s, err := stateOf(r)
		if err != nil {
			return err
		}
		seen = append(seen, fmt.Sprintf("%d %s", s.Index, s.Hash))
		if seen[0] != seen[len(seen)-1] {
			return fmt.Errorf("the replicas differ in index or state hash: %s", strings.Join(seen, ", "))
		}
	}
	return nil
}

// CaughtUp returns a condition that is met once every running replica has reached the highest index
// that any replica had when CaughtUp was called. Unlike CheckEqualStates, the condition can be met
// while the log grows.
func CaughtUp[R any](running func() []R, stateOf func(R) (State, error)) func() error {
	var target uint64
	for _, r := range running() {
		if s, err := stateOf(r); err == nil {
			target = max(target, s.Index)
		}
	}
	return func() error {
		for _, r := range running() {
			s, err := stateOf(r)
			if err != nil {
				return err
			}
			if s.Index < target {
				return fmt.Errorf("%s is at index %d, but another replica reached %d", s.Name, s.Index, target)
			}
		}
		return nil
	}
}
