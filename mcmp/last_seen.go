package mcmp

import (
	"maps"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
)

// Heard says when a replica last got a STATUS or CONFIG of a worker. The replicas tell it each other; it is
// never in the log.
type Heard struct {
	Ago    time.Duration
	Period time.Duration // between two STATUS of the worker, estimated; 10 s until a second one has come
}

// Silent says that the worker has sent nothing for 1.5 of its periods. Then another worker may take
// over its route or its address.
func (h Heard) Silent() bool { return h.Ago > h.Period*3/2 }

// defaultPeriod is the default of Tomcat and WildFly.
const defaultPeriod = 10 * time.Second

// heard keeps the time of the last STATUS of each registered worker, and where workers said that
// they are.
type heard struct {
	start time.Time // of this replica

	mu     sync.Mutex
	routes map[fsm.JVMRoute]signs // guarded by mu
	claims map[fsm.JVMRoute]claim // guarded by mu; also of workers that are not registered
}

type signs struct {
	last   time.Time     // STATUS, or the CONFIG that registered it
	status time.Time     // last STATUS; zero before the first
	period time.Duration // 0: no interval seen
}

// claim is the address that a worker had in its last CONFIG. It holds until its next STATUS, and for
// some tries of a worker that is refused.
type claim struct {
	address string
	itself  bool // the message came from this address
	at      time.Time
}

const claimFor = 3 * defaultPeriod

func newHeard(start time.Time) *heard {
	return &heard{start: start, routes: map[fsm.JVMRoute]signs{}, claims: map[fsm.JVMRoute]claim{}}
}

// note records a message of a worker. A worker may send a message twice because the answer was
// late. That says nothing about the period.
func (h *heard) note(r fsm.JVMRoute, status bool, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := h.routes[r]
	s.last = now
	if status {
		const copies = 500 * time.Millisecond
		if d := now.Sub(s.status); !s.status.IsZero() && d > copies {
			d = min(d, time.Minute)
			if s.period == 0 {
				s.period = d
			}
			s.period += (d - s.period) / 4
		}
		s.status = now
		delete(h.claims, r)
	}
	h.routes[r] = s
}

// claim notes where a worker says that it is.
func (h *heard) claim(c fsm.Command, now time.Time) {
	itself, _ := fromItself(c)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.claims[c.Route] = claim{addressOf(c.Config), itself, now}
}

// left says that a worker is not at its address any more: it has asked for another one, and another
// worker speaks from this one. So workers that have exchanged their addresses need not wait until
// they count as silent. A second worker of the same name does not get so far, since the first one
// keeps its address.
func (h *heard) left(n *fsm.Node, now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	here, elsewhere, taken := addressOf(&n.Config), false, false
	for r, c := range h.claims {
		switch {
		case now.Sub(c.at) > claimFor:
		case r == n.Route:
			elsewhere = c.address != here
		case c.address == here && c.itself:
			taken = true
		}
	}
	return elsewhere && taken
}

// addressOf is host:port, to compare.
func addressOf(c *fsm.NodeConfig) string {
	return strings.ToLower(c.Host) + ":" + strconv.Itoa(c.Port)
}

// all returns what is known of the routes for which keep returns true, and forgets all others.
func (h *heard) all(keep func(fsm.JVMRoute) bool, now time.Time) map[fsm.JVMRoute]Heard {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.routes, func(r fsm.JVMRoute, _ signs) bool { return !keep(r) })
	maps.DeleteFunc(h.claims, func(_ fsm.JVMRoute, c claim) bool { return now.Sub(c.at) > claimFor })
	all := make(map[fsm.JVMRoute]Heard, len(h.routes))
	for r, s := range h.routes {
		all[r] = s.heard(now)
	}
	return all
}

func (s signs) heard(now time.Time) Heard {
	h := Heard{Ago: now.Sub(s.last), Period: s.period}
	if h.Period == 0 {
		h.Period = defaultPeriod
	}
	return h
}

// of returns what is known of one route. If this replica never got a message of it, the time counts
// from the replica's start: a replica that has just started cannot say that a worker is silent.
func (h *heard) of(r fsm.JVMRoute, now time.Time) Heard {
	h.mu.Lock()
	defer h.mu.Unlock()
	s, ok := h.routes[r]
	if !ok {
		s.last = h.start
	}
	return s.heard(now)
}

// Heard returns when this replica last got a STATUS of each registered worker.
func (s *Server) Heard() map[fsm.JVMRoute]Heard {
	st := s.c.State()
	return s.heard.all(func(r fsm.JVMRoute) bool { return live(st, r) != nil }, time.Now())
}

// Silent says that this replica has got no STATUS of the route for 1.5 of its periods. A worker is
// gone if all replicas say so, or if none can reach it.
func (s *Server) Silent(r fsm.JVMRoute) bool { return s.heard.of(r, time.Now()).Silent() }
