package cache

import (
	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/internal/memstore"
	"github.com/quorate/quorate/proxy/route"
)

// A Visit is the use of the cache by one request. It can be reused after End.
type Visit struct {
	// Wake is called when a wait has ended early. It must not block.
	Wake func()

	key []byte // the request's key; a lookup can append the values of varying headers
	state
}

// state holds the values that End resets.
type state struct {
	cache      *Cache
	baseLength int // of key, without varying headers
	url        uint64

	result  Result
	verdict verdict

	isBypassing   bool
	isIdentified  bool // whatever its cookies are
	isConditional bool
	isRefresh     bool

	// These describe the last lookup.
	slot       uint8 // the class, and the version in a rollout
	policy     *route.Policy
	item       *memstore.Item // holds the memory of entry, unless the store has refused that
	entry      *Entry         // what the lookup has found, or the response
	hasEntries bool           // the slot holds an entry, or a directory of entries
	isReady    bool           // entry is the response
	fetch      *fetch         // set while a worker's response may be stored

	seat
}

// newVersionSlot marks the slots of a rollout's new version.
const newVersionSlot = 1 << 2

// Begin starts the visit of a request for which a rule enables the cache. If isRefresh is true, the request is a copy
// that was made for RespondAndRefresh.
func (v *Visit) Begin(c *Cache, r *Request, isRefresh bool) {
	v.cache = c
	v.isRefresh = isRefresh
	v.url = c.hashURL(r.Facts.Host(), r.Target)
	v.key = v.key[:0]
	v.verdict = v.examine(r)
	v.baseLength = len(v.key)
	if v.verdict.reason != NoReason {
		v.isBypassing = true
		v.result = Bypass
	}
}

// maxKeptKey limits the memory that a Visit keeps for the next request.
const maxKeptKey = 1 << 10

// End counts the request, and releases what it holds.
func (v *Visit) End() {
	v.Abandon()
	v.DiscardBody()
	v.releaseEntry()
	result, reason := v.Result()
	v.cache.counts[result][reason].Add(1)
	v.state = state{}
	if cap(v.key) > maxKeptKey {
		v.key = nil
	}
}

// Result returns what the cache has done for the request so far.
func (v *Visit) Result() (Result, Reason) {
	if v.isRefresh && v.result != Unused {
		return Refresh, v.verdict.reason
	}
	return v.result, v.verdict.reason
}

// storeKey returns the key of a slot. It is valid until the next change of v.key.
func (v *Visit) storeKey(slot uint8) memstore.Key {
	return memstore.Key{Kind: memstore.Response, Variant: slot, Path: bytesconv.UnsafeString(v.key)}
}

func (v *Visit) releaseEntry() {
	v.item.Release()
	v.item, v.entry = nil, nil
	v.isReady = false
}
