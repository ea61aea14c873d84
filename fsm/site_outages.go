package fsm

import (
	"slices"

	"github.com/quorate/quorate/fsm/internal/cow"
)

// resolveOutages gives each outage the hosts of the sites that now route to its application. It ends the outage
// if there is none, because no worker could.
func (t applier) resolveOutages(before *siteIndex) {
	addedByBalancer := t.sites.vhostsAddedSince(before)
	for _, o := range t.Outages() {
		if _, hadSites := before.vhosts.Get(o.Balancer); !t.hasSites(o.Balancer) && !hadSites {
			continue
		}
		if t.isTCPPath(o.Path) {
			continue
		}
		added, _ := addedByBalancer.Get(o.Balancer)
		site := t.sites.vhostOfOutage(o, added)
		switch {
		case site == nil:
			t.endOutages([]*Outage{o}, EventForgetApp, "", "shared.sites has changed")
		case !slices.Equal(site.hosts, o.Aliases):
			renamed := *o
			renamed.Aliases = site.hosts
			t.dropOutages([]*Outage{o})
			if !slices.ContainsFunc(t.overlappingOutages(o.Path, site.hosts), func(other *Outage) bool { return other.Balancer == o.Balancer }) {
				t.putOutages(&renamed)
			}
		}
	}
}

// vhostsAddedSince returns the virtual hosts that an earlier index lacks, by balancer.
func (x *siteIndex) vhostsAddedSince(before *siteIndex) cow.Tree[[]*siteVHost] {
	added := cow.NewTree[[]*siteVHost]()
	for planned := range x.vhosts.All() {
		for _, v := range planned {
			if before.vhostWithHosts(v.balancer, v.hosts) == nil {
				appendAt(&added, v.balancer, v)
			}
		}
	}
	return added
}

// vhostOfOutage returns the virtual host that continues o, or nil. It prefers one with the same hosts, then
// one with any of them, and then an added one.
func (x *siteIndex) vhostOfOutage(o *Outage, added []*siteVHost) *siteVHost {
	if v := x.vhostWithHosts(o.Balancer, o.Aliases); v != nil && v.canHave(o.Path, x) {
		return v
	}
	for _, alias := range o.Aliases {
		if v := x.firstWith(o.Path, x.vhostsNamed(o.Balancer, CanonicalHost(alias))); v != nil {
			return v
		}
	}
	return x.firstWith(o.Path, added)
}

// firstWith returns the first of the virtual hosts whose sites route to a context, or nil.
func (x *siteIndex) firstWith(context Path, vhosts []*siteVHost) *siteVHost {
	for _, v := range vhosts {
		if v.routesTo(context, x) {
			return v
		}
	}
	return nil
}

// outagesServedBy returns the outages at p of the sites that the virtual host of r with the given aliases serves.
func (s *State) outagesServedBy(r *registration, aliases []string, p Path) []*Outage {
	return filtered(s.Outages(), func(o *Outage) bool {
		if o.Path != p {
			return false
		}
		if source := r.vhostFor(o.Aliases); source != nil {
			return shareAlias(source.Aliases, aliases)
		}
		return len(r.vhosts) == 0 || shareAlias(o.Aliases, aliases) // the context only lingers
	})
}
