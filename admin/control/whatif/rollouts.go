package whatif

import (
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy/route"
)

// idleDrains refuses a rollout that would wait forever, because all known workers of its new version are
// idle and still have the drain or hold with which an operator has waited for their last sessions. A drain of a
// live worker is no obstacle, because it keeps new sessions away until the rollout has started.
func idleDrains(c *Change) []finding {
	if c.Rejection() != nil {
		return nil // the rejection is the more important reason
	}
	st, r := c.Before, c.Commands[0].Rollout
	mayTakePart := func(n *fsm.Node) bool {
		return r.ContextOn(n) != nil && r.VersionOf(n) == fsm.NewVersion && !isDrainedFor(st.Intent(n.Route), r)
	}
	if slices.ContainsFunc(st.Nodes(), mayTakePart) {
		return nil
	}
	var drained []string
	for _, i := range st.Intents() {
		if isDrainedFor(i, r) && isIdleTarget(st, i.Route, r) {
			drained = append(drained, string(i.Route))
		}
	}
	if drained == nil {
		return nil
	}
	return objection("%s would get no session, because of a drain or hold; first run `%s`, which does not make that version live",
		textfmt.Some(drained, 5), textfmt.Command("quorate", "release").Operands(drained...))
}

// isDrainedFor reports whether i, which can be nil, drains or holds its worker or the application of r.
func isDrainedFor(i *fsm.Intent, r *fsm.Rollout) bool {
	isOfApplication := func(h fsm.ContextHold) bool {
		return h.Path == r.Path && (h.Alias == "" || r.Covers(r.Balancer, []string{h.Alias}))
	}
	return i != nil && (i.Hold.Mode != fsm.HoldNone || slices.ContainsFunc(i.Contexts, isOfApplication))
}

// isIdleTarget reports whether a worker is known to belong to the new version of r, and not to the live one. It
// can have stopped recently.
func isIdleTarget(st *fsm.State, route fsm.JVMRoute, r *fsm.Rollout) bool {
	domain, _ := st.Remembered(route)
	if n := st.Node(route); n != nil {
		domain = n.Config.Domain
		if n.Removed == 0 && r.ContextOn(n) == nil {
			return false
		}
	}
	if st.BalancerOfWorker(route) != r.Balancer {
		return false
	}
	excludes := func(v *fsm.LiveVersion) bool {
		return v.Balancer == r.Balancer && v.Alias == r.Alias && !v.Includes(route, domain)
	}
	return r.VersionIn(route, domain) == fsm.NewVersion && slices.ContainsFunc(st.LiveVersionsAt(r.Path), excludes)
}

// unavailable reports the applications that a deployment leaves without a worker.
func unavailable(c *Change) []finding {
	if len(c.Impact()) == 0 {
		return nil
	}
	list := objection("this would leave %s without a worker for new sessions", textfmt.Some(c.Impact(), 10))
	list[0].Hint = "First start, repair or release a worker of the version that is to serve them, or limit the deployment to one host"
	return list
}

// absentTarget reports a domain or a newly listed worker of a live version that lacks the application.
func absentTarget(c *Change) []finding {
	st, v := c.Before, c.Commands[0].LiveVersion()
	absent := absentPartOf(st, v)
	if absent == "" {
		return nil
	}
	list := objection("%s has not registered %s", absent, appid.OfLiveVersion(st, v))
	list[0].Hint = "Check the name with `quorate workers`"
	return list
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

// skippedHosts reports the host names whose clients stay on the old version although a rollout reaches 100%.
func skippedHosts(c *Change) []finding {
	id := c.Commands[0].Rollout
	was, r := c.Before.RolloutByID(id.Path, id.ID), c.After().RolloutByID(id.Path, id.ID)
	if r == nil || r.Percent() < 100 || was.Percent() == 100 {
		return nil
	}
	samples := map[address]bool{}
	for _, n := range c.Before.Nodes() {
		for _, d := range appid.DeploymentsOf(n, r.Path) {
			if r.Covers(n.Config.Balancer, d.Aliases) {
				for _, host := range namesOf(c.Before, n, d.Aliases) {
					samples[address{host, string(r.Path)}] = true
				}
			}
		}
	}
	has := func(reach route.Reach, v fsm.Version) bool {
		return slices.ContainsFunc(reach.Contexts, func(d route.Deployment) bool {
			return r.Covers(d.Balancer(), d.Aliases()) && r.VersionOf(d.Node.Record()) == v
		})
	}
	var skipped []string
	for p := range c.pairsAt(samples) {
		if has(p.after, fsm.OldVersion) && !has(p.after, fsm.NewVersion) {
			skipped = append(skipped, p.String())
		}
	}
	if len(skipped) == 0 || len(skipped) == len(samples) { // without any new worker, the aliases are not the cause
		return nil
	}
	list := objection("the clients of %s would still get the old version, because no worker of the new version serves that name", textfmt.Some(skipped, 10))
	list[0].Hint = "Add the alias to the new workers"
	return list
}
