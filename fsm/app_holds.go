package fsm

import (
	"cmp"
	"slices"
	"strings"
)

// From schema version 3 on, an operator can drain or hold an application on all workers, including
// workers that register later. Such a command has a context but no route.

// An AppHold is an operator's drain or hold of an application on all workers.
type AppHold struct {
	Alias string // the hold applies only to requests for this host; "" means all hosts
	Path  Path
	Hold  Hold
	Page  string // maintenance page; "" means the default error response

	otherNames string // see OtherNames and SparedNames; not a slice, so that holds can be compared
}

// Limits on application holds.
const (
	MaxPage     = 64 << 10 // bytes per maintenance page
	maxPages    = 1 << 20  // bytes in all pages and other names together
	maxAppHolds = 1000
)

// AppHolds returns the application holds, sorted by path and alias. The caller must not modify the
// slice. Successive states return the same slice as long as the holds do not change.
func (s *State) AppHolds() []AppHold {
	if s.apps.value == nil {
		return nil
	}
	return *s.apps.value
}

// targetsAllWorkers reports whether the drain, hold or release c is for an application on all workers.
func (s *State) targetsAllWorkers(c *Command) bool {
	return s.Schema() >= 3 && c.Route == "" && c.Context != ""
}

// applyAppHold applies a drain or hold of an application on all workers.
func (t applier) applyAppHold(want Hold) {
	want.All = true
	alias := t.AppHoldAlias(Lower(t.c.Alias), t.c.Context)
	next := AppHold{Alias: alias, Path: t.c.Context, Hold: want, Page: t.c.Page, otherNames: joinHoldNames(t.holdNamesOf(t.c))}
	list := slices.Clone(t.AppHolds())
	at, known := findAppHold(list, next.Alias, next.Path)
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
		size += len(list[i].Page) + len(list[i].otherNames)
	}
	switch {
	case len(list) > maxAppHolds:
		t.reject("Can't hold more applications")
	case size > maxPages:
		t.reject("The pages of all applications on hold are too large")
	default:
		t.saveAppHolds(list)
	}
}

// applyAppRelease ends a drain or hold of an application on all workers. Holds on individual
// workers remain.
func (t applier) applyAppRelease() {
	list := t.AppHolds()
	alias := t.AppHoldAlias(Lower(t.c.Alias), t.c.Context)
	left := slices.DeleteFunc(slices.Clone(list), func(h AppHold) bool {
		if h.Path != t.c.Context {
			return false
		}
		return alias == "" || h.Alias == alias || h.Alias == Lower(t.c.Alias)
	})
	if len(left) < len(list) {
		t.saveAppHolds(left)
		return
	}
	if _, everywhere := findAppHold(list, "", t.c.Context); everywhere {
		t.reject(string(t.c.Context) + " is held on every host: release it without an alias")
	}
}

// saveAppHolds stores list and applies it to every node that has the command's context.
func (t applier) saveAppHolds(list []AppHold) {
	t.putApps(list)
	for _, n := range t.Nodes() {
		if n.Removed != 0 || (n.countVHostsWith(t.c.Context) == 0 && !n.hasLingering("", t.c.Context)) {
			continue
		}
		next := t.Node(n.Route).clone() // an earlier node's claim of a host name can have changed this one
		t.imposeHolds(next)
		if !sameApps(next, n) {
			t.saveNode(next)
		}
	}
	t.addEvent(Event{Context: t.c.Context, Alias: t.c.Alias, Detail: strings.TrimSpace(t.c.holdDetail() + t.describeHoldNames(t.c))})
}

// effectiveHold returns the strictest hold on path p for a virtual host with the given aliases. It
// considers the worker's Intent i, its domain and the application holds. The application hold wins
// a tie, because releasing only the worker's hold would have no effect.
func (s *State) effectiveHold(n *Node, i *Intent, aliases []string, p Path) Hold {
	strictest := i.strictestHold(aliases, p)
	if d := s.lostDomainOf(n, aliases, p); d != nil && d.mode > strictest.Mode && !strictest.IsByRollout() {
		strictest = d.hold(d.since)
	}
	list := s.AppHolds()
	at, _ := findAppHold(list, "", p)
	for ; at < len(list) && list[at].Path == p; at++ {
		if h := &list[at]; h.Hold.Mode >= strictest.Mode && s.holdsVHost(h, n, aliases) {
			strictest = h.Hold
		}
	}
	return strictest
}

// holdsVHost reports whether h applies to all requests for a virtual host of n with the given aliases. Any
// host of a declared site stands for the whole site. Otherwise, clients must still reach the application under
// its other aliases, and the proxy itself blocks the requests for the held one.
func (s *State) holdsVHost(h *AppHold, n *Node, aliases []string) bool {
	switch {
	case h.Alias == "":
		return true
	case s.hasSites(n.Config.Balancer):
		return slices.Contains(aliases, CanonicalHost(h.Alias)) && !s.IsNameOfAnotherSite(h.Alias, h.Path, aliases, n.Config.Balancer)
	}
	return !slices.ContainsFunc(aliases, func(a string) bool { return !sameAlias(a, h.Alias) })
}

// findAppHold returns the index of an application's hold, or its insertion point, and whether it
// exists.
func findAppHold(list []AppHold, alias string, p Path) (int, bool) {
	return slices.BinarySearchFunc(list, AppHold{Alias: alias, Path: p}, func(a, b AppHold) int {
		return cmp.Or(strings.Compare(string(a.Path), string(b.Path)), strings.Compare(a.Alias, b.Alias))
	})
}
