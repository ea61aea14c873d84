package localstate

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// Live returns the node with route r, or nil if it is unknown or has been removed.
func Live(s *fsm.State, r fsm.JVMRoute) *fsm.Node {
	if n := s.Node(r); n != nil && n.Removed == 0 {
		return n
	}
	return nil
}

// SameInstance reports whether two registrations of a route have the same address. It is false if either is nil.
func SameInstance(a, b *fsm.Node) bool {
	return a != nil && b != nil && strings.EqualFold(a.Config.Host, b.Config.Host) && a.Config.Port == b.Config.Port && a.Config.Type == b.Config.Type
}

// IsProvisional reports whether a replica that has only the stored state cannot route to the worker n.
func IsProvisional(stored *fsm.State, n *fsm.Node) bool {
	known := Live(stored, n.Route)
	lacksFirstLoad := known != nil && known.New && !n.New
	return !SameInstance(known, n) || lacksFirstLoad
}

// statusOps maps the status of a context to the message that sets it.
var statusOps = map[fsm.Status]fsm.Op{fsm.Enabled: fsm.OpEnable, fsm.Disabled: fsm.OpDisable, fsm.Stopped: fsm.OpStop}

// messagesBetween returns the messages with which a worker would change one registration into another.
func messagesBetween(was, is *fsm.Node) (messages []fsm.Command) {
	was, is = was.AsRegistered(), is.AsRegistered()
	add := func(c fsm.Command) {
		c.Origin, c.Route, c.Source = fsm.FromWorker, is.Route, is.Source
		messages = append(messages, c)
	}
	if was.Config != is.Config {
		add(fsm.Command{Op: fsm.OpConfig, Config: &is.Config})
	}
	for _, v := range was.VHosts {
		for _, c := range v.Contexts {
			if contextOf(is, v.Aliases, c.Path).Status == 0 {
				add(fsm.Command{Op: fsm.OpRemove, Aliases: v.Aliases, Contexts: []fsm.Path{c.Path}})
			}
		}
	}
	for _, v := range is.VHosts {
		for _, c := range v.Contexts {
			old := contextOf(was, v.Aliases, c.Path)
			isConfirmation := old.Unconfirmed != 0 && c.Unconfirmed == 0
			if old.Status == c.Status && !isConfirmation {
				continue
			}
			message := fsm.Command{Op: statusOps[c.Status], Aliases: v.Aliases, Contexts: []fsm.Path{c.Path}}
			if c.Unconfirmed != 0 {
				message.SetForOneVersion()
			}
			add(message)
		}
	}
	if was.Load != is.Load {
		add(fsm.Command{Op: fsm.OpStatus, Load: is.Load})
	}
	return messages
}

// skippedRemovals returns a REMOVE-APP for each context that a worker, which both states have, has deployed and
// undeployed between them. A replica that catches up from a snapshot sees neither entry.
func skippedRemovals(r fsm.JVMRoute, old, next *fsm.State) (messages []fsm.Command) {
	for _, d := range next.DeparturesOf(r) {
		for _, c := range d.Contexts {
			isKnown := slices.ContainsFunc(old.DeparturesOf(r), func(earlier *fsm.Departure) bool {
				same := earlier.Context(c.Path)
				return same != nil && same.Since == c.Since
			})
			if !isKnown && contextOf(old.Node(r), d.Aliases, c.Path).Status == 0 {
				messages = append(messages, fsm.Command{
					Op: fsm.OpRemove, Origin: fsm.FromWorker, Route: r, Source: next.Node(r).Source,
					Aliases: d.Aliases, Contexts: []fsm.Path{c.Path},
				})
			}
		}
	}
	return messages
}

// contextOf returns a context on the virtual host with exactly the given aliases, or the zero value.
func contextOf(n *fsm.Node, aliases []string, p fsm.Path) fsm.Context {
	for _, v := range n.VHosts {
		i, found := slices.BinarySearchFunc(v.Contexts, p, func(c fsm.Context, p fsm.Path) int { return strings.Compare(string(c.Path), string(p)) })
		if found && slices.Equal(v.Aliases, aliases) {
			return v.Contexts[i]
		}
	}
	return fsm.Context{}
}

// mustStartOver reports whether the mod_cluster client would remove its whole stored registration before it
// sends the local one. It does so if it has other aliases, or none of the contexts.
func mustStartOver(local, stored *fsm.Node) bool {
	local, stored = local.AsRegistered(), stored.AsRegistered()
	return len(local.VHosts) > 0 && slices.ContainsFunc(stored.VHosts, func(v fsm.VHost) bool {
		return !slices.ContainsFunc(v.Contexts, func(c fsm.Context) bool { return contextOf(local, v.Aliases, c.Path).Status != 0 })
	})
}
