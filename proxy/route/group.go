package route

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/fsm"
)

// A pathGroup holds all contexts with one path, across all nodes and virtual hosts. Its host groups
// are sorted by balancer (in order of creation) and then by their first candidate, so the host
// groups of one balancer are adjacent.
//
// A pathGroup with many host groups has an index instead of a list; see hostIndex, flattened and
// narrowToHost.
type group struct {
	path  string
	parts []part
	index *hostIndex // if nil, hostGroups is the complete list
	owner *edit
	only  [1]part // backing array of hostGroups in the common case that there is only one
}

// A hostGroup holds one balancer's contexts at one path, on virtual hosts with the same aliases.
type part struct {
	balancer *Balancer
	aliases  *aliases
	at       []*rank     // ranks of the nodes in enabled; most selections read nothing else
	on       []candidate // enabled contexts, sorted by key
	base     int64       // node number of enabled[0]
	set      uint64      // XOR of the route hashes of the nodes in enabled
	disabled int         // number of disabled contexts in notEnabled
	off      []candidate // all other contexts, sorted by key
	owner    *edit
}

// A candidate is one context on one virtual host of one node.
type candidate struct {
	node    *Node
	context *Context
	key     int64 // sort key: the node number, then the virtual host's position in the node
	status  status
}

const keyShift = 24 // position of the node number in a candidate's key

// contextStatus determines which requests a context accepts. It extends fsm.Effective with
// lingering.
type status uint8

const (
	enabled   = status(fsm.EffEnabled)
	disabled  = status(fsm.EffDisabled)
	stopped   = status(fsm.EffStopped)
	lingering = stopped + 1
)

func newGroup(e *edit, path string) *group {
	g := &group{path: path, owner: e}
	g.parts = g.only[:0]
	return g
}

// mutable returns g if the update e created it, and otherwise a copy that e can modify.
func (g *group) own(e *edit) *group {
	if g.owner == e {
		return g
	}
	c := newGroup(e, g.path)
	c.parts = append(c.parts, g.parts...)
	if g.index != nil {
		c.index = &hostIndex{exclusive: g.index.exclusive, open: g.index.open}
	}
	return c
}

// withEntry returns the group with x added.
func (g *group) with(e *edit, b *Balancer, x *entry) *group {
	if g.index == nil && len(g.parts) < maxScannedParts {
		return g.insert(e, b, x)
	}
	g = g.own(e)
	if g.index == nil {
		g.buildIndex(e)
	}
	g.index.insert(e, g.path, b, x)
	return g
}

// withoutEntry returns the group with x removed, or nil if x was its last candidate.
func (g *group) without(e *edit, b *Balancer, x *entry) *group {
	if g.index == nil {
		return g.remove(e, b, x)
	}
	g = g.own(e)
	if g.index.remove(e, b, x); g.index.exclusive.size+g.index.open.size == 0 {
		return nil
	}
	return g
}

// insert implements withEntry for a group without an index.
func (g *group) insert(e *edit, b *Balancer, x *entry) *group {
	g = g.own(e)
	i := g.find(b, x.aliases)
	if i < 0 {
		g.parts = append(g.parts, part{balancer: b, aliases: x.aliases, owner: e})
		i = len(g.parts) - 1
	}
	p := &g.parts[i]
	p.own(e)
	if x.status == enabled {
		at, _ := find(p.on, x.key)
		p.on = slices.Insert(p.on, at, x.candidate)
		p.at = slices.Insert(p.at, at, x.node.rank)
		p.base = p.on[0].node.Number
		p.set ^= x.node.routeHash
	} else {
		at, _ := find(p.off, x.key)
		p.off = slices.Insert(p.off, at, x.candidate)
	}
	if x.status == disabled {
		p.disabled++
	}
	g.sort()
	return g
}

// remove implements withoutEntry for a group without an index.
func (g *group) remove(e *edit, b *Balancer, x *entry) *group {
	g = g.own(e)
	i := g.find(b, x.aliases)
	p := &g.parts[i]
	p.own(e)
	if x.status == enabled {
		at, _ := find(p.on, x.key)
		p.on = slices.Delete(p.on, at, at+1)
		p.at = slices.Delete(p.at, at, at+1)
		p.set ^= x.node.routeHash
		if len(p.on) > 0 {
			p.base = p.on[0].node.Number
		}
	} else {
		at, _ := find(p.off, x.key)
		p.off = slices.Delete(p.off, at, at+1)
	}
	if x.status == disabled {
		p.disabled--
	}
	if len(p.on)+len(p.off) == 0 {
		g.parts = slices.Delete(g.parts, i, i+1)
	}
	if len(g.parts) == 0 {
		return nil
	}
	g.sort()
	return g
}

func (g *group) find(b *Balancer, a *aliases) int {
	for i := range g.parts {
		if p := &g.parts[i]; p.balancer == b && p.aliases.equal(a) {
			return i
		}
	}
	return -1
}

func (g *group) sort() {
	if len(g.parts) < 2 {
		return
	}
	slices.SortFunc(g.parts, func(a, b part) int {
		return cmp.Or(cmp.Compare(a.balancer.Number, b.balancer.Number), cmp.Compare(a.first(), b.first()))
	})
}

func (p *part) own(e *edit) {
	if p.owner != e {
		p.at, p.on, p.off, p.owner = roomy(p.at), roomy(p.on), roomy(p.off), e
	}
}

// cloneWithSpare copies list, with capacity for one more element.
func roomy[T any](list []T) []T { return append(make([]T, 0, len(list)+1), list...) }

// firstKey returns the lowest key in the host group.
func (p *part) first() int64 {
	if len(p.on) == 0 || len(p.off) > 0 && p.off[0].key < p.on[0].key {
		return p.off[0].key
	}
	return p.on[0].key
}

// candidateLists returns all candidates of the host group, as two lists.
func (p *part) lists() [2][]candidate { return [2][]candidate{p.on, p.off} }

// enabledIndexOf returns the index of the first candidate of n in p.enabled, or -1.
func (p *part) of(n *Node) int {
	// Fast path: if consecutively registered nodes all have the context, the index follows from the
	// node number.
	if i := n.Number - p.base; i >= 0 && i < int64(len(p.on)) && p.on[i].node == n && (i == 0 || p.on[i-1].node != n) {
		return int(i)
	}
	at, _ := find(p.on, n.Number<<keyShift)
	if at < len(p.on) && p.on[at].node == n {
		return at
	}
	return -1
}

// indexAtCursor returns the index of the first candidate in p.enabled that the cursor has not
// passed in its current round.
func (p *part) from(h hand) int {
	first := h.first()
	if i := first>>keyShift - p.base; i > 0 && i < int64(len(p.on)) && p.on[i-1].key < first && p.on[i].key >= first {
		return int(i) // the same fast path as in enabledIndexOf
	}
	at, _ := find(p.on, first)
	return at
}

// searchKey returns the index of key in list, or its insertion point, and whether it exists.
func find(list []candidate, key int64) (int, bool) {
	at := 0
	for n := len(list); n > 0; {
		half := (n + 1) / 2
		if list[at+half-1].key < key {
			at += half
		}
		n -= half
	}
	return at, at < len(list) && list[at].key == key
}
