package fsm

import (
	"cmp"
	"slices"
	"strings"
)

// From schema version 3 on operators can drain or hold an application on all workers at once. That counts for
// workers that register later, too. A command for it has a context, but no route.

// AppHold is what an operator wants of an application on all workers.
type AppHold struct {
	Alias string // only for users who come to this host; "": for all
	Path  Path
	Hold  Hold
	Page  string // what users get meanwhile; "": the usual answer
}

// Limits of these records.
const (
	MaxPage     = 64 << 10 // bytes of one page
	maxPages    = 1 << 20  // of all pages
	maxAppHolds = 1000
)

// AppHolds lists what operators want of applications on all workers, by path and alias. The list must not be
// changed. It is the same one as long as nothing of it changes.
func (s *State) AppHolds() []AppHold {
	if s.apps.value == nil {
		return nil
	}
	return *s.apps.value
}

// forAll says whether a command is for an application on all workers.
func (s *State) forAll(c *Command) bool {
	return s.Schema() >= 3 && c.Route == "" && c.Context != "" && (c.Op == OpDrain || c.Op == OpHold || c.Op == OpRelease)
}

// holdApp applies a drain or hold of an application on all workers.
func (t step) holdApp(want Hold) {
	want.All = true
	next := AppHold{Alias: Lower(t.c.Alias), Path: t.c.Context, Hold: want, Page: t.c.Page}
	list := slices.Clone(t.AppHolds())
	at, known := findApp(list, next.Alias, next.Path)
	if known {
		if list[at].Hold.Mode == want.Mode {
			next.Hold.Since = list[at].Hold.Since
		}
		if list[at] == next {
			return
		}
		list[at] = next
	} else {
		list = slices.Insert(list, at, next)
	}
	size := 0
	for i := range list {
		size += len(list[i].Page)
	}
	switch {
	case len(list) > maxAppHolds:
		t.refuse("Can't hold more applications")
	case size > maxPages:
		t.refuse("The pages of all applications on hold are too large")
	default:
		t.enforceApps(list)
	}
}

// releaseApp ends a drain or hold of an application on all workers. What operators want of single workers
// stays.
func (t step) releaseApp() {
	list := t.AppHolds()
	left := slices.DeleteFunc(slices.Clone(list), func(h AppHold) bool {
		return h.Path == t.c.Context && (t.c.Alias == "" || h.Alias == Lower(t.c.Alias))
	})
	if len(left) < len(list) {
		t.enforceApps(left)
		return
	}
	if _, everywhere := findApp(list, "", t.c.Context); everywhere {
		t.refuse(string(t.c.Context) + " is held on every host: release it without an alias")
	}
}

// enforceApps stores what operators want of applications, and applies it to all nodes that have the one of the
// command.
func (t step) enforceApps(list []AppHold) {
	t.putApps(list)
	for _, n := range t.Nodes() {
		if n.Removed != 0 || n.vhostsWith(t.c.Context) == 0 && !n.lingers("", t.c.Context) {
			continue
		}
		next := n.clone()
		t.impose(next)
		if !sameApps(next, n) {
			t.keep(next)
		}
	}
	t.event(Event{Context: t.c.Context, Alias: t.c.Alias, Detail: quoted(t.c.Reason)})
}

// holdOf is the strictest hold for a context of a vhost with these aliases. i is what operators want of its
// worker. If both are as strict, the one for all workers counts, because only its release changes something.
//
// A vhost with other names stays as it is when an application is held for one host: its users come by the other
// names, too. The proxy keeps those of that host away.
func (s *State) holdOf(i *Intent, aliases []string, p Path) Hold {
	strictest := i.of(aliases, p)
	list := s.AppHolds()
	at, _ := findApp(list, "", p)
	for ; at < len(list) && list[at].Path == p; at++ {
		if h := &list[at]; h.Hold.Mode >= strictest.Mode && (h.Alias == "" || !slices.ContainsFunc(aliases, func(a string) bool { return !sameAlias(a, h.Alias) })) {
			strictest = h.Hold
		}
	}
	return strictest
}

// findApp returns the place of an application, or where to insert it.
func findApp(list []AppHold, alias string, p Path) (int, bool) {
	return slices.BinarySearchFunc(list, AppHold{Alias: alias, Path: p}, func(a, b AppHold) int {
		return cmp.Or(strings.Compare(string(a.Path), string(b.Path)), strings.Compare(a.Alias, b.Alias))
	})
}

// apps makes what operators want of applications that of the backup.
func (r *restoring) apps() {
	if r.now.Schema() < 3 {
		return
	}
	of := func(list []AppHold, p Path) []AppHold {
		return slices.DeleteFunc(slices.Clone(list), func(h AppHold) bool { return h.Path != p })
	}
	same := func(a, b AppHold) bool {
		return a.Alias == b.Alias && a.Page == b.Page && a.Hold.Mode == b.Hold.Mode && a.Hold.By == b.Hold.By && a.Hold.Reason == b.Hold.Reason
	}
	now, then := r.now.AppHolds(), r.then.AppHolds()
	differs := func(p Path) bool { return !slices.EqualFunc(of(now, p), of(then, p), same) }
	last := Path("")
	for _, h := range now { // by path
		if h.Path != last && differs(h.Path) {
			r.add(Command{Op: OpRelease, Context: h.Path})
		}
		last = h.Path
	}
	for _, h := range then {
		if differs(h.Path) {
			r.add(h.Hold.again(Command{Alias: h.Alias, Context: h.Path, Page: h.Page}))
		}
	}
}
