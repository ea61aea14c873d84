package route

import (
	"encoding/binary"
	"math/bits"
	"math/rand/v2"
	"slices"
)

// A trie is a persistent map with string keys, implemented as a hash array mapped trie. put and
// remove copy the slots that they change, except for slots that were created under the same
// cowToken, which no reader has seen yet.
//
// A Go map is too slow to copy on each update, and a radix tree over the bytes of a path is two to
// three times slower to read.
type trie[V any] struct {
	root slot[V] // always a branch
	size int
}

// A cowToken identifies one update. Data that carries the token is not yet shared, so that update
// can modify it in place.
type cowToken struct{ _ byte }

// A slot is either a branch or a leaf with a key and value. With a pointer value, a slot fills
// exactly one cache line, so a lookup reads one line per level.
type slot[V any] struct {
	used  uint64    // bitmap of a branch's children; 0 for a leaf
	slots []slot[V] // a branch's children, or a leaf's other keys with the same hash
	owner *cowToken // the update that can modify slots in place
	key   string
	val   V
}

const (
	fanBits = 6
	fanMask = 1<<fanBits - 1
)

func (t *trie[V]) get(key string) (val V, ok bool) {
	s := &t.root
	for hash := hashOf(key); ; hash >>= fanBits {
		bit := uint64(1) << (hash & fanMask)
		if s.used&bit == 0 {
			return val, false
		}
		if s = &s.slots[bits.OnesCount64(s.used&(bit-1))]; s.used == 0 {
			break
		}
	}
	if s.key == key {
		return s.val, true
	}
	for i := range s.slots {
		if s.slots[i].key == key {
			return s.slots[i].val, true
		}
	}
	return val, false
}

func (t *trie[V]) put(e *cowToken, key string, val V) {
	if t.root.put(e, 0, hashOf(key), key, val) {
		t.size++
	}
}

func (t *trie[V]) remove(e *cowToken, key string) {
	if _, ok := t.get(key); ok {
		t.root.remove(e, 0, hashOf(key), key)
		t.size--
	}
}

func (t *trie[V]) each(f func(key string, val V)) { t.root.each(f) }

// childIndex returns the bitmap bit and the slice index for hash in a branch.
func (s *slot[V]) childIndex(shift int, hash uint64) (bit uint64, i int) {
	bit = 1 << (hash >> shift & fanMask)
	return bit, bits.OnesCount64(s.used & (bit - 1))
}

// makeMutable copies s.slots, with capacity for one more element, unless the cowToken e already
// owns the slice.
func (s *slot[V]) makeMutable(e *cowToken) {
	if s.owner != e {
		s.slots, s.owner = cloneWithSpare(s.slots), e
	}
}

// put stores a key below the branch s and reports whether the key is new.
func (s *slot[V]) put(e *cowToken, shift int, hash uint64, key string, val V) (grew bool) {
	s.makeMutable(e)
	bit, i := s.childIndex(shift, hash)
	if s.used&bit == 0 {
		s.used |= bit
		s.slots = slices.Insert(s.slots, i, slot[V]{key: key, val: val})
		return true
	}
	at := &s.slots[i]
	switch {
	case at.used != 0:
		return at.put(e, shift+fanBits, hash, key, val)
	case at.key == key:
		at.val = val
		return false
	case hashOf(at.key) == hash:
		return at.putCollision(e, key, val)
	}
	// Two keys map to the same child, so both move down one level.
	was := *at
	*at = slot[V]{slots: []slot[V]{was}, owner: e}
	at.used, _ = at.childIndex(shift+fanBits, hashOf(was.key))
	return at.put(e, shift+fanBits, hash, key, val)
}

// putCollision stores a key that has the same hash as the leaf s.
func (s *slot[V]) putCollision(e *cowToken, key string, val V) (grew bool) {
	s.makeMutable(e)
	for i := range s.slots {
		if s.slots[i].key == key {
			s.slots[i].val = val
			return false
		}
	}
	s.slots = append(s.slots, slot[V]{key: key, val: val})
	return true
}

// remove deletes a key, which must exist, below the branch s.
func (s *slot[V]) remove(e *cowToken, shift int, hash uint64, key string) {
	s.makeMutable(e)
	bit, i := s.childIndex(shift, hash)
	switch at := &s.slots[i]; {
	case at.used != 0:
		if at.remove(e, shift+fanBits, hash, key); at.used != 0 {
			return
		}
	case len(at.slots) > 0:
		at.removeCollision(e, key)
		return
	}
	s.used &^= bit
	s.slots = slices.Delete(s.slots, i, i+1)
}

// removeCollision deletes a key from a leaf that holds several keys with the same hash.
func (s *slot[V]) removeCollision(e *cowToken, key string) {
	s.makeMutable(e)
	i := 0
	if s.key == key {
		s.key, s.val = s.slots[0].key, s.slots[0].val
	} else {
		i = slices.IndexFunc(s.slots, func(x slot[V]) bool { return x.key == key })
	}
	s.slots = slices.Delete(s.slots, i, i+1)
}

func (s *slot[V]) each(f func(key string, val V)) {
	for i := range s.slots {
		x := &s.slots[i]
		if x.used == 0 {
			f(x.key, x.val)
		}
		x.each(f)
	}
}

// seeds are random per process, so that an attacker cannot choose names whose hashes collide.
var seeds = [2]uint64{rand.Uint64(), rand.Uint64()}

// hashOf is a hash function optimised for short keys. It is about three times as fast as maphash.
func hashOf(key string) uint64 {
	h := seeds[0] ^ uint64(len(key))
	for ; len(key) > 16; key = key[16:] {
		h = mulFold(h^load64(key), seeds[1]^load64(key[8:]))
	}
	var a, b uint64 // the last 0 to 16 bytes of the key; the two words can overlap
	switch n := len(key); {
	case n >= 8:
		a, b = load64(key), load64(key[n-8:])
	case n >= 4:
		a, b = load32(key), load32(key[n-4:])
	case n > 0:
		a = uint64(key[0]) | uint64(key[n/2])<<8 | uint64(key[n-1])<<16
	}
	return mulFold(h^a, seeds[1]^b)
}

// load64 and load32 read the first bytes of s as a little-endian number.
func load64(s string) uint64 { return binary.LittleEndian.Uint64([]byte(s[:8])) }
func load32(s string) uint64 { return uint64(binary.LittleEndian.Uint32([]byte(s[:4]))) }

func mulFold(a, b uint64) uint64 {
	hi, lo := bits.Mul64(a, b)
	return hi ^ lo
}

// A counterMap holds a count per key. Keys whose count drops to zero are deleted.
type counterMap struct{ trie[int] }

func (c *counterMap) add(e *cowToken, key string, d int) {
	n, _ := c.get(key)
	if n += d; n > 0 {
		c.put(e, key, n)
	} else {
		c.remove(e, key)
	}
}
