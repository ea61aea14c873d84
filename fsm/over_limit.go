package fsm

import (
	"fmt"
	"slices"
	"strings"
)

// A worker may have more applications than the limits allow. From schema version 2 on its messages
// succeed all the same, and the state notes what is missing. Before that the message was refused,
// and the worker never sent its load.

// Missing is an alias or a context that a worker has named, but that a limit keeps out.
type Missing struct {
	Alias   string // "" if it is a context. A long name is cut
	Context Path
	Limit   Limit
	Since   int64 // leader time
}

// Limit is what keeps an alias or a context out.
type Limit uint8

// The limits.
const (
	OverContexts Limit = iota + 1 // Settings.MaxContexts
	OverAliases                   // Settings.MaxAliases
	OverLength                    // the name is longer than MaxAlias or MaxContext
	OverNames                     // all names of the worker together are too long
	NotListable                   // the name has a comma or a control character
)

// Key is the limit's key below `shared`, "" if it has none.
func (l Limit) Key() string {
	switch l {
	case OverContexts:
		return "limits.contexts_per_worker"
	case OverAliases:
		return "limits.aliases_per_worker"
	}
	return ""
}

// String says what the limit is, for people.
func (l Limit) String() string {
	switch l {
	case OverContexts, OverAliases:
		return "shared." + l.Key() + " is reached"
	case OverLength:
		return fmt.Sprintf("it is longer than %d bytes", MaxContext)
	case OverNames:
		return fmt.Sprintf("all names of the worker have %d KiB at most", maxNames>>10)
	case NotListable:
		return "it has a comma or a control character"
	}
	return fmt.Sprintf("limit %d", uint8(l))
}

// Name is the context or the alias.
func (m *Missing) Name() string {
	if m.Alias != "" {
		return m.Alias
	}
	return string(m.Context)
}

// String says what is missing, and why.
func (m Missing) String() string { return m.Name() + ": " + m.Limit.String() }

// noted is how many missing names the state keeps of a worker.
const noted = 20

// room is how many names a worker can still have.
type room struct{ aliases, contexts, names int }

func (t step) room(n *Node) room {
	r := room{left(t.Settings().MaxAliases, n.aliases()), left(t.Settings().MaxContexts, n.contexts()), maxNames - n.names()}
	if t.Schema() < 2 {
		r.names = unlimited
	}
	return r
}

// vhost says what keeps out a vhost with one alias and one context, 0 if nothing does.
func (r *room) vhost() Limit {
	switch {
	case r.aliases == 0:
		return OverAliases
	case r.contexts == 0:
		return OverContexts
	case r.names < MaxAlias+MaxContext:
		return OverNames
	}
	return 0
}

// alias takes the room for an alias, or returns what keeps it out. There is always room for the
// first context of a vhost.
func (r *room) alias(a string) Limit {
	switch {
	case r.aliases == 0:
		return OverAliases
	case r.names < len(a)+MaxContext:
		return OverNames
	}
	r.aliases--
	r.names -= len(a)
	return 0
}

// context is the same for a context.
func (r *room) context(p Path) Limit {
	switch {
	case r.contexts == 0:
		return OverContexts
	case r.names < len(p):
		return OverNames
	}
	r.contexts--
	r.names -= len(p)
	return 0
}

const unlimited = int(^uint(0) >> 1)

// left is how much a setting leaves. 0 is no limit.
func left(limit, used int) int {
	if limit == 0 {
		return unlimited
	}
	return max(limit-used, 0)
}

// names is the length of all aliases and contexts of n.
func (n *Node) names() (total int) {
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

// storable returns the names of the command that a state can have, and the others.
func (t step) storable() (aliases []string, contexts []Path, over []Missing) {
	if t.Schema() < 2 {
		return t.c.Aliases, t.c.Contexts, nil // check has refused the others
	}
	limit := t.limits()
	why := func(name string, most int) Limit {
		switch {
		case len(name) > most:
			return OverLength
		case name == "" || !t.listable(name):
			return NotListable
		}
		return 0
	}
	if !slices.ContainsFunc(t.c.Aliases, func(a string) bool { return why(a, limit.alias) != 0 }) &&
		!slices.ContainsFunc(t.c.Contexts, func(p Path) bool { return why(string(p), limit.context) != 0 }) {
		return t.c.Aliases, t.c.Contexts, nil // as nearly always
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
			l = over[0].Limit // a context needs a host
		}
		if l != 0 {
			over = append(over, Missing{Context: p, Limit: l})
		} else {
			contexts = append(contexts, p)
		}
	}
	return aliases, contexts, over
}

// note writes down which names of the command are missing now, and forgets those of its contexts and
// of some aliases that are not any more. What is noted already stays as it is.
func (t step) note(n *Node, aliases []string, over []Missing) {
	if len(over) == 0 && len(n.Missing) == 0 {
		return
	}
	for i := range over {
		over[i].Alias, over[i].Context = cut(over[i].Alias), Path(cut(string(over[i].Context)))
	}
	n.forget(aliases, t.c.Contexts, func(m Missing) bool { return !slices.ContainsFunc(over, m.same) })
	for _, m := range over {
		if len(n.Missing) < noted && !slices.ContainsFunc(n.Missing, m.same) {
			m.Since = t.mark()
			n.Missing = append(n.Missing, m)
			t.event(Event{Op: "MISSING", Route: n.Route, Detail: m.String()})
		}
	}
}

// same compares all but the time.
func (m Missing) same(o Missing) bool {
	return m.Alias == o.Alias && m.Context == o.Context && m.Limit == o.Limit
}

// forget deletes what is noted of some names, if gone says so, and returns the contexts among them.
func (n *Node) forget(aliases []string, contexts []Path, gone func(Missing) bool) (paths []Path) {
	n.Missing = slices.DeleteFunc(n.Missing, func(m Missing) bool {
		named := m.Alias != "" && slices.ContainsFunc(aliases, func(a string) bool { return cut(a) == m.Alias }) ||
			m.Context != "" && slices.ContainsFunc(contexts, func(p Path) bool { return cut(string(p)) == string(m.Context) })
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

func always(Missing) bool { return true }

// cut makes a name fit to be noted and shown: not too long, and without control characters.
func cut(name string) string {
	const most = 60
	if len(name) > most {
		name = strings.ToValidUTF8(name[:most], "") + "…"
	}
	return strings.Map(func(r rune) rune {
		if unlisted(r) {
			return '?'
		}
		return r
	}, name)
}

// hasRoom says that there is room for something that is missing: an application was removed, or a
// limit was raised. The worker must send its applications once more. They are no longer noted.
func (t step) hasRoom(n *Node) bool {
	if len(n.Missing) == 0 {
		return false
	}
	r := t.room(n)
	fits := func(m Missing) bool {
		return m.Limit == OverContexts && r.contexts > 0 || m.Limit == OverAliases && r.aliases > 0
	}
	if !slices.ContainsFunc(n.Missing, fits) {
		return false
	}
	if n.Missing = slices.DeleteFunc(slices.Clone(n.Missing), fits); len(n.Missing) == 0 {
		n.Missing = nil
	}
	return true
}
