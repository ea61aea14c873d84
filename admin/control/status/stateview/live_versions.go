package stateview

import (
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
)

// LiveVersionsOf describes the live versions of the applications that have workers. Those of departed
// applications can be many.
func LiveVersionsOf(st *fsm.State) []api.LiveVersion {
	return slices.DeleteFunc(AllLiveVersions(st), api.LiveVersion.IsUnused)
}

// AllLiveVersions describes the live versions of a state that can exclude a worker.
func AllLiveVersions(st *fsm.State) (list []api.LiveVersion) {
	if len(st.LiveVersions()) == 0 {
		return nil
	}
	byPath := map[fsm.Path][]*fsm.Node{}
	for _, n := range st.Nodes() {
		for _, v := range n.VHosts {
			for _, c := range v.Contexts {
				if len(st.LiveVersionsAt(c.Path)) > 0 {
					byPath[c.Path] = append(byPath[c.Path], n)
				}
			}
		}
	}
	for _, v := range st.LiveVersions() {
		if !v.IncludesAll() {
			list = append(list, LiveVersionOf(st, v, slices.Compact(byPath[v.Path])))
		}
	}
	return list
}

// LiveVersionOf describes a record of st. The nodes include all that have its application.
func LiveVersionOf(st *fsm.State, v *fsm.LiveVersion, nodes []*fsm.Node) api.LiveVersion {
	id := appid.OfLiveVersion(st, v)
	out := api.LiveVersion{Context: string(v.Path), Alias: v.Alias, Application: id.String(), Balancer: v.Balancer, Target: v.String(),
		Since: time.UnixMilli(v.Since).UTC(), Workers: []string{}, Others: []string{}, Outdated: []string{}}
	if len(st.Balancers()) > 1 {
		out.Qualifier = appid.Qualifier(st, appid.ID{Host: v.Alias, Path: v.Path}, v.Balancer)
	}
	for _, n := range nodes {
		switch c := v.ContextOn(n); {
		case c == nil:
		case c.NotLive != fsm.HoldNone:
			out.Others = append(out.Others, string(n.Route))
			if slices.Contains(v.Outdated, n.Route) {
				out.Outdated = append(out.Outdated, string(n.Route))
			}
		case v.Includes(n.Route, n.Config.Domain): // otherwise, it has the new version of a rollout
			out.Workers = append(out.Workers, string(n.Route))
		}
	}
	for _, names := range [][]string{out.Workers, out.Others, out.Outdated} {
		slices.SortFunc(names, textfmt.Natural)
	}
	hasRollout := slices.ContainsFunc(st.RolloutsAt(v.Path), func(r *fsm.Rollout) bool { return r.Balancer == v.Balancer && r.Alias == v.Alias })
	if len(out.Workers) == 0 && len(out.Others) > 0 && !hasRollout {
		// A worker that has registered since the rollout is more likely to have the right version.
		at := slices.IndexFunc(out.Others, func(name string) bool { return !slices.Contains(out.Outdated, name) })
		out.Command = commandToMakeLive(st, v, st.Node(fsm.JVMRoute(out.Others[max(at, 0)])))
	}
	return out
}

// commandToMakeLive returns the command after which n, which v excludes, gets new sessions.
func commandToMakeLive(st *fsm.State, v *fsm.LiveVersion, n *fsm.Node) string {
	command := textfmt.Command("quorate", "rollout", "set-live").Operands(appid.OfLiveVersion(st, v).String())
	if len(st.Balancers()) > 1 {
		command = command.Flag("--balancer", v.Balancer)
	}
	switch {
	case len(v.Target.Names) > 0:
		names := slices.Compact(slices.Sorted(slices.Values(append(slices.Clone(v.Target.Names), n.Route))))
		return command.Flag("--to-workers", textfmt.CommaList(names)).String()
	case v.Target.IsEmpty() && !slices.Contains(v.RolledBack.Domains, n.Config.Domain), n.Config.Domain == "":
		return command.Switch("--all", true).String()
	}
	return command.Flag("--to", n.Config.Domain).String()
}

// LosingVersionsOf returns the applications of a registered worker that are not live.
func LosingVersionsOf(st *fsm.State, r fsm.JVMRoute) (list []api.LosingVersion) {
	n := st.Node(r)
	if n == nil {
		return nil
	}
	for _, v := range n.VHosts {
		for _, c := range v.Contexts {
			if live := st.LiveVersionExcluding(n, v.Aliases, c.Path); live != nil {
				list = append(list, api.LosingVersion{Context: string(c.Path), Alias: appid.OfLiveVersion(st, live).Host,
					Reason: "the live version is " + live.String(), Command: commandToMakeLive(st, live, n)})
			}
		}
	}
	return slices.Compact(list)
}
