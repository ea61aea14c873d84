package route

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route/internal/hostname"
)

// A remembered host name is listed even if no worker has it, so that its requests do
// not reach another site. The table mirrors the names of the state.

// rememberedHosts holds the remembered host names.
type rememberedHosts struct {
	names     trie[string] // by normalized name, the spelling in the state
	bytes     int          // total length of the names, counted as for fsm.MaxHostBytes
	vacant    int          // number of names that no virtual host has
	wildcards int          // number of wildcard names
}

// A RememberedHost is a host name that belongs to a site.
type RememberedHost struct {
	Name       string
	Registered bool // a worker has the name as an alias
}

// RememberedHosts lists the remembered host names, sorted.
func (t *Table) RememberedHosts() (list []RememberedHost) {
	t.remembered.names.each(func(name, spelling string) {
		_, registered := t.aliases.get(name)
		list = append(list, RememberedHost{spelling, registered})
	})
	slices.SortFunc(list, func(a, b RememberedHost) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// HostUsage returns the number of remembered host names that no worker has, and whether the limit
// keeps further names from being remembered.
func (t *Table) HostUsage() (vacant int, full bool) {
	return t.remembered.vacant, t.remembered.bytes >= fsm.MaxHostBytes
}

// remembers reports whether a normalized name is remembered.
func (t *Table) remembers(name string) bool {
	_, has := t.remembered.names.get(name)
	return has
}

// updateHosts follows the change from the state old, which is nil for a new table, to b.state.
func (b *builder) updateHosts(old *fsm.State) {
	var added []string
	incremental := false
	if old != nil && old.Schema() == b.state.Schema() {
		added, incremental = b.state.HostsAddedSince(old)
	}
	if !incremental {
		b.remembered, added = rememberedHosts{}, b.state.Hosts()
	}
	for _, name := range added {
		b.rememberHost(name)
	}
}

func (b *builder) rememberHost(spelling string) {
	b.remembered.bytes += len(spelling)
	name := hostname.NormalizeAlias(spelling)
	if b.remembers(name) {
		return
	}
	b.remembered.names.put(b.cow, name, spelling)
	if _, registered := b.aliases.get(name); !registered {
		b.remembered.vacant++
	}
	if strings.HasPrefix(name, ".") {
		b.remembered.wildcards++
	}
}
