package fsm

import (
	"cmp"
	"slices"
	"strconv"
)

// OpLiveVersion replaces the LiveVersion of an application. See SetLiveVersion.
const OpLiveVersion Op = 28

// EventLiveVersion is the name of OpLiveVersion, and of the events of every change of a live version.
const EventLiveVersion = "LIVE-VERSION"

var liveVersionOp = operation{
	name:        EventLiveVersion,
	description: "live version",
	since:       liveVersionsSchema,
	tooNew:      "naming the live version is new: " + upgradeAdvice,
	validate:    (*State).validateLiveVersion,
	apply:       applier.applyLiveVersion,
	payload:     &liveVersionPayload,
}

var liveVersionPayload = payloadOf[LiveVersion]{fields: liveVersionFields}

// SetLiveVersion returns the command that makes v.Target the live version of the application of v. If v.Since
// is set, as in a backup, the command stores all of v instead.
func SetLiveVersion(v *LiveVersion) Command { return Command{Op: OpLiveVersion, payload: v} }

// LiveVersion returns the argument of SetLiveVersion, or nil.
func (c *Command) LiveVersion() *LiveVersion { return liveVersionPayload.get(c) }

func (*State) validateLiveVersion(c *Command) string {
	if c.LiveVersion() == nil {
		return "No application"
	}
	return liveVersionFields.check(c.LiveVersion())
}

// applyLiveVersion applies OpLiveVersion.
func (t applier) applyLiveVersion() {
	v := liveVersionFields.clone(t.c.LiveVersion())
	if v.Since != 0 {
		v.Since = min(v.Since, t.Time())
		t.saveLiveVersion(&v)
		t.refreshHolds()
		return
	}
	if rollouts := t.rolloutsOf(v.scope()); rollouts != nil {
		t.reject("the application has a rollout, which is " + rollouts[0].String() + "; it must first be finished")
		return
	}
	if why := t.checkWiderRecords(v.scope()); why != "" {
		t.reject(why)
		return
	}
	t.setLive(v.scope(), v.Target)
	t.refreshHolds()
}

// setLive replaces the live version of an application. The caller updates the nodes.
func (t applier) setLive(app scope, target WorkerSet) {
	next := newLiveVersion(app)
	next.Target, next.Since = target, t.Time()
	for _, n := range t.Nodes() {
		c := app.contextOn(n)
		if c == nil || next.Includes(n.Route, n.Config.Domain) {
			continue
		}
		// A worker that was idle before can already have the next version.
		if c.NotLive == HoldNone || t.isOutdated(n, app) {
			next.Outdated = append(next.Outdated, n.Route)
		}
	}
	slices.Sort(next.Outdated)
	for _, old := range t.liveVersionsOf(app) {
		t.dropLiveVersion(old)
	}
	t.saveLiveVersion(next)
}

// excludeTarget records that the new version of r, which has been rolled back, is not live.
func (t applier) excludeTarget(r *Rollout) {
	next := t.copyLiveVersion(r.scope())
	next.RolledBack = next.RolledBack.union(r.target())
	next.Held = next.Held.without(r.target())
	if r.Plan.HoldOnFailure {
		next.Held = next.Held.union(r.target())
	}
	next.Outdated = nil
	for _, n := range t.Nodes() {
		if r.ContextOn(n) != nil && (r.VersionOf(n) == NewVersion || t.isOutdated(n, r.scope())) {
			next.Outdated = append(next.Outdated, n.Route)
		}
	}
	slices.Sort(next.Outdated)
	next.Since = t.Time()
	t.saveLiveVersion(next)
}

// refreshHolds updates all nodes after a change of the rollouts or the live versions.
func (t applier) refreshHolds() {
	if t.Schema() < derivedSchema {
		return
	}
	for _, listed := range t.Nodes() {
		old := t.registeredNode(listed.Route) // an earlier node's claim of a host name can have changed this one
		if old == nil {
			continue
		}
		n := old.clone()
		t.imposeHolds(n)
		if !sameApps(n, old) {
			if !t.HasLiveVersions() {
				t.addHoldEvents(old, n)
			}
			t.saveNode(n)
		}
	}
}

// maxLiveVersions is the number of records beyond which those of applications without workers are forgotten.
const maxLiveVersions = MaxApplications

func (t applier) saveLiveVersion(v *LiveVersion) {
	t.putLiveVersion(v)
	detail := v.String() + t.balancerNote(v.scope())
	if t.c.Op == OpLiveVersion && t.c.Reason != "" {
		detail += " " + quoteReason(t.c.Reason)
	}
	t.addEvent(Event{Op: EventLiveVersion, Context: v.Path, Alias: v.Alias, Detail: detail})
	if len(t.liveVersions) > maxLiveVersions {
		t.forgetUnusedLiveVersion()
	}
}

// forgetUnusedLiveVersion deletes the oldest record whose application has no worker, if there is one.
func (s *State) forgetUnusedLiveVersion() {
	nodes := s.Nodes()
	byAge := func(a, b *LiveVersion) int { return cmp.Compare(a.Since, b.Since) }
	for _, v := range slices.SortedStableFunc(slices.Values(s.liveVersions), byAge) {
		if !slices.ContainsFunc(nodes, func(n *Node) bool { return v.ContextOn(n) != nil }) {
			s.dropLiveVersion(v)
			return
		}
	}
}

// isOutdated reports whether n has the application, and has not registered it again since its version was
// replaced or rolled back.
func (s *State) isOutdated(n *Node, app scope) bool {
	vhost := app.vhostOn(n)
	return vhost != nil && slices.ContainsFunc(s.LiveVersionsAt(app.path), func(v *LiveVersion) bool {
		_, isListed := slices.BinarySearch(v.Outdated, n.Route)
		return isListed && v.Covers(n.Config.Balancer, vhost.Aliases)
	})
}

// noteDeployment is called when n has enabled the context at p, on the virtual host with the given aliases.
// The old argument is the worker's earlier record.
func (t applier) noteDeployment(old, n *Node, aliases []string, p Path) {
	for _, v := range t.LiveVersionsAt(p) {
		at, isListed := slices.BinarySearch(v.Outdated, n.Route)
		if !isListed || !v.Covers(n.Config.Balancer, aliases) || !t.isDeployment(old, v.scope()) {
			continue
		}
		next := *v
		next.Outdated = slices.Delete(slices.Clone(v.Outdated), at, at+1)
		t.putLiveVersion(&next)
		t.addEvent(Event{Op: EventLiveVersion, Route: n.Route, Context: p, Alias: v.Alias, Detail: "registered again, so a rollout can use it"})
	}
}

// isDeployment reports whether the command shows that a worker, whose earlier record is old, has started
// an application. After a crash, an application server enables contexts that still count as enabled.
// The agent, which alone sets KeepsBalancer, first stops them, so its message for an enabled context
// is only a repetition.
func (t applier) isDeployment(old *Node, app scope) bool {
	was := app.contextOn(old)
	isRepetition := old.Config.KeepsBalancer && was != nil && was.Status == Enabled
	isConfirmation := was != nil && was.Unconfirmed != 0
	return t.c.Origin != FromOperator && !isRepetition && !isConfirmation // a restore or a static worker deploys nothing
}

// maxRolledBack limits the domains and names that a LiveVersion excludes.
const maxRolledBack = 1000

// checkLiveVersions returns why the live version of its application does not let r start, or "".
func (s *State) checkLiveVersions(r *Rollout) string {
	var outdated WorkerSet
	for _, n := range s.Nodes() {
		c := r.ContextOn(n)
		canServe := c != nil && c.Status != Stopped
		if canServe && r.VersionOf(n) == NewVersion && s.isOutdated(n, r.scope()) {
			outdated.Names = append(outdated.Names, n.Route)
		}
	}
	if !outdated.IsEmpty() && !r.ReusesWorkers {
		return "the version that was replaced or rolled back still runs on " + outdated.String() +
			"; deploy the new version there first, or add --reuse-workers to roll out what runs there"
	}
	live := s.copyLiveVersion(r.scope())
	if !live.Target.IsEmpty() && live.Target.without(r.target()).IsEmpty() {
		return "the live version is already " + live.String() + ", so there is no old version; roll out to other workers"
	}
	if live.RolledBack.size() >= maxRolledBack {
		return strconv.Itoa(maxRolledBack) + " targets have been rolled back, which is the limit; first name the live workers with `quorate rollout set-live`"
	}
	return s.checkWiderRecords(r.scope())
}

// checkWiderRecords returns why a new record for a scope cannot replace those of the same application, or "".
// Without them, a context outside the scope would become live.
func (s *State) checkWiderRecords(app scope) string {
	for _, v := range s.liveVersionsOf(app) {
		for _, n := range s.Nodes() {
			if v.Includes(n.Route, n.Config.Domain) {
				continue
			}
			isLeftOut := func(h VHost) bool {
				return h.contextStatus(v.Path) != 0 && v.Covers(n.Config.Balancer, h.Aliases) && !app.covers(n.Config.Balancer, h.Aliases)
			}
			if slices.ContainsFunc(n.VHosts, isLeftOut) {
				return "this would return an earlier version on " + string(n.Route) + " to service, under other host names; " +
					"name a host that this worker has too, or first undeploy the application there"
			}
		}
	}
	return ""
}
