package client

import (
	"maps"
	"slices"
)

// resetSequence returns the messages that re-register the worker with a load balancer, as the Java
// class ResetRequestSource does. info is the load balancer's INFO reply.
//
// It reproduces a flaw of the Java client: if the aliases differ, the whole node is removed, but
// the contexts that INFO listed as enabled are not enabled again.
func resetSequence(node Node, hosts []Host, info Info, registerDisabled bool) []request {
	announce := cmdEnable
	if registerDisabled {
		announce = cmdDisable
	}
	messages := []request{node.configMessage()}
	inFront := func(r request) { messages = slices.Insert(messages, 0, r) }
	known, _ := info.Node(node.Route)
	for _, h := range hosts {
		var reported InfoVHost // stays empty if INFO does not list the host
		for _, v := range known.VHosts {
			if slices.Contains(v.Aliases, h.Name) {
				reported = v
				if !sameNames(v.Aliases, h.allNames()) {
					inFront(wholeMessage(cmdRemove, node.Route))
				}
				break
			}
		}
		obsolete := make(map[string]bool)
		for _, c := range reported.Contexts {
			obsolete[c.Path] = true
		}
		for _, c := range h.Contexts {
			path := withoutVersion(c.Path)
			delete(obsolete, path)
			status := reported.contextStatus(path)
			switch {
			case !c.Stopped && status != Enabled:
				messages = append(messages, appMessage(announce, node.Route, h.allNames(), path))
			case c.Stopped && (status == Enabled || status == ""):
				messages = append(messages, appMessage(cmdStop, node.Route, h.allNames(), path))
			}
		}
		switch {
		case len(obsolete) == 0:
		case len(obsolete) == len(reported.Contexts):
			inFront(wholeMessage(cmdRemove, node.Route))
		default:
			for _, path := range slices.Backward(slices.Sorted(maps.Keys(obsolete))) {
				inFront(appMessage(cmdRemove, node.Route, reported.Aliases, path))
			}
		}
	}
	return messages
}

// sameNames reports whether a and b contain the same set of names, case-sensitively.
func sameNames(a, b []string) bool {
	for _, name := range a {
		if !slices.Contains(b, name) {
			return false
		}
	}
	return !slices.ContainsFunc(b, func(name string) bool { return !slices.Contains(a, name) })
}
