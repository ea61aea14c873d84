package server

import (
	"errors"
	"log/slog"
	"math"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/app/history"
	"github.com/quorate/quorate/raftnode/archive"
)

const (
	// mostNews is how many events the chronicle keeps, about. They take 5 MB at most.
	mostNews = 10_000

	// A piece of the archive has 16,384 commands at most, and takes some milliseconds. The chronicle reads a few of
	// them each time that somebody asks, until it has mostPieces: about a million commands.
	piecesAtOnce = 8
	mostPieces   = 64
)

// chronicle has in memory what happened lately, without what is routine. It is read each second for every page that is
// open, so it reads only what is new, and only if somebody asks.
type chronicle struct {
	entries *entries
	library *library
	log     *slog.Logger

	mu     sync.Mutex
	pieces int // of the archive that were read
	recent
}

// recent is what happened in the last part of the history.
type recent struct {
	events []admin.Event // the oldest first; never changed in place, because readers keep it
	after  uint64        // events has what happened in all entries after this index
	since  time.Time     // time of that index, about
	to     uint64        // the last entry that was looked at
	whole  bool          // the history has nothing before that
}

// read returns what happened lately.
func (c *chronicle) read() recent {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.since.IsZero() {
		c.begin()
	}
	c.catchUp()
	if !c.whole && c.pieces < mostPieces && len(c.events) < mostNews {
		c.readBack()
	}
	return c.recent
}

// begin takes what entries have in memory.
func (c *chronicle) begin() {
	_, base, _ := c.entries.after(math.MaxUint64)
	c.after, c.to, c.since = base, base, time.Now()
	if records, _, _ := c.entries.after(base); len(records) > 0 {
		c.since = time.UnixMilli(records[0].Entry.Time)
	}
}

// catchUp adds what was applied since the last time.
func (c *chronicle) catchUp() {
	records, base, _ := c.entries.after(c.to)
	if c.to < base {
		err := c.library.read(func(r *archive.Reader) error {
			for rec, err := range r.Search(c.to+1, base, history.Notable) {
				if err == nil {
					c.events = append(c.events, notable(&rec)...)
				}
			}
			return nil
		})
		if err != nil {
			c.log.Debug("archive not readable", "error", err)
		}
		c.to = base
		records, _, _ = c.entries.after(base)
	}
	for i := range records {
		if r := &records[i]; r.Did(history.Notable) {
			c.events = append(c.events, notable(r)...)
		}
		c.to = records[i].Index
	}
	if over := len(c.events) - mostNews; over > mostNews/4 {
		for over < len(c.events) && c.events[over].Index == c.events[over-1].Index {
			over++ // entries stay whole
		}
		last := c.events[over-1]
		c.events, c.after, c.since, c.whole = slices.Clone(c.events[over:]), last.Index, last.Time, false
		c.pieces = mostPieces // what was before has no room
	}
}

// readBack adds what happened before, as far as the archive has it.
func (c *chronicle) readBack() {
	var before []admin.Event // the newest first
	c.whole = true
	err := c.library.read(func(r *archive.Reader) error {
		read := 0
		for p, err := range r.SearchBack(c.after, history.Notable) {
			if err != nil {
				c.log.Debug("archive damaged", "error", err)
			}
			before = append(before, backward(p.Records, notable)...)
			c.after, c.since = p.After, p.Since
			c.pieces++
			if read++; read == piecesAtOnce || len(before)+len(c.events) > mostNews {
				c.whole = p.After == 0
				break
			}
		}
		return nil
	})
	if err != nil && !errors.Is(err, archive.ErrNone) {
		c.log.Debug("archive not readable", "error", err)
	}
	slices.Reverse(before)
	c.events = append(before, c.events...)
}

// notable lists what an entry did, without what is routine.
func notable(r *archive.Record) []admin.Event {
	return slices.DeleteFunc(everything(r), func(e admin.Event) bool { return history.Routine(e.Op, e.Detail) })
}

// everything lists what an entry did.
func everything(r *archive.Record) []admin.Event {
	events := history.Events(r, 0)
	for i := range events {
		events[i].Hash = "" // nobody asks for it, and it takes memory
	}
	return events
}

// backward lists what some entries did, the newest first.
func backward(records []archive.Record, of func(*archive.Record) []admin.Event) (list []admin.Event) {
	for i := len(records) - 1; i >= 0; i-- {
		events := of(&records[i])
		slices.Reverse(events)
		list = append(list, events...)
	}
	return list
}

// until returns how many of the events are not after an entry.
func (l *recent) until(index uint64) int {
	return sort.Search(len(l.events), func(i int) bool { return l.events[i].Index > index })
}
