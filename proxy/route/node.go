package route

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/quorate/quorate/fsm"
)

// Node is what a replica knows of one registration of a worker. All versions of a table have the
// same Node, from CONFIG until the worker is forgotten. A worker that registers again gets a new
// Node.
type Node struct {
	Number int64 // order of registration
	Route  string

	rank      *rank // the only thing that most elections read
	routeHash uint64
	record    atomic.Pointer[fsm.Node]
	balancer  atomic.Pointer[Balancer]
	inFlight  atomic.Int64
	streams   atomic.Int64 // included in inFlight; see AddStreams
	elected   atomic.Uint64
	denied    atomic.Int64 // how many answers in a row were refusals, see Denies
	tally     *tally       // contexts; shared with earlier registrations of the route

	mu      sync.Mutex // guards what follows, and writing rank
	load    int        // as committed, or as the worker told this replica while there was no leader; -1 while new
	enabled int        // number of enabled contexts
	carried bool       // this version speaks the worker's protocol
	removed bool
	suspect bool
	doubt   string // why it is suspect, for people
	barred  bool   // not even if there is no other worker
	slow    bool
}

func (n *Node) class() class { return n.rank.class() }

func newNode(n *fsm.Node, s *shared, t *tally) *Node {
	node := &Node{
		Number:    n.Number,
		Route:     string(n.Route),
		rank:      s.rank(),
		routeHash: xxhash.Sum64String(string(n.Route)),
		tally:     t,
		load:      -1,
	}
	t.register(node)
	return node
}

// Record returns the node as the state has it now: address, type, times.
func (n *Node) Record() *fsm.Node { return n.record.Load() }

// SessionCookie is the name of the cookie with the sessions of its applications.
func (n *Node) SessionCookie() string { return n.balancer.Load().Policy().Cookie }

// Suspect says that this replica cannot reach the worker.
func (n *Node) Suspect() bool { return n.class()&suspect != 0 }

// Doubt makes the worker suspect, and returns true if that is new. why is a short sentence for people. A
// worker that is barred gets no requests, even if there is no other.
func (n *Node) Doubt(why string, barred bool) (changed bool) { return n.setSuspect(true, why, barred) }

// Trust ends Doubt, and returns true if that is new.
func (n *Node) Trust() (changed bool) { return n.setSuspect(false, "", false) }

func (n *Node) setSuspect(on bool, why string, barred bool) (changed bool) {
	n.change(func() {
		changed = n.suspect != on
		n.suspect, n.doubt, n.barred = on, why, barred
	})
	return changed
}

// SetSlow notes whether the worker answers checks late, and returns true if that is new. Until it
// answers in time again, it is treated like a standby worker.
func (n *Node) SetSlow(on bool) (changed bool) {
	n.change(func() {
		changed = n.slow != on
		n.slow = on
	})
	return changed
}

// Slow says that the worker accepts connections, but answers checks late.
func (n *Node) Slow() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.slow
}

// Load is -1 (out of service, or not known yet), 0 (standby), or 1 (busy) to 100 (idle).
func (n *Node) Load() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.load
}

// Elected counts the requests sent to the node by this replica.
func (n *Node) Elected() uint64 { return n.elected.Load() }

// InFlight counts the node's requests in flight on this replica.
func (n *Node) InFlight() int64 { return n.inFlight.Load() }

// Usable says whether this replica sends new sessions to the worker.
func (n *Node) Usable() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.usable()
}

func (n *Node) usable() bool { return n.class() <= standby && n.enabled > 0 }

// change runs f, which may write what mu guards, and then updates the rank.
func (n *Node) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
	n.settle()
}

// leave is for change: it ends the registration.
func (n *Node) leave() { n.removed, n.enabled = true, 0 }

func (n *Node) settle() {
	c := up
	switch {
	case n.removed:
		c = gone
	case !n.carried || n.load < 0 || n.barred:
		c = out
	case n.load == 0 || n.slow: // a slow one keeps its sessions; new users go elsewhere if they can
		c = standby
	}
	if n.suspect {
		c |= suspect
	}
	n.rank.set(c, n.load, n.routeHash)
}

// Context counts the requests in flight for one context of a worker.
type Context struct {
	Path     fsm.Path
	inFlight atomic.Int64
	ended    atomic.Int64 // see Ended
}

// InFlight counts the requests in flight for the context on this replica.
func (c *Context) InFlight() int64 { return c.inFlight.Load() }

// Ended notes when a request ended, by a clock of the caller that starts above 0. Call it before
// Decision.End: whoever sees no request in flight can then read the time of the last one.
func (c *Context) Ended(at time.Duration) { c.ended.Store(int64(at)) }

// tally has the contexts of a route that are registered or have requests in flight. A worker that
// registers again still sees the requests of its earlier registration.
type tally struct {
	mu       sync.Mutex
	contexts map[place]*Context
	nodes    []*Node // registrations that may have requests in flight, the last one too
}

// place names a context of a worker. A lingering one has a vhost below 0.
type place struct {
	vhost int
	path  fsm.Path
}

func newTally() *tally { return &tally{contexts: make(map[place]*Context)} }

func (t *tally) context(p place) *Context {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.contexts[p]
	if c == nil {
		c = &Context{Path: p.path}
		t.contexts[p] = c
	}
	return c
}

// register notes a new registration, and forgets earlier ones that have ended.
func (t *tally) register(n *Node) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.nodes = append(slices.DeleteFunc(t.nodes, (*Node).idle), n)
}

func (n *Node) idle() bool { return n.inFlight.Load() == 0 }

// forget deletes a context that is gone, unless it has requests in flight.
func (t *tally) forget(p place) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c := t.contexts[p]; c != nil && c.InFlight() == 0 {
		delete(t.contexts, p)
	}
}

// use returns the number of requests in flight at a path, or at all of them for "". It also
// returns when the last request ended, 0 if none did.
func (t *tally) use(path fsm.Path) (inFlight int64, ended time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for p, c := range t.contexts {
		if path == "" || p.path == path {
			inFlight += c.InFlight()
			ended = max(ended, time.Duration(c.ended.Load()))
		}
	}
	return inFlight, ended
}

// idle says that no registration has a request in flight.
func (t *tally) idle() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return !slices.ContainsFunc(t.nodes, func(n *Node) bool { return !n.idle() })
}

// busy returns the numbers of requests in flight in the places that have some. Many workers have thousands of places
// and no request, and all are asked several times a second, so it looks at the nodes first.
func (t *tally) busy() map[place]int64 {
	if t.idle() {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	var all map[place]int64
	for p, c := range t.contexts {
		if k := c.InFlight(); k > 0 {
			if all == nil {
				all = map[place]int64{}
			}
			all[p] = k
		}
	}
	return all
}

// inFlight is busy by path.
func (t *tally) inFlight() map[fsm.Path]int64 {
	busy := t.busy()
	if busy == nil {
		return nil
	}
	all := make(map[fsm.Path]int64, len(busy))
	for p, k := range busy {
		all[p.path] += k
	}
	return all
}

// inFlightAt returns the number of requests in flight in one place.
func (t *tally) inFlightAt(p place) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c := t.contexts[p]; c != nil {
		return c.InFlight()
	}
	return 0
}
