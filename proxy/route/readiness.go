package route

import (
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/worker/eligibility"
)

// UnreadyOf returns why a worker cannot accept new sessions at the selector's path, or at all of its paths
// if that is "". If it can, UnreadyOf returns the contexts instead. If the selector has a host, other sites
// at its path do not count. With ifReleased, the worker's drains do not count, and neither does the
// maintenance of the application at a given path.
func (t *Table) UnreadyOf(r fsm.JVMRoute, id appid.ID, ifReleased bool) (ready []Deployment, why string) {
	path := id.Path
	w, ok := t.nodes.get(string(r))
	if !ok || t.Node(string(r)) == nil {
		return nil, "not registered"
	}
	blocks := func(h fsm.Hold) bool {
		isMaintenance := h.All && path != ""
		isDisregarded := ifReleased && (h.Mode == fsm.HoldDrain || isMaintenance)
		return h.Mode != fsm.HoldNone && !isDisregarded
	}
	record := w.node.Record()
	if blocks(record.Hold) {
		return nil, "the whole worker is drained or held " + describeHold(&record.Hold, time.Now().UnixMilli())
	}
	isReady := func(o eligibility.Obstacles) bool { return o.Works() && (ifReleased || o.CanReplace()) }
	obstacles := t.ObstaclesOn(t.state, record)
	var isLeftOut bool
	for _, v := range record.VHosts {
		for _, c := range v.Contexts {
			x := w.entryOf(v.ID, c.Path)
			if x == nil {
				continue
			}
			if path != "" && !id.Selects(v.Aliases, c.Path) {
				continue
			}
			if t.state.IsLeftOut(record, &v) { // another virtual host can have an alias
				isLeftOut = true
				continue
			}
			if path == "" && (blocks(c.Hold) || c.NotLive != fsm.HoldNone) {
				continue // the whole worker does not wait for a context that is drained, held or not live
			}
			name := id.Host + string(c.Path)
			o := obstacles(&v, &c).AssumingReachable() // the proxy probes the worker again
			switch h := x.context.Health(); {
			case blocks(c.Hold):
				return nil, name + " is drained or held " + describeHold(&c.Hold, time.Now().UnixMilli())
			case isReady(o):
				ready = append(ready, Deployment{w.node, x.context, v.ID, x.status == enabled, w.balancer, x.aliases})
			case record.Load < 0:
				return nil, "has not reported a load factor yet"
			case c.NotLive != fsm.HoldNone && !ifReleased:
				return nil, describeNotLive(&c)
			case o.Has(eligibility.Withheld) && !ifReleased:
				return nil, "the rollout of " + name + " is " + t.state.RolloutOn(record, v.Aliases, c.Path).String()
			case h.BlocksNewSessions():
				return nil, name + " is " + h.State + ": " + h.Reason
			default:
				return nil, name + ": " + o.WhyNot(isReady)
			}
		}
	}
	if ready == nil && isLeftOut {
		return nil, "gets no requests, because no site has its balancer " + record.Config.Balancer + ", and no alias applies"
	}
	if ready == nil && path == "" {
		return nil, t.whyNoApplication(record)
	}
	if ready == nil {
		return nil, "has not registered " + id.Host + string(path)
	}
	return ready, ""
}

// whyNoApplication returns why a worker has no application in service. It names a version that is not live first.
func (t *Table) whyNoApplication(n *fsm.Node) string {
	if c := firstNotLive(n); c != nil {
		return describeNotLive(c)
	}
	for _, v := range n.VHosts {
		for _, c := range v.Contexts {
			if c.Hold.Mode != fsm.HoldNone {
				return "all its applications are drained or held; see `quorate workers`"
			}
		}
	}
	if len(t.state.UnroutedContexts(n)) > 0 {
		return "no site of its balancer routes to its applications; see `quorate contexts`"
	}
	return "has not registered an application"
}
