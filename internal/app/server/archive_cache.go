package server

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/history"
	"github.com/quorate/quorate/raftnode/archive"
)

// archiveCache provides read access to this replica's archive. It keeps the archive open, because
// scanning a week of files is slow.
type archiveCache struct {
	dir string // data directory that contains the archive

	mu         sync.Mutex // serializes queries
	reader     *archive.Reader
	states     []archivedState // recently used states; one page requests the same state several times
	evictTimer *time.Timer
}

// archivedState is a state reconstructed from the archive.
type archivedState struct {
	asked, index uint64 // the requested index, and that of the last entry up to it
	state        *fsm.State
}

// withReader calls do with an up-to-date reader of the archive.
func (l *archiveCache) withReader(do func(*archive.Reader) error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reader != nil && l.reader.Refresh() != nil {
		l.reader = nil
	}
	if l.reader == nil {
		r, err := archive.OpenReader(l.dir)
		if err != nil {
			return err
		}
		l.reader = r
	}
	return do(l.reader)
}

// stateAt returns the state at m, and warnings about unreliable timestamps near m.
func (l *archiveCache) stateAt(m history.Moment) (found archivedState, doubts []string, err error) {
	err = l.withReader(func(r *archive.Reader) error {
		index, err := m.LastIn(r)
		if err != nil {
			return err
		}
		doubts, _ = m.Doubts(r) // the state is usable without the warnings
		if i := slices.IndexFunc(l.states, func(s archivedState) bool { return s.asked == index }); i >= 0 {
			found = l.states[i]
			l.states = append(slices.Delete(l.states, i, i+1), found) // mark as limit recently used
			return nil
		}
		state, last, err := r.StateAt(index)
		if err != nil {
			return err
		}
		found = archivedState{index, last.Index, state}
		l.cacheState(found)
		return nil
	})
	return found, doubts, err
}

// cacheState caches a state for a minute. The cache holds three states: two for a comparison and
// one for the timeline. l.mu must be held.
func (l *archiveCache) cacheState(s archivedState) {
	const limit = 3
	l.states = append(l.states[max(0, len(l.states)-limit+1):], s)
	if l.evictTimer != nil {
		l.evictTimer.Stop()
	}
	l.evictTimer = time.AfterFunc(time.Minute, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.states = nil
	})
}

// describeGaps describes the gaps of the archive in the index range (after, to].
func (l *archiveCache) describeGaps(after, to uint64) (notes []string) {
	_ = l.withReader(func(r *archive.Reader) error { // a missing archive has no gaps to report
		for _, i := range r.Info() {
			for _, g := range i.Gaps {
				if g.To > after && g.From <= to {
					notes = append(notes, fmt.Sprintf("entries %d to %d are missing", g.From, g.To))
				}
			}
		}
		return nil
	})
	return notes
}

// HistoricalState is the state at a point in time.
type HistoricalState struct {
	admin.Moment
	State    *fsm.State
	Instant  time.Time // the last instant that the moment covers
	Warnings []string  // warnings about unreliable timestamps or unreadable history
}

// resolveMoment converts an index or a time, which can be relative, to an absolute Moment.
func (s *Server) resolveMoment(moment string) (admin.Moment, error) {
	t, err := s.stateAt("at", moment)
	if err != nil {
		return admin.Moment{}, err
	}
	return t.Moment, nil
}

// StateAt returns the state at moment, which is an index, a time, or empty for now. current is the
// replica's latest applied state. field names the query parameter in errors.
func (s *Server) stateAt(field, moment string) (*HistoricalState, error) {
	last := s.replica.State()
	if moment == "" {
		now := time.Now().UTC()
		return &HistoricalState{Moment: admin.Moment{Index: last.Index, Time: now}, State: last.State, Instant: now}, nil
	}
	m, err := history.ParseMoment(moment, time.Now())
	if err != nil {
		return nil, admin.InvalidRequestError{Field: field, Err: err}
	}
	t := &HistoricalState{Moment: admin.Moment{At: m.String(), Index: last.Index, Time: m.Time.UTC()}, State: last.State}
	switch {
	case m.Time.After(time.Now().Add(time.Minute)) && m.Time.UnixMilli() > last.State.Time(): // allow for clock skew
		return nil, admin.InvalidRequestError{Field: field, Err: fmt.Errorf("%s is in the future", m)}
	case m.Index > last.Index:
		return nil, admin.InvalidRequestError{Field: field, Err: fmt.Errorf("index %d does not exist yet: the latest index is %d", m.Index, last.Index)}
	case m.Time.IsZero() && m.Index == last.Index, !m.Time.IsZero() && m.Instant(last.State).UnixMilli() >= last.State.Time():
		// Use the current state, which may not be archived yet.
	default:
		found, doubts, err := s.archive.stateAt(m)
		if err != nil {
			return nil, err
		}
		t.State, t.Index, t.Warnings = found.state, found.index, doubts
	}
	t.Instant = m.Instant(t.State)
	if m.Time.IsZero() {
		t.Time = t.Instant.UTC()
	}
	return t, nil
}
