package fsm

import (
	"cmp"
	"slices"
)

// applyHold applies an operator's drain or hold of a worker or a context. It replaces any earlier
// drain or hold of the same target, even a stricter one.
func (t step) hold() {
	want := Hold{Mode: HoldDrain, By: t.c.By, Reason: t.c.Reason, Since: t.mark()}
	if t.c.Op == OpHold {
		want.Mode = HoldAll
	}
	if t.forAll(t.c) {
		t.holdApp(want)
		return
	}
	n := t.live()
	if n == nil {
		t.unknown()
		return
	}
	i := t.intent()
	slot := &i.Hold
	if t.c.Context != "" {
		at, ok := i.find(t.c.Alias, t.c.Context)
		switch {
		case ok:
		case n.Context(t.c.Alias, t.c.Context) == nil && !n.lingers(t.c.Alias, t.c.Context):
			t.refuse("No context " + string(t.c.Context) + ` on "` + string(n.Route) + `"`)
			return
		case over(len(i.Contexts)+1, t.Settings().MaxContexts):
			t.refuse("Can't hold more contexts of \"" + string(n.Route) + `"`)
			return
		default:
			i.Contexts = slices.Insert(i.Contexts, at, ContextHold{Alias: Lower(t.c.Alias), Path: t.c.Context})
		}
		slot = &i.Contexts[at].Hold
	}
	if slot.Mode == want.Mode {
		want.Since = slot.Since
	}
	if *slot == want {
		return
	}
	*slot = want
	t.enforce(i, n)
}

// applyRelease ends a drain or hold of a worker or a context. The worker need not be registered.
func (t step) release() {
	if t.forAll(t.c) {
		t.releaseApp()
		return
	}
	n := t.live()
	i := t.intent()
	before := *i
	before.Contexts = slices.Clone(i.Contexts)
	switch {
	case n == nil && t.Intent(t.c.Route) == nil:
		t.unknown()
		return
	case t.c.Context == "":
		i.Hold = Hold{}
	case t.c.Alias == "":
		i.Contexts = slices.DeleteFunc(i.Contexts, func(h ContextHold) bool { return h.Path == t.c.Context })
	default:
		if _, all := i.find("", t.c.Context); all && n != nil && n.vhostsWith(t.c.Context) > 1 {
			t.refuse(string(t.c.Context) + ` of "` + string(t.c.Route) + `" is held on every host: release it without an alias`)
			return
		}
		names, all := []string{t.c.Alias}, n == nil
		if n != nil {
			if at := n.vhost(names); at >= 0 {
				names, all = n.VHosts[at].Aliases, true
			}
		}
		i.Contexts = slices.DeleteFunc(i.Contexts, func(h ContextHold) bool {
			return h.Path == t.c.Context && (all && h.Alias == "" || overlap(names, []string{h.Alias}))
		})
	}
	if i.Hold == before.Hold && len(i.Contexts) == len(before.Contexts) {
		return
	}
	t.enforce(i, n)
}

// cloneIntent returns a copy of the Intent of the command's worker, or an empty Intent.
func (t step) intent() *Intent {
	old := t.Intent(t.c.Route)
	if old == nil {
		return &Intent{Route: t.c.Route}
	}
	i := *old
	i.Contexts = slices.Clone(old.Contexts)
	return &i
}

// saveIntent stores i, or deletes it if it is empty, and applies it to n unless n is nil.
func (t step) enforce(i *Intent, n *Node) {
	if i.Hold == (Hold{}) && len(i.Contexts) == 0 {
		if old := t.Intent(i.Route); old != nil {
			t.dropIntent(old)
		}
	} else {
		t.putIntent(i)
	}
	if n != nil {
		next := n.clone()
		t.impose(next)
		if next.Hold != n.Hold || !sameApps(next, n) {
			t.keep(next)
		}
	}
	t.event(Event{Route: t.c.Route, Context: t.c.Context, Alias: t.c.Alias, Detail: quoted(t.c.Reason)})
}

// imposeHolds applies the worker's Intent and the cluster-wide application holds to n, which must
// be a copy.
func (s *State) impose(n *Node) {
	i := s.Intent(n.Route)
	if i == nil {
		i = &Intent{}
	}
	n.Hold = i.Hold
	for k := range n.VHosts {
		v := &n.VHosts[k]
		for j := range v.Contexts {
			v.Contexts[j].Hold = s.holdOf(i, v.Aliases, v.Contexts[j].Path)
		}
	}
	n.Linger = slices.DeleteFunc(n.Linger, func(l Linger) bool { return s.holdOf(i, l.Aliases, l.Path).Mode == HoldAll })
	if len(n.Linger) == 0 {
		n.Linger = nil
	}
}

// strictestHold returns the strictest hold on path p for a virtual host with the given aliases.
func (i *Intent) of(aliases []string, p Path) (strictest Hold) {
	for _, h := range i.Contexts {
		if h.Path == p && h.Hold.Mode > strictest.Mode && (h.Alias == "" || overlap(aliases, []string{h.Alias})) {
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

func (n *Node) lingers(alias string, p Path) bool {
	return slices.ContainsFunc(n.Linger, func(l Linger) bool {
		return l.Path == p && (alias == "" || overlap(l.Aliases, []string{alias}))
	})
}

// countVHostsWith returns the number of virtual hosts of n that have a context at p.
func (n *Node) vhostsWith(p Path) (count int) {
	for i := range n.VHosts {
		if _, ok := n.VHosts[i].find(p); ok {
			count++
		}
	}
	return count
}
