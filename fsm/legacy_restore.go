package fsm

import (
	"cmp"
	"slices"
)

// Only a restore into a cluster with schema version 4 or earlier reaches this file.

// Away is the balancer and the host name of a placeholder. Before schema version 5, only a registered
// worker and a deployed context can be held, so a restore briefly registers those that are absent.
const Away = "away"

// placeholder returns a CONFIG for an absent worker whose removal leaves the same remembered domain.
// If none is remembered, the placeholder is a static worker, which leaves no tombstone.
func (r *restorePlanner) placeholder(route JVMRoute) Command {
	domain, remembered := r.state.Remembered(route)
	config := NodeConfig{Balancer: Away, Domain: domain, Type: "http", Host: Away, Port: 1, Fixed: !remembered && r.state.Schema() >= 3}
	if b := r.state.Balancer(Away); b != nil {
		config = config.withSessions(b)
	}
	return Command{Op: OpConfig, Route: route, Config: &config}
}

// holdAbsentContext deploys a context in the stopped state, holds it and undeploys it. It fails if
// that leaves a trace in the registration of a running worker.
func (r *restorePlanner) holdAbsentContext(hold Command) (rejection string) {
	before := r.state.Node(hold.Route)
	aliases := []string{cmp.Or(hold.Alias, Away)}
	contexts := []Path{hold.Context}
	if v := before.vhostFor(aliases); v != nil {
		aliases = []string{v.Aliases[0]}
	}
	deploy := Command{Op: OpStop, Route: hold.Route, Aliases: aliases, Contexts: contexts}
	undeploy := Command{Op: OpRemove, Route: hold.Route, Aliases: aliases, Contexts: contexts}
	rejection = r.add(deploy, hold, undeploy)

	after := r.state.Node(hold.Route)
	samePartial := func(v, w VHost) bool { return v.Partial == w.Partial }
	sameLimits := slices.Equal(before.Missing, after.Missing) && slices.EqualFunc(before.VHosts, after.VHosts, samePartial)
	leavesTrace := before.Resync != after.Resync || !sameLimits
	hasFailed := rejection != "" || !sameWorker(before, after)
	if hasFailed || (r.isRunning(hold.Route) && leavesTrace) {
		return "the worker does not have this context now: upgrade all replicas, or restore again after the deployment"
	}
	return ""
}
