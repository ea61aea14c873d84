package eventlog

import (
	"errors"
	"log/slog"
	"math"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/raftnode/archive"
)

const (
	// maxCachedEvents is the approximate capacity of an eventCache, which amounts to at most 5 MB.
	maxCachedEvents = 10_000

	// The cache reads the archive in pieces, each of which holds up to 16,384 commands and takes a
	// few milliseconds to read. It reads piecesPerRead pieces per query, up to a total of maxPieces
	// (about a million commands).
	piecesPerRead = 8
	maxPieces     = 64
)

// eventCache holds the recent non-routine events in memory. Every open console page reads it once
// per second, so it is updated incrementally and only on demand.
type eventCache struct {
	entries *entryBuffer
	archive *archiveCache
	log     *slog.Logger

	mu     sync.Mutex
	pieces int // number of archive pieces read so far
	recentEvents
}

// recentEvents is a snapshot of the eventCache.
type recentEvents struct {
	events []api.Event // oldest first; never modified in place, because readers keep it
	after  uint64      // the snapshot covers all entries after this log index
	since  time.Time   // approximate time of the entry at that index
	to     uint64      // index of the last entry examined
	whole  bool        // the snapshot reaches back to the start of the history
}

// snapshot updates the cache and returns its contents.
func (c *eventCache) snapshot() recentEvents {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.since.IsZero() {
		c.initialize()
	}
	c.catchUp()
	if c.whole && c.after > 0 && c.archive.startsBefore(c.after) {
		c.whole = false // earlier entries have been fetched from another replica
	}
	if !c.whole && c.pieces < maxPieces && len(c.events) < maxCachedEvents {
		c.readBack()
	}
	return c.recentEvents
}

// initialize positions the empty cache at the start of the entry buffer.
func (c *eventCache) initialize() {
	_, base, _ := c.entries.recordsAfter(math.MaxUint64)
	c.after = base
	c.to = base
	c.since = time.Now()
	if records, _, _ := c.entries.recordsAfter(base); len(records) > 0 {
		c.since = time.UnixMilli(records[0].Entry.Time)
	}
}

// catchUp adds the events of the entries applied since the last call.
func (c *eventCache) catchUp() {
	records, base, _ := c.entries.recordsAfter(c.to)
	if c.to < base && !c.archive.startsBefore(c.to+1) {
		// A snapshot has skipped entries that the archive lacks. readBack finds them once they are fetched.
		c.recentEvents, c.pieces = recentEvents{}, 0
		c.initialize()
		records, base, _ = c.entries.recordsAfter(c.to)
	}
	if c.to < base {
		err := c.archive.withReader(func(r *archive.Reader) error {
			for rec, err := range r.Search(c.to+1, base, history.Notable) {
				if err == nil {
					c.events = append(c.events, notableEvents(&rec)...)
				}
			}
			return nil
		})
		if err != nil {
			c.log.Debug("failed to read the archive", "error", err)
		}
		c.to = base
		records, _, _ = c.entries.recordsAfter(base)
	}
	first, count := newestThatFit(records)
	if first > 0 { // the earlier events would be evicted immediately
		skipped := &records[first-1]
		c.recentEvents = recentEvents{after: skipped.Index, since: time.UnixMilli(skipped.Entry.Time).UTC(), to: skipped.Index}
		c.pieces = maxPieces
	}
	c.events = slices.Grow(c.events, count)
	for i := first; i < len(records); i++ {
		if r := &records[i]; r.Did(history.Notable) {
			c.events = append(c.events, notableEvents(r)...)
		}
		c.to = records[i].Index
	}
	if over := len(c.events) - maxCachedEvents; over > maxCachedEvents/4 {
		for over < len(c.events) && c.events[over].Index == c.events[over-1].Index {
			over++ // never evict only some of a log entry's events
		}
		last := c.events[over-1]
		c.events = slices.Clone(c.events[over:])
		c.after = last.Index
		c.since = last.Time
		c.whole = false
		c.pieces = maxPieces // the cache is full, so stop reading backwards
	}
}

// newestThatFit returns the start of the longest suffix of records whose notable events fit into the
// cache, and the number of those events.
func newestThatFit(records []archive.Record) (first, count int) {
	for first = len(records); first > 0; first-- {
		more := 0
		for _, result := range records[first-1].Results {
			for _, e := range result.Events {
				if history.Notable(e) {
					more++
				}
			}
		}
		if count+more > maxCachedEvents {
			break
		}
		count += more
	}
	return first, count
}

// readBack prepends older events from the archive.
func (c *eventCache) readBack() {
	var before []api.Event // newest first
	c.whole = true
	err := c.archive.withReader(func(r *archive.Reader) error {
		read := 0
		for p, err := range r.SearchBack(c.after, history.Notable) {
			if err != nil {
				c.log.Debug("archive damaged", "error", err)
			}
			before = append(before, reversedEvents(p.Records, notableEvents)...)
			c.after, c.since = p.After, p.Since
			c.pieces++
			if read++; read == piecesPerRead || len(before)+len(c.events) > maxCachedEvents {
				c.whole = p.After == 0
				break
			}
		}
		return nil
	})
	if err != nil && !errors.Is(err, archive.ErrNone) {
		c.log.Debug("failed to read the archive", "error", err)
	}
	slices.Reverse(before)
	c.events = append(before, c.events...)
}

// notableEvents returns the non-routine events of an entry.
func notableEvents(r *archive.Record) []api.Event {
	return slices.DeleteFunc(allEvents(r), func(e api.Event) bool { return history.Routine(e.Op, e.Detail) })
}

// allEvents returns all events of an entry.
func allEvents(r *archive.Record) []api.Event {
	events := history.Events(r, 0)
	for i := range events {
		events[i].Hash = "" // the history does not show hashes, so save the memory
	}
	return events
}

// reversedEvents returns the events of the records, newest first.
func reversedEvents(records []archive.Record, of func(*archive.Record) []api.Event) (list []api.Event) {
	for i := len(records) - 1; i >= 0; i-- {
		events := of(&records[i])
		slices.Reverse(events)
		list = append(list, events...)
	}
	return list
}

// countUpTo returns the number of events at or before index.
func (l *recentEvents) countUpTo(index uint64) int {
	return sort.Search(len(l.events), func(i int) bool { return l.events[i].Index > index })
}

// Recent is like Between for the whole history, but returns only the events that are in memory.
func (l *Log) Recent() (events []api.Event, whole bool) {
	news := l.eventCache.snapshot()
	events = slices.Clone(news.events)
	slices.Reverse(events)
	return events, news.whole
}

// Between returns the non-routine events of the entries with after < index <= to, newest first. The
// boolean result reports whether the list is complete.
func (l *Log) Between(after, to uint64) (events []api.Event, whole bool) {
	news := l.eventCache.snapshot()
	if after >= news.after {
		events = slices.Clone(news.events[news.countUpTo(after):news.countUpTo(to)])
		slices.Reverse(events)
		return events, true
	}
	err := l.archive.withReader(func(r *archive.Reader) error {
		read := 0
		for p, damaged := range r.SearchBack(to, history.Notable) {
			events = append(events, reversedEvents(p.Records, notableEvents)...)
			if whole = damaged == nil && p.After <= after; whole {
				break
			}
			if read++; read == maxPieces || len(events) > maxCachedEvents {
				break
			}
		}
		return nil
	})
	if err != nil && !errors.Is(err, archive.ErrNone) {
		l.log.Debug("failed to read the archive", "error", err)
	}
	return slices.DeleteFunc(events, func(e api.Event) bool { return e.Index <= after }), whole
}
