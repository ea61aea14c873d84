package route

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/fsm"
)

// group is everything at one context path, on all nodes and vhosts. Its parts are ordered by
// balancer (in order of creation), then by their first candidate. So the parts of one balancer are
// neighbours.
//
// A group with many parts has an index instead of the list of parts: see hostIndex, flat and narrow.
type group struct {
	path  string
	parts []part
	index *hostIndex // nil: parts is the complete list
	owner *edit
	only  [1]part // memory of parts while there is only one, which is nearly always
}

// part is what one balancer has at a path, on vhosts with the same aliases.
type part struct {
	balancer *Balancer
	aliases  *aliases
	at       []*rank     // ranks of the nodes in on: most elections read nothing else
	on       []candidate // enabled contexts, by key
	base     int64       // number of the first node of on
	set      uint64      // exclusive or of the hashes of these nodes
	disabled int         // how many of off are disabled
	off      []candidate // all others, by key
	owner    *edit
}

// candidate is one context on one vhost of one node.
type candidate struct {
	node    *Node
	context *Context
	key     int64 // order of registration: number of the node, then place of the context in it
	status  status
}

const keyShift = 24 // where the node's number begins in a key

// status says what a context takes: the values of fsm.Effective, and lingering.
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

// own returns g if this edit has made it, else a copy.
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

// with returns the group with one candidate more.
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

// without returns the group without a candidate, nil if it was the last one.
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

// insert is with for a group without an index.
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

// remove is without for a group without an index.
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

// roomy copies a list and leaves room for one more.
func roomy[T any](list []T) []T { return append(make([]T, 0, len(list)+1), list...) }

// first is the lowest key of the part.
func (p *part) first() int64 {
	if len(p.on) == 0 || len(p.off) > 0 && p.off[0].key < p.on[0].key {
		return p.off[0].key
	}
	return p.on[0].key
}

// lists are all candidates of the part.
func (p *part) lists() [2][]candidate { return [2][]candidate{p.on, p.off} }

// of returns the place of a node's first candidate in on, -1 if there is none.
func (p *part) of(n *Node) int {
	// Often all nodes that registered one after the other have the context. Then the node's number
	// tells the place.
	if i := n.Number - p.base; i >= 0 && i < int64(len(p.on)) && p.on[i].node == n && (i == 0 || p.on[i-1].node != n) {
		return int(i)
	}
	at, _ := find(p.on, n.Number<<keyShift)
	if at < len(p.on) && p.on[at].node == n {
		return at
	}
	return -1
}

// from returns the place of the first candidate in on that a round has not passed.
func (p *part) from(h hand) int {
	first := h.first()
	if i := first>>keyShift - p.base; i > 0 && i < int64(len(p.on)) && p.on[i-1].key < first && p.on[i].key >= first {
		return int(i) // as in of
	}
	at, _ := find(p.on, first)
	return at
}

// find returns the place of a key in a list, or where to insert it.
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
