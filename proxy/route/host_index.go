package route

import (
	"slices"
	"strings"
	"sync"
)

// When many workers have the same context path under different host names, neither a request nor an
// update of one worker should have to visit all of them. The table maps each host name to the alias
// sets that contain it, and a large pathGroup maps each alias set to its host groups. With these
// two levels, the size of the index does not grow with the product of aliases and contexts.

// maxScannedGroups is the number of host groups up to which a pathGroup is a plain list. It also
// limits the number of alias sets that a request looks up in an index.
const maxScannedParts = 16

// aliasSetKeys holds the keys of the alias sets that contain one host name. A value is never
// modified once its table is published.
type aliasSets = trie[struct{}]

// countAliases adds delta, 1 or -1, to the reference counts of the given alias sets and updates the
// host name index.
func (b *builder) countAliases(vhosts []*aliases, delta int) {
	for _, v := range vhosts {
		if v.only {
			b.only += delta
		}
		before := b.sets.size
		if b.sets.add(b.edit, v.key, delta); b.sets.size == before {
			continue // another vhost has the same set
		}
		for _, name := range v.names {
			var sets aliasSets
			if old, ok := b.aliases.get(name); ok {
				sets = *old
			}
			if delta > 0 {
				sets.put(b.edit, v.key, struct{}{})
			} else {
				sets.remove(b.edit, v.key)
			}
			if sets.size > 0 {
				b.aliases.put(b.edit, name, &sets)
			} else {
				b.aliases.remove(b.edit, name)
			}
			if strings.HasPrefix(name, ".") {
				b.domains += delta
			}
		}
	}
}

// A hostIndex holds the host groups of a large pathGroup, as one subgroup per alias set key.
type hostIndex struct {
	exclusive trie[*group] // vhosts that serve only the hosts that they list
	open      trie[*group] // all other vhosts

	flatten sync.Once
	flat    *group
}

func (x *hostIndex) subgroups(a *aliases) *trie[*group] {
	if a.only {
		return &x.exclusive
	}
	return &x.open
}

// subgroup returns the subgroup of an alias set, or a new one.
func (x *hostIndex) subgroup(e *edit, path string, a *aliases) *group {
	if sub, ok := x.subgroups(a).get(a.key); ok {
		return sub
	}
	return newGroup(e, path)
}

// buildIndex moves the host groups of g, which the update e must own, into an index.
func (g *group) buildIndex(e *edit) {
	g.index = new(hostIndex)
	for _, p := range g.parts {
		sub := g.index.subgroup(e, g.path, p.aliases)
		sub.parts = append(sub.parts, p)
		g.index.subgroups(p.aliases).put(e, p.aliases.key, sub)
	}
	g.parts = nil
}

func (x *hostIndex) insert(e *edit, path string, b *Balancer, c *entry) {
	x.subgroups(c.aliases).put(e, c.aliases.key, x.subgroup(e, path, c.aliases).insert(e, b, c))
}

func (x *hostIndex) remove(e *edit, b *Balancer, c *entry) {
	all := x.subgroups(c.aliases)
	sub, _ := all.get(c.aliases.key)
	if sub = sub.remove(e, b, c); sub != nil {
		all.put(e, c.aliases.key, sub)
	} else {
		all.remove(e, c.aliases.key)
	}
}

// flattened returns g with the complete list of its host groups, or nil if g is nil. For an indexed
// group the list is built on first use. Only explanations and requests that match many alias sets
// need it.
func (g *group) flat() *group {
	if g == nil || g.index == nil {
		return g
	}
	x := g.index
	x.flatten.Do(func() {
		x.flat = &group{path: g.path, parts: make([]part, 0, x.exclusive.size+x.open.size)}
		add := func(_ string, sub *group) { x.flat.parts = append(x.flat.parts, sub.parts...) }
		x.exclusive.each(add)
		x.open.each(add)
		x.flat.sort()
	})
	return x.flat
}

// lookupMemory is large enough for the subgroups of one host name plus those that serve all hosts.
type lookupMemory [2 * maxScannedParts]*group

// subgroupsFor returns unindexed groups that together contain every host group of the indexed group
// g that s admits. They can also contain other host groups.
func (t *Table) subgroupsFor(g *group, s *search, memory *lookupMemory) []*group {
	x, n := g.index, 0
	add := func(_ string, sub *group) {
		if !slices.Contains(memory[:n], sub) {
			memory[n] = sub
			n++
		}
	}
	addNamed := func(name string) (few bool) {
		sets, ok := t.aliases.get(name)
		if !ok || sets.size > maxScannedParts {
			return !ok
		}
		sets.each(func(key string, _ struct{}) {
			if sub, ok := x.exclusive.get(key); ok {
				add(key, sub)
			} else if sub, ok := x.open.get(key); ok {
				add(key, sub)
			}
		})
		return true
	}
	switch {
	case s.byHost && addNamed(s.alias) && addNamed("*"):
	case !s.byHost && s.own && x.open.size <= maxScannedParts && addNamed(s.alias):
		x.open.each(add)
	default:
		memory[0], n = g.flat(), 1
	}
	return memory[:n]
}

// admitsGroup reports whether s admits any host group of g.
func (t *Table) serves(g *group, s *search) bool {
	if g.index == nil {
		return s.any(g)
	}
	var memory lookupMemory
	return slices.ContainsFunc(t.subgroupsFor(g, s, &memory), s.any)
}

// narrowToHost returns an unindexed group that contains, in order, every host group of the indexed
// group g that s admits. The result can use memory of f, and is valid until the next decision with
// f.
func (t *Table) narrow(g *group, s *search, f *Facts) *group {
	var memory lookupMemory
	subgroups := t.subgroupsFor(g, s, &memory)
	if len(subgroups) == 1 {
		return subgroups[0]
	}
	if f.narrowed == nil {
		f.narrowed = new(group)
	}
	merged := f.narrowed
	merged.path, merged.parts = g.path, merged.parts[:0]
	for _, sub := range subgroups {
		merged.parts = append(merged.parts, sub.parts...)
	}
	merged.sort()
	return merged
}
