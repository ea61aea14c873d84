package proxy

import (
	"sync"
	"time"

	"github.com/quorate/quorate/internal/grpcwire"
	"github.com/quorate/quorate/internal/panics"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/auth"
	"github.com/quorate/quorate/proxy/internal/cpucache"
	"github.com/quorate/quorate/proxy/internal/local"
	"github.com/quorate/quorate/proxy/internal/parking"
	"github.com/quorate/quorate/proxy/route"
)

// bufferSize is the size of a read from a client or worker. A request whose headers and body fit is
// forwarded in one write.
const bufferSize = 16 << 10

// An exchange is one client request and its response. Exchanges are pooled with their buffers, so
// none is allocated in steady state.
//
// Strings that alias req.buf or req.idBytes are valid only until reset, and must not be retained.
type exchange struct {
	requestState

	// Set when the exchange is created.
	p                 *Proxy
	shard             int         // the index of the metrics shard that this exchange updates
	gone              func() bool // reports a client disconnect or an abort; stored to avoid allocating a closure
	goneWhileDialling func() bool // like the gone field, but also reports slow dials

	// Set by the client connection before each request.
	tuning     *Tuning // the settings in effect when the request arrived
	l          *listener
	downstream downstream
	h1         h1 // the downstream for an HTTP/1 client
	h2         h2 // the downstream for an HTTP/2 client
	peer       *forwarded.Peer
	pinned     *pinnedConns // the client connection's pinned worker connections; nil for HTTP/2

	*observed

	// Memory that is reused across requests. Each field is emptied by reset or overwritten before
	// use.
	spot           parking.Spot
	req            request
	body           requestBody
	pump           bodyPump
	upstreamBuf    []byte // bytes received from the worker
	upstreamBufLen int
	resp           http1.Response
	http1          http1Transport // the transport for an HTTP/1.1 worker
	out            []byte         // pending output: first for the worker, then for the client
	buffers        *ioBuffers     // the pooled memory behind upstreamBuf and out
	matched        route.Matched  // the rules that match the request
	response       responseWriter
	cookies        []string // storage for facts.Cookies
	scratch        []byte   // storage for strings in the facts field that cannot point into req.buf
}

// observed is what the request log, tracing, the queues and HTTP/2 workers keep of a running request. It is allocated
// separately, so that the exchange stays in its size class.
type observed struct {
	slots         slots
	http2         *http2Transport // allocated on first use
	cachingMemory *caching        // allocated on first use
	running       runningRequest
	trace         traceState
	attempts      []requestlog.Attempt  // see attempt_log.go; their strings never alias a buffer
	first         [1]requestlog.Attempt // the initial memory of attempts
}

// requestState holds the values that belong to a single request. reset replaces it in one
// assignment, so nothing in it can leak into the next request. A new field belongs here unless it
// has to keep memory across requests.
type requestState struct {
	origin   forwarded.Origin
	facts    route.Request
	upgrade  string // the protocol to upgrade to; "" for an ordinary request
	login    auth.Login
	timing   timing
	result   result
	client   clientState
	dispatch dispatch  // the selection of workers
	attempt  attempt   // the current attempt on a worker
	trip     roundTrip // that attempt's current use of a connection
	caching  *caching  // nil unless a rule enables the cache
	resumeAt resumePoint
	badPath  route.Reason // why the request target is refused, or route.None
	grpc     bool         // the request is a gRPC call
	isAsset  bool         // see isAssetPath
	hasRules bool         // some rule matches the request
	unlogged bool         // a rule has log: false; set only when a stream drops its rules
}

// timing holds the times of a request.
type timing struct {
	start      time.Time     // when the request headers were complete
	ended      time.Time     // when the response was complete
	deadline   time.Time     // when max_request_time expires; zero if unlimited
	queued     time.Duration // time spent waiting for slots
	connecting time.Duration // time spent dialling; negative if there was no dial
	firstByte  time.Duration // time to the first response byte; negative until then
}

// now returns the current time at half the cost of time.Now, by reading only the monotonic clock.
func (t *timing) now() time.Time { return t.start.Add(time.Since(t.start)) }

// expired reports whether max_request_time has expired at the given time.
func (t *timing) expired(now time.Time) bool { return !t.deadline.IsZero() && !now.Before(t.deadline) }

// A result describes where a request was routed and how it ended.
type result struct {
	balancer        string
	worker          string
	context         string
	sessionRoute    string       // the route in the session ID
	index           uint64       // the Raft log index of the routing table
	failedOver      bool         // the session failed over to another worker
	fromFiles       bool         // a rule with action: files produced the response
	streamed        bool         // the response is a tunnel or an event stream
	probe           bool         // a readiness check or a health check, which is neither kept nor traced
	outcome         outcome.Kind // see outcome.go
	refusedBy       restriction  // the setting that has ended the request, if any
	hasGRPCStatus   bool
	grpcStatus      grpcwire.Code
	status          int   // as sent to the client; 0 until the response starts
	sent            int64 // response body bytes sent
	attempts        int32
	sentHeaderBytes int32  // the size of the encoded response headers
	closedBy        string // the party that ended the request, unless a worker's response completed
	cause           error  // why the request failed
}

// clientState is what a request has done to its client's connection or stream.
type clientState struct {
	closing     bool // close the connection after this exchange
	lingering   bool // the client may still be sending, so a lingering close is needed
	broken      bool // the connection is unusable
	tunnelled   bool // the exchange was upgraded to a tunnel
	hasStalled  bool // a write of the response body has waited several seconds for the client
	moreFollows bool // the next write is immediately followed by more output or the FIN; see wire.Conn.WriteMore

	halfClosedSince time.Time // when the wait for more response data for a half-closed client began; zero for other clients
	halfClosedSent  int64     // the value of result.sent at that time
}

func (p *Proxy) newExchange() *exchange {
	x := &exchange{p: p, shard: p.stats.nextShard(), observed: new(observed)}
	x.h1.x = x
	x.body.x = x
	x.pump.x = x
	x.response.x = x
	x.pump.done = make(chan struct{}, 1)
	x.gone = func() bool { return x.downstream.disconnected() || p.isAborting() }
	x.goneWhileDialling = func() bool {
		x.attempt.target.health.SlowDial(x.attempt.dialStart)
		return x.gone() || x.dispatch.isSearchOverdue()
	}
	x.pump.goRun = x.pump.run
	x.slots.init(x)
	x.reset()
	return x
}

// getExchange returns an empty exchange from the pool.
func (p *Proxy) getExchange() *exchange {
	x := p.exchanges.Get().(*exchange)
	cpucache.Prefetch(x)
	cpucache.Prefetch(x.observed)
	x.req.restoreBuf()
	return x
}

// prefetch starts loading what the response needs. The loads overlap with the system call that reads it.
func (x *exchange) prefetch() {
	cpucache.Prefetch(x)
	cpucache.PrefetchStack()
	cpucache.Prefetch(x.observed)
	cpucache.Prefetch(x.trip.c)
	cpucache.PrefetchStart(x.req.buf)
	cpucache.PrefetchStart(x.req.Fields)
	if x.h2.s != nil {
		cpucache.Prefetch(x.h2.s)
	} else {
		cpucache.Prefetch(x.h1.client)
		cpucache.Prefetch(x.h1.conn)
	}
}

// putExchange resets x and returns it to the pool. No references to x or its buffers may remain.
func (p *Proxy) putExchange(x *exchange) {
	x.reset()
	x.req.buffered = 0
	x.downstream = nil
	x.peer = nil
	x.l = nil
	x.pinned = nil
	x.h1.client = nil
	x.h1.conn = nil
	x.h2 = h2{}
	if len(x.req.buf) > bufferSize {
		x.req.buf = nil
	}
	p.exchanges.Put(x)
}

// reset prepares x for the next request on its connection. It preserves req.buf, which can
// already hold a pipelined request.
func (x *exchange) reset() {
	x.response.reset()
	x.releaseBuffers()
	x.body.releaseSlowUpload()
	x.requestState = requestState{} // a literal with values would be built elsewhere and copied
	x.timing.connecting = -1
	x.timing.firstByte = -1
	x.dispatch.x = x
	x.attempt.x = x
	x.req.reset()
	x.body.reset()
	x.matched.Reset()
	x.h1.http10 = false
	clear(x.cookies)
	x.cookies = x.cookies[:0]
	x.attempts = x.first[:0]
	x.trace = traceState{}
}

// ioBuffers are held while a request is written and while its response is relayed. They are pooled
// separately from exchanges, so that a request that is waiting does not tie them up.
type ioBuffers struct {
	up, out []byte
	big     *[bigBuffer]byte // replaces up for a long response; see enlargeUpstreamBuf
	ajp     []byte           // the memory of ajpTransport.in; allocated on first use
	fields  []http1.Field    // the memory of exchange.resp.Fields

	record record // kept here, because it is large and a parked request does not need it
}

var ioBufferPool = sync.Pool{New: func() any {
	return &ioBuffers{up: make([]byte, bufferSize), out: make([]byte, 0, bufferSize+4<<10)}
}}

// acquireBuffers sets up upstreamBuf and out, unless x already has them.
func (x *exchange) acquireBuffers() {
	if x.upstreamBuf == nil {
		b := ioBufferPool.Get().(*ioBuffers)
		x.buffers = b
		x.upstreamBuf = b.up
		x.out = b.out[:0]
		x.resp.Fields = b.fields[:0]
	}
}

// enlargeUpstreamBuf moves the contents of upstreamBuf to a buffer of bigPiece bytes, unless it has that size.
func (x *exchange) enlargeUpstreamBuf() {
	if b := x.buffers; len(x.upstreamBuf) < bigPiece {
		b.big = bigBuffers.Get().(*[bigBuffer]byte)
		copy(b.big[:], x.upstreamBuf[:x.upstreamBufLen])
		x.upstreamBuf = b.big[:bigPiece]
	}
}

func (x *exchange) releaseBuffers() {
	if x.upstreamBuf == nil {
		return
	}
	b := x.buffers
	if cap(x.out) <= 2*bufferSize {
		b.out = x.out[:0]
	}
	if b.big != nil {
		bigBuffers.Put(b.big)
		b.big = nil
	}
	b.fields, x.resp.Fields = x.resp.Fields, nil
	x.upstreamBufLen = 0
	x.upstreamBuf = nil
	x.out = nil
	x.buffers = nil
	ioBufferPool.Put(b)
}

// serve handles a request whose headers have been parsed, and passes it to the observers. If
// isParking is true afterwards, the request is incomplete, and the caller must park it.
func (x *exchange) serve() {
	x.p.stats.counts.Add(x.shard, countInFlight, 1)
	defer x.finishUnlessParking()
	defer x.recoverPanic()
	x.prepareRequest()
	x.p.requests.add(x)
	if r := x.admit(); r != nil {
		x.response.writeLocal(r)
		return
	}
	if x.body.present {
		x.running.await(awaitsUpload)
	}
	if err := x.body.prefetch(); err != nil {
		x.response.writeLocal(refuseBody(err))
		return
	}
	x.facts.PartialBody = x.body.present && !x.body.complete
	x.facts.Now = x.timing.start.UnixNano()
	if x.hasRules && x.matched.Cache() != nil {
		x.beginCaching()
	}
	x.dispatch.tryWorkers()
}

// refuse is the counterpart of serve for a request whose headers were not read or are invalid.
func (x *exchange) refuse(r *local.Response) {
	x.p.stats.counts.Add(x.shard, countInFlight, 1)
	defer x.finishRequest()
	x.identifyRequest()
	x.response.writeLocal(r)
}

func (x *exchange) finishUnlessParking() {
	if !x.isParking() {
		x.finishRequest()
	}
}

// recoverPanic confines a panic, which is always a bug in quorate, to its request. It responds with
// 500, or aborts a response that has started. It must be deferred.
func (x *exchange) recoverPanic() {
	e := recover()
	if e == nil {
		return
	}
	panics.Report(x.p.log, panics.Proxy, e, "request", x.req.id)
	x.resumeAt = notParked
	x.pump.stop()
	x.trip.release(false, 0)
	x.attempt.end()
	x.dispatch.endWait()
	x.response.abandonFill()
	if x.result.status == 0 {
		x.response.writeLocal(&local.Response{Status: 500, Message: "An internal error occurred in the load balancer.", Close: true, Outcome: outcome.ProxyError})
		return
	}
	x.result.closedBy, x.result.outcome = "quorate", outcome.ProxyError
	x.downstream.abort()
}

// identifyRequest starts the request's clock, determines the originating client and assigns the
// request ID.
func (x *exchange) identifyRequest() {
	x.timing.start = time.Now()
	if x.req.method == "" {
		x.req.method = x.req.text(x.req.Method)
	}
	x.origin.Find(&x.req.Request, x.req.buf, x.peer, x.tuning.TrustedProxies)
	x.req.assignID(x.peer.Trusted, x.timing.start)
}

// prepareRequest derives from valid request headers what the admission stages need.
func (x *exchange) prepareRequest() {
	x.identifyRequest()
	if d := x.tuning.upstream.MaxRequestTime; d > 0 {
		x.timing.deadline = x.timing.start.Add(d)
	}
	x.grpc = x.isGRPC()
	x.body.init()
	x.fillRouteFacts()
}

// fillRouteFacts copies the routing inputs other than the path (host, cookies, method, client
// address and TLS state) into x.facts.
func (x *exchange) fillRouteFacts() {
	for i := range x.req.Fields {
		if f := &x.req.Fields[i]; f.ID == http1.Cookie {
			x.cookies = append(x.cookies, x.req.text(f.Value))
		}
	}
	f, tls := &x.facts, x.peer.TLS
	f.Prefer = x.pinned.lastWorker()
	f.MaxConnections = x.tuning.upstream.MaxConnections
	f.Method = x.req.method
	f.Client, f.OtherClient = x.origin.Addr, x.origin.OtherAddr
	f.Port = x.l.port
	f.HTTPS = x.origin.HTTPS
	f.Headers, f.PublicHost = &x.req, x.origin.Host
	f.Certificate = tls != nil && tls.Certificate != "" && x.peerIsClient()
	x.scratch = x.facts.Reuse(x.req.host(), x.cookies, x.scratch[:0])
}

// clientGone reports whether the client has disconnected. For HTTP/1 it returns false during the
// first 250 ms of a request, because a client can half-close its connection and still read a quick
// response.
func (x *exchange) clientGone() bool {
	return (x.downstream.multiplexed() || time.Since(x.timing.start) >= minPollInterval) && x.gone()
}
