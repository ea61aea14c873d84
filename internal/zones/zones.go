// Package zones assigns workers and replicas to the zones of shared.zones, and divides new sessions
// among those zones. It uses no I/O, clock or goroutines.
package zones

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// A Map finds the zone of a worker or a replica. It is immutable. The zero value has no zones.
type Map struct {
	names    []string
	networks map[netip.Prefix]string // the name of each network's zone
	lengths  []int                   // the prefix lengths in use, longest first
}

// NewMap returns the map of the given zones. It ignores networks that it cannot parse, such as the
// pseudonyms in an exported history.
func NewMap(list []fsm.Zone) Map {
	if len(list) == 0 {
		return Map{}
	}
	m := Map{networks: map[netip.Prefix]string{}}
	for _, z := range list {
		m.names = append(m.names, z.Name)
		for _, text := range z.Networks {
			if network, err := netip.ParsePrefix(text); err == nil {
				m.networks[network.Masked()] = z.Name
				m.lengths = append(m.lengths, network.Bits())
			}
		}
	}
	slices.SortFunc(m.lengths, func(a, b int) int { return cmp.Compare(b, a) })
	m.lengths = slices.Compact(m.lengths)
	return m
}

// Names returns the names of the zones in the order of shared.zones. The result must not be modified.
func (m Map) Names() []string { return m.names }

// Has reports whether there is a zone with the given name.
func (m Map) Has(name string) bool { return slices.Contains(m.names, name) }

// OfWorker returns the zone of a worker, or "" if it has none. The zone that the worker names takes
// precedence over its address. For a worker with a host name, the sender of the registration counts,
// because replicas could resolve the name differently.
func (m Map) OfWorker(p fsm.Placement) string {
	if _, isAddress := parseAddress(p.Host); isAddress {
		return m.find(p.Zone, p.Host)
	}
	return m.find(p.Zone, p.Source)
}

// OfReplica returns the zone of a replica, or "" if it has none. The named argument is its
// replica.zone, which takes precedence over its advertised address.
func (m Map) OfReplica(named, address string) string { return m.find(named, address) }

// find returns the named zone if it exists, and otherwise the zone of the longest network that
// contains the address.
func (m Map) find(named, address string) string {
	if m.Has(named) {
		return named
	}
	if ip, ok := parseAddress(address); ok {
		for _, bits := range m.lengths {
			if network, err := ip.Prefix(bits); err == nil && m.networks[network] != "" {
				return m.networks[network]
			}
		}
	}
	return ""
}

// parseAddress parses an IP address, which can have brackets or a port.
func parseAddress(s string) (netip.Addr, bool) {
	if ip, err := netip.ParseAddr(strings.Trim(s, "[]")); err == nil {
		return ip.Unmap(), true
	}
	withPort, err := netip.ParseAddrPort(s)
	return withPort.Addr().Unmap(), err == nil
}
