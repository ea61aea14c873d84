package pool

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"
)

const (
	lookupTimeout = 10 * time.Second // no request waits for it
	lookupOften   = time.Second      // right after the worker has registered, because name servers may be late
	lookupAgain   = 5 * time.Second  // in doubt, because the worker may have moved
)

// where holds the addresses of the worker. An address that is configured is never looked up. name,
// port and err do not change. Everything else is guarded by the pool's lock, and list is replaced,
// never changed.
type where struct {
	name string
	port uint16
	err  error // an error in the configured address: every dial fails

	list    []netip.Addr  // the last successful answer; nil: none yet
	current int           // index in list of the address to connect to, while it answers
	moves   int           // how often a new answer did not contain current
	since   time.Duration // when the worker has registered, as far as the pool knows
	asked   time.Duration
	asking  bool
	doubt   bool // look up sooner
}

func whereIs(address string) where {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return where{err: err}
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return where{err: &net.AddrError{Err: "invalid port", Addr: address}}
	}
	w := where{port: uint16(number)}
	if literal, err := netip.ParseAddr(host); err == nil {
		w.list = []netip.Addr{literal}
	} else {
		w.name = host
	}
	return w
}

// destination is where one dial connects to.
type destination struct {
	list    []netip.Addr
	current int
	port    uint16
	moves   int
}

func (w *where) destination() destination {
	return destination{w.list, w.current, w.port, w.moves}
}

func lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}

// addresses returns where to dial. It waits for a look-up only if the name was never found before.
// net.Resolver makes one question of several at the same time.
func (p *Pool) addresses(ctx context.Context) (destination, error) {
	p.mu.Lock()
	to := p.where.destination()
	p.mu.Unlock()
	if to.list != nil {
		return to, nil
	}
	if p.where.err != nil {
		return destination{}, &net.OpError{Op: "dial", Net: "tcp", Err: p.where.err}
	}
	list, err := p.ask(ctx)
	if err != nil {
		p.Doubt()
		return destination{}, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	p.learn(list)
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.where.destination(), nil
}

func (p *Pool) ask(ctx context.Context) ([]netip.Addr, error) {
	name := p.where.name
	list, err := p.c.Lookup(ctx, name)
	if err != nil {
		return nil, err
	}
	if len(list) == 0 {
		return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
	}
	list = slices.Clone(list)
	for i := range list {
		list[i] = list[i].Unmap()
	}
	return list, nil
}

// Registered looks the name up now: the worker has registered again, and may have another address.
func (p *Pool) Registered() {
	at := p.elapsed()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.where.since = at
	p.startLookup(at)
}

// Doubt has the name looked up soon: no address took a connection, or another worker may have this
// one's address.
func (p *Pool) Doubt() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.where.doubt = true
}

// lookupIfDue looks the name up again after DNSTTL, or sooner if there is doubt. It does so often
// while the worker has registered a moment ago, and then less and less.
func (p *Pool) lookupIfDue(at time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := &p.where
	every := min(p.c.DNSTTL, max(lookupOften, (at-w.since)/4))
	if w.doubt {
		every = min(every, lookupAgain)
	}
	never := w.list == nil && !w.doubt
	if never || at-w.asked >= every {
		p.startLookup(at)
	}
}

// startLookup looks the name up in a goroutine, unless one does. p.mu is held.
func (p *Pool) startLookup(at time.Duration) {
	w := &p.where
	if w.name == "" || w.asking || p.closed {
		return
	}
	w.asking, w.asked = true, at
	p.running.Go(p.lookup)
}

func (p *Pool) lookup() {
	ctx, cancel := context.WithTimeout(p.life, lookupTimeout)
	defer cancel()
	list, err := p.ask(ctx)
	if err == nil {
		p.learn(list)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.where.asking = false
	p.where.doubt = err != nil
}

// learn handles an answer of the resolver. If the current address is in it, at any place, nothing
// changes. Otherwise the worker has moved: idle connections are closed, and those in use are not
// kept.
func (p *Pool) learn(list []netip.Addr) {
	p.mu.Lock()
	w := &p.where
	first := w.list == nil
	current := 0
	var gone []*Conn
	if !first {
		current = slices.Index(list, w.list[w.current])
		if current < 0 {
			current = 0
			w.moves++
			gone = p.takeAll()
		}
	}
	w.list, w.current = list, current
	p.mu.Unlock()
	for _, c := range gone {
		p.discard(c, false)
	}
}

// Orphaned closes the idle connections, and keeps none of those in use: this machine has another address than
// the one that they were made from.
func (p *Pool) Orphaned() {
	p.mu.Lock()
	p.where.moves++
	gone := p.takeAll()
	p.mu.Unlock()
	for _, c := range gone {
		p.discard(c, false)
	}
}

// answered notes which address took a connection.
func (p *Pool) answered(to destination, n int) {
	if n == to.current {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.where.list, to.list[n]); i >= 0 {
		p.where.current = i
	}
}
