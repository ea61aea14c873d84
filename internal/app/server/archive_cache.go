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

// library reads the archive of this replica for questions about the past. It keeps the archive open, because to look
// through the files of a week takes long.
type library struct {
	dir string // data directory, with the archive

	mu     sync.Mutex // one question at a time
	reader *archive.Reader
	states []archived // that were asked for lately: the parts of a page ask for the same ones
	forget *time.Timer
}

// archived is the state at an index.
type archived struct {
	asked, index uint64 // index is that of the last entry then
	state        *fsm.State
}

// read calls a function with the archive as it is now.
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

// stateAt returns the state at a moment, and where the dates of the history are in doubt then.
func (l *library) stateAt(m history.Moment) (found archived, doubts []string, err error) {
	err = l.read(func(r *archive.Reader) error {
		index, err := m.LastIn(r)
		if err != nil {
			return err
		}
		doubts, _ = m.Doubts(r) // the state itself is there
		if i := slices.IndexFunc(l.states, func(s archived) bool { return s.asked == index }); i >= 0 {
			found = l.states[i]
			l.states = append(slices.Delete(l.states, i, i+1), found) // the last one is kept for longest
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

// keep remembers a state for a minute. Two are compared, and while somebody moves through the past, the timeline has a
// third one. The caller holds mu.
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

// missing names the entries between two indexes that the archive lacks.
func (l *library) missing(after, to uint64) (notes []string) {
	_ = l.read(func(r *archive.Reader) error { // without an archive nothing is looked for in it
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

// then is the state at an earlier moment.
type then struct {
	admin.Moment
	state  *fsm.State
	at     time.Time // the last instant that is meant
	doubts []string  // about the dates of the history
}

// momentAt says what a moment is.
func (s *Server) momentAt(moment string) (admin.Moment, error) {
	t, err := s.then("at", moment)
	if err != nil {
		return admin.Moment{}, err
	}
	return t.Moment, nil
}

// then returns the state at a moment. field is the parameter that has it; "" is now.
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
	case m.Time.After(time.Now().Add(time.Minute)) && m.Time.UnixMilli() > last.State.Time(): // clocks differ a little
		return nil, admin.InvalidRequestError{Field: field, Err: fmt.Errorf("%s is in the future", m)}
	case m.Index > last.Index:
		return nil, admin.InvalidRequestError{Field: field, Err: fmt.Errorf("index %d does not exist yet: the latest index is %d", m.Index, last.Index)}
	case m.Time.IsZero() && m.Index == last.Index, !m.Time.IsZero() && m.Instant(last.State).UnixMilli() >= last.State.Time():
		// perhaps the archive does not have it yet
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
