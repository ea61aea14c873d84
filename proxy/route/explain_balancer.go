package route

import (
	"slices"

	"github.com/quorate/quorate/internal/textfmt"
)

// addBalancer records why the balancer of e was chosen, unless there was no choice to make.
func (tr *trace) addBalancer(e *selection) {
	anyBalancer := e.filter
	anyBalancer.balancer = ""
	var others []string
	for i := range tr.group.hostGroups {
		if p := &tr.group.hostGroups[i]; p.balancer != e.balancer && anyBalancer.admits(p) {
			others = append(others, p.balancer.Name)
		}
	}
	if others == nil {
		return
	}
	reason := "it is the default for this request"
	switch {
	case e.filter.balancer != "":
		reason = "a rule requires it"
	case e.isMember:
		reason = "it has the session's worker"
	}
	tr.add("balancer", "%s, because %s; %s is also in %s", e.balancer.Name, reason, tr.group.path, textfmt.Some(slices.Compact(others), 3))
	if partners := e.table.partnersOf(e.balancer, tr.group, &e.filter); partners != nil && e.filter.balancer == "" {
		tr.add("balancer", "it shares its requests with %s, because a rolling deployment is moving workers between them", textfmt.Some(partners, 3))
	}
}

// whyUnknown explains why the session's route belongs to no worker of the chosen balancer.
func (e *selection) whyUnknown() string {
	if w, ok := e.table.nodes.get(e.session.route); ok && w.balancer != nil {
		return "is in the balancer " + w.balancer.Name + ", but the request goes to " + e.balancer.Name
	}
	return "is not registered"
}
