package proxy

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/proxy/accesslog"
)

// A requestSet holds the requests that `quorate requests` can find.
type requestSet struct {
	completed requestlog.Log
	running   []runningList // indexed by exchange.shard
}

// A runningList links the running requests of a shard, oldest first. Its lock guards their runningRequest.
type runningList struct {
	mu          sync.Mutex
	first, last *runningRequest
	_           [104]byte // keeps the shards in different cache lines
}

// A runningRequest is the part of an exchange that other goroutines can read. They can also read the
// ID, method and start time, the client and the listener, which do not change while the request is listed.
type runningRequest struct {
	previous, next  *runningRequest
	x               *exchange // nil unless the request is listed
	host, target    string
	context, worker string
	awaits          atomic.Uint32
}

// What a request can wait for.
const (
	awaitsAdmission = iota
	awaitsAuthentication
	awaitsUpload
	awaitsWorker
	awaitsSlot
	awaitsConnection
	awaitsUploadOrResponse
	awaitsResponse
	awaitsResponseBody
	awaitsClient
	awaitsStream
	awaitsCache
)

var waitNames = [...]string{"admission", "authentication", "request body", "available worker", "queued", "connection", "request body or response",
	"response", "response body", "client", "stream", "response for the cache"}

func (r *runningRequest) await(what uint32) { r.awaits.Store(what) }

func (s *requestSet) add(x *exchange) {
	l, r := &s.running[x.shard], &x.running
	r.await(awaitsAdmission)
	r.host, r.target = x.req.host(), x.req.target()
	r.context = ""
	r.worker = ""
	r.x = x
	l.mu.Lock()
	if r.previous = l.last; l.last == nil {
		l.first = r
	} else {
		l.last.next = r
	}
	l.last = r
	l.mu.Unlock()
}

// route publishes the context and the worker of a running request.
func (s *requestSet) route(x *exchange, context, worker string) {
	l := &s.running[x.shard]
	l.mu.Lock()
	x.running.context, x.running.worker = context, worker
	l.mu.Unlock()
}

func (s *requestSet) remove(x *exchange) {
	l, r := &s.running[x.shard], &x.running
	if r.x == nil {
		return
	}
	l.mu.Lock()
	if r.previous == nil {
		l.first = r.next
	} else {
		r.previous.next = r.next
	}
	if r.next == nil {
		l.last = r.previous
	} else {
		r.next.previous = r.previous
	}
	r.previous, r.next = nil, nil
	r.x = nil
	l.mu.Unlock()
}

func (s *requestSet) observe(r *record) {
	if !r.probe {
		s.completed.Add(&r.summary)
	}
}

// Requests returns this replica's requests that match q. Running ones are neither sorted nor limited exactly.
func (p *Proxy) Requests(q *requestlog.Query) (res requestlog.Result) {
	if !q.InFlight {
		return p.requests.completed.Search(q)
	}
	for i := range p.requests.running {
		p.requests.running[i].search(q, &res)
	}
	return res
}

// search adds the oldest matching requests to res. Streams have a limit of their own, so that they cannot
// displace the others.
func (l *runningList) search(q *requestlog.Query, res *requestlog.Result) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	found := map[bool]int{}
	safe := make([]byte, 0, 256)
	for r := l.first; r != nil; r = r.next {
		x, awaits := r.x, r.awaits.Load()
		path := bytesconv.UnsafeString(requestlog.AppendSafePath(safe, r.target, cap(safe))) // or a filter could probe a session ID
		s := requestlog.Request{ID: x.req.id, Time: x.timing.start, Listener: x.l.label, Client: x.origin.Address, Method: x.req.method, Host: r.host, Path: path,
			Duration: requestlog.Seconds(now.Sub(x.timing.start)), Waiting: waitNames[awaits], Context: r.context, Worker: r.worker, Stream: awaits == awaitsStream}
		if x.l.tcp != nil {
			s.Protocol = accesslog.ProtocolTCP
			s.Balancer = x.l.tcp.Balancer
		}
		if !q.Matches(&s) {
			continue
		}
		if res.Matched++; found[s.Stream] < q.Limit {
			found[s.Stream]++
			res.Requests = append(res.Requests, s.Safe())
		}
	}
}
