package fsm

import "github.com/quorate/quorate/fsm/internal/canonical"

// A Replay applies a sequence of entries about twice as fast as Apply. It does not hash the
// intermediate states, and it modifies one state in place instead of creating a new one per entry.
type Replay struct{ next State }

// NewReplay returns a Replay that starts from s. It does not modify s.
func NewReplay(s *State) *Replay {
	r := &Replay{next: *s}
	r.next.unhashed = true
	return r
}

// Apply applies e. It returns the same errors as the function [Apply].
func (r *Replay) Apply(e Entry) error {
	_, _, err := r.Next(e)
	return err
}

// Next applies e and returns the intermediate state. That state has no hash and is valid only until
// the next entry is applied, which modifies it in place.
func (r *Replay) Next(e Entry) (*State, []Result, error) {
	if err := checkSchemaSupported(&e); err != nil {
		return nil, nil, err
	}
	results := r.next.applyInPlace(&e)
	return &r.next, results, nil
}

// State returns an immutable, hashed copy of the current state.
func (r *Replay) State() (*State, error) {
	s := New()
	var err error
	w := new(canonical.Writer)
	r.next.freeze().eachRecord(func(kind byte, _ string, value func(*canonical.Writer)) {
		if err != nil {
			return
		}
		w.Buffer = w.Buffer[:0]
		value(w)
		err = s.readRecord(kind, w.Buffer)
	})
	if s.Schema() < departuresSchema {
		s.departures = r.next.departures // eachRecord omits them
	}
	return s.freeze(), err
}
