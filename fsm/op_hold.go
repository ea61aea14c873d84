package fsm

import (
	"cmp"
	"slices"
)

// An operator's commands for a worker or a context. They use Route, By and Reason, and optionally
// Alias, Context and Page. An empty Route means all workers (see AppHold). See also Command.SetKeep,
// Command.SetIdle and Command.SetForZone.
const (
	OpDrain   Op = 7 // stops new sessions
	OpHold    Op = 8 // stops all requests
	OpRelease Op = 9 // ends a drain or hold
)

// The names of these operations and of their events.
const (
	EventDrain   = "DRAIN"
	EventHold    = "HOLD"
	EventRelease = "RELEASE"
)

var drainOp = operation{
	name:        EventDrain,
	description: "set to drain",
	since:       1,
	validate:    (*State).validateHold,
	apply:       applier.applyHold,
}

var holdOp = operation{
	name:        EventHold,
	description: "put on hold",
	since:       1,
	validate:    (*State).validateHold,
	apply:       applier.applyHold,
}

var releaseOp = operation{
	name:        EventRelease,
	description: "released",
	since:       1,
	validate:    (*State).validateHold,
	apply:       applier.applyRelease,
}

// validateHold validates all three operations.
func (s *State) validateHold(c *Command) string {
	allWorkers := s.targetsAllWorkers(c)
	if !allWorkers {
		if why := s.validateRoute(c); why != "" {
			return why
		}
	}
	limit := s.lengthLimits()
	isListable := s.isListable(c.Alias) && s.isListable(string(c.Context))
	lacksSlash := allWorkers && c.Context[0] != '/'
	switch {
	case len(c.Alias) > limit.alias:
		return "Alias field too big"
	case len(c.Context) > limit.context:
		return "Context field too big"
	case !isListable || lacksSlash:
		return "Context field has bad value"
	case len(c.Page) > MaxPage:
		return "The page is too large"
	case !c.hasValidIdle():
		return "The idle time has a bad value"
	}
	return s.checkHostNames(s.holdNamesOf(c))
}

// applyHold applies an operator's drain or hold of a worker or a context. It replaces any earlier
// drain or hold of the same target, even a stricter one.
func (t applier) applyHold() {
	want := Hold{Mode: HoldDrain, By: t.c.By, Reason: t.c.Reason, Since: t.timestamp(), Idle: t.c.marks.idle}
	if t.c.Op == OpHold {
		want.Mode = HoldAll
	}
	want.owner = t.ownerOfHold()
	if t.targetsAllWorkers(t.c) {
		t.applyAppHold(want)
		return
	}
	n := t.liveNode()
	if n == nil && !t.isRestoring() {
		t.rejectUnknownNode()
		return
	}
	if why := t.checkKeep(n); why != "" {
		t.reject(why)
		return
	}
	i := t.cloneIntent()
	slot := &i.Hold
	if t.c.Context != "" {
		at, ok := i.find(t.c.Alias, t.c.Context)
		switch {
		case ok:
		case !t.isRestoring() && n.Context(t.c.Alias, t.c.Context) == nil && !n.hasLingering(t.c.Alias, t.c.Context):
			t.reject("No context " + string(t.c.Context) + ` on "` + string(n.Route) + `"`)
			return
		case exceedsLimit(len(i.Contexts)+1, t.Settings().MaxContexts):
			t.reject("Can't hold more contexts of \"" + string(t.c.Route) + `"`)
			return
		default:
			i.Contexts = slices.Insert(i.Contexts, at, ContextHold{Alias: Lower(t.c.Alias), Path: t.c.Context, Hold: t.derivedHold(n)})
		}
		slot = &i.Contexts[at].Hold
	}
	if slot.Mode == want.Mode {
		want.Since = slot.Since
	}
	// An operator's command must not take over a rollout's drain, because the next rollout ends it.
	// Schema version 5 recognizes only a command that waits for that drain.
	isOnlyWaiting := t.Schema() == 5 && slot.Mode == want.Mode && want.Reason == ""
	protectsRollout := t.Schema() >= versionsSchema || isOnlyWaiting
	if protectsRollout && slot.IsByRollout() && !t.isRestoring() {
		want.By = slot.By
		want.Reason = slot.Reason
		want.owner = slot.owner
	}
	want.hidden = t.hiddenLossAfter(*slot)
	want = t.mergeZoneHold(*slot, want)
	if *slot == want {
		return
	}
	*slot = want
	t.saveIntent(i, n)
}

// ownerOfHold returns the owner of the hold that the command sets. Only a restore can set that of a rollout.
func (t applier) ownerOfHold() holdOwner {
	switch {
	case t.Schema() < derivedSchema:
		return ownerUnrecorded
	case t.isRestoring() && t.c.isByRollout():
		return ownerRollout
	case t.isForZone():
		return ownerZone
	case t.c.marks.isByTeam && t.targetsAllWorkers(t.c):
		return ownerTeam
	}
	return ownerOperator
}

// applyRelease ends a drain or hold of a worker or a context. The worker need not be registered.
func (t applier) applyRelease() {
	if t.targetsAllWorkers(t.c) {
		t.applyAppRelease()
		return
	}
	n := t.liveNode()
	i := t.cloneIntent()
	var lost []*lostDomain
	if !t.isRestoring() {
		lost = t.lostDomainsOn(n, t.c.Alias, t.c.Context)
	}
	before := t.cloneIntent()
	switch {
	case n == nil && t.Intent(t.c.Route) == nil:
		t.rejectUnknownNode()
		return
	case t.c.Context == "":
		i.Hold = Hold{}
	case t.c.Alias == "":
		i.Contexts = slices.DeleteFunc(i.Contexts, func(h ContextHold) bool { return h.Path == t.c.Context })
	default:
		_, isHeldEverywhere := i.find("", t.c.Context)
		if isHeldEverywhere && n != nil && n.countVHostsWith(t.c.Context) > 1 {
			t.reject(string(t.c.Context) + ` of "` + string(t.c.Route) + `" is held on every host: release it without an alias`)
			return
		}
		names := []string{t.c.Alias}
		endsHoldWithoutAlias := n == nil
		if n != nil {
			if v := n.vhostOfContext(t.c.Alias, t.c.Context); v != nil {
				names = v.Aliases
				endsHoldWithoutAlias = true
			}
		}
		i.Contexts = slices.DeleteFunc(i.Contexts, func(h ContextHold) bool {
			if h.Path != t.c.Context {
				return false
			}
			return (endsHoldWithoutAlias && h.Alias == "") || shareAlias(names, []string{h.Alias})
		})
	}
	if i.Hold == before.Hold && len(i.Contexts) == len(before.Contexts) && lost == nil {
		return
	}
	if t.isForZone() && endsOwnHold(before, i) {
		return
	}
	for _, d := range lost {
		t.dissolveLostDomain(d)
	}
	t.saveIntent(i, n)
	t.forgetReleasedDomain(n)
}

// cloneIntent returns a copy of the Intent of the command's worker, or an empty Intent.
func (t applier) cloneIntent() *Intent { return t.copyIntent(t.c.Route) }

func (s *State) copyIntent(route JVMRoute) *Intent {
	old := s.Intent(route)
	switch {
	case old == nil && s.Node(route) == nil:
		return &Intent{Route: route, Left: s.timestamp()}
	case old == nil:
		return &Intent{Route: route}
	}
	i := *old
	i.Contexts = slices.Clone(old.Contexts)
	return &i
}

// saveIntent is like storeIntent, and also adds the event of a drain, hold or release.
func (t applier) saveIntent(i *Intent, n *Node) {
	t.storeIntent(i, n)
	t.addIntentEvent(t.c.holdDetail())
}

func (t applier) addIntentEvent(detail string) {
	t.addEvent(Event{Route: t.c.Route, Context: t.c.Context, Alias: t.c.Alias, Detail: detail})
}

// storeIntent stores the Intent i, or deletes it if it is empty. If n is not nil, the holds
// are also applied to that node.
func (t applier) storeIntent(i *Intent, n *Node) {
	t.replaceIntent(i)
	if n != nil {
		next := n.clone()
		t.imposeHolds(next)
		if next.Hold != n.Hold || !sameApps(next, n) {
			t.saveNode(next)
		}
	}
}

// replaceIntent stores i, or deletes it if it is empty.
func (s *State) replaceIntent(i *Intent) {
	if !i.isEmpty() {
		s.putIntent(i)
	} else if old := s.Intent(i.Route); old != nil {
		s.dropIntent(old)
	}
}

func (i *Intent) isEmpty() bool { return len(i.Contexts) == 0 && !i.isByOperator() }

// isByOperator reports whether an operator has set any part of i.
func (i *Intent) isByOperator() bool {
	return i.Weight != (Weight{}) || i.Hold != (Hold{}) || slices.ContainsFunc(i.Contexts, func(h ContextHold) bool { return !h.Hold.IsByRollout() })
}

// imposeHolds applies the worker's Intent, the cluster-wide application holds and the live versions to
// n, which must be a copy.
func (s *State) imposeHolds(n *Node) {
	if n.registered == nil && s.ServesSites(n) {
		return // holds name the sites, so they wait for resolveSites
	}
	i := s.Intent(n.Route)
	if i == nil {
		i = &Intent{}
	}
	n.Hold = i.Hold
	for k := range n.VHosts {
		v := &n.VHosts[k]
		for j := range v.Contexts {
			v.Contexts[j].Hold = s.effectiveHold(n, i, v.Aliases, v.Contexts[j].Path)
			v.Contexts[j].NotLive = s.liveRestriction(n, v.Aliases, v.Contexts[j].Path)
		}
	}
	n.Linger = slices.DeleteFunc(n.Linger, func(l Linger) bool {
		return s.effectiveHold(n, i, l.Aliases, l.Path).Mode == HoldAll || s.liveRestriction(n, l.Aliases, l.Path) == HoldAll
	})
	if len(n.Linger) == 0 {
		n.Linger = nil
	}
}

// strictestHold returns the strictest hold on path p for a virtual host with the given aliases.
func (i *Intent) strictestHold(aliases []string, p Path) (strictest Hold) {
	for _, h := range i.Contexts {
		if h.Path != p || h.Hold.Mode <= strictest.Mode {
			continue
		}
		if h.Alias == "" || shareAlias(aliases, []string{h.Alias}) {
			strictest = h.Hold
		}
	}
	return strictest
}

// find returns the index of a context's hold, or its insertion point, and whether it exists.
func (i *Intent) find(alias string, p Path) (int, bool) {
	return slices.BinarySearchFunc(i.Contexts, ContextHold{Alias: Lower(alias), Path: p}, func(a, b ContextHold) int {
		return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Alias, b.Alias))
	})
}

func (n *Node) hasLingering(alias string, p Path) bool {
	return slices.ContainsFunc(n.Linger, func(l Linger) bool {
		return l.Path == p && (alias == "" || shareAlias(l.Aliases, []string{alias}))
	})
}

// countVHostsWith returns the number of virtual hosts of n that have a context at p.
func (n *Node) countVHostsWith(p Path) (count int) {
	for i := range n.VHosts {
		if _, ok := n.VHosts[i].find(p); ok {
			count++
		}
	}
	return count
}

// vhostOfContext returns the virtual host of n with an alias, or nil. Declared sites can share a host, so it
// prefers the one that has a context at p.
func (n *Node) vhostOfContext(alias string, p Path) *VHost {
	for i := range n.VHosts {
		if v := &n.VHosts[i]; v.aliasIndex(alias) >= 0 && v.contextStatus(p) != 0 {
			return v
		}
	}
	return n.vhostFor([]string{alias})
}
