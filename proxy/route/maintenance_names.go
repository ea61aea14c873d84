package route

import (
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route/internal/hostname"
)

func (h *heldApp) setOtherNames() {
	for _, name := range h.OtherNames() {
		if name == fsm.AnyName {
			h.coversAnyName = true
		} else {
			h.otherNames = append(h.otherNames, hostname.NormalizeAlias(name))
		}
	}
	slices.Sort(h.otherNames)
}

// spares reports whether a request goes to one of the sites that h has stored as those of other applications.
func (h *heldApp) spares(t *Table, host string, s *contextFilter) bool {
	if s.site != nil {
		return h.sparesSite(s.site)
	}
	if name, isListed := t.aliasForHost(host); isListed && t.useAlias != aliasNever {
		return h.sparedNames[name]
	}
	if s.balancer != "" { // a rule can publish the held application under any name
		return h.sparesNameOfRule(host)
	}
	return h.sparedNames[fsm.AnyName]
}

// sparesNameOfRule reports whether h has stored a host, or a wildcard that includes it.
func (h *heldApp) sparesNameOfRule(host string) bool {
	for i := range len(host) {
		if host[i] == '.' && h.sparedNames[host[i:]] {
			return true
		}
	}
	return h.sparedNames[host]
}

func (h *heldApp) sparesSite(s *declaredSite) bool {
	return slices.ContainsFunc(s.vhost.names, func(name string) bool { return h.sparedNames[name] })
}

// coversOtherName reports whether a host is one of the other names that h has stored.
func (h *heldApp) coversOtherName(t *Table, host string) bool {
	if len(h.otherNames) == 0 {
		return false
	}
	name, _ := t.aliasForHost(host) // a wildcard does not include the names that another site lists
	return h.hasOtherName(name)
}

// yieldsTo reports whether a host below the wildcard of h has a more specific alias, and reaches only virtual hosts
// of g that lack the wildcard. g can be nil.
func (h *heldApp) yieldsTo(t *Table, host string, s *contextFilter, g *pathGroup) bool {
	if g == nil || t.useAlias == aliasNever {
		return false
	}
	held := h.hosts[0]
	name, isListed := t.aliasForHost(host)
	if !isListed || len(name) <= len(held) {
		return false
	}
	for i := range g.hostGroups {
		p := &g.hostGroups[i]
		if s.admits(p) && p.aliases.has(held) {
			return false
		}
	}
	return true
}

func (h *heldApp) hasOtherName(name string) bool {
	_, found := slices.BinarySearch(h.otherNames, name)
	return found
}

// admitsOnlyHeld reports whether the host name of h stands for every virtual host of g that the filter admits.
// The hold then covers the request, whatever its Host header.
func (t *Table) admitsOnlyHeld(s *contextFilter, g *pathGroup, h *heldApp) bool {
	for i := range g.hostGroups {
		if p := &g.hostGroups[i]; s.admits(p) && !h.standsFor(t, s, p) {
			return false
		}
	}
	return true
}

// standsFor reports whether a virtual host that the filter admits belongs to the application of h.
func (h *heldApp) standsFor(t *Table, s *contextFilter, p *hostGroup) bool {
	held, a := h.hosts[0], p.aliases
	if h.coversAnyName {
		_, listsHeld := slices.BinarySearch(a.names, held)
		isForeign := func(name string) bool { return !isStockName(name) && !h.hasOtherName(name) }
		switch {
		case a.listsNone: // a listed host can be that of a site whose workers are absent
			return !s.byHost && (a.matchesAll || isStockName(held))
		case listsHeld && !isStockName(held), !slices.ContainsFunc(a.names, isForeign):
			return true
		}
	}
	isOnlyAlias := len(a.names) == 1 && a.names[0] == held
	return isOnlyAlias || h.listed.Includes(t.state, p.candidateAt(0).node.Record(), a.raw)
}
