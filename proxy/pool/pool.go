// Package pool implements the keep-alive connection pool for one worker.
//
//	Get ──► an idle connection ───────────────────┐
//	 │ none                                       ├──► Put: to the next waiter, or idle again
//	Open ─► a new connection, or one that ────────┘    Drop: closed
//	        another request returns first
//
// A connection that is pinned to one client (Conn.Private) bypasses the idle list: Put parks it,
// and that client retrieves it with Resume.
//
// The pool maintains these invariants:
//
//   - A connection has one holder at a time.
//   - There are at most MaxConnections connections, including dials but excluding detached
//     connections.
//   - Every call of Open returns, and waiters are served in order of arrival.
//
// Get does not check whether the worker has closed a connection; [wire.Conn.WriteRead] does so
// immediately before it writes. A request can still race with the worker's close, and it is then
// unknown whether the worker has processed it. A request that must not be retried therefore
// requires a connection that the worker is known to keep open; see keepAliveModel.
package pool

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/proxy/wire"
)

// Config specifies the worker's address and how to connect to it.
type Config struct {
	Address string // host:port; the host is a name, an IPv4 or an IPv6 address

	// TLS is the configuration for https workers, and nil for others. The caller sets ServerName
	// and the verification options. If ClientSessionCache is nil, the pool creates one.
	// Criteria.ServerName overrides ServerName.
	TLS *tls.Config

	MaxConnections int           // includes idle connections and dials; 0 means no limit
	MaxIdle        int           // idle connections retained after a burst, for each server name; negative means all
	IdleTimeout    time.Duration // upper limit on the idle time; 0 follows the worker's Keep-Alive timeout
	DefaultIdle    time.Duration // maximum idle time if the worker advertises no timeout; default 15 s

	ConnectTimeout time.Duration // timeout for a dial with its TLS handshake, and for waiting in Open; default 3 s
	WriteTimeout   time.Duration // timeout for a write that makes no progress; 0 means no limit
	// MaxDials limits the number of concurrent dials. The default of 32 stays well below Tomcat's
	// listen backlog of 100, because a dropped SYN delays a connection by one second.
	MaxDials int

	// Spread distributes the requests over all addresses of the host name. By default, the pool uses
	// one address for as long as it accepts connections.
	Spread bool

	DNSTTL time.Duration // interval between DNS lookups; default 1 min
	// Lookup resolves a host name. The default is the system resolver, whose results all pools and
	// health checks share.
	Lookup func(ctx context.Context, host string) ([]netip.Addr, error)

	Sent, Received *atomic.Int64 // optional counters of the bytes sent and received, including TLS overhead
}

// Pool holds the connections to one worker address. It is safe for concurrent use. Create one with
// New.
type Pool struct {
	cfg    Config
	dialer net.Dialer
	epoch  time.Time          // reference time; other times are stored as offsets from it, to save memory
	ctx    context.Context    // parent context of dials and lookups
	cancel context.CancelFunc // called by Close

	waiters sync.Pool      // recycles *waiter values
	running sync.WaitGroup // dials and lookups in progress

	mu        sync.Mutex
	idle      []*Conn   // oldest first; holds only connections that no current waiter can use
	unused    int       // how many of the oldest idle connections have been unused since the last Sweep
	open      int       // connections that are idle, parked, in use, closing or being dialled
	queue     waitQueue // blocked calls of Open, and their dials
	closed    bool
	resolver  resolver
	keepAlive keepAliveModel
	files     wire.Files

	pinned map[*Conn]struct{} // parked pinned connections; allocated on first use
}

// Conn is a connection to the worker. Its holder has exclusive use of it until Put or Drop.
type Conn struct {
	*wire.Conn
	Reused    bool          // has been idle or used before, so the worker may have closed it
	Exchanges int           // number of completed requests
	Rested    time.Duration // how long it was idle before it was handed out
	Before    uint64        // bytes written for earlier requests: the value of Written() at hand-out
	Doubtful  bool          // the worker might close the connection; see keepAliveModel

	// ServerName is the Criteria.ServerName for which the connection was dialled.
	ServerName string

	// Private pins the connection to one client. The holder sets it when the client starts
	// connection-based authentication (NTLM or Negotiate), after which no other client may use the
	// connection. Get and Open no longer return it; only Resume does.
	Private bool

	pool              *Pool
	remote            netip.Addr    // the address that was dialled
	standsFor         netip.Addr    // the address that was asked for, while a new connection is offered to the waiters
	held              bool          // currently handed out
	detached          bool          // not counted in Pool.open; see Detach
	dialled           time.Duration // when its dial started, relative to Pool.epoch
	isSurplus         bool          // idle, and about to be closed by Sweep
	generation        int           // resolver.generation when it was dialled
	maxIdleTime       time.Duration // how long it can stay idle; derived from the worker's latest Keep-Alive header
	timeoutAdvertised bool          // the worker has sent a Keep-Alive timeout
	expires           time.Duration // when the idle connection expires, relative to Pool.epoch
	verifiedIdle      time.Duration // how long it had been idle when probeIdle last found it open
	sent, received    uint64        // bytes already added to Config.Sent and Config.Received
}

// Criteria specify which connections a request can use.
type Criteria struct {
	// Once is set for a request that must not be sent twice. Such a request gets only a connection
	// that the worker is known to keep open.
	Once bool
	// ServerName is the name to send in the TLS handshake (SNI); "" selects that of Config.TLS.
	// A connection is never reused for another name. The pool copies the string if it needs to keep it.
	ServerName string
	// Address is a result of AddressFor, or zero if any address of the worker will do.
	Address netip.Addr
}

// A connKind is the part of the Criteria for which a connection is dialled.
type connKind struct {
	serverName string
	address    netip.Addr
}

func (c *Criteria) kind() connKind { return connKind{c.ServerName, c.Address} }

// fits reports whether c has the server name and the address that a request wants. Pool.mu must be held.
func (c *Conn) fits(want *Criteria) bool {
	hasAddress := !want.Address.IsValid() || want.Address == c.remote || want.Address == c.standsFor
	return hasAddress && c.ServerName == want.ServerName
}

// ErrFull is returned by Open if MaxConnections are in use and none is released in time.
var ErrFull = errors.New("all connections to the worker are in use")

// ErrClosed is returned by Open after Close, which is called when the worker is removed or changes
// its address.
var ErrClosed = errors.New("pool closed: the worker was removed or its address changed")

// ErrGone is returned by Open if the caller cancels the wait. It wraps context.Canceled.
var ErrGone = fmt.Errorf("client disconnected while waiting for a connection: %w", context.Canceled)

const (
	// maxCachedSessions is the number of server names for which a pool can resume a TLS session.
	maxCachedSessions = 1024
	// A pool retains at most idleFactor times MaxIdle connections for all server names together.
	idleFactor = 32
)

// New returns an empty pool. It starts no goroutines. If Address is not of the form host:port,
// every dial fails.
func New(c Config) *Pool {
	c.DefaultIdle = cmp.Or(max(c.DefaultIdle, 0), 15*time.Second)
	c.ConnectTimeout = cmp.Or(max(c.ConnectTimeout, 0), 3*time.Second)
	c.DNSTTL = cmp.Or(max(c.DNSTTL, 0), time.Minute)
	if c.MaxDials <= 0 {
		c.MaxDials = 32
	}
	if c.TLS != nil && c.TLS.ClientSessionCache == nil {
		c.TLS = c.TLS.Clone()
		c.TLS.ClientSessionCache = tls.NewLRUClientSessionCache(maxCachedSessions)
	}
	p := &Pool{cfg: c, epoch: time.Now(), resolver: newResolver(c.Address), keepAlive: newKeepAliveModel()}
	p.dialer.KeepAliveConfig = wire.WorkerKeepAlive
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.waiters.New = newWaiter
	p.followSharedResolver()
	p.queue.byKind = map[connKind]demand{}
	return p
}

func (p *Pool) elapsed() time.Duration { return time.Since(p.epoch) }

// Get returns the most recently used idle connection that meets the criteria, closing any expired
// ones that it encounters. If there is none, it returns nil and the caller should call Open.
func (p *Pool) Get(want Criteria) *Conn {
	now := p.elapsed()
	for {
		p.mu.Lock()
		i := p.chooseIdle(want, now)
		if i < 0 {
			p.mu.Unlock()
			return nil
		}
		if p.spreads() && !want.Address.IsValid() {
			i = p.rotateIdle(i, want, now)
		}
		c := p.takeIdle(i)
		c.Rested = c.idleFor(now)
		c.Doubtful = !p.keepAlive.staysOpen(c, c.Rested)
		p.mu.Unlock()
		if now < c.expires {
			c.handOut()
			return c
		}
		p.discard(c, false)
	}
}

// chooseIdle returns the index of the newest idle connection that meets the criteria, or -1. p.mu
// must be held.
func (p *Pool) chooseIdle(want Criteria, now time.Duration) int {
	for i, c := range slices.Backward(p.idle) {
		if c.fits(&want) && p.keepAlive.allowsReuse(c, want.Once, now) {
			return i
		}
	}
	return -1
}

// takeIdle removes and returns idle[i]. p.mu must be held.
func (p *Pool) takeIdle(i int) *Conn {
	c := p.idle[i]
	p.idle, c.isSurplus = slices.Delete(p.idle, i, i+1), false
	if i < p.unused {
		p.unused--
	}
	return c
}

// idleFor returns how long c has been idle.
func (c *Conn) idleFor(now time.Duration) time.Duration { return now - (c.expires - c.maxIdleTime) }

// OlderThan reports whether the dial of c started before t. Such a connection was opened for an
// earlier request, and the worker may have stopped or restarted since.
func (c *Conn) OlderThan(t time.Time) bool { return c.pool.epoch.Add(c.dialled).Before(t) }

// Address returns the worker's address to which c was dialled.
func (c *Conn) Address() netip.Addr { return c.remote }

func (c *Conn) handOut() {
	c.held = true
	c.Before = c.Written()
}

// Put returns a connection to the pool. The request and the response must both be complete, and the
// response must allow keep-alive. keepAlive is the timeout in seconds from the response's
// Keep-Alive header, or -1 if there is none. In that case the previous value still applies, because
// Tomcat sends the header only on request.
//
// The connection can stay idle for two seconds less than the timeout, or for half of a timeout
// under four seconds. The margin is needed because the worker's timer started before the response
// arrived.
func (p *Pool) Put(c *Conn, keepAlive int) {
	c.markReleased()
	c.Account()
	c.Reused = true
	c.Exchanges = min(c.Exchanges+1, math.MaxInt-1) // a 32-bit count must not wrap or reach keepAliveModel's "no limit"
	if keepAlive >= 0 {
		c.maxIdleTime, c.timeoutAdvertised = p.idleLimit(keepAlive), true
	}
	now := p.elapsed()
	p.mu.Lock()
	p.keepAlive.recordOpen(c.Exchanges-1, now)
	if c.detached && !p.isFull() {
		c.detached = false
		p.open++
	}
	var kept bool
	switch {
	case c.detached: // the pool has no room for it
	case c.Private:
		kept = p.parkPinned(c, now)
	default:
		kept = p.recycle(c, now)
	}
	p.mu.Unlock()
	if !kept {
		p.discard(c, false)
	}
}

// Detach stops counting a connection towards MaxConnections, because it has become a long-lived stream.
// The holder must still call Put or Drop. Put keeps the connection only if the pool has capacity for it.
func (p *Pool) Detach(c *Conn) {
	if c.detached {
		return
	}
	c.detached = true
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open--
	p.dialForWaiters()
}

// markReleased marks c as no longer held, and panics if it was already released. A double release
// would let two requests share the connection, so that one client could receive the other's
// response.
func (c *Conn) markReleased() {
	if !c.held {
		panic("pool: connection released twice")
	}
	c.held = false
}

// recycle gives c to the oldest eligible waiter, or adds it to the idle list. It returns false if
// the caller must close the connection instead. p.mu must be held.
func (p *Pool) recycle(c *Conn, now time.Duration) bool {
	if !p.isReusable(c) {
		return false
	}
	c.expires, c.verifiedIdle = now+c.maxIdleTime, 0
	for w := p.queue.first; w != nil; w = w.next {
		switch {
		case !c.fits(&w.want):
			if c.Exchanges > 0 && p.isFull() && p.queue.needsDial(w) {
				// Close c, so that w can use the slot to dial its own kind of connection. Otherwise
				// later requests for c's kind could starve w.
				return false
			}
		case p.keepAlive.allowsReuse(c, w.want.Once, now):
			c.Doubtful = !p.keepAlive.staysOpen(c, 0)
			p.queue.deliver(w, c, nil)
			return true
		}
	}
	if p.cfg.MaxIdle == 0 {
		return false
	}
	c.Reused = true
	p.idle = append(p.idle, c)
	p.dialForWaiters() // a waiter that cannot use c can now evict it and dial in its place
	return true
}

// isReusable reports whether c can carry another request. p.mu must be held.
func (p *Pool) isReusable(c *Conn) bool {
	if p.closed || c.generation != p.resolver.generation || c.maxIdleTime <= 0 {
		return false
	}
	return !p.cfg.Spread || slices.Contains(p.resolver.list, c.remote)
}

// idleLimit returns how long a connection can stay idle if the worker closes it after keepAlive
// seconds. keepAlive is -1 if the worker has advertised no timeout.
func (p *Pool) idleLimit(keepAlive int) time.Duration {
	d := p.cfg.DefaultIdle
	switch {
	case keepAlive >= 4:
		d = time.Duration(min(keepAlive, 1<<20)-2) * time.Second
	case keepAlive >= 0:
		d = time.Duration(keepAlive) * time.Second / 2
	}
	if p.cfg.IdleTimeout > 0 {
		d = min(d, p.cfg.IdleTimeout)
	}
	return d
}

// Drop closes a connection that cannot be reused. If reset is true it sends RST, which signals to
// the worker that the rest of the response will not be read.
func (p *Pool) Drop(c *Conn, reset bool) {
	c.markReleased()
	p.discard(c, reset)
}

// discard closes a connection that has no holder. It frees the slot only after closing, so that the
// worker never sees more than MaxConnections.
func (p *Pool) discard(c *Conn, reset bool) {
	c.Account()
	if reset {
		c.Conn.Reset()
	} else {
		c.Close()
	}
	if c.detached {
		return
	}
	p.mu.Lock()
	p.open--
	p.dialForWaiters()
	p.mu.Unlock()
}

// Account adds the bytes transferred since the previous call to Config.Sent and Config.Received.
// Put and Drop call it, and the holder can also call it during a long request.
func (c *Conn) Account() {
	addDelta(c.pool.cfg.Sent, &c.sent, c.Written())
	addDelta(c.pool.cfg.Received, &c.received, c.ReadBytes())
}

func addDelta(to *atomic.Int64, before *uint64, now uint64) {
	if to != nil && now != *before {
		to.Add(int64(now - *before))
		*before = now
	}
}

// Sweep must be called once a second. It closes idle connections that have expired, that the worker
// has closed, or that exceed MaxIdle and have not been used since the previous call. It also starts
// a DNS lookup when one is due.
func (p *Pool) Sweep(now time.Time) {
	at := now.Sub(p.epoch)
	p.lookupIfDue(at)
	p.sweepPinned(at)
	p.mu.Lock()
	p.markSurplus()
	p.unused = len(p.idle)
	p.mu.Unlock()
	for i := 0; ; {
		// Take the lock separately for each connection, so that requests are not blocked during a
		// long series of system calls.
		p.mu.Lock()
		if i >= len(p.idle) {
			p.mu.Unlock()
			return
		}
		c := p.idle[i]
		good := !c.isSurplus && at < c.expires && p.probeIdle(c, at)
		if !good {
			p.takeIdle(i)
		}
		p.mu.Unlock()
		if good {
			i++
			continue
		}
		p.discard(c, false)
	}
}

// markSurplus marks the idle connections that have not been used since the last Sweep, and exceed MaxIdle.
// A connection serves only its server name, so a common limit would make a worker with many names close most
// of its connections between two requests. p.mu must be held.
func (p *Pool) markSurplus() {
	if p.cfg.MaxIdle < 0 || len(p.idle) <= p.cfg.MaxIdle {
		return
	}
	kept, keptByName := 0, map[string]int{}
	for i, c := range slices.Backward(p.idle) {
		c.isSurplus = i < p.unused && (keptByName[c.ServerName] >= p.cfg.MaxIdle || kept/idleFactor >= p.cfg.MaxIdle)
		if !c.isSurplus {
			kept++
			keptByName[c.ServerName]++
		}
	}
}

// Close shuts the pool down. It closes idle connections immediately and the others when they are
// released, and it cancels all dials. Pending and later calls of Open return ErrClosed.
func (p *Pool) Close() {
	p.mu.Lock()
	p.closed = true
	idle := p.takeAll()
	for p.queue.first != nil {
		p.queue.deliver(p.queue.first, nil, ErrClosed)
	}
	p.mu.Unlock()
	p.cancel()
	for _, c := range idle {
		p.discard(c, false)
	}
}

// Wait blocks until all dials and lookups have finished. Call it after Close.
func (p *Pool) Wait() { p.running.Wait() }

// Stats is a snapshot of a pool's counters.
type Stats struct {
	Open    int // connections that count towards MaxConnections: idle, in use, and being dialled
	Idle    int
	Dials   int // dials in progress
	Waiting int // blocked calls of Open
}

// Stats returns the current counters.
func (p *Pool) Stats() Stats {
	p.mu.Lock()
	defer p.mu.Unlock()
	return Stats{Open: p.open, Idle: len(p.idle), Dials: p.queue.dials, Waiting: p.queue.length}
}
