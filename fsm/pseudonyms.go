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

func (n Names) route(r JVMRoute) JVMRoute    { return JVMRoute(n("w", string(r))) }
func (n Names) hosts(list []string) []string { return renamed(list, n.host) }
func (n Names) header(s string) string       { return n("header", Lower(s)) }

// renameHost returns the pseudonym of a host. The wildcard "*" is preserved.
func (n Names) host(s string) string {
	if s == "*" {
		return s
	}
	return n("host", Lower(s))
}

// renameNetwork returns the pseudonym of a network. The keywords "all" and "none" are preserved.
func (n Names) network(s string) string {
	if s == "all" || s == "none" {
		return s
	}
	return n("net", s)
}

// renameSource returns the pseudonym of a command's source. It preserves internal sources such as
// "system" and prefixes such as "cli:".
func (n Names) source(s string) string {
	for _, kind := range []string{"cli:", "api:", "console:", "manager:"} {
		if user, ok := strings.CutPrefix(s, kind); ok {
			return kind + n("user", user)
		}
	}
	if s == "system" || s == "shared.workers" {
		return s
	}
	return n.host(s)
}

// renamePath renames each segment separately, which preserves prefix relationships between paths.
func (n Names) path(p Path) Path {
	parts := strings.Split(string(p), "/")
	for i := range parts {
		parts[i] = n("p", parts[i])
	}
	return Path(strings.Join(parts, "/"))
}

func (n Names) hold(h Hold) Hold {
	h.By, h.Reason = n("user", h.By), n("reason", h.Reason)
	return h
}

func renamed[T any](list []T, f func(T) T) []T {
	list = slices.Clone(list)
	for i := range list {
		list[i] = f(list[i])
	}
	return list
}

func (c NodeConfig) renamed(n Names) NodeConfig {
	c.Balancer, c.Domain, c.Host = n("b", c.Balancer), n("d", c.Domain), n.host(c.Host)
	return c
}

// Renamed returns a copy of e in which names are replaced with pseudonyms.
func (e Entry) Renamed(n Names) Entry {
	e.Commands = renamed(e.Commands, func(c Command) Command { return c.renamed(n) })
	return e
}

func (c Command) renamed(n Names) Command {
	c.Replica, c.Source, c.Route = n("lb", c.Replica), n.source(c.Source), n.route(c.Route)
	if c.Config != nil {
		config := c.Config.renamed(n)
		c.Config = &config
	}
	c.Aliases, c.Contexts, c.Gone = n.hosts(c.Aliases), renamed(c.Contexts, n.path), renamed(c.Gone, n.route)
	c.By, c.Reason = n("user", c.By), n("reason", c.Reason)
	c.Alias, c.Context, c.Page = n.host(c.Alias), n.path(c.Context), n("page", c.Page)
	if c.Settings != nil {
		settings := c.Settings.renamed(n)
		c.Settings = &settings
	}
	return c
}

// Renamed returns a copy of s in which names are replaced with pseudonyms. The rejection texts in
// the dedupe window are omitted, because they contain names.
func (s *State) Renamed(n Names) *State {
	c := empty()
	c.putCluster(*s.cluster.value)
	c.putTime(s.Time())
	c.putSettings(s.Settings().renamed(n))
	for _, b := range s.Balancers() {
		b := *b
		b.Name = n("b", b.Name)
		c.putBalancer(&b)
	}
	for _, old := range s.Nodes() {
		c.putNode(old.renamed(n))
	}
	for r := range s.intents.all() {
		i := *r.value
		i.Route, i.Hold = n.route(i.Route), n.hold(i.Hold)
		i.Contexts = renamed(i.Contexts, func(h ContextHold) ContextHold {
			return ContextHold{n.host(h.Alias), n.path(h.Path), n.hold(h.Hold)}
		})
		slices.SortFunc(i.Contexts, func(a, b ContextHold) int { return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Alias, b.Alias)) })
		c.putIntent(&i)
	}
	apps := renamed(s.AppHolds(), func(h AppHold) AppHold {
		return AppHold{n.host(h.Alias), n.path(h.Path), n.hold(h.Hold), n("page", h.Page)}
	})
	slices.SortFunc(apps, func(a, b AppHold) int { return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Alias, b.Alias)) })
	c.putApps(apps)
	for r := range s.memories.all() {
		c.putMemory(&memory{n.route(r.value.Route), n("d", r.value.Domain), r.value.Since})
	}
	for r := range s.barred.all() {
		c.putBarred(*r.value)
	}
	for o := range s.seen.all() {
		c.putSeen(&outcome{ID: o.ID, Code: o.Code, Time: o.Time})
	}
	return c.freeze()
}

func (n *Node) renamed(names Names) *Node {
	c := n.clone()
	c.Route, c.Config, c.Hold = names.route(n.Route), n.Config.renamed(names), names.hold(n.Hold)
	c.Source, c.Replica = names.source(n.Source), names("lb", n.Replica)
	for i := range c.VHosts {
		v := &c.VHosts[i]
		v.Aliases = names.hosts(v.Aliases)
		for j := range v.Contexts {
			v.Contexts[j].Path, v.Contexts[j].Hold = names.path(v.Contexts[j].Path), names.hold(v.Contexts[j].Hold)
		}
		slices.SortFunc(v.Contexts, func(a, b Context) int { return cmp.Compare(a.Path, b.Path) })
	}
	for i := range c.Linger {
		c.Linger[i].Aliases, c.Linger[i].Path = names.hosts(c.Linger[i].Aliases), names.path(c.Linger[i].Path)
	}
	for i := range c.Missing {
		c.Missing[i].Alias, c.Missing[i].Context = names.host(c.Missing[i].Alias), names.path(c.Missing[i].Context)
	}
	return c
}
