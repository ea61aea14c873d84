// Package restartgate holds the rule for when an address that has refused a connection is used again.
//
// Whatever listens there next can be another container, or a JBoss AS or WildFly that has yet to deploy
// its applications. Health checks pass in both cases. Only the worker's STATUS shows that the
// registration is valid again, because the mod_cluster client corrects it first. No STATUS is needed if the
// process that sent the last one still runs after the address has responded again.
//
// While its gate is closed, a worker counts as unreachable, so any other worker is preferred. It
// remains a last resort, because it has most likely just restarted, and Tomcat listens for up to a
// status interval before it registers. Gate.IsBarred has the exceptions.
package restartgate

import "time"

// MaxWait is how long an address that responds stays out of service if it is unknown whether a STATUS
// will come, or if the worker may be booting. Otherwise it is how long the address remains a last
// resort. It is three times the default STATUS interval of the mod_cluster client.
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

	// IsIncomplete means that the lack of a STATUS proves nothing. A replica whose report is missing or
	// unusable may be receiving it, or the worker may be blocked in an attempt to reach that replica.
	IsIncomplete bool

	Rivals Rivals // needed only while the gate is closed
}

// Rivals describes the registered workers that have a worker's port or host, but other
// applications. One that has restarted may have received the worker's address. The zero value means
// that nothing is known.
type Rivals struct {
	AreAbsent bool
	Running   time.Time // when all were last known to run at their own addresses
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
	rivals        Rivals    // as of the last Update since the gate closed
	mayBeBooting  bool
}

// RecordRefusal records a refused connection.
func (g *Gate) RecordRefusal(at time.Time) {
	if g.firstRefusal.IsZero() {
		g.firstRefusal = at
	}
	g.lastRefusal, g.firstResponse, g.limitStart = at, time.Time{}, time.Time{}
}

// Adopt records a refusal that another process has seen, unless it is outdated or adds nothing. It
// reports whether that has closed the gate.
func (g *Gate) Adopt(at time.Time) bool {
	if g.IsClosed() || !g.lacksStatusSince(at) || !at.After(g.readmitted) {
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
	g.status.Cadence, g.status.IsIncomplete = s.Cadence, s.IsIncomplete
	if g.IsClosed() {
		g.rivals = s.Rivals
	}
	return hasRunSince
}

// Cadence returns the cadence of the last Update.
func (g *Gate) Cadence() Cadence { return g.status.Cadence }

// IsClosed reports whether the worker must count as unreachable even if its address responds.
func (g *Gate) IsClosed() bool { return g.LacksStatus() || g.isBooting() }

// LacksStatus reports whether the gate is closed because no STATUS has followed the last refusal.
func (g *Gate) LacksStatus() bool { return g.lacksStatusSince(g.lastRefusal) }

// HasRefusal reports whether the worker has refused a connection since it was last admitted.
func (g *Gate) HasRefusal() bool { return !g.firstRefusal.IsZero() }

// isBooting reports whether the worker has refused a connection, and may still be booting.
func (g *Gate) isBooting() bool {
	return g.mayBeBooting && g.HasRefusal() && g.status.Cadence != Once
}

// IsBarred reports whether the worker is not even a last resort, because another server may have
// its address. A gate that has just closed is barred until Update supplies the rivals.
func (g *Gate) IsBarred(now time.Time) bool {
	return g.LacksStatus() && (g.mayBeSwapped() || g.IsOverdue(now))
}

// StaysBarred is like IsBarred, but does not alternate while the address of a worker with rivals
// refuses connections. Each proof that they run then lifts the bar only until the next refusal.
func (g *Gate) StaysBarred(now time.Time) bool {
	isRefusing := g.LacksStatus() && g.firstResponse.IsZero()
	return g.IsBarred(now) || (isRefusing && !g.rivals.AreAbsent)
}

// mayBeSwapped reports whether a rival may listen at the address. It is not enough that the rivals
// are reachable, because the crash of a site without traffic can go unnoticed. They must have run
// after the last refusal rather than the first, because containers often stop one after the other.
func (g *Gate) mayBeSwapped() bool {
	return !g.rivals.AreAbsent && !g.rivals.Running.After(g.lastRefusal)
}

// IsOverdue reports whether the address has responded for so long that the worker would have
// registered. That does not apply if the limit of the wait expires at the same time.
func (g *Gate) IsOverdue(now time.Time) bool {
	if g.firstResponse.IsZero() || g.limitStart.Equal(g.firstResponse) {
		return false
	}
	return now.Sub(g.firstResponse) >= MaxWait
}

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
	if g.firstRefusal.IsZero() {
		return true
	}
	if g.firstResponse.IsZero() {
		g.firstResponse = now
	}
	// To have run after the refusal is not enough: a server that shuts down closes its port first.
	hasKeptRunning := g.LacksStatus() && g.status.Running.After(g.firstResponse)
	mustWait := g.IsClosed() && !hasKeptRunning
	expectsStatus := g.LacksStatus() && g.status.Cadence == Periodic && !g.status.IsIncomplete
	if mustWait && expectsStatus {
		g.limitStart = time.Time{} // so that a peer's brief absence does not end a long wait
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
