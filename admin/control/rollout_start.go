package control

import (
	"cmp"
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

func (c *Call) StartRollout(q *api.RolloutRequest) (api.RolloutResult, error) {
	x, err := requestedRollout(q, c.state)
	if err != nil {
		return api.RolloutResult{}, err
	}
	x.SkipsJudgement = q.SkipJudgement
	command := x.Command(fsm.RolloutStart, fsm.Figures{})
	// Until a worker of the new version is available, failed workers must not prevent a rollout that will repair them.
	if c.state.HasAvailableWorker(x, fsm.NewVersion, nil) {
		command.SetFailedWorkers(c.Observer.View().FailedFor(&command))
	}
	return c.commitRollout(c.plan(whatif.RolloutStart, withReason(q.Reason, command)...), api.Rollout{})
}

// requestedRollout returns the requested rollout, with the defaults of its application.
func requestedRollout(q *api.RolloutRequest, st *fsm.State) (*fsm.Rollout, error) {
	r, err := rolloutTarget(q, st)
	if err != nil {
		return nil, err
	}
	if (q.To == "") == (r.NewWorkers == nil) {
		return nil, api.InvalidField("to", "specify either the domain of the new version (to) or its workers (to_workers)")
	}
	deployments, err := selectApplication(q, st, r)
	if err != nil {
		return nil, err
	}
	r.ReusesWorkers = q.ReuseWorkers
	if q.Deadline > 0 {
		r.Deadline = time.Now().Add(api.Seconds(q.Deadline)).UnixMilli()
	}
	r.Plan = st.Application(r.Path, deployments[len(deployments)-1].Aliases, r.Balancer).Rollout
	if len(r.Plan.Steps) == 0 {
		r.Plan = fsm.DefaultRolloutPlan()
	}
	return r, overridePlan(&q.RolloutPlan, &r.Plan)
}

// rolloutTarget returns a rollout with the names in q.
func rolloutTarget(q *api.RolloutRequest, st *fsm.State) (*fsm.Rollout, error) {
	id, err := resolveApplication(st, q.Context, q.Alias)
	if err != nil {
		return nil, err
	}
	r := &fsm.Rollout{Path: id.Path, Alias: id.Host, Domain: q.To, Manual: q.Manual}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(q.ToWorkers))) {
		if name == "" || len(name) > fsm.MaxRoute || strings.ContainsFunc(name, unicode.IsSpace) {
			return nil, api.InvalidField("to_workers", "to_workers has %q, which is not a worker name", name)
		}
		r.NewWorkers = append(r.NewWorkers, fsm.JVMRoute(name))
	}
	return r, nil
}

// selectApplication restricts r to the one application that q names, and returns its deployments.
func selectApplication(q *api.RolloutRequest, st *fsm.State, r *fsm.Rollout) ([]appid.Deployment, error) {
	deployments, err := selectDeployments(q, st, r)
	if err != nil {
		return nil, err
	}
	limitToSite(st, r, deployments)
	return deployments, cmp.Or(checkDomainCase(st, r), checkNewWorkers(st, r))
}

// selectDeployments returns the deployments of the one application that q names, and sets r.Alias and r.Balancer.
func selectDeployments(q *api.RolloutRequest, st *fsm.State, r *fsm.Rollout) ([]appid.Deployment, error) {
	id, balancer := appid.Resolve(st, appid.ID{Host: r.Alias, Path: r.Path}, q.Balancer)
	r.Alias = id.Host
	var deployments []appid.Deployment
	var known []appid.ID
	for _, n := range st.LiveNodes() {
		known = append(known, appid.On(st, n)...)
		if balancer == "" || strings.EqualFold(balancer, n.Config.Balancer) {
			deployments = append(deployments, appid.SitesOf(st, n, r.Path)...)
		}
	}
	if r.Alias != "" || st.Settings().UseAlias != "false" {
		var err error
		deployments, err = id.Select(deployments)
		if err != nil {
			return nil, api.InvalidRequestError{Field: "context", Err: err}
		}
	}
	var balancers []string
	for _, d := range deployments {
		r.Balancer = st.Node(d.Worker).Config.Balancer
		if r.Covers(r.Balancer, d.Aliases) || !appid.IsSiteName(r.Alias) {
			balancers = append(balancers, r.Balancer)
		}
	}
	hasPath := slices.ContainsFunc(known, func(k appid.ID) bool { return k.Path == r.Path })
	balancers = slices.Compact(slices.Sorted(slices.Values(balancers)))
	switch {
	case len(balancers) > 1:
		return nil, api.InvalidField("balancer", "%s is in several balancers, so specify one; %s", r.Path, api.ThereAre("", balancers))
	case len(balancers) == 0 && len(deployments) > 0 && deployments[0].MainHost() != "":
		return nil, api.InvalidField("alias", "a wildcard alias serves %s, so specify %s", id, appid.ID{Host: deployments[0].MainHost(), Path: r.Path})
	case len(balancers) == 0 && hasPath && balancer != "":
		return nil, api.InvalidField("alias", "no worker has %q in the balancer %q; known names: %s", id, balancer, appid.Suggest(id, known))
	case len(balancers) == 0 && hasPath:
		return nil, api.InvalidField("alias", "%s", appid.DescribeUnknown(id, known))
	case len(balancers) == 0:
		return nil, api.InvalidField("context", "%s", appid.DescribeUnknown(id, known))
	}
	r.Balancer = balancers[0]
	return deployments, nil
}

// limitToSite restricts r to the site of the deployments, so that other sites at its path take no part,
// even if they register later. It leaves r alone if no restriction covers all deployments.
func limitToSite(st *fsm.State, r *fsm.Rollout, deployments []appid.Deployment) {
	if appid.IsSiteName(r.Alias) || ignoresHosts(st, r) {
		return
	}
	var hosts []string
	for _, d := range deployments {
		hosts = append(hosts, d.MainHost())
	}
	tried := map[string]bool{}
	for _, host := range hosts {
		if tried[host] {
			continue
		}
		tried[host] = true
		limited := *r
		limited.Alias = host
		limited.Unnamed = host == ""
		limited.ByListedNames = limited.Unnamed
		isLeftOut := func(d appid.Deployment) bool { return !limited.Covers(r.Balancer, d.Aliases) }
		if !slices.ContainsFunc(deployments, isLeftOut) {
			*r = limited
			return
		}
	}
}

// ignoresHosts reports whether every host name reaches all workers in the balancer of r.
func ignoresHosts(st *fsm.State, r *fsm.Rollout) bool {
	return st.Settings().UseAlias == "false" && len(st.SitesOf(r.Balancer)) == 0
}

// checkDomainCase returns an error if the domain of r has no worker, but one in another case has. Any other
// unknown domain can be that of workers that start later.
func checkDomainCase(st *fsm.State, r *fsm.Rollout) error {
	similar := ""
	for _, n := range st.Nodes() {
		if n.Config.Domain == r.Domain {
			return nil
		}
		if strings.EqualFold(n.Config.Domain, r.Domain) {
			similar = n.Config.Domain
		}
	}
	if similar == "" {
		return nil
	}
	return api.InvalidField("to", "no worker is in the domain %q; domains are case-sensitive, so specify %q", r.Domain, similar)
}

// checkNewWorkers returns an error if r names a worker of another application at its path.
func checkNewWorkers(st *fsm.State, r *fsm.Rollout) error {
	for _, name := range r.NewWorkers {
		n := st.Node(name)
		if n == nil || n.Removed != 0 || r.ContextOn(n) != nil {
			continue
		}
		if others := appid.SitesOf(st, n, r.Path); len(others) > 0 {
			return api.InvalidField("to_workers", "to_workers has %s, which serves %s in the balancer %s, not this application",
				name, appid.ID{Host: others[0].MainHost(), Path: r.Path}, n.Config.Balancer)
		}
	}
	return nil
}

// overridePlan replaces the settings of plan that p specifies.
func overridePlan(p *api.RolloutPlan, plan *fsm.RolloutPlan) error {
	switch {
	case p.Steps != nil && fsm.CheckRolloutSteps(p.Steps) != "":
		return api.InvalidField("steps", "steps is %v: %s", p.Steps, fsm.CheckRolloutSteps(p.Steps))
	case p.Interval != nil && (*p.Interval < 0 || *p.Interval > api.MaxWait):
		return api.InvalidField("interval", "interval is %v: must be 0 to %d seconds", *p.Interval, api.MaxWait)
	case p.MinRequests != nil && (*p.MinRequests < 0 || *p.MinRequests > math.MaxInt32-1):
		return api.InvalidField("min_requests", "min_requests is %d: must be 0 to %d", *p.MinRequests, math.MaxInt32-1)
	case p.MaxErrorIncrease != nil && (*p.MaxErrorIncrease < 0 || *p.MaxErrorIncrease > 1):
		return api.InvalidField("max_error_increase", "max_error_increase is %v: must be a fraction from 0 to 1, such as 0.02", *p.MaxErrorIncrease)
	case p.OnFailure != nil && *p.OnFailure != "drain" && *p.OnFailure != "hold":
		return api.InvalidField("on_failure", "on_failure is %q: must be drain or hold", *p.OnFailure)
	case p.PreviewCookie != nil && *p.PreviewCookie != "" && fsm.CheckPreviewCookie(*p.PreviewCookie) != "":
		return api.InvalidField("preview_cookie", "preview_cookie is %q: %s", *p.PreviewCookie, fsm.CheckPreviewCookie(*p.PreviewCookie))
	case len(p.PreviewClients) > fsm.MaxPreviewClients:
		return api.InvalidField("preview_clients", "preview_clients has %d networks; the limit is %d", len(p.PreviewClients), fsm.MaxPreviewClients)
	}
	if p.PreviewClients != nil {
		plan.PreviewClients = nil
	}
	for _, text := range p.PreviewClients {
		network, err := netip.ParsePrefix(text)
		if address, notAddress := netip.ParseAddr(text); notAddress == nil {
			network, err = address.Unmap().Prefix(address.Unmap().BitLen())
		}
		if err != nil || network.Addr().Is4In6() {
			return api.InvalidField("preview_clients", "preview_clients has %q: must be an address or a network, such as 10.0.0.0/8", text)
		}
		plan.PreviewClients = append(plan.PreviewClients, network.Masked().String())
	}
	if p.Steps != nil {
		plan.Steps = p.Steps
	}
	if p.Interval != nil {
		plan.Interval = api.Seconds(*p.Interval).Milliseconds()
	}
	if p.MinRequests != nil {
		plan.MinRequests = *p.MinRequests
	}
	if p.MaxErrorIncrease != nil {
		plan.MaxErrorIncrease = int(math.Round(*p.MaxErrorIncrease * 1e6))
	}
	if p.OnFailure != nil {
		plan.HoldOnFailure = *p.OnFailure == "hold"
	}
	if p.PreviewCookie != nil {
		plan.PreviewCookie = *p.PreviewCookie
	}
	return nil
}
