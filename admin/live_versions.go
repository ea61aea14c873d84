package admin

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

// LiveVersion names the workers that [get the new sessions](deploying.md#the-live-version) of an application.
type LiveVersion struct {
	Context     string    `json:"context"`             // the context path of the application
	Alias       string    `json:"alias,omitempty"`     // the host name to which it is restricted
	Application string    `json:"application"`         // the [selector](sites.md#naming-an-application) of the application
	Balancer    string    `json:"balancer"`            // the balancer of the application
	Qualifier   string    `json:"qualifier,omitempty"` // the balancer, if commands must name it because another has the same application
	Target      string    `json:"target"`              // its domain or workers, for people
	Since       time.Time `json:"since"`               // when a rollout or an operator last changed it

	Workers  []string `json:"workers"`           // the registered workers that have this version
	Others   []string `json:"others"`            // the registered workers that have the application, but get no new sessions
	Outdated []string `json:"outdated"`          // those of `others` that have not registered the application again since they were replaced
	Command  string   `json:"command,omitempty"` // the command that makes one of `others` live; only if `workers` is empty and there is no rollout
}

// IsUnused reports whether the application has no registered worker, apart from those of a rollout's new version.
func (v LiveVersion) IsUnused() bool { return len(v.Workers)+len(v.Others) == 0 }

// LiveVersionsOf describes the live versions of the applications that have workers. Those of departed
// applications can be many.
func LiveVersionsOf(st *fsm.State) []LiveVersion {
	return slices.DeleteFunc(allLiveVersions(st), LiveVersion.IsUnused)
}

// allLiveVersions describes the live versions of a state that can exclude a worker.
func allLiveVersions(st *fsm.State) (list []LiveVersion) {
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
func describeLiveVersion(st *fsm.State, v *fsm.LiveVersion, nodes []*fsm.Node) LiveVersion {
	id := appid.OfLiveVersion(st, v)
	out := LiveVersion{Context: string(v.Path), Alias: v.Alias, Application: id.String(), Balancer: v.Balancer, Target: v.String(),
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

// LiveVersionRequest is the body of POST /api/v1/rollouts/set-live.
type LiveVersionRequest struct {
	Context   string   `json:"context" required:"true"` // the [application](sites.md#naming-an-application)
	Balancer  string   `json:"balancer,omitempty"`      // the balancer; required if several have the application
	To        string   `json:"to,omitempty"`            // the domain of the live version; this, `to_workers` or `all` is required
	ToWorkers []string `json:"to_workers,omitempty"`    // the workers of the live version
	All       bool     `json:"all,omitempty"`           // all workers get new sessions, as before the first rollout
	Reason    string   `json:"reason,omitempty"`
	Force     bool     `json:"force,omitempty"` // act even if these workers are not registered or not available
}

func (q *LiveVersionRequest) validate() error {
	if err := checkReason(q.Reason); err != nil {
		return err
	}
	hasDomain, hasWorkers := q.To != "", len(q.ToWorkers) > 0
	if (hasDomain && hasWorkers) || q.All == (hasDomain || hasWorkers) {
		return invalidField("to", "specify one of the domain (to), the workers (to_workers) or all workers (all)")
	}
	return nil
}

// LiveVersionResult is the response to POST /api/v1/rollouts/set-live.
type LiveVersionResult struct {
	LiveVersion
	Index       uint64   `json:"index"`            // the log index of the change
	Unconfirmed []string `json:"unconfirmed"`      // the replicas that are [not known to have applied](#unconfirmed-changes) the change
	Impact      []string `json:"impact,omitempty"` // the applications that the change has [made unavailable](sites.md#checking-the-impact-of-a-change)
}

func (s *Server) setLiveVersion(c *call, q *LiveVersionRequest) (LiveVersionResult, error) {
	v, err := q.liveVersion(c.state)
	if err != nil {
		return LiveVersionResult{}, err
	}
	command := fsm.SetLiveVersion(v)
	if err := c.checkScope(command); err != nil {
		return LiveVersionResult{}, err
	}
	if absent := absentPartOf(c.state, v); absent != "" && !q.Force {
		return LiveVersionResult{}, endpoint.Errorf(endpoint.Refused, "%s has not registered %s; check the name with `quorate workers`, or add --force", absent, q.Context)
	}
	impact := s.impactOf(c.state, command)
	if len(impact) > 0 && !q.Force {
		return LiveVersionResult{}, endpoint.Errorf(endpoint.Refused, "this would leave %s without a worker for new sessions; repair or release %s first, or add --force",
			textfmt.Some(impact, 10), v)
	}
	index, err := c.propose(q.Reason, command)
	if err != nil {
		return LiveVersionResult{}, err
	}
	result := LiveVersionResult{Index: index, Unconfirmed: c.unconfirmed(index), Impact: impact}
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

// liveVersion returns the requested record. It names the application as a rollout would, or as its earlier
// record does if it has no workers.
func (q *LiveVersionRequest) liveVersion(st *fsm.State) (*fsm.LiveVersion, error) {
	rollout := RolloutRequest{Context: q.Context, Balancer: q.Balancer, To: q.To, ToWorkers: q.ToWorkers}
	if err := rollout.validate(); err != nil {
		return nil, err
	}
	r, err := rollout.target(st)
	if err != nil {
		return nil, err
	}
	v := &fsm.LiveVersion{Target: fsm.WorkerSet{Domains: textfmt.NonEmpty(q.To), Names: r.NewWorkers}}
	if stored := unusedLiveVersion(st, r, q.Balancer); stored != nil {
		r.Alias = stored.Alias
		r.Balancer = stored.Balancer
		r.Unnamed = stored.Unnamed
		r.ByListedNames = stored.ByListedNames
	} else if _, err := rollout.selectApplication(st, r); err != nil {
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
