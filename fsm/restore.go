package fsm

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/fsm/internal/cow"
)

// A Restore is the plan for restoring a backup. Applying its commands to the state for which it was
// planned has these effects:
//
//   - Running workers keep their registrations, and their balancers keep their session settings,
//     because both are more recent than the backup. The exception is a setting that only removed
//     workers had imposed on the running ones.
//   - The other workers and balancers, the shared settings, and the drains, holds, weights and
//     outages equal those of the backup, except for what Skipped lists. Timestamps are not restored,
//     and a self-registered worker that is in both states keeps its load factor.
//   - The cluster ID, the number of voters, the banned replicas, the schema version, the time and
//     the remembered domains of absent workers do not change. ACME records and remembered host
//     names are added if missing.
//   - Rollouts do not change either, so that no rollback is undone. Missing ones are added, and are
//     paused if they were running. If an application has had a rollout since the backup, its live
//     version does not change. Neither do the records of rolling deployments.
type Restore struct {
	Commands []Command // intended for one entry; the state accepts each of them
	Changes  []string  // one line for each change, except for added ACME records
	Skipped  []string  // one line for each part of the backup that cannot be restored, with the reason
	Refusal  string    // why nothing can be restored: the backup's records depend on sites that the state refuses
}

// PlanRestore plans the restore of a backup into s, which must have at least MinSchema. The backup
// can have any schema version. The isRunning callback reports whether a registered worker is running.
func (s *State) PlanRestore(backup *State, isRunning func(JVMRoute) bool) Restore {
	backup = s.withLiveVersions(withLostDomains(backup))
	scratch := *s
	r := restorePlanner{state: &scratch, original: s, backup: backup, running: cow.NewTree[bool](), sessions: cow.NewTree[*Balancer](), holdErrors: cow.NewTree[string]()}
	r.laterReleases = findLaterReleases(s, backup)
	for _, b := range backup.Balancers() {
		r.sessions.Put(b.Name, b)
	}
	for _, n := range s.Nodes() {
		if n.Removed == 0 && !n.Config.Fixed && isRunning(n.Route) {
			r.running.Put(string(n.Route), true)
			r.sessions.Put(n.Config.Balancer, s.Balancer(n.Config.Balancer))
		}
	}
	if s.Settings().hasSameSites(backup.Settings()) {
		r.skipIf("shared settings", r.restoreSettings())
	} else {
		rejection := r.restoreOtherSites()
		if rejection != "" {
			return Restore{Refusal: rejection}
		}
	}
	r.dropWorkers()
	r.dropWorkers() // the removals can have changed the session settings of the remaining workers
	r.registerWorkers()
	r.restoreIntents()
	r.skipMissingIntents()
	r.restoreAppHolds()
	r.restoreOutages()
	r.restoreACME()
	r.restoreRollouts()
	r.restoreLiveVersions()
	r.skipTokens()
	addedHosts := r.restoreHosts()
	r.Changes = append(describeChanges(s, r.state), addedHosts...)
	return r.Restore
}

// Holds returns the number of drained or held workers, registered or not, plus the number of
// application holds.
func (s *State) Holds() int {
	count := len(s.AppHolds())
	for _, i := range s.Intents() {
		if i.Hold.Mode != HoldNone || len(i.Contexts) > 0 {
			count++
		}
	}
	return count
}

// markRestoring marks a drain, hold, weight or STATUS as part of a restore, because its worker may be
// absent. A drain, hold or weight then needs neither a registered worker nor a deployed context, and
// a STATUS sets Node.Resync. A release leaves lost domains alone.
// The mark is the command's own worker in Gone.
func (c *Command) markRestoring() { c.Gone = []JVMRoute{c.Route} }

// isRestoring reports whether markRestoring was called for the command, and takes effect.
func (t applier) isRestoring() bool {
	return t.Schema() >= 5 && t.c.Origin == FromOperator && slices.Contains(t.c.Gone, t.c.Route)
}

// A restorePlanner applies each command to a copy of the state as it adds it to the plan. Every step
// therefore sees the side effects of the earlier ones, and no rejection goes unnoticed.
type restorePlanner struct {
	Restore
	state      *State // the result of the commands so far; not frozen
	original   *State
	backup     *State
	running    cow.Tree[bool]      // by route
	sessions   cow.Tree[*Balancer] // the session settings that each balancer must have in the end
	holdErrors cow.Tree[string]    // by route: why a hold or a weight was rejected

	laterReleases []scope // the applications that have had a rollout since the backup
}

// add adds commands to the plan, up to the first one that is rejected. It returns the reason for the
// rejection, or "". Commands that change nothing are omitted.
func (r *restorePlanner) add(cmds ...Command) (rejection string) {
	for _, c := range cmds {
		c.Origin = FromOperator
		if why := r.state.NotYet(&c); why != "" {
			return why
		}
		var result Result
		if r.state.applyCommand(&c, &result); result.Code != OK {
			return result.Mess
		}
		if result.Changed {
			r.Commands = append(r.Commands, c)
		}
	}
	return ""
}

// atomically runs a step, and takes back its commands if it returns a rejection.
func (r *restorePlanner) atomically(step func() (rejection string)) (rejection string) {
	before, count := *r.state.freeze(), len(r.Commands)
	if rejection = step(); rejection != "" {
		r.state, r.Commands = &before, r.Commands[:count]
	}
	return rejection
}

// skipIf records that a part of the backup is not restored, unless the reason is empty.
func (r *restorePlanner) skipIf(what, reason string) {
	if reason != "" {
		r.Skipped = append(r.Skipped, what+": "+reason)
	}
}

func (r *restorePlanner) isRunning(route JVMRoute) bool {
	running, _ := r.running.Get(string(route))
	return running
}

func (s *State) registeredNode(r JVMRoute) *Node {
	if n := s.Node(r); n != nil && n.Removed == 0 {
		return n
	}
	return nil
}

func (r *restorePlanner) restoreSettings() (rejection string) {
	want := r.backup.Settings().clone()
	if r.backup.Schema() < 2 {
		want = want.Raised(r.state.Settings())
	}
	if r.backup.PredatesSiteRequirement() && !r.state.PredatesSiteRequirement() {
		want.ServeWithoutSite = r.state.Settings().ServeWithoutSite || r.backup.needsServeWithoutSite()
	}
	want.Voters = r.state.Settings().Voters
	return r.add(Command{Op: OpSettings, Settings: &want})
}

// restoreOtherSites restores settings that change shared.sites. The further steps compare records by their new names.
func (r *restorePlanner) restoreOtherSites() (rejection string) {
	rejection = r.restoreSettings()
	if rejection != "" { // the application holds are about to be replaced, so they are no obstacle
		r.endHolds(r.state.appHoldCommands, nil)
		rejection = r.restoreSettings()
	}
	r.original = new(*r.state.freeze())
	r.laterReleases = findLaterReleases(r.original, r.backup)
	return rejection
}

// dropWorkers removes the workers that are not running and differ from the backup. The session
// settings of a balancer count as part of its self-registered workers, because only their CONFIG
// changes them.
func (r *restorePlanner) dropWorkers() {
	for _, n := range r.state.Nodes() {
		if n.Removed != 0 || r.isRunning(n.Route) {
			continue
		}
		want, _ := r.sessions.Get(n.Config.Balancer)
		if !sameWorker(n, r.backup.registeredNode(n.Route)) || (!n.Config.Fixed && !sameSessions(want, r.state.Balancer(n.Config.Balancer))) {
			r.skipIf("removal of "+string(n.Route), r.add(Command{Op: OpDrop, Route: n.Route, Reason: "restore"}))
		}
	}
}

// registerWorkers registers the workers of the backup that are not registered. It creates missing
// balancers in the backup's order, which decides the balancer that receives new sessions.
func (r *restorePlanner) registerWorkers() {
	nodes := r.backup.Nodes()
	slices.SortStableFunc(nodes, func(a, b *Node) int {
		return cmp.Compare(r.backup.Balancer(a.Config.Balancer).Number, r.backup.Balancer(b.Config.Balancer).Number)
	})
	for _, n := range nodes {
		if n.Removed != 0 {
			continue
		}
		what := "worker " + string(n.Route)
		owner, _ := r.state.byAddress.Get(n.Config.address())
		switch is := r.state.registeredNode(n.Route); {
		case is != nil && n.Config.Fixed && !is.Config.Fixed:
			r.skipIf(what, "a running worker has registered with the name of this static worker")
		case is != nil:
		case r.isRunning(owner):
			r.skipIf(what, "its address belongs to the running worker "+string(owner))
		default:
			r.skipIf(what, r.atomically(func() string { return r.register(n.AsRegistered()) }))
			if is = r.state.registeredNode(n.Route); is != nil && len(is.Missing) > 0 {
				r.skipIf(what, is.Missing[0].String())
			}
		}
	}
}

// register adds the commands that register a worker of the backup.
func (r *restorePlanner) register(n *Node) (rejection string) {
	sessions, _ := r.sessions.Get(n.Config.Balancer)
	config := n.Config.withSessions(sessions)
	cmds := []Command{
		{Op: OpConfig, Route: n.Route, Config: &config, Source: n.Source, Replica: n.Replica},
		{Op: OpStop, Route: n.Route, Whole: true}, // ends the lingering contexts of an earlier registration
	}
	for i := range n.VHosts {
		for _, op := range []Op{OpEnable, OpDisable, OpStop} {
			var paths []Path
			for _, c := range n.VHosts[i].Contexts {
				if c.Status == op.targetStatus() {
					paths = append(paths, c.Path)
				}
			}
			if paths != nil {
				cmds = append(cmds, Command{Op: op, Route: n.Route, Aliases: slices.Clone(n.VHosts[i].Aliases), Contexts: paths})
			}
		}
	}
	status := Command{Op: OpStatus, Route: n.Route, Load: n.Load}
	if old := r.original.registeredNode(n.Route); old != nil && !old.New && !n.Config.Fixed {
		status.Load = old.Load
	}
	if rejection = r.add(cmds...); rejection != "" {
		return rejection
	}
	switch {
	case !n.Config.Fixed:
		status.markRestoring()
	case r.state.Node(n.Route).Resync:
		return "" // the worker has no applications, and the STATUS would be rejected
	}
	return r.add(status)
}

// withSessions returns a copy of c with the session settings of a balancer. A static worker has no
// such settings, and is returned unchanged.
func (c NodeConfig) withSessions(b *Balancer) NodeConfig {
	if !c.Fixed {
		c.Sticky = b.Sticky
		c.StickyForce = b.StickyForce
		c.StickyDrop = b.StickyDrop
		c.Cookie = b.Cookie
		c.PathParam = b.PathParam
		c.WaitWorker = b.WaitWorker
		c.MaxAttempts = b.MaxAttempts
	}
	return c
}

func sameSessions(a, b *Balancer) bool {
	return NodeConfig{}.withSessions(a) == NodeConfig{}.withSessions(b)
}

// sameWorker reports whether two nodes have the same configuration, aliases and contexts. It ignores
// the session settings, which belong to the balancer. The load factor is compared only for static
// workers, where it is configured rather than reported.
func sameWorker(a, b *Node) bool {
	if a == nil || b == nil {
		return a == b
	}
	var none Balancer
	if a.Config.withSessions(&none) != b.Config.withSessions(&none) {
		return false
	}
	if a.Config.Fixed && a.Load != b.Load {
		return false
	}
	sameContext := func(x, y Context) bool { return x.Path == y.Path && x.Status == y.Status }
	sameVHost := func(v, w VHost) bool {
		return slices.Equal(v.Aliases, w.Aliases) && slices.EqualFunc(v.Contexts, w.Contexts, sameContext)
	}
	return slices.EqualFunc(a.AsRegistered().VHosts, b.AsRegistered().VHosts, sameVHost)
}

// restoreOutages makes the outages match the backup, except for applications that a worker has.
func (r *restorePlanner) restoreOutages() {
	wanted := slices.DeleteFunc(slices.Clone(r.backup.Outages()), r.state.hasSubstitute)
	current := r.state.Outages()
	differs := func(p Path) bool { return !slices.EqualFunc(outagesAt(current, p), outagesAt(wanted, p), sameOutage) }
	for _, o := range current {
		if differs(o.Path) {
			r.skipIf("end of the outage of "+string(o.Path), r.add(Command{Op: OpForget, Context: o.Path, Reason: "restore"}))
		}
	}
	for _, o := range wanted {
		if differs(o.Path) {
			r.skipIf("outage of "+string(o.Path), r.add(o.restoreCommand()))
		}
	}
}

func sameOutage(a, b *Outage) bool {
	return a.Balancer == b.Balancer && a.Status == b.Status && slices.Equal(a.Aliases, b.Aliases)
}

// restoreACME adds the account and the certificates that the state lacks. Existing ones are kept,
// because they are at least as recent as those in the backup.
func (r *restorePlanner) restoreACME() {
	for _, stored := range r.backup.ACMERecords() {
		record, existing := *stored, r.state.ACMERecord(stored.Host)
		if record.Key != "" && existing.Key == "" {
			record.Revision = existing.Revision
			record.TXTName, record.TXTValue = existing.TXTName, existing.TXTValue
			record.ClearOrder()
			record.ClearFailures()
			r.skipIf(describeACMERecord(stored), r.add(record.WriteCommand("restored")))
		}
	}
}

// Parts splits commands into batches that each fit into an entry. There is usually only one batch.
// Where possible, it splits between the commands of two workers.
func Parts(cmds []Command) [][]Command {
	half := len(cmds) / 2
	if _, err := EncodeEntry(Entry{Schema: SchemaVersion, Commands: cmds}); err == nil || half == 0 {
		return [][]Command{cmds}
	}
	for at := half; at < len(cmds); at++ {
		if cmds[at].Op == OpConfig {
			half = at
			break
		}
	}
	return append(Parts(cmds[:half]), Parts(cmds[half:])...)
}
