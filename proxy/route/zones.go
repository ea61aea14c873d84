package route

import (
	"cmp"
	"sync/atomic"

	"github.com/quorate/quorate/internal/zones"
)

// A zone is a destination of requests. All versions of a table share it while it is in shared.zones.
type zone struct {
	name     string // "" for the workers without a zone
	requests atomic.Uint64
}

// zoneTable is the compiled form of shared.zones.
type zoneTable struct {
	zones.Map
	byName   map[string]*zone // nil if there are no zones
	locality *zones.Locality  // shared by all versions of the table
}

// Zones returns the zones of the cluster.
func (t *Table) Zones() zones.Map { return t.zones.Map }

// Locality returns the state with which this replica keeps new sessions in its zone.
func (t *Table) Locality() *zones.Locality { return t.zones.locality }

// ZoneRequests returns how many requests this replica has sent to the workers of each zone. The name
// "" stands for the workers without a zone. The result is empty if the cluster has no zones.
func (t *Table) ZoneRequests() map[string]uint64 {
	counts := map[string]uint64{}
	for name, z := range t.zones.byName {
		counts[name] = z.requests.Load()
	}
	return counts
}

// Zone returns the name of the worker's zone, or "" if it has none.
func (n *Node) Zone() string {
	if z := n.zone.Load(); z != nil {
		return z.name
	}
	return ""
}

// applyZones compiles shared.zones, and assigns the workers again.
func (b *builder) applyZones() {
	old := b.zones.byName
	b.zones.Map, b.zones.byName = zones.NewMap(b.settings.Zones), nil
	if names := b.zones.Names(); len(names) > 0 {
		b.zones.byName = map[string]*zone{}
		for _, name := range append([]string{""}, names...) {
			b.zones.byName[name] = cmp.Or(old[name], &zone{name: name})
		}
	}
	b.nodes.each(func(_ string, w *worker) { b.assignZone(w.node) })
}

func (b *builder) assignZone(n *Node) {
	var z *zone
	if b.zones.byName != nil {
		z = b.zones.byName[b.zones.OfWorker(n.Record().Placement())]
	}
	n.zone.Store(z)
}

// A zonePreference makes a selection take a worker of one zone if its pass has one. It therefore never
// changes whether a request can be served, nor by which pass.
type zonePreference struct {
	kind preferenceKind
	name string
}

type preferenceKind uint8

const (
	preferNoZone      preferenceKind = iota
	preferDrawnZone                  // for a new session; the name "" selects the workers without a zone
	preferSessionZone                // for deterministic failover; also includes the workers without a zone
)

// excludes reports whether there is a preferred zone and n is not in it.
func (p *zonePreference) excludes(n *Node) bool { return p.kind != preferNoZone && !p.includes(n) }

func (p *zonePreference) includes(n *Node) bool {
	name := n.Zone()
	return name == p.name || (name == "" && p.kind == preferSessionZone)
}
