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
type library struct {
	dir string // data directory that contains the archive

	mu     sync.Mutex // serializes queries
	reader *archive.Reader
	states []archived // recently used states; one page requests the same state several times
	forget *time.Timer
}

// archivedState is a state reconstructed from the archive.
type archived struct {
	asked, index uint64 // the requested index, and that of the last entry up to it
	state        *fsm.State
}

// withReader calls do with an up-to-date reader of the archive.
func (l *library) read(do func(*archive.Reader) error) error {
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
func (l *library) stateAt(m history.Moment) (found archived, doubts []string, err error) {
	err = l.read(func(r *archive.Reader) error {
		index, err := m.LastIn(r)
		if err != nil {
			return err
		}
		doubts, _ = m.Doubts(r) // the state is usable without the warnings
		if i := slices.IndexFunc(l.states, func(s archived) bool { return s.asked == index }); i >= 0 {
			found = l.states[i]
			l.states = append(slices.Delete(l.states, i, i+1), found) // mark as most recently used
			return nil
		}
		state, last, err := r.StateAt(index)
		if err != nil {
			return err
		}
		found = archived{index, last.Index, state}
		l.keep(found)
		return nil
	})
	return found, doubts, err
}

// cacheState caches a state for a minute. The cache holds three states: two for a comparison and
// one for the timeline. l.mu must be held.
func (l *library) keep(s archived) {
	const most = 3
	l.states = append(l.states[max(0, len(l.states)-most+1):], s)
	if l.forget != nil {
		l.forget.Stop()
	}
	l.forget = time.AfterFunc(time.Minute, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.states = nil
	})
}

// describeGaps describes the gaps of the archive in the index range (after, to].
func (l *library) missing(after, to uint64) (notes []string) {
	_ = l.read(func(r *archive.Reader) error { // a missing archive has no gaps to report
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
type then struct {
	admin.Moment
	state  *fsm.State
	at     time.Time // the last instant that the moment covers
	doubts []string  // warnings about unreliable timestamps or unreadable history
}

// resolveMoment converts an index or a time, which can be relative, to an absolute Moment.
func (s *Server) momentAt(moment string) (admin.Moment, error) {
	t, err := s.then("at", moment)
	if err != nil {
		return admin.Moment{}, err
	}
	return t.Moment, nil
}

// StateAt returns the state at moment, which is an index, a time, or empty for now. current is the
// replica's latest applied state. field names the query parameter in errors.
func (s *Server) then(field, moment string) (*then, error) {
	last := s.replica.State()
	if moment == "" {
		now := time.Now().UTC()
		return &then{Moment: admin.Moment{Index: last.Index, Time: now}, state: last.State, at: now}, nil
	}
	m, err := history.ParseMoment(moment, time.Now())
	if err != nil {
		return nil, admin.InvalidRequestError{Field: field, Err: err}
	}
	t := &then{Moment: admin.Moment{At: m.String(), Index: last.Index, Time: m.Time.UTC()}, state: last.State}
	switch {
	case m.Time.After(time.Now().Add(time.Minute)) && m.Time.UnixMilli() > last.State.Time(): // allow for clock skew
		return nil, admin.InvalidRequestError{Field: field, Err: fmt.Errorf("%s is in the future", m)}
	case m.Index > last.Index:
		return nil, admin.InvalidRequestError{Field: field, Err: fmt.Errorf("index %d does not exist yet: the latest index is %d", m.Index, last.Index)}
	case m.Time.IsZero() && m.Index == last.Index, !m.Time.IsZero() && m.Instant(last.State).UnixMilli() >= last.State.Time():
		// Use the current state, which may not be archived yet.
	default:
		found, doubts, err := s.library.stateAt(m)
		if err != nil {
			return nil, err
		}
		t.state, t.Index, t.doubts = found.state, found.index, doubts
	}
	t.at = m.Instant(t.state)
	if m.Time.IsZero() {
		t.Time = t.at.UTC()
	}
	return t, nil
}
