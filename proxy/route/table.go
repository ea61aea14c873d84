package route

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
)

// Options are what a table needs in addition to the state.
type Options struct {
	// Carries says whether this version speaks a worker's protocol, the field Type of CONFIG.
	// Workers of other types are known but get no requests. nil: all protocols.
	Carries func(typ string) bool
}

// Table is the state, arranged so that a decision needs one look-up for each segment of the path.
// It never changes, so any number of goroutines can use it.
type Table struct {
	state    *fsm.State
	settings *fsm.Settings
	options  Options

	paths   trie[*group]     // by context path
	depths  []int32          // how many paths have so many slashes, less one, up to the deepest
	nodes   trie[*worker]    // by route; removed ones stay until they are forgotten
	aliases trie[*aliasSets] // by host name
	domains int              // how often a name for all hosts of a domain occurs in the alias sets
	only    int              // how many vhosts serve no other hosts than those that they name
	cookies counts           // how many workers have an affinity cookie: see countCookie
	sets    counts           // how many vhosts have a set of names
	recent  *aliases         // the list that was made last

	balancers     []*Balancer // in order of creation
	rules         []rule
	ruleHosts     ruleHosts
	replacesPaths bool // a rule has replace_prefix
	useAlias      useAlias
	shared        *shared

	maintenance maintenance
}

// useAlias is shared.use_alias.
type useAlias uint8

const (
	auto useAlias = iota
	always
	never
)

// worker is what the table has of one node.
type worker struct {
	node     *Node
	balancer *Balancer // nil if the node is removed
	entries  []entry   // by key and path
	vhosts   []*aliases
	enabled  int    // how many entries are enabled
	cookie   string // name of the affinity cookie; "": none
}

// entry is a candidate, and where it belongs.
type entry struct {
	candidate
	aliases *aliases
	place   place
}

// State returns the state from which the table was made last, without the nodes of WithNode.
func (t *Table) State() *fsm.State { return t.state }

// Node returns the node of a route, nil if it is unknown or removed.
func (t *Table) Node(route string) *Node {
	if w, ok := t.nodes.get(route); ok && w.node.class()&gone == 0 {
		return w.node
	}
	return nil
}

// Nodes returns all nodes that are not removed, in order of registration.
func (t *Table) Nodes() []*Node {
	return t.sorted(make([]*Node, 0, t.nodes.size), func(*Node) bool { return true })
}

// NodesThat returns those of Nodes that a question is true for. That is faster if they are few.
func (t *Table) NodesThat(is func(*Node) bool) []*Node { return t.sorted(nil, is) }

func (t *Table) sorted(list []*Node, is func(*Node) bool) []*Node {
	t.nodes.each(func(_ string, w *worker) {
		if w.node.class()&gone == 0 && is(w.node) {
			list = append(list, w.node)
		}
	})
	slices.SortFunc(list, func(a, b *Node) int { return cmp.Compare(a.Number, b.Number) })
	return list
}

// InFlight counts this replica's requests in flight for a context of a worker, on all its vhosts,
// and from its earlier registrations, too.
func (t *Table) InFlight(r fsm.JVMRoute, p fsm.Path) int64 {
	w, ok := t.nodes.get(string(r))
	if !ok {
		return 0
	}
	return w.node.tally.inFlight()[p]
}

// Use is InFlight, and also returns when the last request ended (Context.Ended), 0 if none did. An
// empty path stands for all contexts.
func (t *Table) Use(r fsm.JVMRoute, p fsm.Path) (inFlight int64, ended time.Duration) {
	w, ok := t.nodes.get(string(r))
	if !ok {
		return 0, 0
	}
	return w.node.tally.use(p)
}

// InFlight is the number of requests in flight for one context of a worker.
type InFlight struct {
	Route    fsm.JVMRoute
	Path     fsm.Path
	Requests int
}

// InFlightAll lists the contexts that have requests in flight on this replica.
func (t *Table) InFlightAll() []InFlight {
	var list []InFlight
	for _, n := range t.NodesThat(func(n *Node) bool { return !n.tally.idle() }) {
		left := n.tally.inFlight() // not n.InFlight: the worker may have registered again
		if left == nil {
			continue
		}
		for _, v := range n.Record().VHosts {
			for _, c := range v.Contexts {
				if k := left[c.Path]; k > 0 {
					delete(left, c.Path)
					list = append(list, InFlight{fsm.JVMRoute(n.Route), c.Path, int(k)})
				}
			}
		}
	}
	return list
}

// InFlightAt is InFlight for one vhost.
func (t *Table) InFlightAt(r fsm.JVMRoute, vhost int, p fsm.Path) int64 {
	w, ok := t.nodes.get(string(r))
	if !ok {
		return 0
	}
	return w.node.tally.inFlightAt(place{vhost, p})
}

// InFlightOf returns InFlightAt for all contexts of one worker; nil: no request is in flight. It counts once, and so
// costs little for many contexts.
func (t *Table) InFlightOf(r fsm.JVMRoute) func(vhost int, p fsm.Path) int64 {
	w, ok := t.nodes.get(string(r))
	if !ok {
		return nil
	}
	busy := w.node.tally.busy()
	if busy == nil {
		return nil
	}
	return func(vhost int, p fsm.Path) int64 { return busy[place{vhost, p}] }
}

// SetSuspect notes whether this replica can reach a node. It returns true if that is new.
func (t *Table) SetSuspect(n *Node, on bool) (changed bool) { return n.setSuspect(on, "", false) }

// search says which contexts count for a request.
type search struct {
	alias    string // by which workers know the host
	byHost   bool   // only those of vhosts with this alias
	own      bool   // the same for vhosts that serve no other hosts than those that they name
	balancer string // only those of this balancer; "": all
}

// find returns the group of the longest context that matches, nil if there is none, and notes in s
// which of its parts count. It applies use_alias and the balancer of a rule, "" for all.
func (t *Table) find(s *search, host, path, balancer string) *group {
	s.balancer = balancer
	var g *group
	if t.only == 0 {
		g = t.longest(path, s)
		if t.useAlias == never || t.useAlias == auto && t.sets.size <= 1 || g != nil && g.index == nil && g.named(host) {
			return g // aliases make no difference here
		}
	}
	name, known := t.alias(host)
	s.alias, s.own, s.byHost = name, t.only > 0, t.useAlias == always || t.useAlias == auto && known
	if s.own || s.byHost {
		g = t.longest(path, s)
	}
	return g
}

// named says whether all vhosts of g have the alias.
func (g *group) named(host string) bool {
	for i := range g.parts {
		if !g.parts[i].aliases.has(host) {
			return false
		}
	}
	return true
}

func (s *search) admits(p *part) bool {
	return (!s.byHost && !(s.own && p.aliases.only) || p.aliases.has(s.alias)) && (s.balancer == "" || p.balancer.Name == s.balancer)
}

func (s *search) all() bool { return !s.byHost && !s.own && s.balancer == "" }

func (s *search) any(g *group) bool {
	for i := range g.parts {
		if s.admits(&g.parts[i]) {
			return true
		}
	}
	return false
}

// longest returns the group of the longest context that matches a path, whatever its status; nil
// if there is none. So a request never falls back from a stopped /shop to the root context.
func (t *Table) longest(path string, s *search) *group {
	// A context ends before a slash or at the end of the path. The search begins at the deepest
	// place and goes back, so the first context that it finds is the longest.
	end := 0
	if len(t.depths) > 0 && len(path) > 1 {
		end = t.deepestEnd(path)
	}
	for end > 0 {
		if g, ok := t.paths.get(path[:end]); ok && (s.all() || t.serves(g, s)) {
			return g
		}
		end = strings.LastIndexByte(path[:end], '/')
	}
	if g, ok := t.paths.get("/"); ok && (s.all() || t.serves(g, s)) {
		return g
	}
	return nil
}

// deepestEnd returns where the deepest context that could match a path would end. Path and context
// are longer than "/".
func (t *Table) deepestEnd(path string) int {
	slashes := 0
	for end := 1; end <= fsm.MaxContext; end++ {
		if end == len(path) {
			return end
		}
		if path[end] == '/' {
			if slashes++; slashes == len(t.depths) {
				return end
			}
		}
	}
	return strings.LastIndexByte(path[:fsm.MaxContext+1], '/')
}
