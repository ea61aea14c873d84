package fsm

import (
	"fmt"
	"slices"
	"strings"
)

// A worker can have more applications than the limits allow. From schema version 2 on, its messages
// still succeed, and the state records which names were omitted. Version 1 rejects such a message,
// with the result that the worker never sends its load factor.

// Missing describes an alias or context that a worker sent but that was omitted because of a limit.
type Missing struct {
	Alias   string // the omitted alias, or "" if a context was omitted; long names are truncated
	Context Path
	Limit   Limit
	Since   int64 // leader time at which the name was first omitted
}

// A Limit is the reason why an alias or a context was omitted.
type Limit uint8

// The reasons for omitting an alias or a context.
const (
	OverContexts Limit = iota + 1 // the worker has reached Settings.MaxContexts
	OverAliases                   // the worker has reached Settings.MaxAliases
	OverLength                    // the name is longer than MaxAlias or MaxContext
	OverNames                     // the total length of the worker's names is too large
	NotListable                   // the name has a comma or a control character
)

// Key returns the limit's configuration key below `shared`, or "" if it is not configurable.
func (l Limit) Key() string {
	switch l {
	case OverContexts:
		return "limits.contexts_per_worker"
	case OverAliases:
		return "limits.aliases_per_worker"
	}
	return ""
}

// String returns a human-readable description of the limit.
func (l Limit) String() string {
	switch l {
	case OverContexts, OverAliases:
		return "shared." + l.Key() + " is reached"
	case OverLength:
		return fmt.Sprintf("it is longer than %d bytes", MaxContext)
	case OverNames:
		return fmt.Sprintf("all names of the worker have %d KiB at most", maxNameBytes>>10)
	case NotListable:
		return "it has a comma or a control character"
	}
	return fmt.Sprintf("limit %d", uint8(l))
}

// Name returns the omitted alias or context.
func (m *Missing) Name() string {
	if m.Alias != "" {
		return m.Alias
	}
	return string(m.Context)
}

// String returns the omitted name and the reason.
func (m Missing) String() string { return m.Name() + ": " + m.Limit.String() }

// maxMissing is the maximum number of omitted names that are recorded per worker.
const maxMissing = 20

// capacity is the number of aliases, contexts and name bytes that a worker can still add.
type capacity struct{ aliases, contexts, nameBytes int }

func (t applier) remainingCapacity(n *Node) capacity {
	n = n.AsRegistered()
	r := capacity{remaining(t.Settings().MaxAliases, n.aliasCount()), remaining(t.Settings().MaxContexts, n.ContextCount()), maxNameBytes - n.nameBytes()}
	if t.Schema() < 2 {
		r.nameBytes = unlimited
	}
	return r
}

// checkVHost returns the limit that prevents adding a virtual host with one alias and one context,
// or 0 if there is none.
func (r *capacity) checkVHost() Limit {
	switch {
	case r.aliases == 0:
		return OverAliases
	case r.contexts == 0:
		return OverContexts
	case r.nameBytes < MaxAlias+MaxContext:
		return OverNames
	}
	return 0
}

// reserveAlias reserves capacity for an alias and returns 0, or returns the limit that prevents it.
// It always leaves enough bytes for the first context of the virtual host.
func (r *capacity) reserveAlias(a string) Limit {
	switch {
	case r.aliases == 0:
		return OverAliases
	case r.nameBytes < len(a)+MaxContext:
		return OverNames
	}
	r.aliases--
	r.nameBytes -= len(a)
	return 0
}

// reserveContext reserves capacity for a context and returns 0, or returns the limit that prevents
// it.
func (r *capacity) reserveContext(p Path) Limit {
	switch {
	case r.contexts == 0:
		return OverContexts
	case r.nameBytes < len(p):
		return OverNames
	}
	r.contexts--
	r.nameBytes -= len(p)
	return 0
}

const unlimited = int(^uint(0) >> 1)

// remaining returns how much of limit is unused. A limit of 0 means unlimited.
func remaining(limit, used int) int {
	if limit == 0 {
		return unlimited
	}
	return max(limit-used, 0)
}

// nameBytes returns the total length of the aliases and contexts of n.
func (n *Node) nameBytes() (total int) {
	for i := range n.VHosts {
		for _, a := range n.VHosts[i].Aliases {
			total += len(a)
		}
		for k := range n.VHosts[i].Contexts {
			total += len(n.VHosts[i].Contexts[k].Path)
		}
	}
	return total
}

// storableNames splits the command's aliases and contexts into those that can be stored and those
// that are too long or not listable. In schema version 1, validateApps has rejected the latter.
func (t applier) storableNames() (aliases []string, contexts []Path, over []Missing) {
	limit := t.lengthLimits()
	why := func(name string, most int) Limit {
		switch {
		case len(name) > most:
			return OverLength
		case name == "" || !t.isListable(name):
			return NotListable
		}
		return 0
	}
	if !slices.ContainsFunc(t.c.Aliases, func(a string) bool { return why(a, limit.alias) != 0 }) &&
		!slices.ContainsFunc(t.c.Contexts, func(p Path) bool { return why(string(p), limit.context) != 0 }) {
		return t.c.Aliases, t.c.Contexts, nil // common case: every name can be stored
	}
	for _, a := range t.c.Aliases {
		if l := why(a, limit.alias); l != 0 {
			over = append(over, Missing{Alias: a, Limit: l})
		} else {
			aliases = append(aliases, a)
		}
	}
	for _, p := range t.c.Contexts {
		l := why(string(p), limit.context)
		if l == 0 && len(aliases) == 0 {
			l = over[0].Limit // a context cannot be stored without an alias
		}
		if l != 0 {
			over = append(over, Missing{Context: p, Limit: l})
		} else {
			contexts = append(contexts, p)
		}
	}
	return aliases, contexts, over
}

// updateMissing updates n.Missing after a message. The over argument lists the names that were
// omitted this time, and these are added. Entries for the given aliases and for the command's
// contexts are deleted if they were not omitted this time. Existing entries keep their timestamps.
func (t applier) updateMissing(n *Node, aliases []string, over []Missing) {
	if len(over) == 0 && len(n.Missing) == 0 {
		return
	}
	for i := range over {
		m := &over[i]
		m.Alias = displayName(m.Alias)
		m.Context = Path(displayName(string(m.Context)))
	}
	n.removeMissing(aliases, t.c.Contexts, func(m Missing) bool { return !slices.ContainsFunc(over, m.sameName) })
	for _, m := range over {
		if len(n.Missing) < maxMissing && !slices.ContainsFunc(n.Missing, m.sameName) {
			m.Since = t.timestamp()
			n.Missing = append(n.Missing, m)
			t.addEvent(Event{Op: EventMissing, Route: n.Route, Detail: m.String()})
		}
	}
}

// sameName reports whether m and o are equal apart from their timestamps.
func (m Missing) sameName(o Missing) bool {
	return m.Alias == o.Alias && m.Context == o.Context && m.Limit == o.Limit
}

// removeMissing deletes each entry of n.Missing that is for one of the given aliases or contexts
// and that satisfies the gone predicate. It returns the deleted context paths.
func (n *Node) removeMissing(aliases []string, contexts []Path, gone func(Missing) bool) (paths []Path) {
	n.Missing = slices.DeleteFunc(n.Missing, func(m Missing) bool {
		isItsAlias := func(a string) bool { return displayName(a) == m.Alias }
		isItsContext := func(p Path) bool { return displayName(string(p)) == string(m.Context) }
		named := m.Alias != "" && slices.ContainsFunc(aliases, isItsAlias)
		if !named && m.Context != "" {
			named = slices.ContainsFunc(contexts, isItsContext)
		}
		if !named || !gone(m) {
			return false
		}
		if m.Context != "" {
			paths = append(paths, m.Context)
		}
		return true
	})
	if len(n.Missing) == 0 {
		n.Missing = nil
	}
	return paths
}

func anyMissing(Missing) bool { return true }

// displayName truncates a name and replaces its control characters and commas, so that it can be
// stored and displayed.
func displayName(name string) string {
	const most = 60
	if len(name) > most {
		name = strings.ToValidUTF8(name[:most], "") + "…"
	}
	return strings.Map(func(r rune) rune {
		if isUnlistable(r) {
			return '?'
		}
		return r
	}, name)
}

// clearMissingThatFit deletes the entries of n.Missing for which there is now capacity, because an
// application was removed or a limit was raised. It reports whether there were any, in which case
// the worker must resend its applications.
func (t applier) clearMissingThatFit(n *Node) bool {
	if len(n.Missing) == 0 {
		return false
	}
	r := t.remainingCapacity(n)
	fits := func(m Missing) bool {
		switch m.Limit {
		case OverContexts:
			return r.contexts > 0
		case OverAliases:
			return r.aliases > 0
		}
		return false
	}
	if !slices.ContainsFunc(n.Missing, fits) {
		return false
	}
	n.Missing = slices.DeleteFunc(slices.Clone(n.Missing), fits)
	if len(n.Missing) == 0 {
		n.Missing = nil
	}
	return true
}
