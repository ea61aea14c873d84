package admin

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

// LiveVersionsOf describes the live versions of the applications that have workers. Those of departed
// applications can be many.
func LiveVersionsOf(st *fsm.State) []api.LiveVersion {
	return slices.DeleteFunc(allLiveVersions(st), api.LiveVersion.IsUnused)
}

// allLiveVersions describes the live versions of a state that can exclude a worker.
func allLiveVersions(st *fsm.State) (list []api.LiveVersion) {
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
			list = append(list, describeLiveVersion(st, v, slices.Compact(byPath[v.Path])))
		}
	}
	return list
}

// describeLiveVersion describes a record of st. The nodes include all that have its application.
func describeLiveVersion(st *fsm.State, v *fsm.LiveVersion, nodes []*fsm.Node) api.LiveVersion {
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

func (s *Server) setLiveVersion(c *call, q *api.LiveVersionRequest) (api.LiveVersionResult, error) {
	v, err := requestedLiveVersion(q, c.state)
	if err != nil {
		return api.LiveVersionResult{}, err
	}
	command := fsm.SetLiveVersion(v)
	if err := c.checkScope(command); err != nil {
		return api.LiveVersionResult{}, err
	}
	if absent := absentPartOf(c.state, v); absent != "" && !q.Force {
		return api.LiveVersionResult{}, endpoint.Errorf(endpoint.Refused, "%s has not registered %s; check the name with `quorate workers`, or add --force", absent, q.Context)
	}
	impact := s.impactOf(c.state, command)
	if len(impact) > 0 && !q.Force {
		return api.LiveVersionResult{}, endpoint.Errorf(endpoint.Refused, "this would leave %s without a worker for new sessions; repair or release %s first, or add --force",
			textfmt.Some(impact, 10), v)
	}
	index, err := c.propose(q.Reason, command)
	if err != nil {
		return api.LiveVersionResult{}, err
	}
	result := api.LiveVersionResult{Index: index, Unconfirmed: c.unconfirmed(index), Impact: impact}
	c.startTimeout()
	st, err := c.latestState() // this replica has applied the command, so a quorum is not needed again
	if err != nil {
		return result, err
	}
	for _, stored := range st.LiveVersionsAt(v.Path) {
		if stored.Alias == v.Alias && stored.Balancer == v.Balancer && stored.Unnamed == v.Unnamed {
			result.LiveVersion = describeLiveVersion(st, stored, st.Nodes())
		}
	}
	return result, nil
}

// requestedLiveVersion returns the requested record. It names the application as a rollout would, or as its earlier
// record does if it has no workers.
func requestedLiveVersion(q *api.LiveVersionRequest, st *fsm.State) (*fsm.LiveVersion, error) {
	rollout := api.RolloutRequest{Context: q.Context, Balancer: q.Balancer, To: q.To, ToWorkers: q.ToWorkers}
	if err := rollout.Validate(); err != nil {
		return nil, err
	}
	r, err := rolloutTarget(&rollout, st)
	if err != nil {
		return nil, err
	}
	v := &fsm.LiveVersion{Target: fsm.WorkerSet{Domains: textfmt.NonEmpty(q.To), Names: r.NewWorkers}}
	if stored := unusedLiveVersion(st, r, q.Balancer); stored != nil {
		r.Alias = stored.Alias
		r.Balancer = stored.Balancer
		r.Unnamed = stored.Unnamed
		r.ByListedNames = stored.ByListedNames
	} else if _, err := selectApplication(&rollout, st, r); err != nil {
		return nil, err
	}
	v.Path = r.Path
	v.Alias = r.Alias
	v.Balancer = r.Balancer
	v.Unnamed = r.Unnamed
	v.ByListedNames = r.ByListedNames
	return v, nil
}

// unusedLiveVersion returns the only record with the path and alias of r, if its application has no workers.
func unusedLiveVersion(st *fsm.State, r *fsm.Rollout, balancer string) *fsm.LiveVersion {
	found := slices.DeleteFunc(slices.Clone(st.LiveVersionsAt(r.Path)), func(v *fsm.LiveVersion) bool {
		return appid.OfLiveVersion(st, v).Host != r.Alias || cmp.Or(balancer, v.Balancer) != v.Balancer
	})
	if len(found) != 1 {
		return nil
	}
	isAmbiguous := balancer == "" && st.IsInOtherBalancer(r.Path, r.Alias, found[0].Balancer)
	if isAmbiguous || slices.ContainsFunc(st.Nodes(), func(n *fsm.Node) bool { return found[0].ContextOn(n) != nil }) {
		return nil
	}
	return found[0]
}

// absentPartOf names a domain or a newly listed worker of v that lacks the application, or returns "".
func absentPartOf(st *fsm.State, v *fsm.LiveVersion) string {
	for _, domain := range v.Target.Domains {
		if !slices.ContainsFunc(st.Nodes(), func(n *fsm.Node) bool { return n.Config.Domain == domain && v.ContextOn(n) != nil }) {
			return "the domain " + domain
		}
	}
	for _, name := range v.Target.Names {
		if v.ContextOn(st.Node(name)) == nil && !slices.Contains(st.LiveVersionBefore(v).Target.Names, name) {
			return "the worker " + string(name)
		}
	}
	return ""
}
