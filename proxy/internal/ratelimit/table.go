// Package ratelimit limits the request rate and the number of connections of each client.
package ratelimit

import (
	"hash/maphash"
	"net/netip"
	"sync"
	"time"
)

// A Limit is a token bucket: a client can send Burst requests back to back, and then one per Interval.
type Limit struct {
	ID       uint64 // separates the buckets of different limits in a Table
	Interval time.Duration
	Burst    int
}

// A Table has sets*ways buckets of 16 bytes, 8 MiB in total.
const (
	sets = 1 << 16
	ways = 8
)

// A Table holds the token buckets of any number of limits in a fixed amount of memory, which it
// allocates on first use. The zero value is ready for use, and safe for concurrent use.
//
// A key can be stored in any of the buckets of one set. If all are in use, it replaces the bucket
// that will be full again first, but never that of a client whose requests have been rejected. A
// flood of new keys therefore cannot lift a limit that is being enforced.
type Table struct {
	once  sync.Once
	seed  maphash.Seed
	sets  *[sets][ways]bucket
	locks [256]struct { // locks[i%256] guards sets[i]
		sync.Mutex
		latest time.Duration // keeps time monotonic, because concurrent callers arrive in any order
	}
}

// A bucket represents its tokens by the time at which it is full again. A full bucket is equivalent
// to an unused one.
type bucket struct {
	tag  uint64 // the hash of the key; the lowest bit is the rejected flag
	full time.Duration
}

const rejected = 1 // a request has been rejected since the bucket was last full

// Take takes a token from the bucket of key and returns 0. If the bucket is empty, it returns the
// time until the next token. The now argument is the time since any fixed point in the past. A
// dry run changes no bucket.
func (t *Table) Take(l Limit, key []byte, now time.Duration, dryRun bool) (wait time.Duration) {
	t.once.Do(func() { t.seed, t.sets = maphash.MakeSeed(), new([sets][ways]bucket) })
	hash := maphash.Comparable(t.seed, [2]uint64{l.ID, maphash.Bytes(t.seed, key)})
	i := hash >> 32 % sets
	lock := &t.locks[i%uint64(len(t.locks))]
	lock.Lock()
	defer lock.Unlock()
	now = max(now, lock.latest)
	lock.latest = now
	set := &t.sets[i]
	if dryRun {
		set = new(*set)
	}
	b := findBucket(set, hash&^rejected, now)
	if b == nil {
		return 0
	}
	if wait = b.full - now - time.Duration(l.Burst-1)*l.Interval; wait > 0 {
		b.tag |= rejected
		return wait
	}
	b.full += l.Interval
	return 0
}

// findBucket returns the bucket for tag, which is full if it is new. It returns nil if all buckets
// of the set belong to rejected clients.
func findBucket(set *[ways]bucket, tag uint64, now time.Duration) (found *bucket) {
	for i := range set {
		switch b := &set[i]; {
		case b.full > now && b.tag&^rejected == tag:
			return b
		case b.full > now && b.tag&rejected != 0:
		case found == nil || b.full < found.full:
			found = b
		}
	}
	if found != nil {
		*found = bucket{tag, now}
	}
	return found
}

// A Client identifies the network that counts as one client.
type Client [16]byte

// nat64 is the prefix under which translators present IPv4 clients (RFC 6052).
var nat64 = netip.MustParsePrefix("64:ff9b::/96")

// ClientOf returns the Client for an address: the address itself for IPv4, and its /64 network for
// IPv6, where one host can choose any address in that network.
func ClientOf(a netip.Addr) Client {
	c := Client(a.As16())
	if a.Unmap().Is6() && !nat64.Contains(a) {
		clear(c[8:])
	}
	return c
}
