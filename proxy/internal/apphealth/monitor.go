// Package apphealth monitors each application on each worker. It runs the applications' health checks,
// compares error rates, and publishes the results to worker selection through [route.Context.SetHealth].
// All of its state is local to the replica.
package apphealth

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/proxy/internal/outlier"
	"github.com/quorate/quorate/proxy/route"
)

// A Finding is an application that is unhealthy on one worker.
type Finding struct {
	route.Deployment
	*route.Health
	AllFailing bool // the application fails its health check on all of its workers
	IsStandby  bool // the failure is the normal state of a TCP worker that waits for its promotion
}

// A Monitor watches the deployments of a routing table. Set the exported fields before calling Run.
type Monitor struct {
	Table func() *route.Table
	Probe func(context.Context, *route.Deployment, *fsm.HealthCheck) error
	Log   *slog.Logger
	// Superseded is called when route.Health.Superseded has become true for a TCP worker. It must not block.
	Superseded func()

	findings   atomic.Pointer[[]Finding]
	probeSlots chan struct{}
	checks     sync.WaitGroup

	mu         sync.Mutex // guards members and their fields
	members    map[*route.Context]*member
	tcpMembers map[fsm.Path][]*member // as of the last tick
}

// A member is a deployment that has a health check or recent traffic.
type member struct {
	route.Deployment
	tracker outlier.Tracker
	check   healthCheck
	seen    time.Time // the last tick at which the deployment was in the table
}

// Findings returns the unhealthy deployments as of the last tick, sorted by path and then by order of
// registration. The result must not be modified.
func (m *Monitor) Findings() []Finding {
	if list := m.findings.Load(); list != nil {
		return *list
	}
	return nil
}

// Run monitors the deployments until ctx is done and all probes have ended.
func (m *Monitor) Run(ctx context.Context) {
	m.members = map[*route.Context]*member{}
	m.probeSlots = make(chan struct{}, maxConcurrentProbes)
	for ctx.Err() == nil {
		m.tick(ctx, time.Now())
		syncutil.Sleep(ctx, time.Second)
	}
	m.checks.Wait()
}

func (m *Monitor) tick(ctx context.Context, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	table := m.Table()
	for d := range table.Deployments() {
		if d.Node.AwaitsStatus.Load() {
			// Discard the failures of a dead or booting worker. They would delay its return,
			// although its application may be healthy once it has started.
			d.Context.TakeOutcomes()
			continue
		}
		m.observe(ctx, d, now)
	}
	troubled := map[fsm.Path]bool{}
	m.tcpMembers = map[fsm.Path][]*member{}
	for _, x := range m.members {
		if x.seen != now {
			m.remove(x)
			continue
		}
		path := x.Context.Path
		if x.tracker.NeedsEvaluation() || x.Context.Health() != nil {
			troubled[path] = true
		}
		if path.IsTCP() {
			m.tcpMembers[path] = append(m.tcpMembers[path], x)
		}
	}
	var members []*member
	for _, x := range m.members {
		if troubled[x.Context.Path] {
			members = append(members, x)
		}
	}
	slices.SortFunc(members, func(a, b *member) int {
		return cmp.Or(cmp.Compare(a.Context.Path, b.Context.Path), cmp.Compare(a.Node.Number, b.Node.Number), cmp.Compare(a.VHost, b.VHost))
	})
	for _, peers := range groupByApplication(members, table.State()) {
		evaluate(peers, now)
	}
	var findings []Finding
	for _, x := range members {
		if h := m.publish(x, now); h != nil {
			findings = append(findings, Finding{x.Deployment, h, x.Context.AllFailing.Load(), x.isStandby()})
		}
	}
	m.findings.Store(&findings)
}

// observe updates the member for d with the outcomes and settings since the last tick.
func (m *Monitor) observe(ctx context.Context, d route.Deployment, now time.Time) {
	x := m.members[d.Context]
	if x != nil && x.Node != d.Node { // the worker has registered again
		m.remove(x)
		x = nil
	}
	others, newSessions := d.Context.TakeOutcomes()
	check := d.Context.Application().Check()
	hasNoEvidence := others.Requests+newSessions.Requests == 0 && !check.IsEnabled()
	if hasNoEvidence && d.Context.Health() == nil {
		if x == nil || x.tracker.Idle() {
			return
		}
	}
	if x == nil {
		x = new(member)
		if h := d.Context.Health(); h != nil { // see remove
			x.check = healthCheck{probed: true, failure: h.Reason}
			x.check.isSuperseded = h.Superseded
		}
		m.members[d.Context] = x
	}
	x.Deployment, x.seen = d, now
	if e := d.Context.TakeEjection(); e != nil {
		x.tracker.ResumeEjection(now, e.Reason)
	}
	x.tracker.Decay(now)
	x.tracker.Add(now, others, newSessions)
	x.tracker.NoteAvoidance(x.Context.FailuresWhileAvoided())
	m.configureCheck(ctx, x, check)
}

// remove stops monitoring x. If it returns, for example after a hold, it must pass its health check
// again. A failure stays on the context, so that it then needs as many successes as without the break.
func (m *Monitor) remove(x *member) {
	x.check.stop()
	x.Context.SetChecked(false)
	x.Context.ForgetOutcomes()
	x.Context.AllFailing.Store(false)
	if x.check.failure == "" {
		x.Context.SetHealth(nil)
	}
	delete(m.members, x.Context)
}

// groupByApplication partitions the members into sets of peers, which serve the same requests: they have
// the same path, balancer and settings and, unless aliases are ignored, a host in common. A member that serves all
// hosts joins the first set with its path, balancer and settings.
func groupByApplication(members []*member, state *fsm.State) (groups [][]*member) {
	byHost := state.Settings().UseAlias != "false"
	type key struct {
		path           fsm.Path
		balancer, host string
		settings       *fsm.Application
	}
	index := map[key]int{}
	for _, x := range members {
		first := key{x.Context.Path, x.Balancer(), "", x.Context.Application()}
		anyHost := first
		anyHost.host = "*"
		own, candidates := []key{anyHost}, []key{first}
		hasSites := len(state.SitesOf(x.Balancer())) > 0
		if hosts := x.Hosts(); (byHost || hasSites) && len(hosts) > 0 {
			own = nil
			for _, host := range state.DistinctAliases(hosts, fsm.JVMRoute(x.Node.Route)) {
				own = append(own, key{first.path, first.balancer, host, first.settings})
			}
			candidates = append(own, anyHost)
		}
		at := len(groups)
		for _, k := range candidates {
			if i, ok := index[k]; ok {
				at = min(at, i)
			}
		}
		if at == len(groups) {
			groups = append(groups, nil)
		}
		groups[at] = append(groups[at], x)
		for _, k := range append(own, first) {
			if _, ok := index[k]; !ok {
				index[k] = at
			}
		}
	}
	return groups
}

// evaluate compares the workers of one application. At most half of the available ones are ejected.
func evaluate(peers []*member, now time.Time) {
	var trackers []*outlier.Tracker
	available := 0
	for _, x := range peers {
		trackers = append(trackers, &x.tracker)
		if x.check.failure == "" && x.Enabled && x.Node.Usable() {
			available++
		}
	}
	for _, x := range peers {
		x.Context.AllFailing.Store(available == 0 && x.Enabled && x.check.failure != "" && !x.isBarred())
	}
	maxEjected := 0
	if peers[0].Context.Application().OutlierDetection {
		maxEjected = available / 2
	}
	outlier.Evaluate(now, trackers, maxEjected)
}

// publish makes the state of x visible to worker selection, logs it if it has changed, and returns it.
func (m *Monitor) publish(x *member, now time.Time) *route.Health {
	var h *route.Health
	switch t := &x.tracker; {
	case x.check.failure != "":
		h = &route.Health{State: route.HealthUnhealthy, Reason: x.check.failure, Since: now, Barred: x.isBarred(), Superseded: x.check.isSuperseded}
	case t.Ejected():
		h = &route.Health{State: route.HealthEjected, Reason: t.Reason(), Since: now, Experiment: t.Experiment()}
	case t.Outlier():
		h = &route.Health{State: route.HealthOutlier, Reason: t.Reason(), Since: now, Experiment: t.Experiment()}
	}
	switch old := x.Context.Health(); {
	case h == nil && old == nil:
	case h == nil:
		m.Log.Info("application recovered", "worker", x.Node.Route, "context", string(x.Context.Path), "was", old.State, "after", now.Sub(old.Since).Round(time.Millisecond))
	case old != nil && old.State == h.State:
		h.Since = old.Since
	default:
		m.Log.Warn("application unhealthy", "worker", x.Node.Route, "context", string(x.Context.Path), "state", h.State, "reason", h.Reason)
	}
	if x.Context.Health().BlocksNewSessions() && !h.BlocksNewSessions() {
		x.Node.StartRamp(x.Context)
	}
	x.Context.SetHealth(h)
	if x.check.isClear() {
		x.Context.Failure.End(now)
	}
	x.Context.SetChecked(x.check.probed)
	return h
}
