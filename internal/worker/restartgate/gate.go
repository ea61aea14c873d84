// Package restartgate holds the rule for when an address that has refused a connection is used again.
//
// Whatever listens there next can be another container, or a JBoss AS or WildFly that has yet to deploy
// its applications. Health checks pass in both cases. Only the worker's STATUS shows that the
// registration is valid again, because the mod_cluster client corrects it first. No STATUS is needed if the
// process that sent the last one still runs after the address has responded again.
//
// While its gate lacks a STATUS, a worker receives no client's request, not even as a last resort.
// A new session ID with the worker's route counts as a STATUS.
package restartgate

import "time"

// MaxWait is how long an address that responds stays out of service if it is unknown whether a
// STATUS will come, or if the worker may be booting. It is three times the default STATUS interval
// of the mod_cluster client. A worker that sends STATUS regularly waits without a limit.
const MaxWait = 30 * time.Second

// A Cadence is how often a worker sends STATUS. Replicas exchange these numbers.
type Cadence uint8

const (
	Unknown  Cadence = iota
	Once             // a script has sent only the STATUS that completes a registration
	Periodic         // the mod_cluster client or the agent has sent several
)

// A Status is what the replicas know about the STATUS messages of a worker.
type Status struct {
	Last    time.Time // zero if unknown
	Running time.Time // when the process that sent it was last known to run
	Cadence Cadence
}

// A Registration identifies a worker until it moves or is removed.
type Registration struct {
	Route  string `json:"route"`
	Number int64  `json:"number"`
	URL    string `json:"url"`
}

// A Death is a registration whose address has refused a connection, and that has had no STATUS
// since, or may still be booting.
type Death struct {
	Registration
	At int64 `json:"at_ms"` // Unix time, by the clock of the replica that reports it
}

// A Gate keeps one worker out of service. The zero value is open. It is not safe for concurrent use.
type Gate struct {
	status        Status
	firstRefusal  time.Time // zero if there was none since the worker was last admitted
	lastRefusal   time.Time
	firstResponse time.Time // since lastRefusal
	limitStart    time.Time // the start of MaxWait; zero while the wait has no limit
	readmitted    time.Time // when the worker last returned after a refusal
	mayBeBooting  bool
	isUnobserved  bool // see RecordUnobserved; a refusal replaces it
}

// RecordRefusal records a refused connection.
func (g *Gate) RecordRefusal(at time.Time) {
	if g.firstRefusal.IsZero() {
		g.firstRefusal = at
	}
	g.lastRefusal, g.firstResponse, g.limitStart = at, time.Time{}, time.Time{}
	g.isUnobserved = false
}

// RecordUnobserved records that the replica has been down for so long that it may have missed a
// refusal. Any STATUS that a running replica has received then opens the gate, because that
// replica would have seen a later refusal. It reports whether it has closed the gate.
func (g *Gate) RecordUnobserved() bool {
	g.isUnobserved = !g.HasRefusal()
	return g.IsOnlyUnobserved()
}

// Adopt records a refusal that another process has seen, unless it is outdated or adds nothing. It
// reports whether that has closed the gate.
func (g *Gate) Adopt(at time.Time) bool {
	isKnown := g.IsClosed() && !g.IsOnlyUnobserved()
	if isKnown || !g.lacksStatusSince(at) || !at.After(g.readmitted) {
		return false
	}
	g.RecordRefusal(at)
	return true
}

// RecordStatus records a STATUS that some replica has received.
func (g *Gate) RecordStatus(at time.Time) {
	if at.After(g.status.Last) {
		g.status.Last = at
	}
}

// RecordBooting records whether the worker's registration looks like that of a server that is still
// booting. If so, a STATUS after a refusal does not open the gate.
func (g *Gate) RecordBooting(mayBeBooting bool) { g.mayBeBooting = mayBeBooting }

// Update records what the replicas know now. It reports whether there is new proof that the worker
// has run since the last refusal, so that a probe can bring the end of the wait closer.
func (g *Gate) Update(s Status) (hasRunSince bool) {
	hasRunSince = s.Running.After(g.status.Running) && s.Running.After(g.lastRefusal)
	g.RecordStatus(s.Last)
	if hasRunSince {
		g.status.Running = s.Running
	}
	g.status.Cadence = s.Cadence
	return hasRunSince
}

// Cadence returns the cadence of the last Update.
func (g *Gate) Cadence() Cadence { return g.status.Cadence }

// IsClosed reports whether the worker must count as unreachable even if its address responds.
func (g *Gate) IsClosed() bool { return g.LacksStatus() || g.isBooting() }

// LacksStatus reports whether the gate is closed because no STATUS has followed the last refusal,
// or the replica's downtime.
func (g *Gate) LacksStatus() bool { return g.lacksStatusSince(g.lastRefusal) || g.IsOnlyUnobserved() }

// HasRefusal reports whether the worker has refused a connection since it was last admitted.
func (g *Gate) HasRefusal() bool { return !g.firstRefusal.IsZero() }

// isBooting reports whether the worker has refused a connection, and may still be booting.
func (g *Gate) isBooting() bool {
	return g.mayBeBooting && g.HasRefusal() && g.status.Cadence != Once
}

// IsOnlyUnobserved reports whether the gate is closed although the worker has refused no connection.
func (g *Gate) IsOnlyUnobserved() bool {
	return g.isUnobserved && g.status.Last.IsZero() && g.status.Cadence != Once
}

// RespondsSince returns when the address first responded after the last refusal or the replica's
// downtime. It returns the zero time if it has not.
func (g *Gate) RespondsSince() time.Time { return g.firstResponse }

// DeadSince returns the time of the worker's death. A worker that sends STATUS while connections are
// refused is not dead, unless it may be booting: a firewall can reject one replica, which must not
// affect the others.
func (g *Gate) DeadSince() (at time.Time, isDead bool) {
	return g.firstRefusal, g.lacksStatusSince(g.firstRefusal) || g.isBooting()
}

func (g *Gate) lacksStatusSince(refusal time.Time) bool {
	return g.status.Cadence != Once && refusal.After(g.status.Last)
}

// Admit records that the address responds, and reports whether the worker returns to service.
func (g *Gate) Admit(now time.Time) bool {
	if !g.HasRefusal() && !g.IsOnlyUnobserved() {
		return true
	}
	if g.firstResponse.IsZero() {
		g.firstResponse = now
	}
	// To have run after the refusal is not enough: a server that shuts down closes its port first.
	hasKeptRunning := g.LacksStatus() && g.status.Running.After(g.firstResponse)
	mustWait := g.IsClosed() && !hasKeptRunning
	expectsStatus := g.LacksStatus() && g.status.Cadence == Periodic
	if mustWait && expectsStatus {
		return false
	}
	if g.limitStart.IsZero() {
		g.limitStart = now
	}
	if mustWait && now.Sub(g.limitStart) < MaxWait {
		return false
	}
	*g = Gate{status: g.status, readmitted: now}
	return true
}
