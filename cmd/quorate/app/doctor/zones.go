package doctor

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/zones"
	"github.com/quorate/quorate/raftnode"
)

// maxZoneNames is the number of workers or replicas that a finding about zones lists.
const maxZoneNames = 5

// checkZones reports the replicas and workers that are in no zone, and the zones that they name in vain.
// While there are zones, checkCluster reports the names of the replicas.
func (x *report) checkZones(status api.Status, members []raftnode.Member, state *fsm.State) {
	zoneMap := zones.NewMap(state.Settings().Zones)
	hasZones := len(zoneMap.Names()) > 0
	var replicas, unreported, workers []string
	undefined := map[string][]string{} // who names each zone that shared.zones lacks
	for _, m := range members {
		switch {
		case !hasZones && m.Report.Zone != "":
			undefined[m.Report.Zone] = append(undefined[m.Report.Zone], m.Name)
		case m.ZoneUnknown:
			unreported = append(unreported, m.Name)
		case hasZones && m.Zone == "":
			replicas = append(replicas, m.Name)
		}
	}
	for _, n := range state.LiveNodes() {
		if named := n.Config.Zone; named != "" && !zoneMap.Has(named) {
			undefined[named] = append(undefined[named], string(n.Route))
		}
		if hasZones && zoneMap.OfWorker(n.Placement()) == "" {
			workers = append(workers, string(n.Route))
		}
	}

	for _, name := range slices.Sorted(maps.Keys(undefined)) {
		x.warn("zone "+name, "is named by %s, but ignored because it is not in shared.zones. Add it there, or correct the name", textfmt.Some(undefined[name], maxZoneNames))
	}
	if len(replicas) > 0 {
		x.warn("replicas without a zone", "%s. Such a replica keeps no sessions local, and could fail together with any zone. "+
			"Add its advertised address to a network in shared.zones, or set replica.zone", textfmt.Some(replicas, maxZoneNames))
	}
	if len(unreported) > 0 {
		x.warn("replicas of unknown zone", "%s. This replica has never received a report from them", textfmt.Some(unreported, maxZoneNames))
	}
	if len(workers) > 0 {
		x.warn("workers without a zone", "%s. Such a worker receives new sessions from all zones. "+
			"Add its address to a network in shared.zones, or name the zone of an agent or a static worker", textfmt.Some(workers, maxZoneNames))
	}
	if status.Zones != nil && len(replicas)+len(unreported)+len(workers) == 0 {
		x.ok("zones", "all replicas and workers have a zone. %s", status.Zones.Summary)
	}
}
