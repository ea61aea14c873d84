package eventlog

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/fsm"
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
	asked, index uint64 // the requested log index, and the index of the last entry at or before it
	state        *fsm.State
}

// withReader calls the given function with an up-to-date reader of the archive.
func (c *archiveCache) withReader(do func(*archive.Reader) error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.reader != nil && c.reader.Refresh() != nil {
		c.reader = nil
	}
	if c.reader == nil {
		r, err := archive.OpenReader(c.dir)
		if err != nil {
			return err
		}
		c.reader = r
	}
	return do(c.reader)
}

// stateAt returns the state at m, and warnings about unreliable timestamps near m.
func (c *archiveCache) stateAt(m history.Moment) (found archivedState, doubts []string, err error) {
	err = c.withReader(func(r *archive.Reader) error {
		index, err := m.LastIn(r)
		if err != nil {
			return err
		}
		doubts, _ = m.Doubts(r) // ignore the error: the state is usable without the warnings
		if i := slices.IndexFunc(c.states, func(s archivedState) bool { return s.asked == index }); i >= 0 {
			found = c.states[i]
			c.states = append(slices.Delete(c.states, i, i+1), found) // mark as most recently used
			return nil
		}
		state, last, err := r.StateAt(index)
		if err != nil {
			return err
		}
		found = archivedState{index, last.Index, state}
		c.cacheState(found)
		return nil
	})
	return found, doubts, err
}

// cacheState caches a state for a minute. The cache holds three states: two for a comparison and
// one for the timeline. c.mu must be held.
func (c *archiveCache) cacheState(s archivedState) {
	const limit = 3
	c.states = append(c.states[max(0, len(c.states)-limit+1):], s)
	if c.evictTimer != nil {
		c.evictTimer.Stop()
	}
	c.evictTimer = time.AfterFunc(time.Minute, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.states = nil
	})
}

// describeGaps describes the entries that are missing from the archive, for indexes with after <
// index <= to.
func (c *archiveCache) describeGaps(after, to uint64) (notes []string) {
	_ = c.withReader(func(r *archive.Reader) error { // a missing archive has no gaps to report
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

// start returns the index after which the archive has entries, and the time of the first one. It
// moves back while a new replica fetches the earlier history.
func (c *archiveCache) start() (after uint64, since time.Time, exists bool) {
	_ = c.withReader(func(r *archive.Reader) error {
		info := r.Info()[0]
		after = info.Last
		since = info.From
		exists = info.Segments > 0
		if info.First == 0 {
			return nil
		}
		for rec, err := range r.Records(info.First, info.Last) {
			if err == nil {
				after, since = rec.Previous, time.UnixMilli(rec.Entry.Time).UTC()
				break
			}
		}
		return nil
	})
	return after, since, exists
}

// startsBefore reports whether the archive has an entry at or before index.
func (c *archiveCache) startsBefore(index uint64) bool {
	after, _, exists := c.start()
	return exists && after < index
}
