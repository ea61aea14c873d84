package whatif

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/fsm"
)

// ignoredHostsWarnings reports the static workers that the commands register with hosts other than those of
// their balancer's sites.
func ignoredHostsWarnings(change *Change) (list []string) {
	balancers := map[fsm.JVMRoute]string{}
	for _, c := range change.Commands {
		if c.Op == fsm.OpConfig {
			balancers[c.Route] = fsm.Lower(c.Config.Balancer)
		}
		if c.Op != fsm.OpEnable || slices.Contains(c.Aliases, sharedsettings.EveryHost) || len(list) == maxWarnings {
			continue
		}
		var served []string
		for _, site := range change.After().SitesOf(balancers[c.Route]) {
			served = append(served, site.Hosts...)
		}
		slices.Sort(served)
		if len(served) > 0 && !slices.Equal(slices.Compact(served), slices.Sorted(slices.Values(c.Aliases))) {
			list = append(list, fmt.Sprintf("the hosts of %s have no effect: it serves exactly the sites of the balancer %s. "+
				"Omit its hosts (--alias), or give it another balancer", c.Route, balancers[c.Route]))
		}
	}
	return list
}
