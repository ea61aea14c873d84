package pool

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
)

// This file implements Config.Spread. Requests and dials each rotate over the worker's addresses,
// unless a request names one.

// skipTime is how long an address is skipped after a failed dial.
const skipTime = 10 * time.Second

// spreads reports whether there are several addresses to rotate over. p.mu must be held.
func (p *Pool) spreads() bool { return p.cfg.Spread && len(p.resolver.list) > 1 }

// AddressFor returns the address that serves all requests of a client, or the next one while it is skipped. Rendezvous
// hashing makes all replicas agree, and moves few clients when the list changes. The result is zero unless there
// are several addresses to rotate over.
func (p *Pool) AddressFor(client netip.Addr) netip.Addr {
	if !p.cfg.Spread || p.resolver.name == "" {
		return netip.Addr{}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.spreads() {
		return netip.Addr{}
	}
	w := &p.resolver
	home, highest := 0, uint64(0)
	for i, address := range w.list {
		if score := hashPair(client, address); score > highest {
			home, highest = i, score
		}
	}
	return w.list[w.nextAvailable(home, p.elapsed())]
}

func hashPair(a, b netip.Addr) uint64 {
	var both [32]byte
	*(*[16]byte)(both[:16]) = a.As16()
	*(*[16]byte)(both[16:]) = b.As16()
	return xxhash.Sum64(both[:])
}

// nextAvailable returns the index of the first address, starting at index from, that is not being
// skipped. If all are, it returns that starting index.
func (w *resolver) nextAvailable(from int, now time.Duration) int {
	for i := range w.list {
		if n := (from + i) % len(w.list); now >= w.skipUntil[w.list[n]] {
			return n
		}
	}
	return from % len(w.list)
}

// nextDestination returns the addresses for one dial, in the order in which to try them. The preferred
// address can be zero. p.mu must be held.
func (p *Pool) nextDestination(preferred netip.Addr) destination {
	w, now := &p.resolver, p.elapsed()
	to := w.destination()
	if p.spreads() {
		first := slices.Index(w.list, preferred)
		if first < 0 {
			first = w.nextAvailable(w.current, now)
			w.current = (first + 1) % len(w.list)
		}
		to.list, to.current = slices.Concat(w.list[first:], w.list[:first]), 0
		slices.SortStableFunc(to.list, func(a, b netip.Addr) int { // skipped addresses are the last resort
			return cmp.Compare(max(now, w.skipUntil[a]), max(now, w.skipUntil[b]))
		})
	}
	return to
}

// rotateIdle returns the index of an idle connection to the address whose turn it is. If there is
// none, it returns fallback and dials that address for a later request, so that no request waits
// for an address that may be down. p.mu must be held.
func (p *Pool) rotateIdle(fallback int, want Criteria, now time.Duration) int {
	w := &p.resolver
	turn := w.nextAvailable(w.turn, now)
	w.turn = turn + 1
	for i, c := range slices.Backward(p.idle) {
		if c.remote == w.list[turn] && c.ServerName == want.ServerName && p.keepAlive.allowsReuse(c, want.Once, now) {
			return i
		}
	}
	if p.queue.dials == 0 && !p.isFull() {
		w.current = turn
		p.startDial(connKind{serverName: strings.Clone(want.ServerName)})
	}
	return fallback
}

// skip makes requests and dials avoid an address that has failed. It reports whether another
// address is available.
func (p *Pool) skip(address netip.Addr) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.spreads() {
		return false
	}
	w, now := &p.resolver, p.elapsed()
	if w.skipUntil == nil {
		w.skipUntil = map[netip.Addr]time.Duration{}
	}
	w.skipUntil[address], w.suspect = now+skipTime, true
	return now >= w.skipUntil[w.list[w.nextAvailable(0, now)]]
}

// updateSpread stores the result of a lookup, and returns the idle connections to addresses that
// are no longer listed. The caller must close them. p.mu must be held.
func (p *Pool) updateSpread(list []netip.Addr) (unlisted []*Conn) {
	w := &p.resolver
	slices.SortFunc(list, netip.Addr.Compare) // DNS servers shuffle their responses
	w.list = slices.Compact(list)
	w.current %= len(w.list)
	maps.DeleteFunc(w.skipUntil, func(a netip.Addr, _ time.Duration) bool { return !slices.Contains(w.list, a) })
	for i, c := range slices.Backward(p.idle) {
		if !slices.Contains(w.list, c.remote) {
			unlisted = append(unlisted, p.takeIdle(i))
		}
	}
	return unlisted
}
