package proxy

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/route"
)

// maxCountedSubjects bounds a requestCounts, because clients choose the host names.
const maxCountedSubjects = 256

// requestCounts counts recent requests by subject. It keeps one request of each, so that a later routing table can
// show whether an operator has removed the cause. The zero value is ready to use.
type requestCounts struct {
	mu        sync.Mutex
	bySubject map[requestSubject]*requestCount
}

// A requestSubject is what some requests have in common.
type requestSubject struct{ host, path string }

// A requestCount describes the requests of one subject.
type requestCount struct {
	requests int
	last     time.Time
	sample   *requestSample
	sampled  time.Time
}

// add counts a request. The subject's strings can alias the buffers of x. A subject starts again after a pause
// of more than memory.
func (c *requestCounts) add(subject requestSubject, x *exchange, memory time.Duration) {
	now := x.timing.ended
	c.mu.Lock()
	defer c.mu.Unlock()
	count := c.bySubject[subject]
	if count == nil {
		c.makeRoom(now, memory)
		count = new(requestCount)
		c.bySubject[requestSubject{strings.Clone(subject.host), strings.Clone(subject.path)}] = count
	}
	if now.Sub(count.last) > memory {
		count.requests = 0
	}
	count.requests++
	count.last = now
	if now.Sub(count.sampled) >= time.Second {
		count.sample, count.sampled = sampleOf(x), now
	}
}

// makeRoom lets c take another subject. It drops the expired ones, or else the one with the fewest requests, so
// that a scan of many names does not displace the names that clients use. c.mu must be held.
func (c *requestCounts) makeRoom(now time.Time, memory time.Duration) {
	if c.bySubject == nil {
		c.bySubject = map[requestSubject]*requestCount{}
	}
	c.dropExpired(now, memory)
	if len(c.bySubject) < maxCountedSubjects {
		return
	}
	var rarest requestSubject
	var fewest *requestCount
	for subject, count := range c.bySubject {
		if fewest == nil || count.isLessUsedThan(fewest) {
			rarest, fewest = subject, count
		}
	}
	delete(c.bySubject, rarest)
}

func (c *requestCount) isLessUsedThan(other *requestCount) bool {
	return c.requests < other.requests || (c.requests == other.requests && c.last.Before(other.last))
}

func (c *requestCounts) dropExpired(now time.Time, memory time.Duration) {
	maps.DeleteFunc(c.bySubject, func(_ requestSubject, count *requestCount) bool { return now.Sub(count.last) > memory })
}

// recent returns the subjects that have had a request within memory, those with the most requests first.
func (c *requestCounts) recent(now time.Time, memory time.Duration) (list []requestCount) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dropExpired(now, memory)
	for _, count := range c.bySubject {
		list = append(list, *count)
	}
	slices.SortFunc(list, func(a, b requestCount) int { return b.requests - a.requests })
	return list
}

// A requestSample is an immutable copy of what routing reads of a request. It includes credentials, so it must not
// leave the process.
type requestSample struct {
	connection   route.Request // without the host, the path and the headers
	host, target string
	headers      []sampleHeader
	cookies      []string
}

type sampleHeader struct{ name, value string }

func sampleOf(x *exchange) *requestSample {
	f := &x.facts
	s := &requestSample{host: strings.Clone(x.req.host()), target: strings.Clone(x.req.target())}
	s.connection = route.Request{Method: strings.Clone(f.Method), Client: f.Client, OtherClient: f.OtherClient, Port: f.Port, HTTPS: f.HTTPS,
		Certificate: f.Certificate, PublicHost: strings.Clone(f.PublicHost)}
	s.headers = []sampleHeader{{"Host", s.host}}
	for _, field := range x.req.Fields {
		if name := x.req.text(field.Name); !strings.EqualFold(name, "Host") {
			s.headers = append(s.headers, sampleHeader{strings.Clone(name), strings.Clone(x.req.text(field.Value))})
		}
	}
	for _, line := range f.Cookies {
		s.cookies = append(s.cookies, strings.Clone(line))
	}
	return s
}

// HeaderValue implements route.Headers.
func (s *requestSample) HeaderValue(name string, at int) (value string, next int) {
	for i := at; i < len(s.headers); i++ {
		if bytesconv.EqualFold(s.headers[i].name, name) {
			return s.headers[i].value, i + 1
		}
	}
	return "", 0
}

// request returns the sample for a routing table, and reports whether that table accepts its path.
func (s *requestSample) request(t *route.Table, o route.PathOptions) (route.Request, bool) {
	f := s.connection
	f.Headers = s
	f.Reuse(s.host, s.cookies, nil)
	_, why := t.ParseTarget(&f, new(route.Matched), s.target, o, nil)
	return f, why == route.None
}
