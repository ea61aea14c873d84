package pool

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/internal/dnscache"
)

const (
	lookupTimeout       = 10 * time.Second // timeout of a background lookup, which blocks no request
	minLookupInterval   = time.Second      // interval right after a worker registers, when DNS may still be outdated
	lookupRetryInterval = 5 * time.Second  // interval after a failure, because the worker may have moved
)

// resolver caches the worker's IP addresses. An IP literal is never looked up. The fields name,
// port and err are immutable. The other fields are guarded by Pool.mu, and the list slice is
// replaced rather than modified.
type resolver struct {
	name string
	port uint16
	err  error // set if the configured address is invalid; every dial then fails

	list          []netip.Addr  // result of the last successful lookup; nil if no address is known
	current       int           // index in list of the preferred address
	generation    int           // incremented when an address change invalidates existing connections
	registeredAt  time.Duration // when the worker last registered, as far as the pool knows
	lastLookup    time.Duration
	lookupRunning bool
	suspect       bool // the addresses may be outdated, so refresh them sooner

	// The following fields are used only with Config.Spread.
	turn      int                          // index in list of the address for the next request
	skipUntil map[netip.Addr]time.Duration // addresses whose last dial failed
}

func newResolver(address string) resolver {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return resolver{err: err}
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return resolver{err: &net.AddrError{Err: "invalid port", Addr: address}}
	}
	w := resolver{port: uint16(number)}
	if literal, err := netip.ParseAddr(host); err == nil {
		w.list = []netip.Addr{literal}
	} else {
		w.name = host
	}
	return w
}

// destination is a snapshot of the resolver for one dial.
type destination struct {
	list       []netip.Addr
	current    int
	port       uint16
	generation int
}

func (w *resolver) destination() destination {
	return destination{w.list, w.current, w.port, w.generation}
}

// resolveDestination returns the addresses to dial; see nextDestination. It blocks on a lookup only if
// the name has no known address.
func (p *Pool) resolveDestination(ctx context.Context, preferred netip.Addr) (destination, error) {
	if p.resolver.err != nil {
		return destination{}, &net.OpError{Op: "dial", Net: "tcp", Err: p.resolver.err}
	}
	for ctx.Err() == nil {
		p.mu.Lock()
		to := p.nextDestination(preferred)
		p.mu.Unlock()
		if to.list != nil {
			return to, nil
		}
		if err := p.lookUp(ctx); err != nil {
			p.Doubt()
			return destination{}, &net.OpError{Op: "dial", Net: "tcp", Err: err}
		}
	}
	return destination{}, &net.OpError{Op: "dial", Net: "tcp", Err: ctx.Err()}
}

// followSharedResolver makes the pool use the same addresses as the worker's health checks and its other
// pools, until it is closed.
func (p *Pool) followSharedResolver() {
	if p.cfg.Lookup == nil && p.resolver.name != "" {
		context.AfterFunc(p.ctx, dnscache.System.Watch(p.resolver.name, p.updateAddresses))
	}
}

// lookUp queries DNS and updates the addresses.
func (p *Pool) lookUp(ctx context.Context) error {
	if p.cfg.Lookup == nil {
		_, err := dnscache.System.Resolve(ctx, p.resolver.name) // calls updateAddresses; see followSharedResolver
		return err
	}
	list, err := dnscache.Query(ctx, p.cfg.Lookup, p.resolver.name)
	if err == nil {
		p.updateAddresses(list)
	}
	return err
}

// Registered starts a DNS lookup immediately. Call it when the worker registers again, because its
// address may have changed.
func (p *Pool) Registered() {
	at := p.elapsed()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.resolver.registeredAt = at
	p.startLookup(at)
}

// Doubt schedules an early DNS lookup. Call it when no address accepts connections, or when another
// worker may have taken over this worker's address.
func (p *Pool) Doubt() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.resolver.suspect = true
}

// lookupIfDue starts a lookup every DNSTTL, or sooner if the addresses are suspect. Right after a
// registration the interval is much shorter, and it grows gradually.
func (p *Pool) lookupIfDue(at time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := &p.resolver
	every := min(p.cfg.DNSTTL, max(minLookupInterval, (at-w.registeredAt)/4))
	if w.suspect {
		every = min(every, lookupRetryInterval)
	}
	never := w.list == nil && !w.suspect
	if never || at-w.lastLookup >= every {
		p.startLookup(at)
	}
}

// startLookup starts a background lookup unless one is running. p.mu must be held.
func (p *Pool) startLookup(at time.Duration) {
	w := &p.resolver
	if w.name == "" || w.lookupRunning || p.closed {
		return
	}
	w.lookupRunning, w.lastLookup = true, at
	p.running.Go(p.refreshAddresses)
}

func (p *Pool) refreshAddresses() {
	ctx, cancel := context.WithTimeout(p.ctx, lookupTimeout)
	defer cancel()
	err := p.lookUp(ctx)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.resolver.lookupRunning = false
	p.resolver.suspect = err != nil
}

// updateAddresses stores the result of a lookup. If it still contains the preferred address,
// existing connections are kept. Otherwise the worker has moved: idle connections are closed now,
// and those in use when they are released.
func (p *Pool) updateAddresses(list []netip.Addr) {
	p.mu.Lock()
	w := &p.resolver
	var gone []*Conn
	switch {
	case list == nil:
		w.generation++
		gone = p.takeAll()
		w.list = nil
		w.current = 0
	case p.cfg.Spread:
		gone = p.updateSpread(list)
	case w.list == nil:
		w.list = list
	default:
		current := slices.Index(list, w.list[w.current])
		if current < 0 {
			w.generation++
			gone = p.takeAll()
		}
		w.list, w.current = list, max(current, 0)
	}
	p.mu.Unlock()
	for _, c := range gone {
		p.discard(c, false)
	}
}

// Orphaned closes the idle connections and prevents the reuse of those in use. Call it when this
// host has lost the local address from which they were dialled, or one of them has gone silent.
func (p *Pool) Orphaned() {
	p.mu.Lock()
	p.resolver.generation++
	gone := p.takeAll()
	p.mu.Unlock()
	for _, c := range gone {
		p.discard(c, false)
	}
}

// preferAddress makes the nth address of the destination, which has just accepted a connection, the
// first choice for later dials.
func (p *Pool) preferAddress(to destination, n int) {
	if n == to.current || p.cfg.Spread {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.resolver.list, to.list[n]); i >= 0 {
		p.resolver.current = i
	}
}
