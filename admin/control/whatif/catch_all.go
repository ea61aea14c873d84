package whatif

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
)

// catchAllWarnings reports the sites whose requests a static worker without hosts can receive once the commands
// have registered it. It covers the cases that are not refused, such as a site that the same change adds.
func catchAllWarnings(change *Change) (list []string) {
	s := change.After()
	listers := slices.DeleteFunc(s.Nodes(), func(n *fsm.Node) bool { return !listsName(n) })
	isChecked, hasSites := map[fsm.Path]bool{}, map[fsm.JVMRoute]bool{}
	for _, c := range change.Commands {
		if c.Op == fsm.OpConfig {
			hasSites[c.Route] = len(s.SitesOf(fsm.Lower(c.Config.Balancer))) > 0
		}
		if c.Op != fsm.OpEnable || !slices.Contains(c.Aliases, "*") || hasSites[c.Route] {
			continue
		}
		for _, path := range c.Contexts {
			if path.IsTCP() || isChecked[path] || len(list) == maxWarnings {
				continue
			}
			isChecked[path] = true
			if hosts := hostsServing(s, listers, path); len(hosts) > 0 {
				list = append(list, fmt.Sprintf("%s serves all hosts, so it can receive the requests and cookies for %s of %s. To prevent that, set its hosts (--alias), "+
					"or declare each site in shared.sites with its own balancer: {hosts: [%q], balancer: NAME}", c.Route, path, textfmt.Some(hosts, 10), hosts[0]))
			}
		}
	}
	return list
}

func listsName(n *fsm.Node) bool {
	return slices.ContainsFunc(n.VHosts, func(v fsm.VHost) bool { return len(fsm.ListedNames(v.Aliases)) > 0 })
}

// hostsServing returns the main names of the sites by alias for which one of the nodes has an application at
// or above path, sorted.
func hostsServing(s *fsm.State, nodes []*fsm.Node, path fsm.Path) (hosts []string) {
	for _, n := range nodes {
		if len(s.SitesOf(n.Config.Balancer)) > 0 {
			continue
		}
		for _, id := range appid.On(s, n) {
			encloses := id.Path == "/" || strings.HasPrefix(string(path)+"/", string(id.Path)+"/")
			if id.Host != "" && encloses && s.SiteAt(id.Host, path) == nil {
				hosts = append(hosts, id.Host)
			}
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
