package raftnode

import (
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/zones"
)

// A parsedZones caches the map of shared.zones for one value of the shared settings.
type parsedZones struct {
	settings *fsm.Settings
	zones    zones.Map
}

// zoneMap returns the zones of the routing state.
func (r *Replica) zoneMap() zones.Map {
	settings := r.State().State.Settings()
	parsed := r.parsedZones.Load()
	if parsed == nil || parsed.settings != settings {
		parsed = &parsedZones{settings, zones.NewMap(settings.Zones)}
		r.parsedZones.Store(parsed)
	}
	return parsed.zones
}

// zoneOf returns the zone of a member, or "" if it has none. The zone is not known until the member
// has reported to this replica once, in this run or an earlier one. An address from gossip is not
// enough, because the member could name another zone.
func (r *Replica) zoneOf(id string) (zone string, known bool) {
	m := r.zoneMap()
	if len(m.Names()) == 0 {
		return "", true
	}
	if id == r.id {
		return m.OfReplica(r.cfg.Zone, r.Address()), true
	}
	if peer, _ := r.peers.snapshotOf(id); peer.name != "" {
		return m.OfReplica(peer.report.Zone, peer.address), true
	}
	for _, k := range r.dataDir.Identity().Known {
		if k.ID == id && k.Name != "" {
			return m.OfReplica(k.Zone, k.Address), true
		}
	}
	return "", false
}
