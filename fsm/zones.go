package fsm

import (
	"slices"
	"strconv"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// A Zone is an element of shared.zones: a data center or an availability zone. It requires schema
// version 6.
//
// The state machine never parses a network, because a pseudonymized log has other names in their
// place. It stores what determines a worker's zone (see Placement), and readers look the zone up.
type Zone struct {
	Name     string
	Networks []string // in CIDR notation
}

// The limits of shared.zones.
const (
	MaxZones        = 32
	MaxZoneName     = 63
	MaxZoneNetworks = 1000 // per zone
)

// zonesSchema is the schema version that introduced zones.
const zonesSchema = 6

const badZone = "a zone has an invalid value"

var zoneFields = fieldTable[Zone]{
	newField("name", func(z *Zone) *string { return &z.Name }, stringCodec.withRename(Names.renameZone), "",
		validator(badZone, func(v string) bool { return v != "" && isZoneName(v) })),
	newField("networks", func(z *Zone) *[]string { return &z.Networks }, networksCodec, nil,
		validator(badZone, func(list []string) bool { return len(list) <= MaxZoneNetworks })),
}

var zonesCodec = listCodec(zoneFields)

func (n Names) renameZone(name string) string { return n("zone", name) }

// isZoneName reports whether v is empty or can be stored as the name of a zone.
func isZoneName(v string) bool { return len(v) <= MaxZoneName && isInfoSafe(v) }

// checkZones returns the reason why the list is invalid, or "".
func checkZones(list []Zone) string {
	if len(list) > MaxZones {
		return "too many zones: the limit is " + strconv.Itoa(MaxZones)
	}
	for i := range list {
		if hasZone(list[:i], list[i].Name) {
			return badZone
		}
	}
	return zoneFields.checkAll(list)
}

func hasZone(list []Zone, name string) bool {
	return slices.ContainsFunc(list, func(z Zone) bool { return z.Name == name })
}

// checkNamedZone returns the reason for rejecting a CONFIG that names an unknown zone, or "". The
// old argument is the worker's current record, or nil.
//
// Any name is accepted while there are no zones, so that workers can be prepared before zones are
// defined, and keep working if all are removed. A worker also keeps a name that has been removed.
// An operator's commands are checked before they are proposed, except for a restore, which loses no worker.
func (t applier) checkNamedZone(old *Node, name string) string {
	zones := t.Settings().Zones
	isUnchanged := old != nil && old.Config.Zone == name
	isUnknown := name != "" && len(zones) > 0 && !hasZone(zones, name)
	if !isUnknown || isUnchanged || t.c.Origin == FromOperator {
		return ""
	}
	return `Zone "` + name + `" is not in shared.zones`
}

// A Placement holds what determines the zone of a worker, in order of precedence.
type Placement struct {
	Zone   string // the zone that the worker names, or ""
	Host   string // the registered IP address or host name
	Source string // the sender of the registration
}

// Placement returns what determines the zone of the worker.
func (n *Node) Placement() Placement { return Placement{n.Config.Zone, n.Config.Host, n.Source} }

// PlacementOf returns the placement of a worker that is registered, was recently removed, or still has
// a drain, hold or weight. For any other worker, it returns the zero value.
func (s *State) PlacementOf(r JVMRoute) Placement {
	if n := s.Node(r); n != nil {
		return n.Placement()
	}
	if m, ok := s.tombstones.Get(string(r)); ok {
		return m.value.Placement
	}
	if i := s.Intent(r); i != nil {
		return i.Placement
	}
	return Placement{}
}

// placementToRemember returns the placement that outlasts the record of n: none without zones, so
// that such a cluster stores what earlier schema versions did.
func (s *State) placementToRemember(n *Node) Placement {
	if len(s.Settings().Zones) == 0 {
		return Placement{}
	}
	return n.Placement()
}

func (p *Placement) write(w *canonical.Writer) {
	w.Array(3)
	w.Str(p.Zone)
	w.Str(p.Host)
	w.Str(p.Source)
}

func (p *Placement) read(r *canonical.Reader) {
	r.Array(3)
	p.Zone = r.Str()
	p.Host = r.Str()
	p.Source = r.Str()
}

func (p Placement) withPseudonyms(n Names) Placement {
	return Placement{n.renameZone(p.Zone), n.renameHost(p.Host), n.renameSource(p.Source)}
}
