package whatif

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/zones"
	"github.com/quorate/quorate/proxy"
)

// maxWarnings is the number of warnings of each kind that are reported.
const maxWarnings = 3

// unpublishedWarnings reports the applications that lose requests because the change names their balancer, or no longer
// publishes them under a host.
func unpublishedWarnings(c *Change) (list []string) {
	was, is := c.Before.Settings(), c.After().Settings()
	if was.UseAlias == is.UseAlias && reflect.DeepEqual(was.Rules, is.Rules) {
		return nil
	}
	isListed := map[appid.ID]bool{}
	for p := range c.pairsAt(servedAddresses(c.Before)) {
		x := p.after.Unpublished
		if x != nil && p.losesClients() && !isListed[x.Application] && len(list) < maxWarnings {
			isListed[x.Application] = true
			list = append(list, fmt.Sprintf("some requests that %s now serves will receive 404, because %s. %s", x.Application, x.Cause, x.Remedy))
		}
	}
	return list
}

// servedAddresses returns the path of each application under an unlisted name, its main name, and some of its aliases.
// The main name is not enough, because its requests can go to a site or to another application.
func servedAddresses(s *fsm.State) map[address]bool {
	const maxAliases = 10
	samples := map[address]bool{}
	for d := range proxy.PreviewTableOf(s).Deployments() {
		path, aliases := string(d.Context.Path), d.Hosts()
		samples[address{otherHosts, path}] = true
		samples[address{d.Context.ID().Host, path}] = true
		for _, alias := range aliases[:min(len(aliases), maxAliases)] {
			if appid.IsSiteName(alias) {
				samples[address{alias, path}] = true
			}
		}
	}
	return samples
}

// zoneWarnings reports the workers that shared.zones leaves without a zone, and those that name an
// unknown one. The latter keep working for now.
func zoneWarnings(c *Change) (list []string) {
	s := c.After()
	if len(s.Settings().Zones) == 0 {
		return nil
	}
	zoneMap := zones.NewMap(s.Settings().Zones)
	var misnamed, unassigned []string
	for _, n := range s.Nodes() {
		switch named := n.Config.Zone; {
		case n.Removed != 0:
		case named != "" && !zoneMap.Has(named):
			misnamed = append(misnamed, string(n.Route)+" ("+named+")")
		case zoneMap.OfWorker(n.Placement()) == "":
			unassigned = append(unassigned, string(n.Route))
		}
	}
	if len(misnamed) > 0 {
		list = append(list, "shared.zones: lacks the zone named by "+textfmt.Some(misnamed, maxWarnings)+
			"; the name has no effect, and an agent that uses it cannot register again once it has stopped")
	}
	if len(unassigned) > 0 {
		list = append(list, "shared.zones: no network contains "+textfmt.Some(unassigned, maxWarnings)+
			"; a worker without a zone receives new sessions from all replicas")
	}
	return list
}

// applicationWarnings reports the items of shared.applications that match no worker, which usually
// indicates a typing error. It reports nothing until the first application is deployed.
func applicationWarnings(c *Change) (list []string) {
	s := c.After()
	items := s.Settings().Applications
	deployed, matched := map[fsm.Path]bool{}, make([]bool, len(items))
	for _, n := range s.Nodes() {
		for _, v := range n.VHosts {
			for k := range v.Contexts {
				path := v.Contexts[k].Path
				deployed[path] = true
				for i := range s.MatchingApplications(path, v.Aliases, n.Config.Balancer) {
					matched[i] = true
				}
			}
		}
	}
	for i := range items {
		if matched[i] || len(deployed) == 0 {
			continue
		}
		why := "no worker has registered this context path"
		if deployed[fsm.Path(items[i].Context)] {
			why = "no worker of this context path matches the item's hosts and balancer"
		}
		list = append(list, fmt.Sprintf("shared.applications[%d]: %s: %s; see `quorate contexts`", i, strings.ToValidUTF8(items[i].Context, "?"), why))
	}
	if more := len(list) - maxWarnings; more > 0 {
		list = append(list[:maxWarnings], "shared.applications: no worker matches "+textfmt.Plural(more, "more item", "more items"))
	}
	return list
}

// balancerWarnings reports the balancers of rules that have no workers.
func balancerWarnings(c *Change) (list []string) {
	s := c.After()
	rules := s.Settings().Rules
	missing := map[string]bool{}
	hasWorker := appid.HTTPBalancers(s)
	for i, r := range rules {
		name := fsm.Lower(r.Balancer)
		isUnknown := name != "" && !hasWorker[name] && s.SitesOf(name) == nil
		if isUnknown && !missing[name] && len(missing) < maxWarnings {
			missing[name] = true
			list = append(list, fmt.Sprintf("shared.rules[%d].balancer: %s: no worker belongs to this balancer, so clients receive %d", i, strings.ToValidUTF8(r.Balancer, "?"), s.Settings().NoContextStatus))
		}
	}
	return list
}
