package requestlog

import (
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// A class is a kind of request. Each class has its own ring, so the rare kinds outlast the others.
type class uint8

const (
	succeeded class = iota
	refused         // any other request with an error status
	slow
	failed  // the request has failed, or one of its attempts
	excused // expected failures, which must not displace the others
	classes
)

const (
	ringSize     = 2000
	slowDuration = Seconds(outcome.SlowAfter)
	sampleEvery  = 100
	goldenRatio  = 0x9e3779b97f4a7c15 // its multiples are spread evenly, so periodic traffic is sampled fairly
)

func classOf(r *Request) class {
	switch {
	case r.IsExcused():
		return excused
	case r.Kind == outcome.Abandoned: // long polls must not displace the other failures
		return slow
	case r.Kind.FailsUser(), len(r.Attempts) > 1 && slices.ContainsFunc(r.Attempts[:len(r.Attempts)-1], hasError):
		return failed
	case r.Duration >= slowDuration && !r.Stream:
		return slow
	case r.Status >= 400:
		return refused
	}
	return succeeded
}

func hasError(a Attempt) bool { return a.Error != "" }

// A Log holds the latest requests of each class, and a sample of all requests that reaches
// further back. The zero value is ready to use, and all methods are safe for concurrent use.
type Log struct {
	byClass [classes]ring
	sample  ring
}

// Add copies r into the log, without its secrets. It allocates only for the first request of a class, and
// for a request with an error, several attempts or an unusually long value.
func (l *Log) Add(r *Request) {
	c := classOf(r)
	number := l.byClass[c].added.Add(1)
	l.byClass[c].put(number, r, c, number)
	if number*goldenRatio < math.MaxUint64/sampleEvery {
		l.sample.put(l.sample.added.Add(1), r, c, number)
	}
}

type ring struct {
	added atomic.Uint64
	slots atomic.Pointer[[ringSize]slot] // allocated on first use
}

func (g *ring) put(position uint64, r *Request, c class, number uint64) {
	if g.slots.Load() == nil {
		g.slots.CompareAndSwap(nil, new([ringSize]slot))
	}
	s := &g.slots.Load()[position%ringSize]
	s.mu.Lock()
	s.class, s.number = c, number
	s.set(r)
	s.mu.Unlock()
}

// each calls f for every used slot, while it is locked.
func (g *ring) each(f func(*slot)) {
	slots := g.slots.Load()
	for i := 0; slots != nil && i < ringSize; i++ {
		s := &slots[i]
		if s.mu.Lock(); s.number != 0 {
			f(s)
		}
		s.mu.Unlock()
	}
}

// start returns the time from which the ring is complete, which is zero until it has dropped a request.
func (g *ring) start() time.Time {
	added := g.added.Load()
	if added <= ringSize {
		return time.Time{}
	}
	s := &g.slots.Load()[(added+1)%ringSize]
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.End()
}

// A slot holds one request and the memory of its strings. The names of listeners, balancers, contexts and
// workers are not copied, because they are immutable.
type slot struct {
	mu     sync.Mutex
	class  class
	number uint64 // the request's position among those of its class, from 1
	Request
	attempt [1]Attempt
	text    [maxText]byte
	traceID [32]byte
}

func (s *slot) set(r *Request) {
	s.Request = *r
	if s.Host = SafeHost(s.Host); len(s.ID) > maxID || len(s.Client) > maxName || len(s.Method) > maxMethod || len(s.Host) > maxHost {
		s.shorten()
	}
	a := copy(s.text[:], s.ID)
	b := a + copy(s.text[a:], s.Client)
	c := b + copy(s.text[b:], s.Method)
	d := c + copy(s.text[c:], s.Host)
	text := bytesconv.UnsafeString(AppendSafePath(s.text[:d], r.Path, maxText))
	s.ID, s.Client, s.Method, s.Host, s.Path = text[:a], text[a:b], text[b:c], text[c:d], text[d:]
	if r.TraceID != "" {
		s.TraceID = bytesconv.UnsafeString(s.traceID[:copy(s.traceID[:], r.TraceID)])
	}
	if r.SessionRoute == r.Worker {
		s.SessionRoute = r.Worker
	} else {
		s.SessionRoute = strings.Clone(r.SessionRoute)
	}
	if r.Error != "" {
		s.Error = shortCopy(r.Error, maxError)
	}
	switch n := len(r.Attempts); {
	case n == 0:
		s.Attempts = nil
	case n == 1:
		s.attempt[0], s.Attempts = r.Attempts[0], s.attempt[:]
	default:
		s.Attempts = slices.Concat(r.Attempts[:min(n, maxAttempts)-1], r.Attempts[n-1:])
	}
	for i := range s.Attempts {
		if a := &s.Attempts[i]; a.Error != "" {
			a.Error = shortCopy(a.Error, maxError)
		}
	}
}

func (s *slot) shorten() {
	s.ID, s.Client, s.Method, s.Host = shortCopy(s.ID, maxID), shortCopy(s.Client, maxName), shortCopy(s.Method, maxMethod), shortCopy(s.Host, maxHost)
}

func (s *slot) clone() Request {
	r := s.Request
	for _, text := range []*string{&r.ID, &r.Client, &r.Method, &r.Host, &r.Path, &r.TraceID} {
		*text = strings.Clone(*text)
	}
	r.Time, r.Attempts = r.Time.UTC(), slices.Clone(r.Attempts)
	return r
}

// Search returns the completed requests that match q, or the totals of their paths if q.Top is set.
func (l *Log) Search(q *Query) Result {
	if q.Top != "" {
		return l.top(q)
	}
	var res Result
	for c := range l.byClass {
		g := &l.byClass[c]
		g.each(func(s *slot) {
			if q.Matches(&s.Request) {
				res.Requests = append(res.Requests, s.clone())
			}
		})
		if start := g.start(); q.canMatch(class(c)) && start.After(res.CompleteSince) && start.After(q.Since) && start.After(q.after) {
			res.CompleteSince = start.UTC()
		}
	}
	res.Matched = len(res.Requests)
	res.trim(q)
	return res
}

// top counts every request that the rings still hold, and estimates the earlier ones from the sample.
// All classes cover the same period, so that errors are not overrated.
func (l *Log) top(q *Query) Result {
	var res Result
	start := l.sample.start()
	if start.After(q.Since) {
		res.CompleteSince = start.UTC()
	}
	totals := pathTotals{}
	count := func(s *slot, weight int) {
		if q.Matches(&s.Request) && !s.End().Before(start) {
			totals.addRequest(&s.Request, weight)
			res.Matched += weight
			res.Estimated = res.Estimated || weight > 1
		}
	}
	var dropped [classes]uint64
	for c := range l.byClass {
		dropped[c] = max(l.byClass[c].added.Load(), ringSize) - ringSize
		l.byClass[c].each(func(s *slot) { count(s, 1) })
	}
	l.sample.each(func(s *slot) {
		if s.number <= dropped[s.class] {
			count(s, sampleEvery)
		}
	})
	res.Paths = totals.ranked(q.Top, MaxLimit) // more than q.Limit, because the other replicas rank differently
	return res
}
