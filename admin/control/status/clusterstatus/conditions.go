package clusterstatus

import (
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy/route"
)

// Conditions returns an observation for each current problem, each slow worker, and each outage that this replica's
// clients experience. Unlike the status, it includes the applications that are drained or held on all workers.
// The previous result lets it tell a first registration from a restart during an outage.
func Conditions(in *Input, previous []api.Event) []api.Event {
	a := analyze(in)
	list := a.heldApplications()
	earlier := observation.Conditions{}.After(previous)
	for _, u := range a.unserved[:min(len(a.unserved), maxUnavailable)] {
		if u.Secondary || (u.replica != "" && u.replica != in.Self.Name) {
			continue
		}
		why := a.served.describe([]unservedApp{u})[0].Why
		e := api.Event{Op: observation.Unavailable, Context: u.Path, Alias: u.mainHost(a.State), Detail: why}
		if !u.isRegistering(in.Now) || earlier.Find(e) != nil {
			list = append(list, e)
		}
	}
	for _, n := range in.Table.NodesThat((*route.Node).Slow) {
		list = append(list, api.Event{Op: observation.Slow, Route: n.Route, Detail: "it accepts connections, but its health check takes too long"})
	}
	for _, p := range a.detect(detectors) {
		if !observation.HasOwnOp(p.Code) {
			list = append(list, api.Event{Op: observation.Problem, Code: p.Code, Peer: p.Replica, Route: p.Worker, Context: p.Context, Alias: p.Alias, Detail: p.Detail})
		}
	}
	return list
}

// isRegistering reports whether all workers of the application have just registered, and not yet sent a load factor.
func (u *unservedApp) isRegistering(now time.Time) bool {
	return len(u.Deployments) > 0 && !slices.ContainsFunc(u.Deployments, func(d route.Deployment) bool {
		n := d.Node.Record()
		return !n.New || now.Sub(time.UnixMilli(n.Since)) > observation.DetectionDelay
	})
}

// mainHost returns the host name in the identity of the application.
func (u *unservedApp) mainHost(s *fsm.State) string {
	switch {
	case len(u.Deployments) > 0:
		return u.Deployments[0].Context.ID().Host
	case u.Site != nil:
		return appid.MainHost(s, u.Site.Hosts, "", "")
	case u.Outage != nil:
		return appid.MainHost(s, u.Outage.Aliases, u.Outage.Worker, "")
	}
	return appid.MainOf(u.Hosts...)
}

// heldApplications returns an observation for each application that an operator has taken out of service.
func (a *analysis) heldApplications() (list []api.Event) {
	isListed := map[appid.ID]bool{}
	for _, h := range a.State.AppHolds() {
		verb := "held"
		if h.Hold.Mode == fsm.HoldDrain {
			verb = "drained"
		}
		why := strings.Join(textfmt.NonEmpty(verb+" on all workers by "+h.Hold.By, h.Hold.Reason), ": ")
		_, balancerOfSite := a.State.SiteOfContext(h.Alias, h.Path)
		for _, w := range a.workers {
			if balancerOfSite != "" && balancerOfSite != w.node.Config.Balancer {
				continue
			}
			for _, d := range appid.SitesOf(a.State, w.node, h.Path) {
				id := appid.ID{Host: d.Site, Path: h.Path}
				if isListed[id] || !(appid.ID{Host: h.Alias, Path: h.Path}).Selects(d.Aliases, h.Path) {
					continue
				}
				isListed[id] = true
				list = append(list, api.Event{Op: observation.Unavailable, Context: string(id.Path), Alias: id.Host, Detail: why})
			}
		}
	}
	return list
}
