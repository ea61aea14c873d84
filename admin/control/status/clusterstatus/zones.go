package clusterstatus

import (
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// maxSingleZone is the number of single-zone applications that the status lists individually.
const maxSingleZone = 1000

// PastZones describes the workers of each zone at an earlier point in time. It returns nil if there
// were no zones.
func PastZones(p *history.Past) *api.Zones {
	return newAvailability(p.Table, workerStatusesAt(p), nil).zones()
}

// zones describes the workers of each zone. It returns nil if there are no zones.
func (a availability) zones() *api.Zones {
	zoneMap := a.table.Zones()
	if len(zoneMap.Names()) == 0 {
		return nil
	}
	out := &api.Zones{}
	for _, name := range zoneMap.Names() {
		out.List = append(out.List, api.Zone{Name: name})
	}
	onlyZone := map[appid.ID]string{} // "" if the workers are in several zones, or one is in none
	for _, w := range a.workers {
		zone := zoneMap.OfWorker(w.node.Placement())
		row := rowOfZone(out, zone)
		row.Workers++
		if !w.isUsable() {
			continue
		}
		row.Available++
		w.eachAvailableApplication(a.table.State(), func(id appid.ID) {
			if earlier, seen := onlyZone[id]; !seen {
				onlyZone[id] = zone
			} else if earlier != zone && earlier != "" {
				onlyZone[id] = ""
			}
		})
	}
	if len(zoneMap.Names()) > 1 {
		out.SingleZone, out.MoreSingleZone = listSingleZone(onlyZone)
	}
	return out
}

// rowOfZone returns the item of z.List with the given name. It adds the item without a name when
// that is first needed.
func rowOfZone(z *api.Zones, name string) *api.Zone {
	i := slices.IndexFunc(z.List, func(row api.Zone) bool { return row.Name == name })
	if i < 0 {
		i = len(z.List)
		z.List = append(z.List, api.Zone{Name: name})
	}
	return &z.List[i]
}

// eachAvailableApplication calls f for each application for which the worker is available.
func (s *workerStatus) eachAvailableApplication(state *fsm.State, f func(appid.ID)) {
	for _, v := range s.node.VHosts {
		host := appid.MainHost(state, v.Aliases, s.node.Route, s.node.Config.Host)
		for i := range v.Contexts {
			if c := &v.Contexts[i]; s.onAllReplicas(&v, c).IsAvailable() && stateview.SiteThatTakes(state, s.node.Config.Balancer, host, c.Path) == nil {
				f(appid.ID{Host: host, Path: c.Path})
			}
		}
	}
}

// listSingleZone returns the first applications that have a zone in onlyZone, and the number of the others.
func listSingleZone(onlyZone map[appid.ID]string) (list []api.ZoneApplication, more int) {
	var ids []appid.ID
	for id, zone := range onlyZone {
		if zone != "" {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, appid.ID.Compare)
	for _, id := range ids[:min(len(ids), maxSingleZone)] {
		list = append(list, api.ZoneApplication{Context: string(id.Path), Host: id.Host, Zone: onlyZone[id]})
	}
	return list, len(ids) - len(list)
}
