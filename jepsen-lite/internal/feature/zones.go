package feature

import (
	"fmt"
	"slices"
	"strings"
)

// Zoned is the application of the feature Zones. It has one worker in each zone, and receives only the
// requests of the inspections, so that its demand is known.
const Zoned = "/zoned"

// ZoneNames lists the zones of the feature Zones.
var ZoneNames = []string{"dc1", "dc2", "dc3"}

// maxReplicas is the number of replicas that a run can have, including those that join temporarily.
const maxReplicas = 9

// A Layout holds the zone of each replica, starting with lb1.
type Layout [maxReplicas]string

// EvenLayout returns the usual layout, in which the zones take turns.
func EvenLayout() (l Layout) {
	for i := range l {
		l[i] = ZoneNames[i%len(ZoneNames)]
	}
	return l
}

// CrowdedLayout returns a layout in which the first zone has a majority of the first n replicas, and the
// last zone has only the replica that joins next.
func CrowdedLayout(n int) Layout {
	l, last := EvenLayout(), ZoneNames[len(ZoneNames)-1]
	for i := range l {
		if l[i] == last {
			l[i] = ZoneNames[0]
		}
	}
	l[n] = last
	return l
}

// WorkerHost returns the loopback address of a zone's workers.
func WorkerHost(zone string) string {
	return fmt.Sprintf("127.0.%d.1", slices.Index(ZoneNames, zone)+1)
}

// SetLayout changes the networks of the zones, so that they contain the replicas as in l. The workers
// stay in their zones.
func (s *Settings) SetLayout(l Layout) {
	var zones []string
	for _, name := range ZoneNames {
		networks := []string{WorkerHost(name) + "/32"}
		for i, zone := range l {
			if zone == name {
				networks = append(networks, fmt.Sprintf("127.0.0.%d/32", i+2)) // as faultnet.Network assigns them
			}
		}
		zones = append(zones, fmt.Sprintf("name: %s, networks: [%s]", name, strings.Join(networks, ", ")))
	}
	s.keys = slices.DeleteFunc(s.keys, func(line string) bool { return strings.HasPrefix(line, "zones:") })
	s.setList("zones", zones)
}

// addZones adds the zones. Only Solo changes its locality, because the setting also affects failover.
func addZones(s *Settings) {
	s.SetLayout(EvenLayout())
	s.application(API, "locality: off")
	s.application(Solo, "locality: %s", s.oneOf("auto", "off"))
}

// placeInZone distributes the workers of Shop unevenly. With three, a session can fail over within the
// first zone, and the last zone must send all its sessions to the others.
func placeInZone(w *Worker, i int) { w.Zone = ZoneNames[[]int{0, 1, 0, 2}[i%4]] }
