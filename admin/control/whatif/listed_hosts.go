package whatif

import (
	"fmt"
	"maps"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
)

// listedHostWarnings reports the applications without a site name that lose the first host of a new or changed item
// of shared.applications. Only the operator knows whether their clients use that name.
func listedHostWarnings(before, after *fsm.State) (list []string) {
	changed := changedListings(before, after)
	if len(changed) == 0 {
		return nil
	}
	old, next := proxy.PreviewTableOf(before), proxy.PreviewTableOf(after)
	paths := unnamedPaths(old)
	isChecked := map[string]bool{}
	for _, i := range changed {
		host := after.Settings().Applications[i].Hosts[0]
		if isChecked[host] || len(list) == maxWarnings {
			continue
		}
		isChecked[host] = true
		var lost []string
		for _, path := range paths {
			was, _ := old.Reached(host, path)
			is, isForwarded := next.Reached(host, path)
			isOfSite := after.SiteAt(host, fsm.Path(path)) != nil // whatif reports those
			losesAllWorkers := len(was) > 0 && len(is) == 0
			if losesAllWorkers && isForwarded && !isOfSite {
				lost = append(lost, path)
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

// unnamedPaths returns the sorted paths of the applications that have no site name.
func unnamedPaths(t *route.Table) []string {
	paths := map[string]bool{}
	for d := range t.Deployments() {
		if id := d.Context.ID(); id.Host == "" && !id.Path.IsTCP() {
			paths[string(id.Path)] = true
		}
	}
	return slices.Sorted(maps.Keys(paths))
}
