package eventlog

import (
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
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
	events   []api.Event
	from, to time.Time // from is zero if there is no earlier observation
	bytes    int64     // of the files that start before to
}

// reaches reports whether p starts early enough for a query that needs nothing before since.
func (p *storedPage) reaches(since time.Time) bool { return !p.from.After(since) }

// startOf returns the time before which the observations must be read from the files.
func startOf(inMemory []api.Event) time.Time {
	if len(inMemory) == 0 {
		return time.Now()
	}
	return inMemory[0].Time
}

// between yields the wanted observations from one time up to, but excluding, another.
func (s *storedObservations) between(from, end time.Time, isWanted func(api.Event) bool) iter.Seq[api.Event] {
	return func(yield func(api.Event) bool) {
		s.reader.Refresh()
		for e := range s.reader.EventsOf(s.replica, from, end.Add(-time.Millisecond)) {
			if isWanted(e) && !yield(e) {
				return
			}
		}
	}
}

// around returns the last observations before a time and the first after it, as far as they precede the end.
// It reads no further back than since, unless that is zero. The result then starts with the observations
// that began the conditions of that time.
func (s *storedObservations) around(since, t, end time.Time) []api.Event {
	const day = 24 * time.Hour
	if next := t.Truncate(time.Hour).Add(2 * time.Hour); next.Before(end) {
		end = next
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reader.Refresh()
	c := &s.cached
	canServe := c.to.Equal(end) || (c.to.After(end) && c.reaches(since))
	if !canServe || c.bytes != s.reader.BytesBefore(c.to) {
		*c = storedPage{from: end, to: end, bytes: s.reader.BytesBefore(end)}
	}
	first := s.reader.First()
	for !c.reaches(since) && len(c.events) < maxStoredObservations {
		if first.IsZero() || c.from.Before(first) {
			c.from = time.Time{}
			break
		}
		from := c.from.Add(-day)
		if c.from.Equal(c.to) {
			from = c.from.Add(-3 * time.Hour)
		}
		if from.Before(since) {
			from = since.Truncate(time.Hour) // so that the page also serves slightly earlier queries
		}
		earlier := slices.Collect(s.reader.EventsOf(s.replica, from, c.from.Add(-time.Millisecond)))
		c.events = append(earlier, c.events...)
		c.from = from
	}
	if c.from.IsZero() || !c.reaches(since) {
		return c.events
	}
	return slices.Concat(s.lastingAt(c.from), c.events)
}

// lastingAt returns the observations that began the conditions just before a time, oldest first.
func (s *storedObservations) lastingAt(t time.Time) []api.Event {
	picture := s.reader.At(t.Add(-time.Millisecond)).Of(s.replica)
	if len(picture) == 0 {
		return nil
	}
	list := picture[picture.Replicas()[0]].Sorted()
	slices.SortStableFunc(list, func(a, b api.Event) int { return a.Time.Compare(b.Time) })
	return slices.DeleteFunc(list, func(e api.Event) bool { return !observation.IsListed(&e) })
}

// observationsAround returns the observations that a query about a time needs, oldest first. See
// storedObservations.around for since.
func (l *Log) observationsAround(since, t time.Time) []api.Event {
	inMemory, _ := l.entries.observationsFrom(0)
	return slices.Concat(l.entries.stored.around(since, t, startOf(inMemory)), inMemory)
}
