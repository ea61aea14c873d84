// Package cow provides the copy-on-write maps in which the state keeps its records.
package cow

import (
	"encoding/binary"
	"encoding/hex"
	"iter"
	"strconv"

	iradix "github.com/hashicorp/go-immutable-radix"
)

// A Tree is an ordered copy-on-write map. After Freeze, copying the struct gives a snapshot that
// later writes do not affect.
//
// The underlying tree is not generic on purpose. Every package that uses a State would otherwise
// compile all of its methods again for each type of value, which took most of the build time.
type Tree[T any] struct {
	root *iradix.Tree
	txn  *iradix.Txn // writes since the last freeze; nil in any state visible to readers
	Size int
}

// NewTree returns an empty Tree.
func NewTree[T any]() Tree[T] { return Tree[T]{root: iradix.New()} }

func (t *Tree[T]) rootNode() *iradix.Node {
	if t.txn != nil {
		return t.txn.Root()
	}
	return t.root.Root()
}

// Get returns the value of a key, if there is one.
func (t *Tree[T]) Get(key string) (v T, ok bool) {
	stored, ok := t.rootNode().Get([]byte(key))
	if !ok {
		return v, false
	}
	return stored.(T), true
}

// Put sets the value of a key.
func (t *Tree[T]) Put(key string, v T) {
	if t.txn == nil {
		t.txn = t.root.Txn()
	}
	if _, had := t.txn.Insert([]byte(key), v); !had {
		t.Size++
	}
}

// Del deletes a key.
func (t *Tree[T]) Del(key string) {
	if t.txn == nil {
		t.txn = t.root.Txn()
	}
	if _, had := t.txn.Delete([]byte(key)); had {
		t.Size--
	}
}

// Freeze commits the pending writes. Later writes copy the nodes that they change.
func (t *Tree[T]) Freeze() {
	if t.txn != nil {
		t.root, t.txn = t.txn.CommitOnly(), nil
	}
}

// All yields the values in key order. The tree must not be modified during the iteration.
func (t *Tree[T]) All() iter.Seq[T] { return t.WithPrefix("") }

// WithPrefix is like All, for the keys that start with prefix.
func (t *Tree[T]) WithPrefix(prefix string) iter.Seq[T] {
	return func(yield func(T) bool) {
		it := t.rootNode().Iterator()
		it.SeekPrefix([]byte(prefix))
		for _, v, ok := it.Next(); ok && yield(v.(T)); _, v, ok = it.Next() {
		}
	}
}

// FirstWithPrefix returns the first value whose key starts with prefix, if there is one.
func (t *Tree[T]) FirstWithPrefix(prefix string) (v T, ok bool) {
	for v := range t.WithPrefix(prefix) {
		return v, true
	}
	return v, false
}

// A TimeIndex orders names by time, so that expire visits only the records that are due.
type TimeIndex struct{ Tree[string] }

// TimeKey returns a key that sorts by time: ms as 16 hex digits, followed by name.
func TimeKey(ms int64, name string) string {
	return hexKey(binary.BigEndian.AppendUint64(nil, uint64(ms))) + name
}

// hexKey encodes b in hex, which limits inner tree nodes to 16 children. A write copies every inner
// node on its path, and with raw bytes each could have up to 256 children.
func hexKey(b []byte) string { return hex.EncodeToString(b) }

// Move changes the time under which name is indexed. If the from argument is 0, the name is added;
// if the to argument is 0, the name is removed.
func (t *TimeIndex) Move(name string, from, to int64) {
	if from == to {
		return
	}
	if from != 0 {
		t.Del(TimeKey(from, name))
	}
	if to != 0 {
		t.Put(TimeKey(to, name), name)
	}
}

// First returns the name with the earliest time and that time, or "" and 0 if the index is empty.
func (t *TimeIndex) First() (string, int64) {
	key, name, ok := t.rootNode().Minimum()
	if !ok {
		return "", 0
	}
	ms, _ := strconv.ParseUint(string(key[:16]), 16, 64) // cannot fail, because TimeKey starts every key with 16 hex digits
	return name.(string), int64(ms)
}
