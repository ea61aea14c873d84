package fsm

import (
	"math/bits"
	"slices"
)

// When thousands of workers fail together, each removal searches all workers for a substitute and all
// outages for a duplicate. Masks let these searches skip most candidates without reading their records.

// A nameMask is four 16-bit Bloom filters, each with one bit for each name. Two different names
// have intersecting masks once in 65,536 times.
type nameMask uint64

const allNames = ^nameMask(0)

// intersects returns false only if the sets of names are disjoint.
func (m nameMask) intersects(other nameMask) bool {
	both := m & other
	return (both-0x0001_0001_0001_0001)&^both&0x8000_8000_8000_8000 == 0 // no filter is zero
}

// maskOf hashes a name with FNV-1a, ignoring case.
func maskOf(name string) nameMask {
	hash := uint32(2166136261)
	for i := range len(name) {
		hash = (hash ^ uint32(name[i]|0x20)) * 16777619
	}
	hash *= 2654435761 // spreads the last bytes, in which names usually differ, to the high bits
	return 1<<(hash>>28) | 1<<(16+hash>>24&15) | 1<<(32+hash>>20&15) | 1<<(48+hash>>16&15)
}

func maskOfAliases(aliases []string) (mask nameMask) {
	if len(aliases) == 0 || slices.Contains(aliases, "*") {
		return allNames
	}
	for i := 0; i < len(aliases) && mask != allNames; i++ {
		name := CanonicalHost(aliases[i])
		if namesNoSite(name) {
			name = unlistedNames // stock servers substitute for each other
		}
		mask |= maskOf(name)
	}
	return mask
}

// hostMask returns the mask of the hosts that a virtual host with the given aliases serves.
func (s *State) hostMask(aliases []string) nameMask {
	if s.Settings().UseAlias == "false" {
		return allNames
	}
	return maskOfAliases(aliases)
}

// A nodeMask summarizes the contexts and aliases of a node.
type nodeMask struct {
	paths, hosts nameMask
	node         *Node
}

// A maskIndex holds the masks of all nodes that have contexts.
type maskIndex struct {
	all    []nodeMask
	byHost [16][]nodeMask // by each bit in the first filter of their hosts
}

// nodeMasks returns at least the masks that intersect the given hosts. They are cached, across entries,
// until a node with contexts is stored, so they can include nodes that have been removed since. s must not
// be frozen.
func (s *State) nodeMasks(hosts nameMask) []nodeMask {
	if s.masks == nil {
		s.masks = s.indexMasks()
	}
	if first := uint16(hosts); bits.OnesCount16(first) == 1 {
		return s.masks.byHost[bits.TrailingZeros16(first)]
	}
	return s.masks.all
}

func (s *State) indexMasks() *maskIndex {
	index := new(maskIndex)
	for r := range s.nodes.All() {
		m := nodeMask{node: r.value}
		for _, v := range r.value.VHosts {
			m.hosts |= maskOfAliases(v.Aliases)
			for i := range v.Contexts {
				m.paths |= maskOf(string(v.Contexts[i].Path))
			}
		}
		if m.paths == 0 {
			continue
		}
		index.all = append(index.all, m)
		for bit := range index.byHost {
			if m.hosts&(1<<bit) != 0 {
				index.byHost[bit] = append(index.byHost[bit], m)
			}
		}
	}
	return index
}
