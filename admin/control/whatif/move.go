package whatif

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// harmfulMove refuses a change of the balancer that would affect clients. A move that has begun can always
// continue or go back.
func harmfulMove(c *Change) []finding {
	next := c.Commands[0].ChangedRoll()
	replaces, _ := c.Commands[0].StartsRoll()
	if next.ToBalancer == "" || c.Rejection() != nil {
		return nil
	}
	earlier := RollOf(c.Before, next.Path, replaces)
	continuesMove := earlier.Balancer == next.Balancer && earlier.ToBalancer == next.ToBalancer
	reversesMove := earlier.Balancer == next.ToBalancer && earlier.ToBalancer == next.Balancer
	if continuesMove || reversesMove {
		return nil
	}
	if why := CheckMove(c.After(), RollOf(c.After(), next.Path, next.Run)); why != "" {
		return objection("the workers cannot move to the balancer %s: %s", next.ToBalancer, why)
	}
	return nil
}

// RollOf returns the record of a rolling deployment, or an empty record.
func RollOf(st *fsm.State, path fsm.Path, run int64) *fsm.Roll {
	for _, r := range st.Rolls() {
		if r.Path == path && r.Run == run {
			return r
		}
	}
	return new(fsm.Roll)
}

// CheckMove returns why the workers of r cannot move to r.ToBalancer without an effect on their clients, or "".
// The state must contain r.
func CheckMove(s *fsm.State, r *fsm.Roll) string {
	if r.Path.IsTCP() {
		return "their listeners name the balancer; start new workers in " + r.ToBalancer + ", and then change the listeners"
	}
	if why := checkBalancers(s, r); why != "" {
		return why
	}
	var moves []fsm.Command
	for _, w := range r.Workers {
		n := s.Node(w.Route)
		if n == nil || n.Removed != 0 || n.Config.Balancer == r.ToBalancer {
			continue
		}
		if why := checkMovingWorker(s, r, n); why != "" {
			return why
		}
		config := n.Config
		config.Balancer = r.ToBalancer
		move := fsm.Command{Op: fsm.OpConfig, Route: n.Route, Config: &config}
		if config.Fixed {
			move.Origin = fsm.FromOperator
		}
		moves = append(moves, move)
	}
	remains := map[receiver]bool{}
	for _, x := range receiversIn(s.PreviewAll(moves)) {
		remains[x] = true
	}
	for _, x := range receiversIn(s) {
		if !remains[x] {
			return fmt.Sprintf("%s would no longer receive the requests for %s; first remove the rule that sends them to its balancer, "+
				"or give any other balancer with that application its own site or rule", x.worker, x.application)
		}
	}
	return ""
}

// checkBalancers returns why the two balancers of r cannot share requests, or "".
func checkBalancers(s *fsm.State, r *fsm.Roll) string {
	for _, name := range []string{r.ToBalancer, r.Balancer} {
		if sites := s.SitesOf(name); len(sites) > 0 {
			return fmt.Sprintf("the balancer %s has the site %s, so it shares no requests with another one; move workers before you declare "+
				"the sites of either balancer, or start new workers in %s and change shared.sites", name, sites[0].Hosts[0]+sites[0].Path, r.ToBalancer)
		}
	}
	if slices.ContainsFunc(s.Settings().Rules, func(x fsm.Rule) bool { return fsm.Lower(x.Balancer) == r.ToBalancer }) {
		return "a rule selects that balancer; choose another one, or remove the rule until the workers have moved"
	}
	for _, n := range s.Nodes() {
		isInDestination := n.Removed == 0 && n.Config.Balancer == r.ToBalancer
		if isInDestination && r.Worker(n.Route) == nil && sharesPath(s, r, n) {
			return fmt.Sprintf("its worker %s has one of their context paths, and could receive their requests; choose another balancer, "+
				"or list %[1]s together with the other workers in --worker", n.Route)
		}
	}
	return ""
}

// sharesPath reports whether n has a context path of a worker of r.
func sharesPath(s *fsm.State, r *fsm.Roll, n *fsm.Node) bool {
	for _, w := range r.Workers {
		member := s.Node(w.Route)
		isShared := func(c fsm.Context) bool { return member != nil && member.Context("", c.Path) != nil }
		if slices.ContainsFunc(n.VHosts, func(v fsm.VHost) bool { return slices.ContainsFunc(v.Contexts, isShared) }) {
			return true
		}
	}
	return false
}

// checkMovingWorker describes a record or setting that applies to n only in its present balancer, or returns "".
func checkMovingWorker(s *fsm.State, r *fsm.Roll, n *fsm.Node) string {
	for _, v := range n.VHosts {
		for _, c := range v.Contexts {
			if why := cmp.Or(checkVersion(s, n, &v, &c), checkSettings(s, r, &v, c.Path)); why != "" {
				return why
			}
		}
	}
	return ""
}

func checkVersion(s *fsm.State, n *fsm.Node, v *fsm.VHost, c *fsm.Context) string {
	live := slices.IndexFunc(s.LiveVersionsAt(c.Path), func(x *fsm.LiveVersion) bool { return !x.IncludesAll() && x.Covers(n.Config.Balancer, v.Aliases) })
	switch {
	case s.RolloutOn(n, v.Aliases, c.Path) != nil:
		return fmt.Sprintf("%s would leave the rollout of %s; first end that with `quorate rollout finish`", n.Route, c.Path)
	case live >= 0:
		end := textfmt.Command("quorate", "rollout", "set-live").Operands(appid.OfLiveVersion(s, s.LiveVersionsAt(c.Path)[live]).String())
		return fmt.Sprintf("the live version of %s would not follow %s; stop the workers of other versions, run `%s`, and name the live version again after the move",
			c.Path, n.Route, end.Flag("--balancer", n.Config.Balancer).Switch("--all", true))
	}
	return ""
}

func checkSettings(s *fsm.State, r *fsm.Roll, v *fsm.VHost, p fsm.Path) string {
	itemsFor := func(balancer string) (items []fsm.Application) {
		for i := range s.MatchingApplications(p, v.Aliases, balancer) {
			if item := s.Settings().Applications[i]; item.Balancer != "" {
				items = append(items, item)
			}
		}
		return items
	}
	switch items := itemsFor(r.Balancer); {
	case slices.ContainsFunc(items, func(a fsm.Application) bool { return a.MinWorkers > 0 }):
		return fmt.Sprintf("min_workers of %s counts only the balancer %s; first remove min_workers or balancer from that item of shared.applications", p, r.Balancer)
	case items != nil && itemsFor(r.ToBalancer) == nil:
		return fmt.Sprintf("settings of %s apply only to the balancer %s; first copy that item of shared.applications for %s", p, r.Balancer, r.ToBalancer)
	}
	return ""
}

// A receiver is a worker that new sessions of an application can reach. An empty host stands for any.
type receiver struct {
	worker      string
	application appid.ID
}

func receiversIn(s *fsm.State) (list []receiver) {
	// Without an available worker, every sample request fails, and lists the contexts that it matches.
	for _, u := range proxy.TableOf(s).Unserved(func(route.Deployment) bool { return false }) {
		for _, d := range u.Deployments {
			if u.Misrouted || !d.Enabled {
				continue
			}
			for _, host := range u.Hosts {
				if appid.IsSiteName(host) {
					list = append(list, receiver{d.Node.Route, appid.ID{Host: host, Path: d.Context.Path}})
				}
			}
			list = append(list, receiver{d.Node.Route, appid.ID{Path: d.Context.Path}})
		}
	}
	return list
}
