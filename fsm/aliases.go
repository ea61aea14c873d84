package fsm

import (
	"slices"

	"github.com/quorate/quorate/fsm/internal/cow"
)

// A worker can have thousands of aliases, and each of its messages lists all of them. The code in
// this file therefore avoids comparing every alias of a message with every alias of the worker.

// An aliasPosition locates an alias: the ID of its virtual host, and its index in that host's list.
type aliasPosition struct{ vhost, at int }

// aliasPositions returns the positions of all aliases of n, keyed by lower-case alias.
func (n *Node) aliasPositions() *cow.Tree[aliasPosition] {
	all := cow.NewTree[aliasPosition]()
	for i := range n.VHosts {
		for at, a := range n.VHosts[i].Aliases {
			all.Put(Lower(a), aliasPosition{n.VHosts[i].ID, at})
		}
	}
	return &all
}

// findVHost returns the index of the virtual host that has aliases[0] or, failing that, any other
// of the given aliases. It returns -1 if there is no such virtual host.
func (n *Node) findVHost(aliases []string) int {
	if len(aliases) == 0 || len(n.VHosts) == 0 {
		return -1
	}
	for i := range n.VHosts {
		if n.VHosts[i].aliasIndex(aliases[0]) >= 0 {
			return i
		}
	}
	if len(aliases) > 1 {
		all := n.aliasPositions()
		for _, a := range aliases[1:] {
			if p, ok := all.Get(Lower(a)); ok {
				return n.vhostIndexByID(p.vhost)
			}
		}
	}
	return -1
}

func (n *Node) vhostIndexByID(id int) int {
	return slices.IndexFunc(n.VHosts, func(v VHost) bool { return v.ID == id })
}

// addAliases adds aliases to n.VHosts[at]. It returns the new index of that virtual host, which
// changes if an earlier host is merged into it.
func (n *Node) addAliases(at int, aliases []string, room *capacity, failed *failures) int {
	var all *cow.Tree[aliasPosition]
	for i, a := range aliases {
		if v := &n.VHosts[at]; i < len(v.Aliases) && v.Aliases[i] == a {
			continue // common case: the message lists the known aliases in their stored order
		}
		if all == nil {
			all = n.aliasPositions()
		}
		at = n.addAlias(at, a, all, room, failed)
	}
	return at
}

// addAlias adds one alias to n.VHosts[at], spelled as in the message, and returns the new index of
// that virtual host. If another virtual host has the alias, the alias is moved. A host that loses
// its last alias is deleted, and its contexts are also moved.
//
// The all argument holds the position of every alias of n. addAlias keeps only the positions within
// n.VHosts[at] up to date.
func (n *Node) addAlias(at int, alias string, all *cow.Tree[aliasPosition], room *capacity, failed *failures) int {
	v, name := &n.VHosts[at], Lower(alias)
	had, known := all.Get(name)
	if known && had.vhost == v.ID {
		v.Aliases[had.at] = alias
		return at
	}
	if !known {
		if limit := room.reserveAlias(alias); limit != 0 {
			failed.addAliases([]string{alias}, limit)
			return at
		}
	}
	all.Put(name, aliasPosition{v.ID, len(v.Aliases)})
	v.Aliases = append(v.Aliases, alias)
	if !known {
		return at
	}
	from := n.vhostIndexByID(had.vhost)
	w := &n.VHosts[from]
	i := w.aliasIndex(alias)
	w.Aliases = slices.Delete(w.Aliases, i, i+1)
	if len(w.Aliases) > 0 {
		return at
	}
	for _, c := range w.Contexts {
		if i, ok := v.find(c.Path); !ok {
			v.Contexts = slices.Insert(v.Contexts, i, c)
		}
	}
	n.VHosts = slices.Delete(n.VHosts, from, from+1)
	if from < at {
		at--
	}
	return at
}

// SameAliases reports whether two lingering contexts have the same aliases. This is usually cheap,
// because they share one slice.
func (l *Linger) SameAliases(o *Linger) bool {
	a, b := l.Aliases, o.Aliases
	if len(a) != len(b) {
		return false
	}
	isShared := len(a) > 0 && &a[0] == &b[0]
	return isShared || slices.Equal(a, b)
}
