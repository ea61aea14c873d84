package cache

import (
	"hash/maphash"
	"strings"
	"sync/atomic"

	"github.com/quorate/quorate/proxy/internal/memstore"
)

// A Cache is safe for concurrent use.
type Cache struct {
	store   *memstore.Store
	flights flights
	seed    maphash.Seed
	counts  [numResults][numReasons]atomic.Int64

	// Both tables are indexed by the hash of a URL. A collision only causes a miss, or hides a URL from Explain.
	changes [1 << 16]atomic.Uint32          // counts the requests that have changed a resource
	recent  [1 << 12]atomic.Pointer[recent] // what was last stored or refused
}

// New returns an empty Cache.
func New(store *memstore.Store) *Cache {
	return &Cache{store: store, seed: maphash.MakeSeed(), flights: flights{byKey: map[memstore.Key]*flight{}}}
}

// hashURL hashes a normalized host name and a request target.
func (c *Cache) hashURL(host, target string) uint64 {
	return maphash.String(c.seed, host)*31 + maphash.String(c.seed, strings.TrimSuffix(target, "?"))
}

func (c *Cache) changesOf(url uint64) *atomic.Uint32 { return &c.changes[url%uint64(len(c.changes))] }

// RevokeAll ends all entries, including those that are being fetched.
func (c *Cache) RevokeAll() {
	for i := range c.changes {
		c.changes[i].Add(1)
	}
}

// Counts calls a function with the number of completed requests for each result and reason that has occurred. The
// results without a reason are always included.
func (c *Cache) Counts(report func(Result, Reason, int64)) {
	for result := Hit; result < numResults; result++ {
		for reason := range numReasons {
			if n := c.counts[result][reason].Load(); n > 0 || (reason == NoReason && result != Bypass) {
				report(result, reason, n)
			}
		}
	}
}
