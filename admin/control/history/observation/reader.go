package observation

import (
	"cmp"
	"errors"
	"io/fs"
	"iter"
	"maps"
	"path/filepath"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
)

// The cache is emptied when it has reached both limits. They are enough for two hours of several replicas, even
// if one restarts all the time and so writes many small files, and for several quiet weeks.
const (
	maxCachedFiles = 32
	maxCachedBytes = 8 << 20
)

// A Reader reads the observations of all replicas in some directories. It parses only the files that a
// query needs, and is safe for concurrent use. A nil Reader has no observations.
type Reader struct {
	dirs    []string
	parseMu sync.Mutex // keeps concurrent queries from parsing the same file; taken before mu

	mu       sync.Mutex
	files    []file               // never modified in place, because queries keep parts of it
	cache    map[string]*contents // by ID
	cached   int64                // the weight of the contents in cache
	warnings map[string]string    // by the ID of a file, or "" for a directory
}

// NewReader returns a reader for directories that each have a subdirectory DirName, or are next to one.
func NewReader(places ...string) *Reader {
	r := &Reader{cache: map[string]*contents{}, warnings: map[string]string{}}
	for _, place := range places {
		r.dirs = append(r.dirs, filepath.Join(place, DirName))
		if filepath.Base(place) == "archive" {
			r.dirs = append(r.dirs, filepath.Join(filepath.Dir(filepath.Clean(place)), DirName))
		}
	}
	r.Refresh()
	return r
}

// Refresh makes the reader see what has been written since it was created.
func (r *Reader) Refresh() {
	if r == nil {
		return
	}
	files, err := listFiles(r.dirs...)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.files = files
	for id, c := range r.cache {
		if len(files) == 0 || id < files[0].id { // it has expired
			r.cached -= c.weight
			delete(r.cache, id)
		}
	}
	if err != nil {
		r.warnings[""] = "failed to list the observations: " + err.Error()
	}
}

// Warnings describes the files that the queries so far have found damaged or unreadable.
func (r *Reader) Warnings() []string {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Values(r.warnings))
}

// allFiles returns the files, oldest first. The caller must not modify the list.
func (r *Reader) allFiles() []file {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.files
}

// filesIn returns the part of allFiles that can have records of a period.
func (r *Reader) filesIn(from, to time.Time) []file {
	files := r.allFiles()
	end := sort.Search(len(files), func(i int) bool { return files[i].start().After(to) })
	first := sort.Search(end, func(i int) bool { return !files[i].end().Before(from) })
	return files[first:end]
}

// buffers holds the buffers for files that are parsed and then discarded.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

func (r *Reader) contentsOf(f file) *contents {
	r.parseMu.Lock()
	defer r.parseMu.Unlock()
	if c := r.cachedContents(f); c != nil {
		return c
	}
	content, hasOutline := f.readOutline()
	var err error
	if !hasOutline {
		buffer := buffers.Get().(*[]byte)
		defer buffers.Put(buffer)
		content, err = f.readCurrent(*buffer)
		*buffer = content
	}
	c := parseContents(content)
	c.size = f.size
	if errors.Is(err, fs.ErrNotExist) { // it has just been deleted
		return c
	}
	if err == nil && c.isDamaged {
		err = errDamagedLine
	}
	r.noteFailure(f, err)
	r.cacheContents(f, c)
	return c
}

func (r *Reader) cachedContents(f file) *contents {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.cache[f.id]; c != nil && c.size == f.size {
		return c
	}
	return nil
}

func (r *Reader) cacheContents(f file, c *contents) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.cache) >= maxCachedFiles && r.cached >= maxCachedBytes {
		clear(r.cache)
		r.cached = 0
	}
	if old := r.cache[f.id]; old != nil {
		r.cached -= old.weight
	}
	r.cache[f.id] = c
	r.cached += c.weight
}

// noteFailure adds a warning if a file that still exists could not be read.
func (r *Reader) noteFailure(f file, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case err == nil, errors.Is(err, fs.ErrNotExist):
	case errors.Is(err, errDamagedLine):
		r.warnings[f.id] = f.path() + " is damaged, so some observations are missing"
	default:
		r.warnings[f.id] = "failed to read " + f.path() + ": " + err.Error()
	}
}

// At returns what the replicas observed at a time.
func (r *Reader) At(t time.Time) Picture {
	p, since := Picture{}, map[string]time.Time{}
	for _, f := range r.filesIn(t, t) {
		c := r.contentsOf(f)
		for _, s := range c.stretches {
			if s.Contains(t) && r.spanOf(c, s).Contains(t) && !s.From.Before(since[s.Replica]) {
				p[s.Replica], since[s.Replica] = c.conditionsAt(&s, t), s.From
			}
		}
	}
	return p
}

// After returns the picture that results from an observation.
func (r *Reader) After(e *api.Event) Picture {
	if e.Op == Shutdown || e.Op == Unobserved { // its own instant is the last that the replica covers
		return r.At(e.Time.Add(time.Millisecond))
	}
	return r.At(e.Time)
}

var endOfTime = time.UnixMilli(1 << 50)

// First returns the time of the first record, or zero if there is none.
func (r *Reader) First() time.Time {
	if files := r.allFiles(); len(files) > 0 {
		return files[0].start()
	}
	return time.Time{}
}

// Last returns the time of the last record, or zero if there is none. It prefers files that are not from the
// future, because a clock that was ahead leaves such files.
func (r *Reader) Last() (last time.Time) {
	files := r.filesIn(time.Time{}, time.Now().Add(fileSpan))
	if len(files) == 0 {
		files = r.allFiles()
	}
	for _, f := range slices.Backward(files) {
		if f.end().Before(last) {
			break
		}
		for _, s := range r.contentsOf(f).stretches {
			if s.lastRecord.After(last) {
				last = s.lastRecord
			}
		}
	}
	return last
}

// Spans returns when each replica was observing, sorted by replica and time. They are not cut to the period.
func (r *Reader) Spans(from, to time.Time) (spans []Span) {
	var all []Span
	for _, f := range r.filesIn(from, to) {
		c := r.contentsOf(f)
		for _, s := range c.stretches {
			all = append(all, r.spanOf(c, s))
		}
	}
	slices.SortStableFunc(all, func(a, b Span) int { return cmp.Or(textfmt.Natural(a.Replica, b.Replica), a.From.Compare(b.From)) })
	for _, s := range all {
		last := len(spans) - 1
		switch {
		case last < 0 || spans[last].Replica != s.Replica || s.From.After(spans[last].To):
			spans = append(spans, s)
		case s.To.After(spans[last].To):
			spans[last].To = s.To
		}
	}
	return slices.DeleteFunc(spans, func(s Span) bool { return s.From.After(to) || s.To.Before(from) })
}

// Gaps returns the parts of a period in which no replica was observing, unless they are shorter than a minimum.
func (r *Reader) Gaps(from, to time.Time, minimum time.Duration) (gaps []Span) {
	spans := slices.SortedFunc(slices.Values(r.Spans(from, to)), func(a, b Span) int { return a.From.Compare(b.From) })
	covered := from
	for _, s := range append(spans, Span{From: to, To: to}) {
		if s.From.Sub(covered) >= minimum {
			gaps = append(gaps, Span{From: covered, To: s.From})
		}
		if s.To.After(covered) {
			covered = s.To
		}
	}
	return gaps
}

// BytesBefore returns the size of the files that start before a time. It changes if their observations do.
func (r *Reader) BytesBefore(t time.Time) (total int64) {
	for _, f := range r.filesIn(time.Time{}, t.Add(-time.Millisecond)) {
		total += f.size
	}
	return total
}

// EventsOf is like Events, but yields the listed observations of only one replica at a time: those of the named one,
// or while that was not observing, those of the first that was. It omits the starts and stops of the others.
func (r *Reader) EventsOf(replica string, from, to time.Time) iter.Seq[api.Event] {
	return func(yield func(api.Event) bool) {
		var spans []Span
		var spansEnd time.Time
		for e := range r.Events(from, to) {
			if e.Time.After(spansEnd) {
				spansEnd = e.Time.Add(fileSpan)
				spans = r.Spans(e.Time, spansEnd.Add(grace))
			}
			isWanted := e.Replica == replica || (!IsOfObserver(&e) && e.Replica == observerOf(&e, spans, replica))
			if isWanted && IsListed(&e) && !yield(e) {
				return
			}
		}
	}
}

// observerOf returns the preferred replica if it was observing at the time of e, and otherwise the first that was.
// A replica that is about to start counts as observing, because it then reports all conditions. That does not
// apply to its own outage and to elections, whose times it cannot know.
func observerOf(e *api.Event, spans []Span, preferred string) (replica string) {
	for _, s := range spans {
		if s.Replica == preferred && !followsFromOutage(e, preferred) {
			s.From = s.From.Add(-grace)
		}
		if s.Contains(e.Time) && (replica == "" || s.Replica == preferred) {
			replica = s.Replica
		}
	}
	return replica
}

// Events yields the observations of a period in order of time, including those that are not listed. Where a
// replica stops observing without a shutdown, it adds an Unobserved event. A zero time leaves that end open.
func (r *Reader) Events(from, to time.Time) iter.Seq[api.Event] { return r.events(from, to, false) }

// Changes is like Events, but also adds an Unobserved event where the observations of a replica resume without a
// start. Its conditions can have changed in the gap, and only a checkpoint has them.
func (r *Reader) Changes(from, to time.Time) iter.Seq[api.Event] { return r.events(from, to, true) }

func (r *Reader) events(from, to time.Time, withResumptions bool) iter.Seq[api.Event] {
	return func(yield func(api.Event) bool) {
		to := cmp.Or(to, endOfTime)
		last := r.Last()
		for at := from; !at.After(to); {
			files := r.filesIn(at, to)
			if len(files) == 0 {
				return
			}
			if files[0].start().After(at) {
				at = files[0].start()
			}
			end := at.Add(fileSpan) // the events of an hour at a time keep the memory small
			list := r.eventsBetween(at, end, last)
			if withResumptions {
				list = r.addResumptions(list, at, end)
			}
			for _, e := range list {
				if e.Time.After(to) || !yield(e) {
					return
				}
			}
			at = end
		}
	}
}

// addResumptions adds to the result of eventsBetween an event for each span that does not begin with a start.
func (r *Reader) addResumptions(list []api.Event, from, end time.Time) []api.Event {
	for _, s := range r.Spans(from, end) {
		isStart := func(e api.Event) bool { return e.Op == Start && e.Replica == s.Replica && e.Time.Equal(s.From) }
		if s.From.Before(from) || !s.From.Before(end) || slices.ContainsFunc(list, isStart) {
			continue
		}
		e := api.Event{Time: s.From, Replica: s.Replica, Op: Unobserved, Position: -1, Detail: "until here, so it may have begun earlier"}
		at, _ := slices.BinarySearchFunc(list, s.From, func(e api.Event, t time.Time) int { return e.Time.Compare(t) })
		list = slices.Insert(list, at, e)
	}
	return list
}

// eventsBetween returns the events from one time up to, but excluding, another.
func (r *Reader) eventsBetween(from, end, last time.Time) (list []api.Event) {
	isWithin := func(t time.Time) bool { return !t.Before(from) && t.Before(end) }
	shutdowns := map[Span]bool{}
	for _, f := range r.filesIn(from, end) {
		for _, e := range r.contentsOf(f).events {
			if isWithin(e.Time) {
				list = append(list, e)
			}
			if e.Op == Shutdown {
				shutdowns[Span{Replica: e.Replica, To: e.Time}] = true
			}
		}
	}
	// A copy of a peer's file lags behind, so its end is no evidence of a gap.
	const copyDelay = 2 * time.Minute
	spans := r.Spans(from, end.Add(copyDelay))
	for i, s := range spans {
		resumes := i+1 < len(spans) && spans[i+1].Replica == s.Replica
		mayAwaitCopy := !resumes && last.Sub(s.To) < copyDelay
		if !isWithin(s.To) || shutdowns[Span{Replica: s.Replica, To: s.To}] || mayAwaitCopy {
			continue
		}
		gap := api.Event{Time: s.To, Replica: s.Replica, Op: Unobserved, Position: -1, Detail: "no observations from here on"}
		if resumes {
			gap.Detail = "no observations for " + textfmt.Duration(spans[i+1].From.Sub(s.To))
		}
		list = append(list, gap)
	}
	slices.SortStableFunc(list, func(a, b api.Event) int { return a.Time.Compare(b.Time) })
	for i := range list {
		if list[i].Op == Unobserved && i > 0 {
			list[i].Index = list[i-1].Index
		}
	}
	return list
}
