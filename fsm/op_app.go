package fsm

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/fsm/internal/cow"
)

// A worker's messages about its applications. They use Route, and either Whole or both Aliases and
// Contexts.
const (
	OpEnable  Op = 2 // ENABLE-APP
	OpDisable Op = 3 // DISABLE-APP
	OpStop    Op = 4 // STOP-APP
	OpRemove  Op = 5 // REMOVE-APP
)

// The names of these operations and of their events.
const (
	EventEnable  = "ENABLE"
	EventDisable = "DISABLE"
	EventStop    = "STOP"
	EventRemove  = "REMOVE"
)

var enableOp = operation{
	name:             EventEnable,
	description:      "enabled",
	since:            1,
	validate:         (*State).validateApp,
	apply:            applier.applyApp,
	certainlyChanges: (*State).changesContextStatus,
}

var disableOp = operation{
	name:             EventDisable,
	description:      "disabled",
	since:            1,
	validate:         (*State).validateApp,
	apply:            applier.applyApp,
	certainlyChanges: (*State).changesContextStatus,
}

var stopOp = operation{
	name:             EventStop,
	description:      "stopped",
	since:            1,
	validate:         (*State).validateApp,
	apply:            applier.applyApp,
	certainlyChanges: (*State).changesContextStatus,
}

var removeOp = operation{
	name:        EventRemove,
	description: "removed",
	since:       1,
	validate:    (*State).validateApp,
	apply:       applier.applyApp,
}

func (s *State) validateApp(c *Command) string {
	if why := s.validateRoute(c); why != "" {
		return why
	}
	if c.marks.isForOneVersion && s.Schema() < commandMarksSchema {
		return c.unsupportedField(s.Schema())
	}
	if c.Whole {
		return ""
	}
	if why := s.validateApps(c, true); why != "" {
		return why
	}
	if n := s.registeredNode(c.Route); n != nil && c.Op != OpRemove {
		return s.checkTCPApps(&n.Config, c)
	}
	return ""
}

// changesContextStatus reports whether c lists a context that has another status on n, or is new. A
// false result is inconclusive.
func (s *State) changesContextStatus(c *Command, n *Node) bool {
	if c.Whole || len(c.Aliases) == 0 || s.Schema() < 2 {
		return false
	}
	// A context that was omitted because of a limit is never stored, so the check below would
	// mistake every message about it for a change.
	if len(n.Missing) > 0 {
		return false
	}
	v := n.AsRegistered().vhostFor(c.Aliases[:1])
	return slices.ContainsFunc(c.Contexts, func(p Path) bool { return v.contextStatus(p) != c.Op.targetStatus() })
}

// applyApp applies all four operations.
func (t applier) applyApp() {
	n := t.liveNode()
	switch {
	case n == nil && t.c.Op == OpRemove:
		// Removing an unknown node succeeds, so that a worker that is shutting down sees no error.
	case n == nil:
		t.rejectUnknownNode()
	case t.c.Whole && t.c.Op == OpRemove:
		t.addEvent(Event{Route: n.Route, Detail: n.Config.URL()})
		t.markRemoved(n, true)
	case t.c.Whole:
		t.setAllStatuses(n.AsRegistered())
	case t.c.Op == OpRemove:
		t.undeploy(n)
	default:
		t.setListedStatuses(n.AsRegistered())
	}
	if t.c.Op == OpEnable {
		t.noteEnabledContexts(n)
	}
	t.endServedOutages(t.liveNode())
	if t.c.Op == OpEnable {
		t.giveUpHosts(t.liveNode())
	}
}

func (o Op) targetStatus() Status {
	switch o {
	case OpEnable:
		return Enabled
	case OpDisable:
		return Disabled
	}
	return Stopped
}

// setAllStatuses sets the status of all contexts of a node.
func (t applier) setAllStatuses(old *Node) {
	n, changed := old.clone(), 0
	for i := range n.VHosts {
		for k := range n.VHosts[i].Contexts {
			if c := &n.VHosts[i].Contexts[k]; c.Status != t.c.Op.targetStatus() || c.Unconfirmed != 0 {
				t.setStatus(c, t.c.Op.targetStatus())
				changed++
			}
		}
	}
	detail := formatCount(changed, "context")
	if t.c.Op == OpStop && len(n.Linger) > 0 {
		detail = formatCount(changed+len(n.Linger), "context")
		n.Linger, changed = nil, changed+1
	}
	if changed == 0 {
		return
	}
	t.updateConfirmationRequest(n, old)
	t.saveNode(n)
	t.addEvent(Event{Route: n.Route, Detail: detail})
}

// setListedStatuses sets the status of the contexts that the message lists.
func (t applier) setListedStatuses(old *Node) {
	n, before := old.clone(), len(t.r.Events)
	failed := t.deploy(n, t.c.Op.targetStatus(), true)
	if !sameApps(n, old) {
		t.updateConfirmationRequest(n, old)
		t.saveNode(n)
		first := t.c.Aliases[:1]
		was, is := old.vhostFor(first), n.AsRegistered().vhostFor(first)
		var changed []Path
		for _, p := range t.c.Contexts {
			if now := is.contextStatus(p); now != 0 && now != was.contextStatus(p) {
				changed = append(changed, p)
			}
		}
		if len(changed) == 0 && len(t.r.Events) == before {
			// No status changed, but an alias was added, a stop was confirmed or a lingering context was
			// deleted. Record one event for that.
			changed = t.c.Contexts[:1]
		}
		t.addAppEvents(changed)
	}
	if mess := failed.String(); mess != "" {
		t.reject(mess)
	}
}

// vhostFor returns the virtual host that findVHost selects for aliases, or nil.
func (n *Node) vhostFor(aliases []string) *VHost {
	if i := n.findVHost(aliases); i >= 0 {
		return &n.VHosts[i]
	}
	return nil
}

// contextStatus returns the status of the context at p, or 0 if v is nil or has no such context.
func (v *VHost) contextStatus(p Path) Status {
	if v != nil {
		if i, ok := v.find(p); ok {
			return v.Contexts[i].Status
		}
	}
	return 0
}

// addAppEvents adds one event for each distinct path.
func (t applier) addAppEvents(paths []Path) {
	if len(paths) == 1 { // fast path: a single path needs no check for duplicates
		t.addAppEvent(paths[0])
		return
	}
	told := cow.NewTree[bool]()
	for _, p := range paths {
		if _, again := told.Get(string(p)); !again {
			told.Put(string(p), true)
			t.addAppEvent(p)
		}
	}
}

func (t applier) addAppEvent(p Path) {
	const most = 20
	detail := strings.Join(t.c.Aliases[:min(len(t.c.Aliases), most)], ",")
	if more := len(t.c.Aliases) - most; more > 0 {
		detail += " and " + strconv.Itoa(more) + " more"
	}
	if t.stopsOneVersion() {
		detail += "; keeps its sessions until the worker confirms that no other version runs"
	}
	t.addEvent(Event{Route: t.c.Route, Context: p, Alias: t.eventAlias(p), Detail: detail})
}

// eventAlias returns the first host of the site of a context that the command lists, or else its first alias.
func (t applier) eventAlias(p Path) string {
	n := t.Node(t.c.Route)
	planned, _ := t.plannedVHostsOf(n)
	servesAll := len(planned) > 0 && (!n.registered.hasSeveral || (n.registered.usesDefault && VHost{Aliases: t.c.Aliases}.isDefault()))
	for _, site := range planned {
		if site.routesTo(p, t.sites) && (servesAll || shareAlias(site.hosts, t.c.Aliases)) {
			return site.hosts[0]
		}
	}
	return t.c.Aliases[0]
}

// undeploy deletes the command's contexts from the node. A virtual host that loses its last context
// is also deleted.
func (t applier) undeploy(stored *Node) {
	old := stored.AsRegistered()
	aliases := stored.registeredAliases(t.c.Aliases)
	n := old.clone()
	n.former = t.formerSiteOf(old)
	gone := t.removeLingering(n, aliases, t.c.Contexts)
	omitted := n.removeMissing(nil, t.c.Contexts, anyMissing)
	gone = append(gone, omitted...)
	at := n.findVHost(aliases)
	if at >= 0 {
		v := &n.VHosts[at]
		for _, p := range t.c.Contexts {
			if i, ok := v.find(p); ok {
				v.Contexts = slices.Delete(v.Contexts, i, i+1)
				gone = append(gone, p)
			}
		}
		if len(v.Contexts) == 0 {
			n.VHosts = slices.Delete(n.VHosts, at, at+1)
			at = -1
		}
	}
	if at < 0 {
		n.removeMissing(aliases, nil, anyMissing)
	}
	if len(gone) == 0 && len(n.Missing) == len(old.Missing) {
		return
	}
	t.saveNode(n)
	t.addAppEvents(gone)
	t.endUndeployedOutages(stored, aliases, gone)
}

// deploy adds the command's virtual host, aliases and contexts to n, which must be a copy, unless n
// has them already. New contexts get the given status. If the reset argument is true, existing
// contexts also get that status.
//
// It returns the failures to report to the worker. From schema version 2 on there are none, because
// names that exceed a limit are recorded in n.Missing instead.
func (t applier) deploy(n *Node, status Status, reset bool) (failed failures) {
	aliases, contexts, over := t.storableNames()
	// No context can be stored, so the aliases are not added either. Pass nil to keep their entries
	// in n.Missing.
	if len(contexts) == 0 {
		t.updateMissing(n, nil, over)
		return nil
	}
	t.endFormerSite(n)
	failed = t.addWithinLimits(n, aliases, contexts, status, reset)
	if t.Schema() < 2 {
		return failed
	}
	over = append(over, failed...)
	if at := n.findVHost(aliases); at >= 0 {
		v := &n.VHosts[at]
		short := slices.ContainsFunc(over, func(m Missing) bool { return m.Alias != "" })
		v.Partial = short || (v.Partial && len(t.c.Aliases) < len(v.Aliases))
	}
	t.updateMissing(n, t.c.Aliases, over)
	t.keepFormerHosts(n)
	return nil
}

// addWithinLimits adds storable aliases and contexts to n and returns those that exceed a limit.
func (t applier) addWithinLimits(n *Node, aliases []string, contexts []Path, status Status, reset bool) (failed failures) {
	room := t.remainingCapacity(n)
	at := n.findVHost(aliases)
	if at < 0 {
		if limit := room.checkVHost(); limit != 0 {
			if limit == OverAliases {
				failed.addAliases(aliases, limit)
			}
			failed.addContexts(contexts, limit)
			return failed
		}
		id := 1
		if len(n.VHosts) > 0 {
			id = n.VHosts[len(n.VHosts)-1].ID + 1
		}
		n.VHosts = append(n.VHosts, VHost{ID: id})
		at = len(n.VHosts) - 1
	}
	at = n.addAliases(at, aliases, &room, &failed)

	v, created := &n.VHosts[at], false
	for _, p := range contexts {
		i, ok := v.find(p)
		if ok {
			if reset {
				t.setStatus(&v.Contexts[i], status)
			}
			continue
		}
		if limit := room.reserveContext(p); limit != 0 {
			failed.addContexts([]Path{p}, limit)
			continue
		}
		v.Contexts = slices.Insert(v.Contexts, i, Context{Path: p, Status: status})
		created = true
	}
	t.removeLingering(n, aliases, contexts)
	if created && (len(n.Linger) == 0 || t.Schema() < 2) {
		// The worker has resent its applications, so stop asking for them. From schema version 2
		// on, this requires that no lingering context is left.
		n.Resync = false
	}
	if t.Intent(n.Route) != nil || len(t.AppHolds()) > 0 || len(t.liveVersions)+len(t.lostDomains) > 0 {
		t.imposeHolds(n)
	}
	return failed
}

// removeLingering deletes the lingering contexts that a message lists, and returns their paths.
func (s *State) removeLingering(n *Node, aliases []string, paths []Path) (gone []Path) {
	ignoresAliases := s.hasSites(n.Config.Balancer)
	n.Linger = slices.DeleteFunc(n.Linger, func(l Linger) bool {
		hit := slices.Contains(paths, l.Path) && (ignoresAliases || shareAlias(l.Aliases, aliases))
		if hit {
			gone = append(gone, l.Path)
		}
		return hit
	})
	if len(n.Linger) == 0 {
		n.Linger = nil
	}
	return gone
}

func shareAlias(a, b []string) bool {
	return slices.ContainsFunc(a, func(x string) bool {
		return slices.ContainsFunc(b, func(y string) bool { return sameAlias(x, y) })
	})
}

// sameApps reports whether a and b agree in everything that the *-APP messages can change.
func sameApps(a, b *Node) bool {
	if b == nil {
		return false
	}
	if a.Resync != b.Resync || a.former != b.former || len(a.Linger) != len(b.Linger) {
		return false
	}
	sameVHost := func(v, w VHost) bool {
		if v.ID != w.ID || v.Partial != w.Partial {
			return false
		}
		return slices.Equal(v.Aliases, w.Aliases) && slices.Equal(v.Contexts, w.Contexts)
	}
	return slices.Equal(a.Missing, b.Missing) && slices.EqualFunc(a.VHosts, b.VHosts, sameVHost)
}

// failures lists the aliases and contexts that exceeded a limit.
type failures []Missing

func (f *failures) addAliases(names []string, limit Limit) {
	for _, a := range names {
		*f = append(*f, Missing{Alias: a, Limit: limit})
	}
}

func (f *failures) addContexts(paths []Path, limit Limit) {
	for _, p := range paths {
		*f = append(*f, Missing{Context: p, Limit: limit})
	}
}

// String returns the error text of the MCMP reply in mod_cluster's wording, or "" if f is empty.
func (f failures) String() string {
	var contexts, aliases, parts []string
	for _, m := range f {
		if m.Alias != "" {
			aliases = append(aliases, m.Alias)
		} else {
			contexts = append(contexts, string(m.Context))
		}
	}
	if len(contexts) > 0 {
		parts = append(parts, "Can't update or insert context "+joinAbbreviated(contexts))
	}
	if len(aliases) > 0 {
		parts = append(parts, "Can't update or insert host alias "+joinAbbreviated(aliases))
	}
	return strings.Join(parts, "; ")
}

// joinAbbreviated joins at most five names and counts the rest, because the text is sent in a
// header.
func joinAbbreviated(names []string) string {
	const most = 5
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return strings.Join(names[:most], ", ") + " and " + strconv.Itoa(len(names)-most) + " more"
}

func formatCount(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return strconv.Itoa(n) + " " + what + "s"
}

// contextsToLinger returns the contexts of n that keep serving their sessions after n is removed:
// all that are not stopped, and those that are already lingering. The latest deadline comes first.
func (n *Node) contextsToLinger(until, now int64) []Linger {
	var out []Linger
	for i := range n.VHosts {
		v := &n.VHosts[i]
		for k := range v.Contexts {
			if c := &v.Contexts[k]; n.Effective(c) != EffStopped {
				out = append(out, Linger{Aliases: v.Aliases, Path: c.Path, Until: until})
			}
		}
	}
	for _, l := range n.Linger {
		fresh := func(m Linger) bool { return m.Path == l.Path && shareAlias(m.Aliases, l.Aliases) }
		if l.Until > now && !slices.ContainsFunc(out, fresh) {
			out = append(out, l)
		}
	}
	slices.SortStableFunc(out, func(a, b Linger) int { return cmp.Compare(b.Until, a.Until) })
	return out
}

// validateApps returns why the aliases and contexts of a message are invalid, or "". From schema
// version 2 on, a name that cannot be stored does not invalidate the message, because
// applier.deploy skips that name.
func (s *State) validateApps(c *Command, needed bool) string {
	switch {
	case needed && len(c.Aliases) == 0 && len(c.Contexts) == 0:
		return "No Context and Alias in APP command"
	case len(c.Aliases) == 0 && len(c.Contexts) > 0:
		return "Context without Alias"
	case len(c.Contexts) == 0 && len(c.Aliases) > 0:
		return "Alias without Context"
	case s.Schema() >= 2:
		return ""
	}
	limit := s.lengthLimits()
	for _, a := range c.Aliases {
		if len(a) > limit.alias {
			return "Alias field too big"
		}
		if a == "" || !isInfoSafe(a) {
			return "Alias field has bad value"
		}
	}
	for _, p := range c.Contexts {
		if len(p) > limit.context {
			return "Context field too big"
		}
		if p == "" || !isInfoSafe(string(p)) {
			return "Context field has bad value"
		}
	}
	return ""
}
