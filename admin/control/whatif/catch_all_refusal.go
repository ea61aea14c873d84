package whatif

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy"
)

// A static worker without hosts serves all hosts, including those that other workers list. The state does not
// record whether the operator has written "*" or nothing, so only the change that adds the worker can be refused.

// sharedRequests reports the static workers without hosts that would newly share the requests of a named site.
func sharedRequests(c *Change) (list []finding) {
	if len(c.Workers) == 0 {
		return nil
	}
	check := newCatchAllCheck(c.Before, c.After())
	for i, w := range c.Workers {
		if len(w.Hosts) > 0 || len(list) == maxWarnings {
			continue
		}
		switch sharing := check.describeSharing(w); {
		case sharing == "":
		case c.Kind == AddWorker:
			return objection(`%s. Add --alias HOST for each host that it serves, or --alias '*' if it is meant to serve all (API: "hosts": ["*"])`, sharing)
		default:
			list = append(list, hazard(fmt.Sprintf("shared.workers[%d]", i), sharing, `Set its hosts, or set hosts: ["*"] if it is meant to serve all`))
		}
	}
	return list
}

// A catchAllCheck finds the requests that the static workers of a change newly share.
type catchAllCheck struct {
	after *fsm.State
	named map[string]bool // see namedBalancers

	// listers are the workers whose aliases decide which requests they get. Those that the change adds do not
	// count, so that a stored configuration can be applied to an empty cluster.
	listers []*fsm.Node

	// settled holds the applications that need no check: those that already serve all hosts, to which a
	// further worker adds no request, and those that have been checked.
	settled map[catchAllApplication]bool
}

type catchAllApplication struct {
	balancer string
	path     fsm.Path
}

func newCatchAllCheck(before, after *fsm.State) *catchAllCheck {
	c := &catchAllCheck{after: after, settled: map[catchAllApplication]bool{}}
	if after.Settings().UseAlias == "false" {
		return c
	}
	c.named = namedBalancers(after.Settings())
	for _, n := range before.Nodes() {
		if now := after.Node(n.Route); n.Removed == 0 && now != nil && listsName(now) && !c.named[now.Config.Balancer] {
			c.listers = append(c.listers, now)
		}
		for _, v := range n.AsRegistered().VHosts {
			if !slices.Contains(v.Aliases, sharedsettings.EveryHost) {
				continue
			}
			for _, context := range v.Contexts {
				c.settled[catchAllApplication{n.Config.Balancer, context.Path}] = true
			}
		}
	}
	return c
}

// namedBalancers returns the balancers that get only the requests that a site or a rule sends to them.
func namedBalancers(s *fsm.Settings) map[string]bool {
	named := map[string]bool{}
	for _, site := range s.Sites {
		named[site.Balancer] = true
	}
	for _, r := range s.Rules {
		named[fsm.Lower(r.Balancer)] = true
	}
	delete(named, fsm.Lower(s.DefaultBalancer))
	return named
}

// describeSharing says which requests of named sites w would newly receive, or returns "".
func (c *catchAllCheck) describeSharing(w config.Worker) string {
	balancer := fsm.Lower(cmp.Or(w.Balancer, c.after.Settings().DefaultBalancer))
	if len(c.listers) == 0 || c.named[balancer] || w.IsTCP() {
		return ""
	}
	for _, context := range w.Canonical("").Contexts {
		app := catchAllApplication{balancer, fsm.Path(context)}
		if c.settled[app] {
			continue
		}
		c.settled[app] = true
		if hosts := c.hostsReaching(w, context, hostsServing(c.after, c.listers, app.path)); len(hosts) > 0 {
			return fmt.Sprintf("%s has no hosts, so it would receive the requests and cookies for %s of %s", w.Name, context, textfmt.Some(hosts, 10))
		}
	}
	return ""
}

// hostsReaching returns those of the hosts whose requests for a context the rules let reach w.
func (c *catchAllCheck) hostsReaching(w config.Worker, context string, hosts []string) []string {
	if len(hosts) == 0 {
		return nil
	}
	setUp := []fsm.Command{{Op: fsm.OpSchema, Version: c.after.Schema()}, {Op: fsm.OpForm, ClusterID: "preview"}, {Op: fsm.OpSettings, Settings: c.after.Settings()}}
	alone := proxy.TableOf(fsm.New().PreviewAll(append(setUp, sharedsettings.RegistrationCommands(w, nil)...)))
	return slices.DeleteFunc(hosts, func(host string) bool { return len(alone.Reach(host, context).Contexts) == 0 })
}
