package control

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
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

// checkWorker returns an error unless a worker is registered. A drain, hold or weight outlives its worker, so
// a change that ends one also accepts a worker that still has any.
func checkWorker(st *fsm.State, r fsm.JVMRoute, isEnding bool) error {
	n := st.Node(r)
	if (n != nil && n.Removed == 0) || (isEnding && st.Intent(r) != nil) {
		return nil
	}
	return endpoint.Errorf(endpoint.NotFound, "no worker %q; %s", r, api.ThereAre("no workers are registered", workerNames(st))).In("route")
}

// checkWorkerChange returns an error unless the worker and the application of a drain, hold or release exist.
func checkWorkerChange(st *fsm.State, r fsm.JVMRoute, op fsm.Op, q *api.IntentRequest) error {
	if q.Page != "" {
		return api.InvalidField("page", "a maintenance page can be set only when an application is drained or put on hold on all workers")
	}
	if err := checkWorker(st, r, op == fsm.OpRelease); err != nil || q.Context == "" {
		return err
	}
	id, n := q.Selector(), st.Node(r)
	if n != nil && n.Context(id.Host, id.Path) != nil {
		return nil
	}
	if op == fsm.OpRelease { // the worker may be deploying the application again
		isHeld := func(h fsm.ContextHold) bool { return h.Path == id.Path && (id.Host == "" || h.Alias == id.Host) }
		if i := st.Intent(r); (i != nil && slices.ContainsFunc(i.Contexts, isHeld)) || appid.Exists(st, id) {
			return nil
		}
	}
	hint := "the worker has no applications"
	if n != nil && len(n.VHosts) > 0 {
		hint = "known names: " + appid.Suggest(id, appid.On(st, n))
	}
	return endpoint.Errorf(endpoint.NotFound, "%s has no context %q; %s", r, id, hint).In("context")
}

func workerNames(st *fsm.State) (names []string) {
	for _, n := range st.LiveNodes() {
		names = append(names, string(n.Route))
	}
	slices.Sort(names)
	return names
}
