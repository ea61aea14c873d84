package fsm

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// This file has an effect only up to schema version 9, and in the upgrade from it.
//
// From schema version 7 on, removing a site's names from one worker after another does not interrupt the
// site. A worker that returns with the same applications and no site name keeps its former names as
// aliases. The names are given up once no worker registers them, unless another site would receive their
// requests.

// A formerSite is what a worker had before it began to undeploy the applications of a site. It passes from
// the node to its tombstone, and from there to the next registration. It is immutable.
type formerSite struct {
	names    hostSet // empty unless they were aliases of the worker's only and default virtual host
	paths    []Path
	balancer string
	since    int64 // leader time of the first undeployment
	isKept   bool  // the worker has returned without the names
}

// formerSiteOf returns the record for n, which is about to lose contexts, or nil.
func (s *State) formerSiteOf(n *Node) *formerSite {
	if !s.guessesHosts() || n.Config.Fixed || s.hasSites(n.Config.Balancer) {
		return nil
	}
	// An undeployment long ago was not part of this shutdown.
	if n.former != nil && (n.former.isKept || s.Time()-n.former.since < tombstoneMillis) {
		return n.former
	}
	names := slices.DeleteFunc(s.siteNamesOf(n), func(name string) bool { return !s.HasHost(name) })
	switch {
	case len(names) == 0:
		return nil
	case len(n.VHosts) > 1 || !slices.ContainsFunc(mapSlice(n.VHosts[0].Aliases, CanonicalHost), isDefaultAlias):
		return &formerSite{since: s.Time()}
	}
	var paths []Path
	for _, c := range n.VHosts[0].Contexts {
		paths = append(paths, c.Path)
	}
	return &formerSite{names: newHostSet(names), paths: paths, balancer: n.Config.Balancer, since: s.Time()}
}

// KeepsHost reports whether one of the aliases of n is a former name, which the worker no longer registers.
func (n *Node) KeepsHost(alias string) bool {
	return n.former != nil && n.former.isKept && n.former.names.has(alias)
}

// endFormerSite is called before the command adds its aliases and contexts to n, which must be a copy. A
// worker that names its site again needs no guess. While it shuts down, it still sends messages about the
// contexts that it has.
func (t applier) endFormerSite(n *Node) {
	if n.former == nil || len(t.siteNames(t.c.Aliases, n.Route, n.Config.Host)) == 0 {
		return
	}
	if n.former.isKept || !n.vhostFor(t.c.Aliases).hasPaths(t.c.Contexts) {
		n.dropKeptHosts(n.former.names)
		n.former = nil
	}
}

// keepFormerHosts is called after the command has added contexts to n, which must be a copy.
func (t applier) keepFormerHosts(n *Node) {
	if n.former == nil || len(n.VHosts) != 1 || len(t.siteNamesOf(n)) > 0 {
		return
	}
	former := *n.former
	v := &n.VHosts[0]
	room := t.remainingCapacity(n)
	former.names = slices.DeleteFunc(slices.Clone(former.names), func(name string) bool {
		needsKeeping := t.HasHost(name) && t.mayGuess(n, name) && v.aliasIndex(name) < 0
		if !needsKeeping {
			return true
		}
		exceededLimit := room.reserveAlias(name)
		return exceededLimit != 0
	})
	if len(former.names) == 0 || former.balancer != n.Config.Balancer || !v.hasPaths(former.paths) {
		return
	}
	former.isKept = true
	n.former = &former
	v.Aliases = append(v.Aliases, former.names...)
	t.imposeHolds(n)
	detail := strings.Join(former.names, ",") + " is kept, although the worker no longer registers it"
	t.addEvent(Event{Op: OpRememberHosts.String(), Route: n.Route, Alias: former.names[0], Detail: detail})
}

// hasPaths reports whether v, which can be nil, has a context at each path.
func (v *VHost) hasPaths(paths []Path) bool {
	return !slices.ContainsFunc(paths, func(p Path) bool { return v.contextStatus(p) == 0 })
}

// giveUpHosts forgets the names that n keeps, if no worker registers them and the cluster has no other
// site. It accepts a nil node.
func (t applier) giveUpHosts(n *Node) {
	if n == nil || n.former == nil || !n.former.isKept {
		return
	}
	names := n.former.names
	isOnlySite := t.hosts.Size == len(names) && len(t.listed) == 0 && slices.Equal(t.Hosts(), names)
	if !isOnlySite || !t.mayGuess(n, names[0]) {
		return
	}
	keepsAll := newHostSet(t.siteNamesOf(n)).hasAll(names)
	if keepsAll && t.whyInUse(names) == "" {
		t.forgetHosts(names, "because no worker registers it any more")
	}
}

// endHostGuesses removes forgotten names from the workers that serve them without registering them.
func (t applier) endHostGuesses(forgotten hostSet) {
	for _, old := range t.Nodes() {
		if !slices.ContainsFunc(forgotten, old.KeepsHost) && !slices.ContainsFunc(old.sessionHosts, forgotten.has) {
			continue
		}
		n := old.clone()
		n.dropKeptHosts(forgotten)
		n.sessionHosts = forgotten.removeFrom(n.sessionHosts)
		t.imposeHolds(n)
		t.putNode(n)
		t.r.nodeChanged(n.Route)
	}
}

// dropKeptHosts deletes those of the names that n keeps from its aliases. n must be a copy.
func (n *Node) dropKeptHosts(names hostSet) {
	if !slices.ContainsFunc(names, n.KeepsHost) {
		return
	}
	for i := range n.VHosts {
		v := &n.VHosts[i]
		v.Aliases = slices.DeleteFunc(v.Aliases, func(alias string) bool { return n.KeepsHost(alias) && names.has(alias) })
	}
	n.VHosts = slices.DeleteFunc(n.VHosts, func(v VHost) bool { return len(v.Aliases) == 0 })
	former := *n.former
	former.names = names.removeFrom(former.names)
	n.former = &former
	if len(former.names) == 0 {
		n.former = nil
	}
}

// endGuesses removes the host names that n, which must be a copy, serves without having registered them.
func (n *Node) endGuesses() {
	if n.former != nil {
		n.dropKeptHosts(n.former.names)
	}
	n.former, n.sessionHosts = nil, nil
}

// startExplicitRouting deletes what claims and kept hosts have stored, and brings the remembered names and the
// outages up to date with the rules of schema version 10.
func (t applier) startExplicitRouting() {
	for _, n := range t.Nodes() {
		if n.former != nil || len(n.sessionHosts) > 0 {
			n = n.clone()
			n.endGuesses()
			t.imposeHolds(n)
			t.putNode(n)
			t.r.nodeChanged(n.Route)
		}
		for i := range n.VHosts {
			t.rememberPublishedNames(n, &n.VHosts[i])
		}
		t.endServedOutages(n)
	}
	for _, m := range slices.Collect(t.tombstones.All()) {
		if m.value.former != nil {
			tombstone := *m.value
			tombstone.former = nil
			t.putTombstone(&tombstone)
		}
	}
}

func (f *formerSite) write(w *canonical.Writer) {
	w.Array(5)
	canonical.WriteStrings(w, f.names)
	canonical.WriteStrings(w, f.paths)
	w.Str(f.balancer)
	w.Int(f.since)
	w.Bool(f.isKept)
}

func readFormerSite(r *canonical.Reader) *formerSite {
	r.Array(5)
	return &formerSite{names: canonical.ReadStrings[string](r), paths: canonical.ReadStrings[Path](r), balancer: r.Str(), since: r.Int(), isKept: r.Bool()}
}

// withPseudonyms accepts a nil record.
func (f *formerSite) withPseudonyms(n Names) *formerSite {
	if f == nil {
		return nil
	}
	return &formerSite{newHostSet(n.renameHosts(f.names)), mapSlice(f.paths, n.renamePath), n("b", f.balancer), f.since, f.isKept}
}
