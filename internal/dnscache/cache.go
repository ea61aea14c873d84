// Package dnscache resolves host names, and keeps their last addresses while DNS fails.
//
// Everything that connects to a name shares one entry, so that a worker's requests and health checks
// always use the same addresses. The cache has no TTL: every call queries DNS, and uses the last
// addresses only if the query fails or is late. Those of a name that no longer exists expire.
package dnscache

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// resultLifetime is how long a failed query or an accepted connection counts if it is not repeated.
	resultLifetime = 35 * time.Second
	// A cache with at least minPruneSize names forgets those that have not been queried for maxIdle.
	minPruneSize = 256
	maxIdle      = 24 * time.Hour
)

// System is the cache of the operating system's resolver.
var System = newWithResolvers(net.DefaultResolver, &net.Resolver{StrictErrors: true})

func newWithResolvers(lenient, strict *net.Resolver) *Cache {
	lookupWith := func(r *net.Resolver) LookupFunc {
		return func(ctx context.Context, host string) ([]netip.Addr, error) { return r.LookupNetIP(ctx, "ip", host) }
	}
	c := New(lookupWith(strict))
	c.lenientLookup = lookupWith(lenient)
	return c
}

// A LookupFunc queries DNS.
type LookupFunc = func(ctx context.Context, host string) ([]netip.Addr, error)

// A Cache holds the last addresses of host names. It is safe for concurrent use.
type Cache struct {
	lookup        LookupFunc
	lenientLookup LookupFunc   // if set, a variant of lookup that ignores partial failures; see lookUp
	resolved      atomic.Int64 // when a query last succeeded, in Unix ns

	mu        sync.Mutex
	entries   map[string]*entry
	pruneSize int // the number of entries at which the unused ones are next deleted
}

// New returns an empty cache.
func New(lookup LookupFunc) *Cache {
	return &Cache{lookup: lookup, entries: map[string]*entry{}, pruneSize: minPruneSize}
}

// A result is the outcome of Cache.lookUp.
type result struct {
	addresses []netip.Addr
	err       error // why there are no addresses
	strictErr error // nil if every part of the lookup has succeeded
}

// lookUp queries DNS.
//
// A lookup consists of a query for each address family and search domain. If one fails, Go's
// resolver normally returns the result of the others, which can lack the usable address or belong
// to another host. Some networks always fail one of them, so the caller can ask for such a partial
// result; see entry.query.
func (c *Cache) lookUp(ctx context.Context, host string, wantsPartial bool) result {
	// The lookups run at the same time, because each can have to wait for a timeout.
	var partial result
	var lenient sync.WaitGroup
	isLenient := wantsPartial && c.lenientLookup != nil
	if isLenient {
		lenient.Go(func() { partial.addresses, partial.err = Query(ctx, c.lenientLookup, host) })
	}
	addresses, err := Query(ctx, c.lookup, host)
	lenient.Wait()
	if err == nil || !isLenient {
		return result{addresses: addresses, err: err, strictErr: err}
	}
	partial.strictErr = err
	return partial
}

func (c *Cache) entryFor(host string) *entry {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.entries[host]; e != nil {
		return e
	}
	if len(c.entries) >= c.pruneSize {
		maps.DeleteFunc(c.entries, func(_ string, e *entry) bool { return e.isUnused() })
		c.pruneSize = max(minPruneSize, 2*len(c.entries))
	}
	e := &entry{host: strings.Clone(host), cache: c, queried: time.Now(), openPorts: map[string]time.Time{}}
	c.entries[e.host] = e
	return e
}

// Resolve returns the addresses of a host name or an IP address. It fails only if none is known. The
// result must not be modified.
func (c *Cache) Resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	if literal, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{literal.Unmap()}, nil
	}
	return c.entryFor(host).resolve(ctx)
}

// Watch calls update with a copy of the name's addresses, now and whenever they change, until stop is
// called. The list is nil if no address is known. update must not call the cache.
func (c *Cache) Watch(host string, update func([]netip.Addr)) (stop func()) {
	return c.entryFor(host).watch(&watcher{update})
}

// RecordDial records the result of connecting to a port of a host. If no port accepts connections, and DNS
// says that the name does not exist, its addresses are forgotten at once, because another server may receive them.
//
// A name server that has lost its zone says so too, and the link can fail at the same time. It therefore also
// takes a refusal from the host, or another name that still resolves.
func (c *Cache) RecordDial(host, port string, err error) {
	c.mu.Lock()
	e := c.entries[host]
	c.mu.Unlock()
	if e != nil {
		e.recordDial(port, err)
	}
}

// A Failure describes a name that DNS does not resolve, so that its last addresses are used.
type Failure struct {
	Host  string
	Cause string // such as "server misbehaving"
	Since time.Time
}

// Failures returns the current failures, sorted by host name.
func (c *Cache) Failures() (list []Failure) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.entries {
		if f, ok := e.failure(); ok {
			list = append(list, f)
		}
	}
	slices.SortFunc(list, func(a, b Failure) int { return strings.Compare(a.Host, b.Host) })
	return list
}
