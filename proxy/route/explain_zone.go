package route

import (
	"fmt"
	"strings"

	"github.com/quorate/quorate/internal/zones"
)

// addZone records why a zone was preferred, and why the selected worker is in another one. The
// selection may have given up that preference, so it is a separate argument.
func (tr *trace) addZone(e *selection, preferred zonePreference, flow *zones.Flow, selected *candidate) {
	home := e.table.zones.locality.Home()
	switch {
	case e.table.zones.byName == nil || selected == nil || selected == e.lastResort:
		return
	case e.ignoresZones():
		tr.add("zone", "the application has `locality: off`, so all zones are used alike")
	case preferred.kind == preferSessionZone:
		tr.add("zone", "%s is in %s, so the session stays there if possible", e.route, preferred.name)
	case e.method() == methodRendezvous:
		tr.add("zone", "the zone of %s is not known, so all zones are used alike", e.wantedRoute())
	case !e.table.zones.locality.HasReplica():
		tr.add("zone", "a replica prefers its own zone; the history does not record the demand, so any zone is considered here")
	case home == "":
		tr.add("zone", "this replica has no zone, so all zones are used alike")
	case e.rollout != nil:
		tr.add("zone", "for the %s version, %s", versionNames[e.version], describeSplit(home, flow.Split()))
	default:
		tr.add("zone", "%s", describeSplit(home, flow.Split()))
	}
	if preferred.excludes(selected.node) {
		tr.add("zone", "%s has no equally eligible worker that can take the request, so it goes to %s",
			describeZone(preferred.name), describeZone(selected.node.Zone()))
	}
}

// describeSplit explains where a replica in the zone home sends new sessions. The split can be nil.
func describeSplit(home string, s *zones.Split) string {
	if s == nil || len(s.Shares) == 0 {
		return "this replica is in " + home + ", and prefers its workers until the demand for the application is known"
	}
	var shares []string
	for _, share := range s.Shares {
		shares = append(shares, fmt.Sprintf("%.0f%% to %s", 100*share.Fraction, describeZone(share.Zone)))
	}
	facts := fmt.Sprintf("%.0f%% of the available capacity and %.0f%% of the new sessions", 100*s.Capacity, 100*s.Demand)
	switch {
	case s.Capacity == 0:
		facts = "no available worker"
	case s.Failing:
		facts = "many errors on all its workers"
	}
	return fmt.Sprintf("this replica is in %s, which has %s; it sends %s", home, facts, strings.Join(shares, ", "))
}

func describeZone(name string) string {
	if name == "" {
		return "the group of workers without a zone"
	}
	return name
}
