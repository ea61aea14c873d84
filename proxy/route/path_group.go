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
type pathGroup struct {
	path       string
	hostGroups []hostGroup
	index      *hostIndex // if nil, hostGroups is the complete list
	owner      *cowToken
	inline     [1]hostGroup // backing array of hostGroups in the common case that there is only one
}

// A hostGroup holds one balancer's contexts at one path, on virtual hosts with the same aliases.
type hostGroup struct {
	balancer      *Balancer
	aliases       *aliasSet
	ranks         []*rank     // the rank of each node in the enabled list; most selections read nothing else
	enabled       []candidate // enabled contexts, sorted by key
	base          int64       // node number of enabled[0]
	setHash       uint64      // sum of the route hashes of the nodes in the enabled list; selects the round-robin cursor
	id            uint64      // see hostGroupID
	disabledCount int         // number of disabled contexts in notEnabled
	cookieCount   int         // number of candidates whose worker has an affinity cookie
	names         []nameUse   // see countNames
	notEnabled    []candidate // all other contexts, sorted by key
	owner         *cowToken
}

// A candidate is one context on one virtual host of one node.
type candidate struct {
	node    *Node
	context *Context
	key     int64 // sort key: the node number, then the virtual host's position in the node
	status  contextStatus

	hasCookie bool // the worker is static and has an affinity cookie
}

const keyShift = 24 // number of bits by which the node number is shifted left in candidate.key

// contextStatus determines which requests a context accepts. It extends fsm.Effective with
// lingering.
type contextStatus uint8

const (
	enabled   = contextStatus(fsm.EffEnabled)
	disabled  = contextStatus(fsm.EffDisabled)
	stopped   = contextStatus(fsm.EffStopped)
	lingering = stopped + 1
)

func newGroup(e *cowToken, path string) *pathGroup {
	g := &pathGroup{path: path, owner: e}
	g.hostGroups = g.inline[:0]
	return g
}

// mutable returns a group that the update identified by e can modify: g itself if that update
// created it, and otherwise a copy.
func (g *pathGroup) mutable(e *cowToken) *pathGroup {
	if g.owner == e {
		return g
	}
	c := newGroup(e, g.path)
	c.hostGroups = append(c.hostGroups, g.hostGroups...)
	if g.index != nil {
		c.index = &hostIndex{exclusive: g.index.exclusive, open: g.index.open}
	}
	return c
}

// withEntry returns the group with x added.
func (g *pathGroup) withEntry(e *cowToken, b *Balancer, x *entry) *pathGroup {
	if g.index == nil && len(g.hostGroups) < maxScannedGroups {
		return g.insert(e, b, x)
	}
	g = g.mutable(e)
	if g.index == nil {
		g.buildIndex(e)
	}
	g.index.insert(e, g.path, b, x)
	return g
}

// withoutEntry returns the group with x removed, or nil if x was its last candidate.
func (g *pathGroup) withoutEntry(e *cowToken, b *Balancer, x *entry) *pathGroup {
	if g.index == nil {
		return g.remove(e, b, x)
	}
	g = g.mutable(e)
	if g.index.remove(e, b, x); g.index.exclusive.size+g.index.open.size == 0 {
		return nil
	}
	return g
}

// insert implements withEntry for a group without an index.
func (g *pathGroup) insert(e *cowToken, b *Balancer, x *entry) *pathGroup {
	g = g.mutable(e)
	i := g.hostGroupIndex(b, x.aliases)
	if i < 0 {
		g.hostGroups = append(g.hostGroups, hostGroup{balancer: b, aliases: x.aliases, id: hostGroupID(g.path, b, x.aliases), owner: e})
		i = len(g.hostGroups) - 1
	}
	p := &g.hostGroups[i]
	p.makeMutable(e)
	if x.status == enabled {
		at, _ := searchKey(p.enabled, x.key)
		p.enabled = slices.Insert(p.enabled, at, x.candidate)
		p.ranks = slices.Insert(p.ranks, at, x.node.rank)
		p.base = p.enabled[0].node.Number
		p.setHash += x.node.routeHash
	} else {
		at, _ := searchKey(p.notEnabled, x.key)
		p.notEnabled = slices.Insert(p.notEnabled, at, x.candidate)
	}
	if x.status == disabled {
		p.disabledCount++
	}
	if x.hasCookie {
		p.cookieCount++
	}
	p.countNames(x.names, +1)
	g.sort()
	return g
}

// remove implements withoutEntry for a group without an index.
func (g *pathGroup) remove(e *cowToken, b *Balancer, x *entry) *pathGroup {
	g = g.mutable(e)
	i := g.hostGroupIndex(b, x.aliases)
	p := &g.hostGroups[i]
	p.makeMutable(e)
	if x.status == enabled {
		at, _ := searchKey(p.enabled, x.key)
		p.enabled = slices.Delete(p.enabled, at, at+1)
		p.ranks = slices.Delete(p.ranks, at, at+1)
		p.setHash -= x.node.routeHash
		if len(p.enabled) > 0 {
			p.base = p.enabled[0].node.Number
		}
	} else {
		at, _ := searchKey(p.notEnabled, x.key)
		p.notEnabled = slices.Delete(p.notEnabled, at, at+1)
	}
	if x.status == disabled {
		p.disabledCount--
	}
	if x.hasCookie {
		p.cookieCount--
	}
	p.countNames(x.names, -1)
	if len(p.enabled)+len(p.notEnabled) == 0 {
		g.hostGroups = slices.Delete(g.hostGroups, i, i+1)
	}
	if len(g.hostGroups) == 0 {
		return nil
	}
	g.sort()
	return g
}

func (g *pathGroup) hostGroupIndex(b *Balancer, a *aliasSet) int {
	for i := range g.hostGroups {
		if p := &g.hostGroups[i]; p.balancer == b && p.aliases.equal(a) {
			return i
		}
	}
	return -1
}

func (g *pathGroup) sort() {
	if len(g.hostGroups) < 2 {
		return
	}
	slices.SortFunc(g.hostGroups, func(a, b hostGroup) int {
		return cmp.Or(cmp.Compare(a.balancer.Number, b.balancer.Number), cmp.Compare(a.firstKey(), b.firstKey()))
	})
}

func (p *hostGroup) makeMutable(e *cowToken) {
	if p.owner != e {
		p.ranks = cloneWithSpare(p.ranks)
		p.enabled = cloneWithSpare(p.enabled)
		p.notEnabled = cloneWithSpare(p.notEnabled)
		p.names = slices.Clone(p.names)
		p.owner = e
	}
}

// cloneWithSpare copies list, with capacity for one more element.
func cloneWithSpare[T any](list []T) []T { return append(make([]T, 0, len(list)+1), list...) }

// firstKey returns the lowest key in the host group.
func (p *hostGroup) firstKey() int64 {
	if len(p.enabled) == 0 || (len(p.notEnabled) > 0 && p.notEnabled[0].key < p.enabled[0].key) {
		return p.notEnabled[0].key
	}
	return p.enabled[0].key
}

// anyContext returns a context of the host group. All of them belong to the same application.
func (p *hostGroup) anyContext() *Context {
	if len(p.enabled) > 0 {
		return p.enabled[0].context
	}
	return p.notEnabled[0].context
}

// candidateLists returns all candidates of the host group, as two lists.
func (p *hostGroup) candidateLists() [2][]candidate { return [2][]candidate{p.enabled, p.notEnabled} }

// enabledIndexOf returns the index of the first candidate of n in p.enabled, or -1.
func (p *hostGroup) enabledIndexOf(n *Node) int {
	// Fast path: if consecutively registered nodes all have the context, the index follows from the
	// node number.
	i := n.Number - p.base
	if i >= 0 && i < int64(len(p.enabled)) && p.enabled[i].node == n {
		isFirst := i == 0 || p.enabled[i-1].node != n
		if isFirst {
			return int(i)
		}
	}
	at, _ := searchKey(p.enabled, n.Number<<keyShift)
	if at < len(p.enabled) && p.enabled[at].node == n {
		return at
	}
	return -1
}

// indexAtCursor returns the index of the first candidate in p.enabled that the round-robin cursor h
// has not yet visited in its current round.
func (p *hostGroup) indexAtCursor(h cursor) int {
	first := h.firstKey()
	i := first>>keyShift - p.base // the same fast path as in enabledIndexOf
	if i > 0 && i < int64(len(p.enabled)) {
		if p.enabled[i-1].key < first && p.enabled[i].key >= first {
			return int(i)
		}
	}
	at, _ := searchKey(p.enabled, first)
	return at
}

// searchKey returns the index of key in list, or its insertion point, and whether it exists.
func searchKey(list []candidate, key int64) (int, bool) {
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
