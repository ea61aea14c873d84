package eventlog

import (
	"fmt"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/raftnode/archive"
)

// HistoricalState is the state at a point in time.
type HistoricalState struct {
	api.Moment
	State    *fsm.State
	Instant  time.Time // the last instant that Moment covers; a time in whole seconds covers the entire second
	Warnings []string  // warnings about unreliable timestamps or unreadable history
}

// StateAt returns the state at a point in time. The "moment" argument is a log index, a time, or
// empty for now; "current" is the replica's latest applied state; and "field" is the name of the
// query parameter to use in errors.
func (l *Log) StateAt(current raftnode.Applied, field, moment string) (*HistoricalState, error) {
	if moment == "" {
		now := time.Now().UTC()
		return &HistoricalState{Index: current.Index, Time: now, State: current.State, Instant: now}, nil
	}
	m, err := history.ParseMoment(moment, time.Now())
	if err != nil {
		return nil, api.InvalidRequestError{Field: field, Err: err}
	}
	t := &HistoricalState{At: m.String(), Index: current.Index, Time: m.Time.UTC(), State: current.State}
	switch {
	case m.Time.After(time.Now().Add(time.Minute)) && m.Time.UnixMilli() > current.State.Time(): // allow for clock skew
		return nil, api.InvalidRequestError{Field: field, Err: fmt.Errorf("%s is in the future", m)}
	case m.Index > current.Index:
		return nil, api.InvalidRequestError{Field: field, Err: fmt.Errorf("index %d does not exist yet: the latest index is %d", m.Index, current.Index)}
	case m.Time.IsZero() && m.Index == current.Index, !m.Time.IsZero() && m.Instant(current.State).UnixMilli() >= current.State.Time():
		// Use the current state, which may not be archived yet.
	default:
		found, doubts, err := l.archive.stateAt(m)
		if err != nil {
			return nil, err
		}
		t.State = found.state
		t.Index = found.index
		t.Warnings = doubts
	}
	t.Instant = m.Instant(t.State)
	if m.Time.IsZero() {
		t.Time = t.Instant.UTC()
	}
	return t, nil
}

// FirstIndex returns the index of the oldest archived entry, or 0 if there is no readable archive.
func (l *Log) FirstIndex() (first uint64) {
	_ = l.archive.withReader(func(r *archive.Reader) error {
		first = history.FirstIndex(r)
		return nil
	})
	return first
}
