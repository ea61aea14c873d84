package eventlog

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/raftnode/archive"
)

const (
	defaultHistoryLimit = 100  // number of results if the query has no limit
	maxLoadEvents       = 2000 // maximum in-memory events to examine if the query includes load factor changes
)

// basicObservations are those that a query lists unless it requests all. Scripts can rely on these rows.
var basicObservations = []string{observation.Start, observation.Leader, observation.Transfer, observation.Member, observation.Lost, observation.Back,
	observation.Failing, observation.Outlier, observation.Ejected, observation.Cleared, observation.Overload, observation.Relieved}

// historyCache caches the results of History, because every open console page sends the same query.
// A new event invalidates it.
type historyCache struct {
	mu      sync.Mutex
	version cacheVersion
	results map[api.HistoryQuery]api.History
}

// cacheVersion identifies the set of events from which a cached result was built.
type cacheVersion struct {
	events       int    // number of cached events
	after        uint64 // index at which the cached events start
	observations int    // number of local observations
	stored       int64  // size of the files with earlier observations
	to           uint64 // last index; set only if the query includes load factor changes
}

// History returns the events that match q, in the format of GET /api/v1/history. The "current"
// argument is the replica's latest applied state.
func (l *Log) History(current raftnode.Applied, q api.HistoryQuery) (api.History, error) {
	until, err := l.StateAt(current, "until", q.Until)
	if err != nil {
		return api.History{}, err
	}
	now := q.Until == ""
	q.Until, q.Limit = until.At, cmp.Or(q.Limit, defaultHistoryLimit)
	since, err := l.resolveSince(current, &q)
	if err != nil {
		return api.History{}, err
	}
	news := l.eventCache.snapshot()
	inMemory, observations := l.entries.observationsFrom(0)
	l.entries.stored.reader.Refresh()
	when := cacheVersion{events: len(news.events), after: news.after, observations: observations, stored: l.entries.stored.reader.BytesBefore(startOf(inMemory))}
	if q.Loads {
		when.to = news.to
	}

	past, known := l.historyCache.get(when, q)
	if !known {
		x := historyQuery{log: l, q: q, now: now, until: until, since: since, wanted: history.WantedBy(q, until.State)}
		past = x.run(&news)
		l.historyCache.put(when, q, past)
	}
	past.Until = until.Moment
	return past, nil
}

// resolveSince returns the start time of a query, or the zero time if it has none. It replaces a
// relative q.Since with an absolute one, so that q can be used as a cache key.
func (l *Log) resolveSince(current raftnode.Applied, q *api.HistoryQuery) (time.Time, error) {
	if q.Since == "" {
		return time.Time{}, nil
	}
	m, err := history.ParseMoment(q.Since, time.Now())
	if err != nil {
		return time.Time{}, api.InvalidRequestError{Field: "since", Err: err}
	}
	q.Since = m.String()
	if !m.Time.IsZero() {
		return m.Time, nil
	}
	t, err := l.StateAt(current, "since", q.Since)
	if err != nil {
		return time.Time{}, err
	}
	return t.Time, nil
}

func (a *historyCache) get(when cacheVersion, q api.HistoryQuery) (past api.History, known bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	past, known = a.results[q]
	return past, known && a.version == when
}

func (a *historyCache) put(when cacheVersion, q api.HistoryQuery, past api.History) {
	const limit = 16
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.version != when || len(a.results) >= limit {
		a.version, a.results = when, map[api.HistoryQuery]api.History{}
	}
	a.results[q] = past
}

// historyQuery is the state of one History call.
type historyQuery struct {
	log    *Log
	q      api.HistoryQuery
	now    bool
	until  *HistoricalState
	since  time.Time // zero means no lower bound
	wanted history.Wanted

	// The events collected so far, before filtering.
	events []api.Event // newest first
	after  uint64      // all entries after this index have been read
	began  time.Time   // approximate time of that index
	whole  bool        // the start of the history has been reached
}

func (x *historyQuery) run(news *recentEvents) api.History {
	if x.q.Loads {
		x.collectBuffered()
	} else {
		x.collectRecent(news)
	}
	// Live pages repeat their query every second, which is too often to read the archive.
	if !x.now {
		x.collectArchived()
	}
	from := x.since
	if x.began.After(from) && !x.whole {
		from = x.began
	}
	seen := x.log.observationsAround(from, x.until.Instant)
	out := api.History{Events: []api.Happening{}, Since: x.began.UTC(), Leaders: leaderSpans(seen, from, x.until.Instant),
		Lost: unreachableSpans(seen, news.events, from, x.until.Instant), Notes: append([]string{}, x.until.Warnings...)}
	out.Notes = append(out.Notes, x.log.archive.describeGaps(x.after, x.until.Index)...)

	if !x.q.Observations {
		seen = slices.DeleteFunc(seen, func(e api.Event) bool { return !slices.Contains(basicObservations, e.Op) })
	}
	all := x.coalesce(x.wanted.Of(x.mergeObservations(seen, from), x.until.State))
	for i, h := range all {
		if i >= x.q.Limit && h.At != all[i-1].At { // never split the events of one entry
			out.Earlier, out.Since = h.At, h.Time
			break
		}
		out.Events = append(out.Events, h)
	}
	if out.Earlier == "" && !x.whole && x.began.After(x.since) {
		out.Earlier = history.Moment{Index: x.after}.String()
	}
	if !x.now {
		out.Next = x.nextMoment(news, seen)
	}
	return out
}

// collectRecent collects events from the event cache.
func (x *historyQuery) collectRecent(news *recentEvents) {
	x.after, x.began = x.until.Index, x.until.Instant
	if n := news.countUpTo(x.until.Index); x.until.Index >= news.after {
		x.events = slices.Clone(news.events[:n])
		slices.Reverse(x.events)
		x.after = news.after
		x.began = news.since
		x.whole = news.whole
	}
}

// collectBuffered collects all events, including routine ones, from the in-memory entries.
func (x *historyQuery) collectBuffered() {
	x.after, x.began = x.until.Index, x.until.Instant
	_, base, _ := x.log.entries.recordsAfter(math.MaxUint64)
	records, _, _ := x.log.entries.recordsAfter(base)
	for i := len(records) - 1; i >= 0 && len(x.events) < maxLoadEvents; i-- {
		if r := &records[i]; r.Index <= x.until.Index {
			x.events = append(x.events, reversedEvents(records[i:i+1], allEvents)...)
			x.after, x.began = r.Previous, time.UnixMilli(r.Entry.Time)
		}
	}
}

// collectArchived reads the archive backwards until there are enough events.
func (x *historyQuery) collectArchived() {
	if x.whole || x.hasEnough() {
		return
	}
	wanted, of := history.Notable, notableEvents
	if x.q.Loads {
		wanted, of = func(fsm.Event) bool { return true }, allEvents
	}
	err := x.log.archive.withReader(func(r *archive.Reader) error {
		x.whole = true
		read := 0
		for p, damaged := range r.SearchBack(x.after, wanted) {
			if damaged != nil {
				x.until.Warnings = append(x.until.Warnings, damaged.Error())
			}
			x.events = append(x.events, reversedEvents(p.Records, of)...)
			x.after, x.began = p.After, p.Since
			if read++; read == maxPieces || len(x.events) > maxCachedEvents || x.hasEnough() {
				x.whole = p.After == 0
				break
			}
		}
		return nil
	})
	if err != nil && !errors.Is(err, archive.ErrNone) {
		x.until.Warnings = append(x.until.Warnings, err.Error())
	}
}

// hasEnough reports whether the collected events are sufficient for the result.
func (x *historyQuery) hasEnough() bool {
	return (!x.since.IsZero() && !x.began.After(x.since)) || len(history.Tell(x.wanted.Of(x.events, x.until.State))) > x.q.Limit
}

// mergeObservations merges the local observations into the collected events, and drops everything
// older than the "from" argument.
func (x *historyQuery) mergeObservations(seen []api.Event, from time.Time) []api.Event {
	list := make([]api.Event, 0, len(x.events)+len(seen))
	add := func(e api.Event) {
		if !e.Time.Before(from) && (e.Position >= 0 || !e.Time.After(x.until.Instant)) {
			list = append(list, e)
		}
	}
	at := len(seen) - 1 // walk both sorted lists together, from newest to oldest
	for _, e := range x.events {
		for ; at >= 0 && seen[at].Index >= e.Index; at-- {
			add(seen[at])
		}
		add(e)
	}
	for ; at >= 0; at-- {
		add(seen[at])
	}
	return list
}

// coalesce groups related events, processing only as many as are needed to fill the result. It
// retries with more and more events, because thousands of them can collapse into a single group.
func (x *historyQuery) coalesce(events []api.Event) []api.Happening {
	for n := 20 * x.q.Limit; ; n *= 4 {
		all := history.Tell(events[:min(n, len(events))])
		if n >= len(events) || len(all) > 2*x.q.Limit {
			return all
		}
	}
}

// newestFirst orders events from newest to oldest. An observation carries the index of the state at
// that time, so it is newer than the entry with the same index.
func newestFirst(a, b api.Event) int {
	if c := cmp.Compare(b.Index, a.Index); c != 0 || (a.Position >= 0 && b.Position >= 0) {
		return c
	}
	if a.Position < 0 && b.Position < 0 {
		return b.Time.Compare(a.Time)
	}
	return cmp.Compare(a.Position, b.Position)
}

// nextMoment returns the first point in time after the queried one that has a matching event. It
// searches a limited part of the archive, and returns the end of that part if it finds nothing.
func (x *historyQuery) nextMoment(news *recentEvents, seen []api.Event) string {
	var later []api.Event // oldest first
	far := ""
	if x.until.Index >= news.after {
		later = slices.Clone(news.events[news.countUpTo(x.until.Index):])
	} else {
		const ahead = 1 << 16
		_ = x.log.archive.withReader(func(r *archive.Reader) error {
			for rec, err := range r.Search(x.until.Index+1, x.until.Index+ahead, history.Notable) {
				if err == nil {
					later = append(later, notableEvents(&rec)...)
				}
			}
			return nil
		})
		far = history.Moment{Index: min(x.until.Index+ahead, news.to)}.String()
	}
	for _, v := range seen {
		if v.Time.After(x.until.Instant) {
			later = append(later, v)
		}
	}
	slices.SortStableFunc(later, func(a, b api.Event) int { return newestFirst(b, a) })
	if wanted := x.wanted.Of(later, x.until.State); len(wanted) > 0 {
		return history.MomentOf(&wanted[0]).String()
	}
	return far
}
