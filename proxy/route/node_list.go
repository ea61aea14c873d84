package route

import (
	"cmp"
	"slices"
	"sync/atomic"
)

// A nodeList holds the Nodes of Table.nodes in order of registration, and is built on first use. A
// replica visits all nodes several times per second, and a list is much faster to walk than a trie.
// While workers come and go, each list is derived from the last one that was built.
type nodeList struct {
	built atomic.Pointer[[]*Node]

	base    []*Node     // an earlier list
	changes *nodeChange // nil if the trie must be read
}

// A nodeChange is an element of a linked list of the changes since nodeList.base, the newest first.
type nodeChange struct {
	deleted, added *Node // either can be nil
	previous       *nodeChange
	count          int // the length of the list
}

// with returns the list that follows l after one change.
func (l *nodeList) with(deleted, added *Node) *nodeList {
	if built := l.built.Load(); built != nil {
		return &nodeList{base: *built, changes: &nodeChange{deleted, added, nil, 1}}
	}
	if l.changes == nil || l.changes.count > len(l.base) {
		return new(nodeList)
	}
	return &nodeList{base: l.base, changes: &nodeChange{deleted, added, l.changes, l.changes.count + 1}}
}

// orderedNodes returns all nodes, including removed ones. The caller must not modify the list.
func (t *Table) orderedNodes() []*Node {
	l := t.ordered
	if built := l.built.Load(); built != nil {
		return *built
	}
	var added []*Node
	deleted := map[*Node]bool{}
	if l.changes == nil {
		t.nodes.each(func(_ string, w *worker) { added = append(added, w.node) })
	}
	for c := l.changes; c != nil; c = c.previous {
		if c.deleted != nil {
			deleted[c.deleted] = true
		}
		if c.added != nil {
			added = append(added, c.added)
		}
	}
	byNumber := func(a, b *Node) int { return cmp.Compare(a.Number, b.Number) }
	slices.SortFunc(added, byNumber)
	nodes := slices.DeleteFunc(slices.Concat(l.base, added), func(n *Node) bool { return deleted[n] })
	if len(l.base) > 0 && len(added) > 0 && added[0].Number < l.base[len(l.base)-1].Number {
		slices.SortFunc(nodes, byNumber)
	}
	l.built.Store(&nodes)
	return nodes
}
