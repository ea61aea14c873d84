package whatif

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
)

const (
	maxApplications = 100 // with a warning of their own
	maxNames        = 10  // in one warning
)

// warnings describes the comparison. isComplete is false if there were too many samples.
func (c *comparison) warnings(isComplete bool) []string {
	list := append(siteBalancerWarnings(c.before.State(), c.after.State()), c.diversionWarnings()...)
	if !isComplete {
		list = append(list, "there are too many host names and paths to check them all; change fewer sites at once, or check with `quorate why URL`")
	}
	for i := range list {
		list[i] = "shared.sites: " + list[i]
	}
	return list
}

// siteBalancerWarnings reports the balancers that lose their last site, and those that get their first one without a worker.
func siteBalancerWarnings(before, after *fsm.State) (list []string) {
	var removed, vacant []string
	for _, site := range before.Settings().Sites {
		if len(after.SitesOf(site.Balancer)) == 0 {
			removed = append(removed, site.Hosts[0]+site.Path+" ("+site.Balancer+")")
		}
	}
	hasWorker := appid.HTTPBalancers(after)
	for _, site := range after.Settings().Sites {
		if len(before.SitesOf(site.Balancer)) == 0 && !hasWorker[site.Balancer] {
			vacant = append(vacant, site.Hosts[0]+site.Path+" ("+site.Balancer+")")
		}
	}
	if removed != nil {
		list = append(list, "no longer declares "+textfmt.Some(removed, maxNames)+"; a balancer without a site is selected by its workers' aliases")
	}
	if vacant != nil {
		list = append(list, "no worker belongs to the balancer of "+textfmt.Some(vacant, maxNames)+", so clients receive 503 until one registers")
	}
	return list
}

// diversionWarnings returns one warning for each application that loses requests.
func (c *comparison) diversionWarnings() (list []string) {
	type application struct{ balancer, context string }
	var order []application
	addresses := map[application][]address{}
	for _, d := range c.diversions {
		app := application{d.balancer(), d.context()}
		known := addresses[app]
		if known == nil {
			order = append(order, app)
		}
		// The diversions are sorted, so an application's whole path precedes its parts.
		if known == nil || known[len(known)-1] != (address{d.host, app.context}) {
			addresses[app] = append(known, d.address)
		}
	}
	for _, app := range order[:min(len(order), maxApplications)] {
		list = append(list, fmt.Sprintf("%s in the balancer %s no longer receives the requests for %s", app.context, app.balancer, describeAddresses(addresses[app])))
	}
	if more := len(order) - maxApplications; more > 0 {
		list = append(list, "the same applies to "+textfmt.Plural(more, "more application", "more applications"))
	}
	return list
}

func describeAddresses(list []address) string {
	isUnnamed := func(a address) bool { return a.host == otherHosts || !appid.IsSiteName(a.host) }
	var names []string
	for _, a := range list {
		if !isUnnamed(a) {
			names = append(names, a.String())
		}
	}
	if slices.ContainsFunc(list, isUnnamed) {
		names = append(names, "undeclared host names")
	}
	return textfmt.Some(names, maxNames)
}
