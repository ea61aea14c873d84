// Package memstore keeps the content that a replica can send again, within one limit on memory.
//
// The limit covers the stored items, the evicted items that clients still read, and the memory that is reserved for
// content on its way into the store.
package memstore

import (
	"strings"
	"sync/atomic"

	"github.com/maypok86/otter/v2"
)

// A Kind is a kind of item. It determines the type of the value.
type Kind uint8

// The kinds.
const (
	Bodies   Kind = iota + 1 // the recent bodies of a path, with their compressed forms
	File                     // a small static file
	Sibling                  // whether a precompressed sibling has the content of its file
	Response                 // a worker's response in the cache, or what is known about it
)

// A Key identifies an item. Its strings can point into a request buffer.
type Key struct {
	Kind     Kind
	Variant  uint8  // separates the items of one name
	Owner    string // the host of an application, or the root of a file
	Balancer string // empty for a file
	Path     string
}

// Clone returns a key that can outlive its request.
func (k Key) Clone() Key {
	k.Path = strings.Clone(k.Path)
	return k
}

// itemOverhead is the approximate size of an item without its key's path and its value's content.
const itemOverhead = 512

// An Item is a stored value. The value must not change, except through synchronization of its own.
type Item struct {
	Value any

	store    *Store
	key      Key
	size     atomic.Int64
	listed   atomic.Int64 // the part of size that counts in Store.listed
	listings atomic.Int32 // 1 while the store has the item, and 2 while it replaces itself
	users    atomic.Int32 // includes the Store until it evicts the item
}

// Release ends a use that Get has begun. It does nothing for nil.
func (i *Item) Release() {
	if i != nil && i.users.Add(-1) == 0 {
		i.store.Free(i.size.Load())
	}
}

// Key returns the key under which the item was stored.
func (i *Item) Key() Key { return i.key }

// Grow adds n bytes to the size of an item that the caller uses, and reports whether the limit has allowed that.
func (i *Item) Grow(n int64) bool {
	if !i.store.Reserve(n) {
		return false
	}
	i.size.Add(n)
	i.store.items.ComputeIfPresent(i.key, func(present *Item) (*Item, otter.ComputeOp) {
		if present != i {
			return present, otter.CancelOp
		}
		i.list() // the item replaces itself to be weighed again, which unlists it once
		return i, otter.WriteOp
	})
	return true
}

// list adds the store as a user.
func (i *Item) list() {
	i.users.Add(1)
	i.listings.Add(1)
	size := i.size.Load()
	i.store.listed.Add(size - i.listed.Swap(size))
}

func (i *Item) unlist() {
	if i.listings.Add(-1) == 0 {
		i.store.listed.Add(-i.listed.Swap(0))
	}
	i.Release()
}

// retain adds a user, unless the last user has released the item.
func (i *Item) retain() bool {
	for users := i.users.Load(); users > 0; users = i.users.Load() {
		if i.users.CompareAndSwap(users, users+1) {
			return true
		}
	}
	return false
}

// A Store is safe for concurrent use. It prefers the items that are in demand to those that were used once.
type Store struct {
	items    *otter.Cache[Key, *Item]
	limit    int64
	used     atomic.Int64
	listed   atomic.Int64 // the part of used that an eviction can free
	capacity atomic.Int64 // the current limit on listed
}

// New returns an empty Store with a positive limit in bytes.
func New(limit int64) *Store {
	s := &Store{limit: limit}
	s.capacity.Store(capacityFor(limit))
	s.items = otter.Must(&otter.Options[Key, *Item]{
		MaximumWeight: uint64(s.capacity.Load()),
		Weigher:       func(_ Key, i *Item) uint32 { return uint32(i.size.Load()) },
		OnDeletion:    func(e otter.DeletionEvent[Key, *Item]) { e.Value.unlist() },
		Executor:      func(maintain func()) { maintain() }, // so that an eviction frees its memory at once
	})
	return s
}

// capacityFor returns how much of the available memory the items may take. The rest is for the items that replace others.
func capacityFor(available int64) int64 { return max(available-available/3, 1) }

// Pinned returns the memory that no eviction can free: the reservations, and the evicted items that clients still read.
func (s *Store) Pinned() int64 { return max(s.used.Load()-s.listed.Load(), 0) }

// adjustCapacity makes the items fit into the memory that is not pinned. Otherwise slow clients could fill the store, and
// nothing would ever be evicted.
func (s *Store) adjustCapacity() {
	old, next := s.capacity.Load(), capacityFor(s.limit-s.Pinned())
	if max(old-next, next-old) > old/8 && s.capacity.CompareAndSwap(old, next) {
		s.items.SetMaximum(uint64(next))
	}
}

// Get returns an item, which the caller must release, or nil.
func (s *Store) Get(key Key) *Item {
	if i, found := s.items.GetIfPresent(key); found && i.retain() {
		return i
	}
	return nil
}

// Put stores a value whose content has the given size, in place of any other value. If the limit does not allow that,
// it does nothing.
func (s *Store) Put(key Key, value any, size int) { s.PutAndGet(key, value, size).Release() }

// PutAndGet is like Put, but returns the item, which the caller must release, or nil.
func (s *Store) PutAndGet(key Key, value any, size int) *Item {
	total := int64(itemOverhead + len(key.Path) + size)
	s.adjustCapacity()
	if !s.Reserve(total) {
		return nil
	}
	i := &Item{Value: value, store: s, key: key.Clone()}
	i.size.Store(total)
	i.users.Store(1)
	i.list()
	s.items.Set(i.key, i)
	return i
}

// Delete removes an item, if there is one.
func (s *Store) Delete(key Key) { s.items.Invalidate(key) }

// Reserve counts n bytes against the limit until Free, and reports whether they fit. It evicts nothing.
func (s *Store) Reserve(n int64) bool {
	for used := s.used.Load(); used+n <= s.limit; used = s.used.Load() {
		if s.used.CompareAndSwap(used, used+n) {
			return true
		}
	}
	return false
}

// Free undoes Reserve.
func (s *Store) Free(n int64) { s.used.Add(-n) }

// Used returns the bytes that count against the limit.
func (s *Store) Used() int64 { return s.used.Load() }

// Limit returns the argument of New.
func (s *Store) Limit() int64 { return s.limit }
