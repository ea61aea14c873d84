package route

import (
	"cmp"
	"fmt"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/eligibility"
)

// The statuses of a worker as seen by one replica. The admin API adds "unreachable" for a worker
// that no replica can reach.
const (
	StatusNew      = "new"
	StatusUp       = "up"
	StatusStandby  = "standby"
	StatusSlow     = "slow"
	StatusDraining = "draining"
	StatusHeld     = "held"
	StatusDown     = "down"
	StatusSuspect  = "suspect"
	StatusRemoved  = "removed"
)

// Standing is the status of a worker on this replica.
type Standing struct {
	Status string // one of the Status constants
	Why    string // one line that explains why the worker does or does not receive new sessions
	Reason string // same text as the Why field, without the in-flight count of a drained or held worker
	Usable bool   // it is available for at least one application
}

// Standing returns the status of a worker. An unknown route is reported as removed. The now
// argument is the current time in Unix ms, for relative times such as "4m ago".
func (t *Table) Standing(r fsm.JVMRoute, now int64) Standing {
	w, ok := t.nodes.get(string(r))
	if !ok {
		return Standing{Status: StatusRemoved, Why: "not registered", Reason: "not registered"}
	}
	n, record := w.node, w.node.Record()
	isUsable := t.ObstaclesOn(t.state, record).AnyAvailable(record)
	n.mu.Lock()
	defer n.mu.Unlock()
	status, reason := n.statusAndReason(now)
	return Standing{Status: status, Why: n.withRequestsLeft(status, reason), Reason: reason, Usable: isUsable}
}

// StandingIfReachable returns the Standing that a worker would have if this replica could reach it.
func (t *Table) StandingIfReachable(r fsm.JVMRoute, now int64) Standing {
	s := t.Standing(r, now)
	if s.Status != StatusSuspect {
		return s
	}
	n := t.Node(string(r))
	record := n.Record()
	obstacles := t.ObstaclesOn(t.state, record)
	ifReachable := eligibility.Lookup(func(v *fsm.VHost, c *fsm.Context) eligibility.Obstacles {
		return obstacles(v, c).AssumingReachable()
	})
	n.mu.Lock()
	defer n.mu.Unlock()
	status, reason := n.reachableStatusAndReason()
	return Standing{Status: status, Why: reason, Reason: reason, Usable: ifReachable.AnyAvailable(record)}
}

// Why returns the Status and Why fields of the worker's Standing.
func (t *Table) Why(r fsm.JVMRoute, now int64) (status, why string) {
	s := t.Standing(r, now)
	return s.Status, s.Why
}

func (n *Node) statusAndReason(now int64) (status, why string) {
	rec := n.Record()
	switch {
	case n.removed:
		return StatusRemoved, fmt.Sprintf("removed %s ago", formatElapsed(rec.Removed, now))
	case rec.Hold.Mode == fsm.HoldAll && n.isTCP:
		return StatusHeld, describeHold(&rec.Hold, now) + ": no new connections"
	case rec.Hold.Mode == fsm.HoldDrain && n.isTCP:
		return StatusDraining, describeHold(&rec.Hold, now) + ": no new connections"
	case rec.Hold.Mode == fsm.HoldAll:
		return StatusHeld, describeHold(&rec.Hold, now) + ": no requests"
	case rec.Hold.Mode == fsm.HoldDrain:
		return StatusDraining, describeHold(&rec.Hold, now) + ": no new sessions"
	case !n.supported:
		return StatusDown, "type " + rec.Config.Type + ": not supported by this version"
	case rec.New:
		return StatusNew, "no STATUS yet"
	case n.load < 0:
		return StatusDown, fmt.Sprintf("load factor -1 for %s: its connector accepts no requests", formatElapsed(rec.Modified, now))
	case n.suspect:
		return StatusSuspect, cmp.Or(n.suspectReason, "this replica cannot connect")
	}
	return n.reachableStatusAndReason()
}

// reachableStatusAndReason returns the status of a worker that is in service and reachable.
func (n *Node) reachableStatusAndReason() (status, why string) {
	switch {
	case n.deniesAll():
		return statusForLoad(n.load), eligibility.DeniesAll.WhyNot(eligibility.Obstacles.CanServe)
	case n.enabled == 0:
		if c := firstNotLive(n.Record()); c != nil {
			return statusForLoad(n.load), describeNotLive(c)
		}
		return statusForLoad(n.load), "no enabled application"
	case n.slow:
		return StatusSlow, "responds slowly to health checks; it keeps its sessions, and new sessions prefer other workers"
	case n.load == 0:
		return StatusStandby, "load factor 0: new sessions only if no other worker is available"
	}
	if w := n.weight.Load(); w == 0 {
		return StatusStandby, "weight 0%: new sessions only if no other worker is available"
	} else if w != fsm.DefaultWeight {
		return StatusUp, fmt.Sprintf("accepts new sessions with a weight of %d%%", w)
	}
	if n.isTCP {
		return StatusUp, "accepts new connections"
	}
	return StatusUp, "accepts new sessions"
}

// minConsecutiveDenials is the number of consecutive denied requests after which a worker is
// reported as denying all requests.
const minConsecutiveDenials = 3

func (n *Node) deniesAll() bool { return n.denied.Load() >= minConsecutiveDenials }

// Denies records whether an AJP worker denied a request at the connector: it responded with 403 and
// closed the connection, as Tomcat does if the secret is wrong. CPING health checks still succeed
// in that case.
func (n *Node) Denies(yes bool) {
	switch {
	case yes:
		n.denied.Add(1)
	case n.denied.Load() != 0: // reset only if necessary, to avoid a write to shared memory on every request
		n.denied.Store(0)
	}
}

func statusForLoad(load int) string {
	if load == 0 {
		return StatusStandby
	}
	return StatusUp
}

func describeHold(h *fsm.Hold, now int64) string {
	s := fmt.Sprintf("by %s %s ago", h.By, formatElapsed(h.Since, now))
	if h.Reason != "" {
		s += fmt.Sprintf(" (%q)", h.Reason)
	}
	return s
}

// withRequestsLeft appends this replica's in-flight count to the reason of a drained or held
// worker.
func (n *Node) withRequestsLeft(status, reason string) string {
	if status != StatusHeld && status != StatusDraining {
		return reason
	}
	if n.isTCP {
		return reason + "; " + textfmt.Plural(int(n.InFlight()), "open connection", "open connections")
	}
	return reason + "; " + textfmt.Plural(int(n.InFlight()), "request", "requests") + " in flight"
}

// formatElapsed formats the time between two Unix ms timestamps, in whole seconds.
func formatElapsed(from, now int64) string {
	return textfmt.Duration((time.Duration(now-from) * time.Millisecond).Truncate(time.Second))
}
