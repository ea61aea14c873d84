package admin

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/internal/base/endpoint"
)

// resolveRoute maps a worker name as it appears in JSON to the actual route. Workers registered by
// the first release can have names that are not valid UTF-8, and JSON shows each invalid byte as
// U+FFFD.
func resolveRoute(st *fsm.State, name string) fsm.JVMRoute {
	if strings.ContainsRune(name, utf8.RuneError) && st.Node(fsm.JVMRoute(name)) == nil {
		for _, n := range st.Nodes() {
			if string([]rune(n.Route)) == name {
				return n.Route
			}
		}
	}
	return fsm.JVMRoute(name)
}

// checkTarget returns an error unless the worker and context of a change exist.
func checkTarget(st *fsm.State, r fsm.JVMRoute, op fsm.Op, q *IntentRequest) error {
	if r == "" {
		return cmp.Or(checkAppChange(q), checkSitePath(st, op, q))
	}
	if q.Page != "" {
		return invalidField("page", "a maintenance page can be set only when an application is drained or put on hold on all workers")
	}
	n := st.Node(r)
	if n == nil || n.Removed != 0 {
		if op == fsm.OpRelease && st.Intent(r) != nil {
			return nil // a hold outlives its worker and can still be released
		}
		return endpoint.Errorf(endpoint.NotFound, "no worker %q; %s", r, ThereAre("no workers are registered", workerNames(st))).In("route")
	}
	if q.Context != "" && op != fsm.OpRelease && n.Context(q.Alias, fsm.Path(q.Context)) == nil {
		id := appid.ID{Host: q.Alias, Path: fsm.Path(q.Context)}
		hint := "the worker has no applications"
		if known := appid.On(st, n); len(known) > 0 {
			hint = "known names: " + appid.Suggest(id, known)
		}
		return endpoint.Errorf(endpoint.NotFound, "%s has no context %q; %s", r, id, hint).In("context")
	}
	return nil
}

// checkSitePath refuses the URL of a site with a final slash, whose hold would cover none of the site's pages.
// Such a hold can still be released.
func checkSitePath(st *fsm.State, op fsm.Op, q *IntentRequest) error {
	path := strings.TrimRight(q.Context, "/")
	if op == fsm.OpRelease || path == q.Context || path == "" {
		return nil
	}
	hasPath := func(site fsm.Site) bool { return site.Path == path }
	isSite := slices.ContainsFunc(st.Settings().Sites, hasPath)
	if q.Alias != "" {
		site := st.SiteAt(q.Alias, fsm.Path(path))
		isSite = site != nil && hasPath(*site)
	}
	if !isSite {
		return nil
	}
	return invalidField("context", "context is %q: to select the site %s, omit the final slash", q.Context, q.Alias+path)
}

func workerNames(st *fsm.State) (names []string) {
	for _, n := range st.Nodes() {
		if n.Removed == 0 {
			names = append(names, string(n.Route))
		}
	}
	slices.Sort(names)
	return names
}
