package mcmp

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/localstate"
)

// A registration is what this replica knows about a route beyond the state.
// docs/decisions/0024-without-a-leader.md has its states and transitions.
type registration struct {
	localUntil time.Time // when its local record ends if there is a quorum; zero if it has none
	isKept     bool      // the local record is that of a worker that the cluster has expired

	isRequested bool // every STATUS fails until a CONFIG arrives
	requests    int  // the number of STATUS messages that have failed since the last CONFIG
	isDeferred  bool // a request starts with the next STATUS on a kept connection; see deferRequest

	search majoritySearch

	doubt int64 // leader time of the last change whose sender was not identified, or 0

	beliefs map[string]belief // the latest one from each IP address

	confirmation confirmation // the one that this replica has requested, or zero
	skippedInfo  bool         // its first CONFIG did not follow an INFO, and no later one has
}

func (x *registration) state() registrationState {
	switch {
	case x.isRequested:
		return stateRequested
	case x.isLocal():
		return stateLocal
	}
	return stateStored
}

// isLocal reports whether the route has a local record, which it can also have in stateRequested.
func (x *registration) isLocal() bool { return !x.localUntil.IsZero() }

// registrations holds the registration of each route.
type registrations struct {
	mu      sync.Mutex // also held while Config.Override or Config.Agreed is called
	byRoute map[fsm.JVMRoute]*registration

	mustSave chan struct{} // signals a new unconfirmed belief or deferred request
}

func newRegistrations() *registrations {
	return &registrations{byRoute: map[fsm.JVMRoute]*registration{}, mustSave: make(chan struct{}, 1)}
}

// get returns a copy of a registration, without its beliefs.
func (w *registrations) get(r fsm.JVMRoute) (x registration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if known := w.byRoute[r]; known != nil {
		x = *known
		x.beliefs = nil
	}
	return x
}

// update calls change with the lock held.
func (w *registrations) update(r fsm.JVMRoute, change func(*registration)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.byRoute[r] == nil {
		w.byRoute[r] = &registration{beliefs: map[string]belief{}}
	}
	change(w.byRoute[r])
}

// routesThat returns the sorted routes whose registrations satisfy the predicate.
func (w *registrations) routesThat(is func(*registration) bool) (routes []fsm.JVMRoute) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for r, x := range w.byRoute {
		if is(x) {
			routes = append(routes, r)
		}
	}
	slices.Sort(routes)
	return routes
}

func (w *registrations) setRequested(r fsm.JVMRoute, isRequested bool) {
	w.update(r, func(x *registration) { x.isRequested, x.requests = isRequested, 0 })
}

// deferRequest requests a registration once a STATUS arrives that is not the first message on its
// connection. The mod_cluster client keeps its connection, so it soon sends such a STATUS.
// A script with a connection for each message never does, and so never gets an error.
func (w *registrations) deferRequest(r fsm.JVMRoute) {
	w.update(r, func(x *registration) { x.isDeferred = true })
	w.signalSave()
}

// endRequests is called when a worker registers.
func (w *registrations) endRequests(r fsm.JVMRoute) {
	w.update(r, func(x *registration) {
		x.isRequested = false
		x.requests = 0
		x.isDeferred = false
	})
}

// maxRequests is how often a replica asks a worker to register again. Once is not enough, because the client
// silently repeats a message whose reply is lost. A load balancer can pass every CONFIG to another replica.
const maxRequests = 4

// countRequest records that a STATUS from the given source has failed.
func (w *registrations) countRequest(r fsm.JVMRoute, source string) {
	w.update(r, func(x *registration) {
		x.requests++
		if x.requests == maxRequests {
			x.isRequested, x.requests = false, 0
			delete(x.beliefs, source)
		}
	})
}

func (w *registrations) lastBelief(r fsm.JVMRoute, source string) belief {
	w.mu.Lock()
	defer w.mu.Unlock()
	if x := w.byRoute[r]; x != nil {
		return x.beliefs[source]
	}
	return belief{}
}

func (w *registrations) setBelief(r fsm.JVMRoute, source string, b belief) {
	w.update(r, func(x *registration) { x.beliefs[source] = b })
	if b.unconfirmed {
		w.signalSave()
	}
}

func (w *registrations) signalSave() {
	select {
	case w.mustSave <- struct{}{}:
	default:
	}
}

// maxMemory is how long a replica remembers a doubt, and an instance that no longer holds its route.
const maxMemory = time.Hour

// prune forgets what no longer concerns a registered worker. The time is that of the leader.
func (w *registrations) prune(holderOf func(fsm.JVMRoute) *fsm.Node, now int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for r, x := range w.byRoute {
		holder := holderOf(r)
		if holder == nil && !x.isLocal() {
			delete(w.byRoute, r)
		}
		if now-x.doubt > maxMemory.Milliseconds() {
			x.doubt = 0
		}
		maps.DeleteFunc(x.beliefs, func(_ string, b belief) bool {
			awaitsQuorum := b.unconfirmed && localstate.SameInstance(b.node, holder)
			return time.Since(b.heard) > maxMemory && !awaitsQuorum
		})
	}
}

// Doubts returns the workers for which this replica has recently accepted a change from a sender that it
// could not identify, with the leader time of that change. The other replicas need them for Config.PeerDoubt.
func (s *Server) Doubts() map[fsm.JVMRoute]int64 {
	doubts := map[fsm.JVMRoute]int64{}
	for _, r := range s.registrations.routesThat(func(x *registration) bool { return x.doubt != 0 }) {
		doubts[r] = s.registrations.get(r).doubt
	}
	return doubts
}

func (s *Server) raiseDoubt(r fsm.JVMRoute) {
	now := s.cfg.State().Time()
	s.registrations.update(r, func(x *registration) { x.doubt = max(now, x.doubt+1) })
}
