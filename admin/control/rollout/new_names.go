package rollout

import (
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// A live version belongs to a host name, so the record of stock servers no longer covers them once they list a name.
// This file copies such a record to the new name, as soon as a live worker has returned with it.

// copiesForNewNames returns the commands that let the live versions of s follow their workers.
func copiesForNewNames(s *fsm.State) (commands []fsm.Command) {
	for _, v := range s.LiveVersions() {
		if !v.Unnamed || v.IncludesAll() {
			continue
		}
		for d := range s.Departures() {
			n := s.Node(d.Worker)
			if n == nil || !v.Includes(n.Route, n.Config.Domain) || !hasLeft(s, n, v) {
				continue
			}
			if next := copyForNewName(s, n, v); next != nil {
				commands = append(commands, fsm.SetLiveVersion(next))
				break
			}
		}
	}
	return commands
}

// hasLeft reports whether n had the application of v after v was set, and no longer has it.
func hasLeft(s *fsm.State, n *fsm.Node, v *fsm.LiveVersion) bool {
	return v.ContextOn(n) == nil && slices.ContainsFunc(s.DeparturesOf(n.Route), func(d *fsm.Departure) bool {
		c := d.Context(v.Path)
		return c != nil && c.Since >= v.Since && v.Covers(d.Balancer, d.Aliases)
	})
}

// copyForNewName returns the record for the name under which n now has the path of v. It returns nil if that name
// has a record, a rollout or workers of its own.
func copyForNewName(s *fsm.State, n *fsm.Node, v *fsm.LiveVersion) *fsm.LiveVersion {
	now := appid.SitesOf(s, n, v.Path)
	if len(now) != 1 || now[0].Site == "" || n.Config.Balancer != v.Balancer || s.RolloutOn(n, now[0].Aliases, v.Path) != nil {
		return nil
	}
	if slices.ContainsFunc(s.LiveVersionsAt(v.Path), func(other *fsm.LiveVersion) bool { return other.ContextOn(n) != nil }) {
		return nil
	}
	next := *v
	next.Alias = now[0].Site
	next.Unnamed = false
	next.ByListedNames = false
	if slices.ContainsFunc(s.Nodes(), func(other *fsm.Node) bool { return next.ContextOn(other) != nil && !hasLeft(s, other, v) }) {
		return nil
	}
	hasReturned := func(route fsm.JVMRoute) bool { return next.ContextOn(s.Node(route)) != nil }
	next.Outdated = slices.DeleteFunc(slices.Clone(v.Outdated), hasReturned)
	return &next
}
