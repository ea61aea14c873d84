package whatif

import (
	"fmt"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy"
)

// listedHostWarnings reports the applications without a site name that lose the first host of a new or changed item
// of shared.applications. Only the operator knows whether their clients use that name.
func listedHostWarnings(c *Change) (list []string) {
	after := c.After()
	changed := changedListings(c.Before, after)
	if len(changed) == 0 {
		return nil
	}
	isChecked := map[string]bool{}
	for _, i := range changed {
		host := after.Settings().Applications[i].Hosts[0]
		if isChecked[host] || len(list) == maxWarnings {
			continue
		}
		isChecked[host] = true
		var lost []string
		for p := range c.pairsAt(unnamedAddresses(c.Before, host)) {
			isOfSite := after.SiteAt(host, fsm.Path(p.path)) != nil // diversionWarnings reports those
			if p.losesClients() && !isOfSite {
				lost = append(lost, p.path)
			}
		}
		if len(lost) > 0 {
			list = append(list, fmt.Sprintf("shared.applications[%d]: the requests for %s no longer reach %s, whose workers lack that alias. "+
				"If clients use them under this name, declare the new application in shared.sites instead", i, host, textfmt.Some(lost, 10)))
		}
	}
	return list
}

// changedListings returns the indexes of the items of shared.applications that newly list a first host, or newly
// require workers for it.
func changedListings(before, after *fsm.State) (indexes []int) {
	type listing struct {
		host       string
		isRequired bool
	}
	existed := map[listing]bool{}
	for _, item := range before.Settings().Applications {
		if len(item.Hosts) > 0 {
			existed[listing{item.Hosts[0], item.MinWorkers > 0}] = true
		}
	}
	for i, item := range after.Settings().Applications {
		if len(item.Hosts) > 0 && !existed[listing{item.Hosts[0], item.MinWorkers > 0}] {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// unnamedAddresses returns the paths of the applications that have no site name, under a host.
func unnamedAddresses(s *fsm.State, host string) map[address]bool {
	samples := map[address]bool{}
	for d := range proxy.PreviewTableOf(s).Deployments() {
		if id := d.Context.ID(); id.Host == "" && !id.Path.IsTCP() {
			samples[address{host, string(id.Path)}] = true
		}
	}
	return samples
}
