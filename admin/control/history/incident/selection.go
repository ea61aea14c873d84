package incident

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/appid"
)

// selectApplications sets b.selected to the applications that a selector matches, among the recorded
// and the deployed ones. Its host can be any alias.
func (b *builder) selectApplications(selector appid.ID, recorded []appid.ID) error {
	known := slices.DeleteFunc(slices.Clone(recorded), func(id appid.ID) bool { return id.Path == "" })
	var deployments []appid.Deployment
	hosts := map[string]bool{selector.Host: true}
	for _, s := range b.states {
		resolved, balancerOfSite := appid.Resolve(s, selector, "")
		hosts[resolved.Host] = true
		for _, n := range s.Nodes() {
			known = append(known, appid.On(s, n)...)
			if balancerOfSite == "" {
				deployments = append(deployments, appid.SitesOf(s, n, selector.Path)...)
			}
		}
	}
	deployments, _ = selector.Select(deployments) // only a bare path can be ambiguous, and it selects all hosts
	for _, d := range deployments {
		hosts[d.MainHost()] = true
	}
	b.selected = map[appid.ID]func(*api.Event) bool{}
	for _, id := range known {
		isSelected := id.Path == selector.Path && (selector.Host == "" || hosts[id.Host])
		if isSelected && b.selected[id] == nil {
			b.selected[id] = b.relevanceFor(id)
		}
	}
	switch {
	case len(known) == 0:
		return fmt.Errorf("this period has no application %q, and no other", selector)
	case len(b.selected) == 0:
		return fmt.Errorf("this period has no application %q; known names: %s", selector, appid.Suggest(selector, known))
	}
	return nil
}

// isSelected reports whether something that happened to a worker or a context belongs in the report.
// If both are empty, it concerns the whole cluster.
func (b *builder) isSelected(route, alias, context string) bool {
	e := &api.Event{Route: route, Alias: alias, Context: context}
	for _, isRelevant := range b.selected {
		if isRelevant(e) {
			return true
		}
	}
	return b.selected == nil
}
