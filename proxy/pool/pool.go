// Package pool keeps the connections to one worker, so that few requests have to wait for a new one.
//
//	Get ──► an idle connection ───────────────────┐
//	 │ none                                       ├──► Put: idle again, or to the next that waits
//	Open ─► a new connection, or the one that ────┘    Drop: closed
//	        another exchange gives back first
//
// A private connection goes its own way: Put ──► at rest ──► Resume, by the same client.
//
// Only one caller at a time has a connection. There are never more than MaxConnections, including dials
// but excluding detached connections.
// All that wait in Open get an answer, in the order of arrival. The pool does not check whether the worker has
// closed a connection: [wire.Conn.WriteRead] does, right before it writes. But a request can cross with the
// end of its connection, and then nobody knows whether the worker has read it. So a request that must not be
// sent twice asks for a connection that the worker surely keeps: see habits.
package pool

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/proxy/wire"
)

// Config says where the worker is, and how to connect to it.
type Config struct {
	Address string // host:port; the host is a name, an IPv4 or an IPv6 address

	// TLS is for https workers; nil: plain. The caller sets ServerName and the verification.
	// Without a ClientSessionCache the pool makes one. Criteria.ServerName overrides ServerName.
	TLS *tls.Config

	MaxConnections int           // idle, in use and being made; 0: no limit
	MaxIdle        int           // idle connections that stay after a burst; 0: none, negative: all
	IdleTimeout    time.Duration // longest time that a connection is idle, whatever the worker says; 0: as the worker says
	DefaultIdle    time.Duration // the same if the worker says nothing; default 15 s

	ConnectTimeout time.Duration // for a dial with its handshake, and for the wait in Open; default 3 s
	WriteTimeout   time.Duration // how long a write may make no progress; 0: for ever
	UserTimeout    time.Duration // TCP_USER_TIMEOUT, which also ends a connection that the worker does not read; 0: none
	MaxDials       int           // at the same time; default 32, because Tomcat's backlog is 100, and a lost SYN costs a second

	DNSTTL time.Duration // between two look-ups of a name; default 1 min
	// Lookup finds the addresses of a name; default: the system's resolver.
	Lookup func(ctx context.Context, host string) ([]netip.Addr, error)

	Sent, Received *atomic.Int64 // the pool adds the raw bytes to them; nil: they are not counted
}

// Pool holds the connections to one address of one worker. Its methods may be called from any
// goroutine. Use New to make one.
type Pool struct {
	c      Config
	dialer net.Dialer
	born   time.Time          // times within the pool are durations since then, which take eight bytes
	life   context.Context    // of dials and look-ups
	end    context.CancelFunc // at Close

	waiters sync.Pool      // unused *waiter
	running sync.WaitGroup // dials and look-ups

	mu     sync.Mutex
	idle   []*Conn // the newest is last. Nothing waits in Open that may have one of them
	unused int     // how many at the front of idle were not used since the last Sweep
	open   int     // idle, at rest, in use, being closed, and being dialled
	queue  queue   // all that wait in Open, and the dials for them
	closed bool
	where  where
	habits habits

	private map[*Conn]struct{} // those at rest; nil: none yet
}

// Conn is a connection to the worker. Its holder has it alone, until Put or Drop.
type Conn struct {
	*wire.Conn
	Reused    bool          // it was idle or has carried a request, so the worker may have closed it for its age
	Exchanges int           // how many requests it has carried
	Rested    time.Duration // how long it was idle; 0: it was not
	Before    uint64        // Written() when it was handed out: what earlier requests have sent
	Doubtful  bool          // it is not certain that the worker keeps it

	// ServerName is the Criteria.ServerName for which the connection was dialled.
	ServerName string

	// Private is set by a holder when a client has begun to log in on the connection itself. Then no
	// other client may ever use it: Get and Open do not return it any more, only Resume does.
	Private bool

	pool           *Pool
	held           bool          // it is handed out
	detached       bool          // it is not counted in Pool.open; see Detach
	dialled        time.Duration // when its dial began, since the pool was born
	moves          int           // value of where.moves when it was dialled
	age            time.Duration // how long it may be idle, by the worker's last answer
	told           bool          // the worker has said how long it keeps it
	expires        time.Duration // when it is too old; since the pool was born
	seen           time.Duration // how long it had been idle when Sweep last found it open
	sent, received uint64        // what was added to Config.Sent and Received
}

// Criteria specify which connections a request can use.
type Criteria struct {
	// Once is set for a request that must not be sent twice. It gets only a connection that the worker
	// is known to keep open.
	Once bool
	// ServerName is the name to send in the TLS handshake (SNI); "" selects that of Config.TLS.
	// A connection is never reused for another name. The pool copies the string if it needs to keep it.
	ServerName string
}

// ErrFull: MaxConnections are in use, and none came back in time.
var ErrFull = errors.New("all connections to the worker are in use")

// ErrClosed: the worker was removed, or has another address now.
var ErrClosed = errors.New("pool closed: the worker was removed or its address changed")

// ErrGone: the caller of Open does not want the connection any more. It is a context.Canceled.
var ErrGone = fmt.Errorf("client disconnected while waiting for a connection: %w", context.Canceled)

// New makes a pool without connections, and starts nothing. If Address is not host:port, every dial
// fails.
func New(c Config) *Pool {
	c.DefaultIdle = orElse(c.DefaultIdle, 15*time.Second)
	c.ConnectTimeout = orElse(c.ConnectTimeout, 3*time.Second)
	c.DNSTTL = orElse(c.DNSTTL, time.Minute)
	if c.MaxDials <= 0 {
		c.MaxDials = 32
	}
	if c.Lookup == nil {
		c.Lookup = lookup
	}
	if c.TLS != nil && c.TLS.ClientSessionCache == nil {
		c.TLS = c.TLS.Clone()
		c.TLS.ClientSessionCache = tls.NewLRUClientSessionCache(c.MaxDials)
	}
	p := &Pool{c: c, born: time.Now(), where: whereIs(c.Address), habits: newHabits()}
	p.dialer.Control = userTimeout(c.UserTimeout)
	p.dialer.KeepAliveConfig = net.KeepAliveConfig{Enable: true, Idle: 15 * time.Second, Interval: 5 * time.Second, Count: 3}
	p.life, p.end = context.WithCancel(context.Background())
	p.waiters.New = newWaiter
	p.queue.byName = map[string]demand{}
	return p
}

func orElse(d, other time.Duration) time.Duration {
	if d <= 0 {
		return other
	}
	return d
}

func (p *Pool) elapsed() time.Duration { return time.Since(p.born) }

// Get returns the newest idle connection, or nil; then call Open. It closes connections that are
// too old.
func (p *Pool) Get() *Conn { return p.GetFor(false) }

// GetFor is Get for a request that must not be sent twice, if once is true: it returns only a
// connection that the worker surely keeps.
func (p *Pool) GetFor(once bool) *Conn { return p.GetMatching(Criteria{Once: once}) }

// GetMatching is Get for a connection that meets the criteria.
func (p *Pool) GetMatching(want Criteria) *Conn {
	now := p.elapsed()
	for {
		p.mu.Lock()
		i := p.choose(want, now)
		if i < 0 {
			p.mu.Unlock()
			return nil
		}
		c := p.takeIdle(i)
		c.Rested = c.rested(now)
		c.Doubtful = !p.habits.keeps(c, c.Rested)
		p.mu.Unlock()
		if now < c.expires {
			c.handOut()
			return c
		}
		p.discard(c, false)
	}
}

// choose returns the place in idle of the newest connection that a request may have, -1 if there is
// none. p.mu is held.
func (p *Pool) choose(want Criteria, now time.Duration) int {
	for i := len(p.idle) - 1; i >= 0; i-- {
		if c := p.idle[i]; c.ServerName == want.ServerName && p.habits.allow(c, want.Once, now) {
			return i
		}
	}
	return -1
}

// takeIdle takes a connection out of idle. p.mu is held.
func (p *Pool) takeIdle(i int) *Conn {
	c := p.idle[i]
	p.idle = slices.Delete(p.idle, i, i+1)
	if i < p.unused {
		p.unused--
	}
	return c
}

// rested is how long a connection has been idle.
func (c *Conn) rested(now time.Duration) time.Duration { return now - (c.expires - c.age) }

// OlderThan says whether the dial of c began before t. Such a connection was made for an
// earlier request, and the worker may have ended or restarted since.
func (c *Conn) OlderThan(t time.Time) bool { return c.pool.born.Add(c.dialled).Before(t) }

func (c *Conn) handOut() {
	c.held = true
	c.Before = c.Written()
}

// Put gives a connection back after a request. Both sides must have sent everything, and the worker
// must keep the connection open. keepAlive is the number of seconds in the answer's `Keep-Alive:
// timeout`, -1 if it has none. Then the last such value holds, since Tomcat sends it only when
// asked.
//
// The connection may be idle for two seconds less than that, and for half of it if it is less than
// four seconds: the worker's clock began to run before the answer was here.
func (p *Pool) Put(c *Conn, keepAlive int) {
	c.release()
	c.Account()
	c.Reused = true
	c.Exchanges++
	if keepAlive >= 0 {
		c.age, c.told = p.age(keepAlive), true
	}
	now := p.elapsed()
	p.mu.Lock()
	p.habits.stayed(c.Exchanges-1, now)
	if c.detached && !p.isFull() {
		c.detached = false
		p.open++
	}
	kept := !c.detached && (c.Private && p.rest(c, now) || !c.Private && p.keep(c, now))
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

// release panics if the connection was given back before. Otherwise two requests would share it,
// and one client would read the other's answer.
func (c *Conn) release() {
	if !c.held {
		panic("pool: connection released twice")
	}
	c.held = false
}

// keep gives a connection to the caller of Open that has waited longest and may have it, or makes it
// idle. False: the connection is to be closed. p.mu is held.
func (p *Pool) keep(c *Conn, now time.Duration) bool {
	if !p.usable(c) {
		return false
	}
	c.expires, c.seen = now+c.age, 0
	for w := p.queue.first; w != nil; w = w.next {
		switch {
		case w.want.ServerName != c.ServerName:
			if c.Exchanges > 0 && p.isFull() && p.queue.needsDial(w) {
				return false // free the slot, or later requests for c's name could starve w
			}
		case p.habits.allow(c, w.want.Once, now):
			c.Doubtful = !p.habits.keeps(c, 0)
			p.queue.answer(w, c, nil)
			return true
		}
	}
	if p.c.MaxIdle == 0 {
		return false
	}
	c.Reused = true
	p.idle = append(p.idle, c)
	p.dialForWaiters() // they may need its place
	return true
}

// usable says whether a connection may carry another request. p.mu is held.
func (p *Pool) usable(c *Conn) bool { return !p.closed && c.moves == p.where.moves && c.age > 0 }

// age is how long a connection may be idle that the worker closes after keepAlive seconds; -1: the
// worker did not say.
func (p *Pool) age(keepAlive int) time.Duration {
	d := p.c.DefaultIdle
	switch {
	case keepAlive >= 4:
		d = time.Duration(min(keepAlive, 1<<20)-2) * time.Second
	case keepAlive >= 0:
		d = time.Duration(keepAlive) * time.Second / 2
	}
	if p.c.IdleTimeout > 0 {
		d = min(d, p.c.IdleTimeout)
	}
	return d
}

// Drop closes a connection that cannot be used again. reset: with RST, which tells the worker that
// nothing more is read.
func (p *Pool) Drop(c *Conn, reset bool) {
	c.release()
	p.discard(c, reset)
}

// discard closes a connection that nothing holds. Only then another one may be dialled: the worker
// must never see more than MaxConnections.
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

// Account adds the bytes since the last call to Config.Sent and Received. Put and Drop call it. The
// holder may call it during a long request.
func (c *Conn) Account() {
	add(c.pool.c.Sent, &c.sent, c.Written())
	add(c.pool.c.Received, &c.received, c.ReadBytes())
}

func add(to *atomic.Int64, before *uint64, now uint64) {
	if to != nil && now != *before {
		to.Add(int64(now - *before))
		*before = now
	}
}

// Sweep is called once a second. It closes idle connections that are too old, that the worker has
// closed, or that are more than MaxIdle and were not needed since the last call. It also looks up
// the worker's address when that is due.
func (p *Pool) Sweep(now time.Time) {
	at := now.Sub(p.born)
	p.lookupIfDue(at)
	p.sweepPrivate(at)
	p.mu.Lock()
	surplus := 0
	if p.c.MaxIdle >= 0 {
		surplus = min(p.unused, len(p.idle)-p.c.MaxIdle)
	}
	p.unused = len(p.idle)
	p.mu.Unlock()
	for i := 0; ; {
		// One at a time: a look is a system call, and requests want the lock.
		p.mu.Lock()
		if i >= len(p.idle) {
			p.mu.Unlock()
			return
		}
		c := p.idle[i]
		good := surplus <= 0 && at < c.expires && p.look(c, at)
		if !good {
			p.takeIdle(i)
		}
		p.mu.Unlock()
		if good {
			i++
			continue
		}
		surplus--
		p.discard(c, false)
	}
}

// Close ends the pool. Idle connections are closed now, the others when they are given back. Dials
// are cancelled. All that wait in Open, and all later calls, get ErrClosed.
func (p *Pool) Close() {
	p.mu.Lock()
	p.closed = true
	idle := p.takeAll()
	for p.queue.first != nil {
		p.queue.answer(p.queue.first, nil, ErrClosed)
	}
	p.mu.Unlock()
	p.end()
	for _, c := range idle {
		p.discard(c, false)
	}
}

// Wait returns when all dials and look-ups have ended that Close has cancelled.
func (p *Pool) Wait() { p.running.Wait() }

// Stats is what a pool holds at one moment.
type Stats struct {
	Open    int // connections that count towards MaxConnections: idle, in use, and being dialled
	Idle    int
	Dials   int // running
	Waiting int // calls of Open
}

// Stats returns the numbers of this moment.
func (p *Pool) Stats() Stats {
	p.mu.Lock()
	defer p.mu.Unlock()
	return Stats{Open: p.open, Idle: len(p.idle), Dials: p.queue.dials, Waiting: p.queue.length}
}
