package proxy

import (
	"encoding/binary"
	"math/rand/v2"
	"runtime/debug"
	"sync"
	"time"
	"unsafe"

	"github.com/oklog/ulid/v2"
	"github.com/quorate/quorate/internal/base/ruletemplate"
	"github.com/quorate/quorate/proxy/accesslog"
	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/health"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/proxy/wire"
)

// bufferSize is how much is read at once from clients and from workers. A request whose head and
// body fit is sent in one write.
const bufferSize = 16 << 10

// exchange is one request of a client and its answer. Exchanges are pooled with their buffers, so
// in steady state none is allocated.
//
// Strings that are cut from in live only as long as the exchange. Nothing may keep them.
type exchange struct {
	p      *Proxy
	t      *Tuning // the settings when the request came
	shard  int     // index of its counters
	l      *listener
	down   downstream
	h1     h1 // down, for a client that speaks HTTP/1
	h2     h2 // down, for a client that speaks HTTP/2
	peer   *forwarded.Peer
	origin forwarded.Origin

	logins *logins // of the client's connection; nil: HTTP/2

	in   []byte // from the client: a head, then what there is of the body
	n    int    // how many bytes are filled
	head int    // length of the head
	req  http1.Request
	body body

	up      []byte // from the worker
	upN     int
	resp    http1.Response
	chunks  http1.Chunked // of the answer
	out     []byte        // what is sent next: to the worker, later to the client
	buffers *ioBuffers    // up and out belong to it

	facts   route.Facts
	matched route.Matched // the rules that concern it
	changes []byte        // the head of an answer that rules have changed
	cookies []string      // backs facts.Cookies
	scratch []byte        // memory for what facts cannot cut from in
	method  string
	upgrade string // protocol asked for, "" for a plain request
	idBytes [ulid.EncodedSize]byte
	id      string

	start      time.Time     // when the head was complete
	ended      time.Time     // when the answer was sent
	connecting time.Duration // <0: no connection was made
	firstByte  time.Duration // until the worker's answer began; <0: it has not
	limit      time.Time     // the end of max_request_time; zero: none
	balancer   string        // "none" until one is chosen
	worker     string
	context    string
	wanted     string // the worker's route in the session
	setCookie  []byte // quorate's own session cookie, for the answer
	index      uint64 // of the last entry in the table
	status     int    // sent to the client; 0: the answer has not begun
	sent       int64  // bytes of the answer's body
	page       string // what the user gets instead of a worker's answer; "": see answer
	moved      bool   // the session got another worker
	closing    bool   // the client's connection closes after this exchange
	lingering  bool   // the client may still be sending
	broken     bool   // the client's connection cannot be used any more
	tunnelled  bool   // the exchange has become a tunnel
	streaming  bool   // the worker's connection is detached from its pool; see beginStream
	informed   bool   // quorate has told the client to send its body
	closedBy   string
	cause      error // why there is no proper answer

	attempts int            // tries that count against Maxattempts
	tries    int            // all of them
	dials    int            // tries that were refused, which do not count
	refused  time.Time      // when the first of them was
	dialling *health.Worker // the one whose connection was awaited last
	dialled  time.Time      // since when
	late     *upstream      // it has not answered CPING in time
	last     *failure       // of the last try
	failed   failure        // memory for last

	pump   pump
	sliced bool      // fill returns errNoBytes after a slice, and the next fill continues
	until  time.Time // when the current wait for the body times out; zero: never
	held   *upConn   // the worker's connection in use
	heldOf *upstream
	gone   func() bool // down.gone, made once
	waits  func() bool // gone, for the time in which a connection is awaited; made once
	pumped func()      // pump.run, made once
	entry  accesslog.Record
}

// noBalancer is the label in metrics of requests that got no balancer.
const noBalancer = "none"

// downstream is the client's side of an exchange: an HTTP/1 connection or an HTTP/2 stream.
type downstream interface {
	// fill reads of the body, with its framing. Only one goroutine at a time reads.
	fill(to []byte) (int, error)
	// interrupt ends a running fill from another goroutine, and all later ones until resume. After
	// resume no read is left open.
	interrupt()
	resume()
	// gone says, without waiting, whether the client has left.
	gone() bool
	// inform sends a 1xx answer.
	inform(r *http1.Response, b []byte) error
	// begin starts the answer with the head r, which was parsed from b. length is that of the body,
	// -1 if it is not known. none: no body follows, whatever the head says. begin may keep the head
	// until the next write.
	begin(r *http1.Response, b []byte, length int64, none bool) error
	// withdraw takes back an answer that has begun. False: some of it has been sent.
	withdraw() bool
	// write sends a piece of the body. more: send it now, because the next piece may come late.
	// Otherwise end or write follows at once.
	write(b []byte, more bool) error
	// end sends what is left, and the trailers.
	end(c *http1.Chunked) error
	// switches answers with the head r of a 101, which may still wait in out. What follows is a tunnel.
	switches(r *http1.Response, b []byte) (side, wire.Socket)
	// abort tells the client that the answer is not complete.
	abort()
	// carrier is the connection for splice; nil if the bytes are wrapped, as with TLS.
	carrier() *wire.Conn
}

// view is b as a string. The string must not outlive b.
func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

func (p *Proxy) newExchange() *exchange {
	x := &exchange{p: p, in: make([]byte, bufferSize), shard: p.stats.place()}
	x.h1.x = x
	x.pump.x = x
	x.pump.done = make(chan struct{}, 1)
	x.gone = func() bool { return x.down.gone() || p.isCut() }
	x.waits = func() bool { x.dialling.SlowDial(x.dialled); return x.gone() }
	x.pumped = x.pump.run
	x.clear()
	return x
}

// take returns an empty exchange.
func (p *Proxy) take() *exchange { return p.pool.Get().(*exchange) }

// give puts an exchange back into the pool. Nothing may point to it any more.
func (p *Proxy) give(x *exchange) {
	x.clear()
	x.n = 0
	x.down, x.peer, x.l, x.logins = nil, nil, nil, nil
	x.h1.conn, x.h2 = nil, h2{}
	if len(x.in) > bufferSize {
		x.in = make([]byte, bufferSize)
	}
	p.pool.Put(x)
}

// clear makes x ready for the next request on its connection. What was read of that request stays.
func (x *exchange) clear() {
	x.returnBuffers()
	x.req.Reset()
	x.releaseSlowUpload()
	x.body.reset()
	x.head, x.h1.old = 0, false
	clear(x.cookies)
	x.cookies = x.cookies[:0]
	x.facts = route.Facts{}
	x.matched.Reset()
	x.method, x.upgrade, x.id, x.origin = "", "", "", forwarded.Origin{}
	x.connecting, x.firstByte = -1, -1
	x.limit, x.refused, x.start, x.ended = time.Time{}, time.Time{}, time.Time{}, time.Time{}
	x.balancer, x.worker, x.context, x.wanted, x.index = noBalancer, "", "", "", 0
	x.status, x.sent, x.page, x.setCookie = 0, 0, "", x.setCookie[:0]
	x.moved, x.closing, x.lingering, x.broken, x.tunnelled, x.informed = false, false, false, false, false, false
	x.closedBy, x.cause = "", nil
	x.attempts, x.tries, x.dials, x.dialling, x.late = 0, 0, 0, nil, nil
	x.last, x.failed = nil, failure{}
}

// ioBuffers are needed from the choice of a worker to the end of the answer, but not while a
// request comes in.
type ioBuffers struct{ up, out []byte }

var buffers = sync.Pool{New: func() any {
	return &ioBuffers{make([]byte, bufferSize), make([]byte, 0, bufferSize+4<<10)}
}}

// takeBuffers makes up and out ready.
func (x *exchange) takeBuffers() {
	if x.up == nil {
		x.buffers = buffers.Get().(*ioBuffers)
		x.up, x.out = x.buffers.up, x.buffers.out[:0]
	}
}

func (x *exchange) returnBuffers() {
	if x.up == nil {
		return
	}
	b := x.buffers
	if cap(x.out) <= 2*bufferSize {
		b.out = x.out[:0]
	}
	x.up, x.out, x.upN, x.buffers = nil, nil, 0, nil
	buffers.Put(b)
}

// run handles a request whose head has been read, until it is in the metrics and the access log.
func (p *Proxy) run(x *exchange) {
	p.stats.counts.Add(x.shard, countInFlight, 1)
	defer p.account(x)
	defer p.recovered(x)
	x.method = view(x.req.Method.Of(x.in))
	x.identify()
	p.serve(x)
}

// recovered answers a request whose exchange panicked. That is a defect of quorate.
func (p *Proxy) recovered(x *exchange) {
	e := recover()
	if e == nil {
		return
	}
	p.log.Error("request panicked", "request", x.id, "panic", e, "stack", string(debug.Stack()))
	x.stopPump()
	x.release(false, 0)
	if x.status == 0 {
		x.answer(500, "An internal error occurred in the load balancer.", true)
		return
	}
	x.closedBy = "quorate"
	x.down.abort()
}

// identify finds out who asks, and gives the request its id.
func (x *exchange) identify() {
	x.origin.Find(&x.req, x.in, x.peer, x.t.TrustedProxies)
	x.name()
}

// name gives the request its id: the client's, if the client is trusted and the id is well-formed,
// else a new one. New ids sort by time.
func (x *exchange) name() {
	if x.peer.Trusted {
		if f := x.field(http1.XRequestID); f != nil {
			if id := view(f.Value.Of(x.in)); goodID(id) {
				x.id = id
				return
			}
		}
	}
	var id ulid.ULID
	id.SetTime(ulid.Timestamp(x.start))
	binary.BigEndian.PutUint64(id[6:], rand.Uint64())
	binary.BigEndian.PutUint16(id[14:], uint16(rand.Uint32()))
	id.MarshalTextTo(x.idBytes[:])
	x.id = view(x.idBytes[:])
}

func goodID(s string) bool {
	for i := range len(s) {
		if c := s[i]; !isAlnum(c) && c != '.' && c != '_' && c != '-' {
			return false
		}
	}
	return len(s) >= 1 && len(s) <= 64
}

func isAlnum(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
}

// field returns the first line of that name, nil if there is none.
func (x *exchange) field(id http1.Name) *http1.Field {
	for i := range x.req.Fields {
		if f := &x.req.Fields[i]; f.ID == id {
			return f
		}
	}
	return nil
}

// know fills in what a decision needs of the request beside its path.
func (x *exchange) know() {
	for i := range x.req.Fields {
		if f := &x.req.Fields[i]; f.ID == http1.Cookie {
			x.cookies = append(x.cookies, view(f.Value.Of(x.in)))
		}
	}
	f, tls := &x.facts, x.peer.TLS
	f.Prefer, f.MaxConnections = x.logins.worker(), x.p.c.Upstream.MaxConnections
	f.Method, f.Client, f.Port, f.HTTPS = x.method, x.origin.Addr, x.l.port, x.origin.HTTPS
	f.Certificate = tls != nil && tls.Certificate != "" && !x.origin.Behind // otherwise it is that of a proxy
	x.scratch = x.facts.Reuse(view(x.req.Host.Of(x.in)), x.cookies, x.scratch)
}

// values are what the variables of rules stand for.
func (x *exchange) values() ruletemplate.Values {
	o := &x.origin
	return ruletemplate.Values{ClientIP: o.Address, Scheme: o.Scheme(), Host: forwarded.HostOf(o.Host), RequestID: x.id}
}
