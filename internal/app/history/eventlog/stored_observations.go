package eventlog

import (
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/app/history/observation"
)

// maxStoredObservations is the number of observations after which a query reads no further day.
const maxStoredObservations = 2000

// storedObservations reads the observations that are no longer in memory, or are from before this process.
type storedObservations struct {
	reader  *observation.Reader
	replica string

	mu     sync.Mutex
	cached storedPage
}

// A storedPage holds the observations of a period, oldest first.
type storedPage struct {
	events   []admin.Event
	from, to time.Time // from is zero if there is no earlier observation
	bytes    int64     // of the files that start before to
}

// startOf returns the time before which the observations must be read from the files.
func startOf(inMemory []admin.Event) time.Time {
	if len(inMemory) == 0 {
		return time.Now()
	}
	return inMemory[0].Time
}

// between yields the wanted observations from one time up to, but excluding, another.
func (s *storedObservations) between(from, end time.Time, isWanted func(admin.Event) bool) iter.Seq[admin.Event] {
	return func(yield func(admin.Event) bool) {
		s.reader.Refresh()
		for e := range s.reader.EventsOf(s.replica, from, end.Add(-time.Millisecond)) {
			if isWanted(e) && !yield(e) {
				return
			}
		}
	}
}

// around returns the last observations before a time and the first after it, as far as they precede the end.
func (s *storedObservations) around(t, end time.Time) []admin.Event {
	const day = 24 * time.Hour
	if next := t.Truncate(time.Hour).Add(2 * time.Hour); next.Before(end) {
		end = next
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reader.Refresh()
	c := &s.cached
	isSamePage := c.to.Equal(end) && c.bytes == s.reader.BytesBefore(end)
	includesPage := c.from.IsZero() && c.to.After(end) && c.bytes == s.reader.BytesBefore(c.to)
	if isSamePage || includesPage {
		return c.events
	}
	*c = storedPage{from: end, to: end, bytes: s.reader.BytesBefore(end)}
	first := s.reader.First()
	for span := 3 * time.Hour; len(c.events) < maxStoredObservations; span = day {
		if first.IsZero() || c.from.Before(first) {
			c.from = time.Time{}
			break
		}
		earlier := slices.Collect(s.reader.EventsOf(s.replica, c.from.Add(-span), c.from.Add(-time.Millisecond)))
		c.events, c.from = append(earlier, c.events...), c.from.Add(-span)
	}
	return c.events
}

// observationsAround returns the observations that a query about a time needs, oldest first.
func (l *Log) observationsAround(t time.Time) []admin.Event {
	inMemory, _ := l.entries.observationsFrom(0)
	return slices.Concat(l.entries.stored.around(t, startOf(inMemory)), inMemory)
}
