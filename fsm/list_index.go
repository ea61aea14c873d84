package fsm

import (
	"cmp"
	"slices"
	"strings"
)

// A listIndex is an immutable map from keys to lists. It is several times cheaper to build than a
// tree, which matters because each change of the settings indexes all sites.
type listIndex[T any] struct {
	keys   []string // sorted, with one item for each value
	values []T
}

// newListIndex lists each item under each of its keys. The lists keep the order of the items.
func newListIndex[T any](items []T, keysOf func(T) []string) listIndex[T] {
	type entry struct {
		key  string
		item int
	}
	entries := make([]entry, 0, len(items))
	for i, item := range items {
		for _, key := range keysOf(item) {
			entries = append(entries, entry{key, i})
		}
	}
	slices.SortFunc(entries, func(a, b entry) int { return cmp.Or(strings.Compare(a.key, b.key), cmp.Compare(a.item, b.item)) })
	x := listIndex[T]{make([]string, len(entries)), make([]T, len(entries))}
	for i, e := range entries {
		x.keys[i] = e.key
		x.values[i] = items[e.item]
	}
	return x
}

// get returns the list of a key, or nil. The caller must not modify it.
func (x *listIndex[T]) get(key string) []T {
	first, found := slices.BinarySearch(x.keys, key)
	if !found {
		return nil
	}
	end, _ := slices.BinarySearch(x.keys, key+"\x00") // the least string after key
	return x.values[first:end:end]
}
