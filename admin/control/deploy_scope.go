package control

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
)

// This file limits the deploy role to its balancer. The router admits that role only to the changes that declare
// AdmitsDeploy, and Call.commit passes every command to checkScope.
//
// The checks run when the request arrives, and again on the confirmed state just before its commands are proposed.

// checkScope returns an error if the caller has the deploy role, and a command is not within its balancer.
func (c *Call) checkScope(st *fsm.State, commands []fsm.Command) error {
	if c.by.Role != api.RoleDeploy {
		return nil
	}
	scope := deployScope{state: st, balancer: c.by.Balancer, fileTokens: c.by.TeamTokens}
	for i := range commands {
		if why := scope.checkCommand(&commands[i]); why != "" {
			limit := fmt.Sprintf("token %s can change only the balancer %s", c.by.Name, c.by.Balancer)
			return endpoint.Errorf(endpoint.Forbidden, "%s: %s", limit, why)
		}
	}
	return nil
}

// A deployScope is what the deploy tokens of one balancer can change. Its checks return the reason for a
// refusal with a way out, or "".
type deployScope struct {
	state      *fsm.State
	balancer   string
	fileTokens []string // the names of the balancer's tokens in admin.tokens_file
}

// checkCommand refuses every operation that it does not know.
func (s deployScope) checkCommand(c *fsm.Command) string {
	isIntent := c.Op == fsm.OpDrain || c.Op == fsm.OpHold || c.Op == fsm.OpRelease
	isDeployment := c.Op == fsm.OpRollout || c.Op == fsm.OpRoll
	switch {
	case isIntent && c.Route != "":
		return cmp.Or(s.checkWorker(c.Route), s.checkWorkerHolds(c))
	case isIntent:
		return s.checkApplication(c.Alias, c.Context)
	case c.Op == fsm.OpLiveVersion:
		v := c.LiveVersion()
		return s.checkOwner("live version", v.Alias+string(v.Path), v.Balancer)
	case c.Op == fsm.OpPurge:
		return s.checkPurge(*c.Purge())
	case !isDeployment:
		return "this change concerns the whole cluster; ask an operator"
	case c.Op == fsm.OpRollout:
		return s.checkRollout(c.Rollout)
	}
	return s.checkRoll(c)
}

func (s deployScope) checkWorker(route fsm.JVMRoute) string {
	switch balancer := s.state.BalancerOfWorker(route); balancer {
	case s.balancer:
		return ""
	case "":
		return fmt.Sprintf("%s is not registered, so its balancer is unknown; repeat the command when it has registered, or ask an operator", route)
	default:
		return fmt.Sprintf("%s is in the balancer %s; leave it out, limit a domain or zone with --balancer %s, or ask an operator", route, balancer, s.balancer)
	}
}

// checkWorkerHolds refuses a drain, hold or release that would end or replace an operator's.
func (s deployScope) checkWorkerHolds(c *fsm.Command) string {
	intent := s.state.Intent(c.Route)
	if intent == nil {
		return ""
	}
	var affected []fsm.Hold
	if c.Context == "" {
		affected = append(affected, intent.Hold)
	}
	for _, h := range intent.Contexts {
		if h.Path == c.Context {
			affected = append(affected, h.Hold)
		}
	}
	for _, h := range affected {
		if h.Mode != fsm.HoldNone && !s.isOwnToken(h.By) {
			return fmt.Sprintf("the %s of %s was set by %s, which is not a deploy token of that balancer; ask an operator to release it", h.Mode, c.Route, h.By)
		}
	}
	return ""
}

// checkApplication checks a drain, hold or release on all workers. Only a declared site or the path of TCP
// workers ties that to a balancer.
func (s deployScope) checkApplication(host string, path fsm.Path) string {
	name := host + string(path)
	site := s.state.SiteAt(host, path)
	owner, isTCP := path.TCPBalancer()
	switch {
	case isTCP && owner != s.balancer:
		return name + " belongs to the balancer " + owner + "; use --context " + string(fsm.TCPPath(s.balancer)) + ", or ask an operator"
	case isTCP:
	case host == "":
		return name + " without a host name covers all balancers; " + s.siteAdvice()
	case site == nil:
		return name + " belongs to no declared site; " + s.siteAdvice()
	case site.Balancer != s.balancer:
		return name + " belongs to the balancer " + site.Balancer + "; " + s.siteAdvice()
	}
	// A drain or hold replaces the earlier one, so it could end an operator's just like a release.
	storedHost := s.state.AppHoldAlias(fsm.Lower(host), path)
	for _, h := range s.state.AppHolds() {
		isAffected := h.Path == path && (h.Alias == storedHost || h.Alias == fsm.Lower(host))
		if isAffected && !h.Hold.IsByTeam() && !s.isOwnToken(h.Hold.By) {
			return fmt.Sprintf("the %s of %s on all workers was set by %s, which is not a deploy token of that balancer; ask an operator to release it",
				h.Hold.Mode, name, h.Hold.By)
		}
	}
	return ""
}

func (s deployScope) siteAdvice() string {
	sites := s.state.SitesOf(s.balancer)
	if len(sites) == 0 {
		return "name the workers, or ask an operator to declare a site for " + s.balancer
	}
	return "name the workers, or one of its own sites, as in --context " + sites[0].Hosts[0] + sites[0].Path
}

// checkPurge refuses a purge that can match a URL of another balancer. Its prefix can end within a
// segment, so /shop also matches /shopping.
func (s deployScope) checkPurge(p fsm.Purge) string {
	const advice = "; use the host and the path of one of its own sites, or ask an operator"
	site := s.state.SiteAt(p.Host, fsm.Path(p.Prefix))
	switch {
	case p.Host == "":
		return p.String() + " without a host name covers all balancers" + advice
	case site == nil:
		return p.String() + " belongs to no declared site" + advice
	case site.Balancer != s.balancer:
		return p.String() + " belongs to the balancer " + site.Balancer + advice
	}
	// No site's path has a NUL, so this finds the site of the paths that continue the last segment.
	outer := s.state.SiteAt(p.Host, fsm.Path(p.Prefix+"\x00"))
	if outer != nil && outer.Balancer != s.balancer {
		return p.String() + " is also the start of paths of the balancer " + outer.Balancer + "; add a final slash, or ask an operator"
	}
	for _, declared := range s.state.Settings().Sites {
		if !strings.HasPrefix(declared.Path, p.Prefix) {
			continue
		}
		inner := s.state.SiteAt(p.Host, fsm.Path(declared.Path))
		if inner != nil && inner.Balancer != s.balancer {
			return p.String() + " includes " + p.Host + inner.Path + " of the balancer " + inner.Balancer + "; use a longer prefix, or ask an operator"
		}
	}
	return ""
}

// isOwnToken reports whether a name is that of a deploy token of the balancer. The hold of a worker has
// only that name, and so has one on all workers before schema version 10.
func (s deployScope) isOwnToken(name string) bool {
	isStored := slices.ContainsFunc(s.state.Tokens(), func(t *fsm.Token) bool { return t.Name == name && t.Balancer == s.balancer })
	return isStored || slices.Contains(s.fileTokens, name)
}

// checkRollout checks the start of a rollout, or an action on the one with the ID of r.
func (s deployScope) checkRollout(r *fsm.Rollout) string {
	if stored := s.state.RolloutByID(r.Path, r.ID); stored != nil && r.ID != 0 {
		return s.checkOwner("rollout", stored.Alias+string(stored.Path), stored.Balancer)
	}
	if why := s.checkOwner("rollout", r.Alias+string(r.Path), r.Balancer); why != "" {
		return why
	}
	// New workers can start later. A rollout for one of the balancer's sites cannot affect a worker that takes
	// the name in another balancer.
	site := s.state.SiteAt(r.Alias, r.Path)
	isOwnSite := r.Path == fsm.TCPPath(s.balancer) || (site != nil && site.Balancer == s.balancer)
	for _, route := range r.NewWorkers {
		if isOwnSite && s.state.BalancerOfWorker(route) == "" {
			continue
		}
		if why := s.checkWorker(route); why != "" {
			return why
		}
	}
	return ""
}

// checkRoll checks a change of the record of a rolling deployment. Only the start names a balancer.
func (s deployScope) checkRoll(c *fsm.Command) string {
	change := c.ChangedRoll()
	replaces, isStart := c.StartsRoll()
	var recorded []fsm.RollWorker
	for _, r := range s.state.Rolls() {
		if r.Path != change.Path || (r.Run != change.Run && r.Run != replaces) {
			continue
		}
		if why := s.checkRollPlan(r); why != "" {
			return why
		}
		recorded = append(recorded, r.Workers...)
	}
	if isStart {
		if why := s.checkRollPlan(change); why != "" {
			return why
		}
	}
	for _, w := range change.Workers {
		// The record must stay usable after one of its workers has vanished, or has returned in another balancer.
		if slices.ContainsFunc(recorded, func(known fsm.RollWorker) bool { return known.Route == w.Route }) {
			continue
		}
		if why := s.checkWorker(w.Route); why != "" {
			return why
		}
	}
	return ""
}

func (s deployScope) checkRollPlan(r *fsm.Roll) string {
	if r.ToBalancer != "" {
		return "a roll with --to-balancer changes two balancers; ask an operator to move the workers"
	}
	return s.checkOwner("rolling deployment", r.Alias+string(r.Path), r.Balancer)
}

// checkOwner checks the balancer of a deployment, which is "" if it spans several.
func (s deployScope) checkOwner(kind, application, balancer string) string {
	switch balancer {
	case s.balancer:
		return ""
	case "":
		return fmt.Sprintf("the %s of %s is not limited to one balancer; start one with only the workers of %s, or ask an operator", kind, application, s.balancer)
	}
	return fmt.Sprintf("the %s of %s is in the balancer %s; select your own application with --balancer %s, or ask an operator",
		kind, application, balancer, s.balancer)
}
