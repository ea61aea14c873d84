package fsm

import (
	"cmp"
	"slices"
	"strings"
)

// Names maps a name of a given kind ("w" for a worker, "host" and so on) to a pseudonym, so that a
// history can be shared without revealing the installation. It must always map the same name to the
// same pseudonym, and "" to "". Pseudonyms must be short, so that no value exceeds its length
// limit.
type Names func(kind, old string) string

func (n Names) renameRoute(r JVMRoute) JVMRoute    { return JVMRoute(n("w", string(r))) }
func (n Names) renameHosts(list []string) []string { return mapSlice(list, n.renameHost) }
func (n Names) renameHeader(s string) string       { return n("header", Lower(s)) }

// renameHost returns the pseudonym of a host. The wildcard "*" is preserved. So are a port and
// trailing dots, so that an alias still belongs to its remembered host name.
func (n Names) renameHost(s string) string {
	if s == "*" {
		return s
	}
	name := CanonicalHost(s)
	if suffix := s[len(name):]; strings.Trim(suffix, ".:0123456789") == "" {
		return n("host", name) + suffix
	}
	return n("host", Lower(s))
}

// renameNetwork returns the pseudonym of a network. The keywords "all" and "none" are preserved.
func (n Names) renameNetwork(s string) string {
	if s == "all" || s == "none" {
		return s
	}
	return n("net", s)
}

// renameSource returns the pseudonym of a command's source. It preserves internal sources such as
// "system" and prefixes such as "cli:".
func (n Names) renameSource(s string) string {
	for _, kind := range []string{"cli:", "api:", "console:", "manager:"} {
		if user, ok := strings.CutPrefix(s, kind); ok {
			return kind + n("user", user)
		}
	}
	if s == "system" || s == "shared.workers" {
		return s
	}
	return n.renameHost(s)
}

// renamePath renames each segment separately, which preserves prefix relationships between paths. The path
// of TCP workers follows the pseudonym of their balancer.
func (n Names) renamePath(p Path) Path {
	if balancer, isTCP := p.TCPBalancer(); isTCP {
		return TCPPath(n("b", balancer))
	}
	parts := strings.Split(string(p), "/")
	for i := range parts {
		parts[i] = n("p", parts[i])
	}
	return Path(strings.Join(parts, "/"))
}

func (n Names) renameHold(h Hold) Hold {
	if !h.hasRolloutWording() {
		h.By, h.Reason = n("user", h.By), n("reason", h.Reason)
	}
	return h
}

func mapSlice[T any](list []T, f func(T) T) []T {
	list = slices.Clone(list)
	for i := range list {
		list[i] = f(list[i])
	}
	return list
}

func (c NodeConfig) withPseudonyms(n Names) NodeConfig {
	c.Balancer = n("b", c.Balancer)
	c.Domain = n("d", c.Domain)
	c.Host = n.renameHost(c.Host)
	c.Zone = n.renameZone(c.Zone)
	return c
}

// Renamed returns a copy of e in which names are replaced with pseudonyms.
func (e Entry) Renamed(n Names) Entry {
	e.Commands = mapSlice(e.Commands, func(c Command) Command { return c.withPseudonyms(n) })
	return e
}

func (c Command) withPseudonyms(n Names) Command {
	c.Replica = n("lb", c.Replica)
	c.Source = n.renameSource(c.Source)
	c.Route = n.renameRoute(c.Route)
	if c.Config != nil {
		config := c.Config.withPseudonyms(n)
		c.Config = &config
	}
	c.Aliases = n.renameHosts(c.Aliases)
	c.Contexts = mapSlice(c.Contexts, n.renamePath)
	c.Gone = mapSlice(c.Gone, n.renameRoute)
	op := c.Op.definition()
	renamed := n.renameHold(Hold{By: c.By, Reason: c.Reason})
	c.By = renamed.By
	if !op.hasFixedReason {
		c.Reason = renamed.Reason
	}
	c.Alias = n.renameHost(c.Alias)
	c.Context = n.renamePath(c.Context)
	c.Page = n("page", c.Page)
	if op.rename != nil {
		op.rename(n, &c)
	}
	c.renamePayload(n)
	if c.Settings != nil {
		settings := c.Settings.withPseudonyms(n)
		c.Settings = &settings
	}
	return c
}

// Renamed returns a copy of s in which names are replaced with pseudonyms. The rejection texts in
// the dedupe window are omitted, because they contain names.
func (s *State) Renamed(n Names) *State {
	c := emptyState()
	c.putCluster(*s.cluster.value)
	c.putTime(s.Time())
	c.putSettings(s.Settings().withPseudonyms(n))
	for _, b := range s.Balancers() {
		b := *b
		b.Name = n("b", b.Name)
		c.putBalancer(&b)
	}
	for _, old := range s.Nodes() {
		c.putNode(old.withPseudonyms(n))
	}
	for r := range s.intents.All() {
		i := *r.value
		i.Route = n.renameRoute(i.Route)
		i.Hold = n.renameHold(i.Hold)
		i.Placement = i.Placement.withPseudonyms(n)
		if i.balancer != "" {
			i.balancer = n("b", i.balancer)
		}
		i.Weight.By = n("user", i.Weight.By)
		i.Weight.Reason = n("reason", i.Weight.Reason)
		i.Contexts = mapSlice(i.Contexts, func(h ContextHold) ContextHold {
			return ContextHold{n.renameHost(h.Alias), n.renamePath(h.Path), n.renameHold(h.Hold)}
		})
		slices.SortFunc(i.Contexts, func(a, b ContextHold) int { return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Alias, b.Alias)) })
		c.putIntent(&i)
	}
	apps := mapSlice(s.AppHolds(), func(h AppHold) AppHold {
		otherNames := joinHoldNames(n.renameHosts(h.storedNames()))
		return AppHold{n.renameHost(h.Alias), n.renamePath(h.Path), n.renameHold(h.Hold), n("page", h.Page), otherNames}
	})
	slices.SortFunc(apps, func(a, b AppHold) int { return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Alias, b.Alias)) })
	c.putApps(apps)
	c.putOutages(s.editOutages(n.renameOutage)...)
	c.putFloatingHolders(mapSlice(s.floatingHolders(), func(f FloatingIP) FloatingIP {
		f.Address = n.renameHost(f.Address)
		f.Holder = n("lb", f.Holder)
		return f
	}))
	for _, r := range s.acme.list {
		c.putACMERecord(r.withPseudonyms(n))
	}
	for _, r := range s.rollouts {
		c.putRollout(new(rolloutFields.withPseudonyms(r, n)))
	}
	for _, v := range s.liveVersions {
		c.putLiveVersion(new(liveVersionFields.withPseudonyms(v, n)))
	}
	for _, d := range s.lostDomains {
		c.putLostDomain(new(lostDomainFields.withPseudonyms(d, n)))
	}
	for _, r := range s.rolls {
		c.putRoll(new(rollFields.withPseudonyms(r, n)))
	}
	for _, t := range s.tokens {
		c.putToken(new(tokenFields.withPseudonyms(t, n)))
	}
	for r := range s.tombstones.All() {
		m := r.value
		c.putTombstone(&domainTombstone{
			Route:          n.renameRoute(m.Route),
			Domain:         n("d", m.Domain),
			Since:          m.Since,
			Balancer:       n("b", m.Balancer),
			BalancerNumber: m.BalancerNumber,
			Placement:      m.Placement.withPseudonyms(n),
			former:         m.former.withPseudonyms(n),
		})
	}
	for r := range s.departures.byWorker.All() {
		list := r.value.withPseudonyms(n)
		c.putDepartures(list.worker(), list)
	}
	for _, name := range s.Hosts() {
		c.putHost(n.renameHost(name))
	}
	c.putPurges(s.Purges().withPseudonyms(n))
	for r := range s.barred.All() {
		c.putBarred(*r.value)
	}
	for o := range s.dedupe.all() {
		c.putOutcome(&outcome{ID: o.ID, Code: o.Code, Time: o.Time})
	}
	return c.freeze()
}

func (n *Node) withPseudonyms(names Names) *Node {
	c := n.clone()
	c.Route = names.renameRoute(n.Route)
	c.Config = n.Config.withPseudonyms(names)
	c.Hold = names.renameHold(n.Hold)
	c.Source = names.renameSource(n.Source)
	c.Replica = names("lb", n.Replica)
	c.sessionHosts = names.renameHosts(n.sessionHosts)
	c.former = n.former.withPseudonyms(names)
	if n.registered != nil {
		c.registered = &registration{n.AsRegistered().withPseudonyms(names).VHosts, n.registered.hasSeveral, n.registered.usesDefault}
	}
	for i := range c.VHosts {
		v := &c.VHosts[i]
		v.Aliases = names.renameHosts(v.Aliases)
		for j := range v.Contexts {
			app := &v.Contexts[j]
			app.Path = names.renamePath(app.Path)
			app.Hold = names.renameHold(app.Hold)
		}
		slices.SortFunc(v.Contexts, func(a, b Context) int { return cmp.Compare(a.Path, b.Path) })
	}
	for i := range c.Linger {
		l := &c.Linger[i]
		l.Aliases = names.renameHosts(l.Aliases)
		l.Path = names.renamePath(l.Path)
	}
	for i := range c.Missing {
		m := &c.Missing[i]
		m.Alias = names.renameHost(m.Alias)
		m.Context = names.renamePath(m.Context)
	}
	return c
}
