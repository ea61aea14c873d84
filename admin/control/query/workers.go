package query

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/raftnode"
)

// workerView answers questions about the workers from the perspective of the whole cluster. It collects
// the input for package clusterstatus.
type workerView struct {
	replica  *raftnode.Replica
	proxy    *proxy.Proxy
	contexts *atomic.Pointer[clusterstatus.ContextCache]
}

// view returns what this replica knows about all workers now.
func (w workerView) view() clusterstatus.View {
	v := w.viewWithoutProbes(w.replica.Members())
	for _, n := range v.Table.Nodes() {
		w.addProbe(v, fsm.JVMRoute(n.Route))
	}
	return v
}

func (w workerView) viewWithoutProbes(members []raftnode.Member) clusterstatus.View {
	return clusterstatus.View{Now: time.Now(), Table: w.proxy.Table(), Members: members, Probes: map[fsm.JVMRoute]clusterstatus.Probe{}}
}

// addProbe adds the result of this replica's health checks of a worker to v.
func (w workerView) addProbe(v clusterstatus.View, r fsm.JVMRoute) {
	checked := w.proxy.Checked(r) // call before Reachable, which is true until the first check has failed
	reachable, err := w.proxy.Reachable(r)
	silentSince := w.proxy.SilentSince(r)
	if checked && reachable && err == nil && silentSince.IsZero() {
		return
	}
	v.Probes[r] = clusterstatus.Probe{Unknown: errors.Is(err, proxy.ErrNotRegistered), Unchecked: !checked, Unreachable: !reachable, Err: err, SilentSince: silentSince}
}

// list implements GET /api/v1/workers.
func (w workerView) list() api.Workers {
	var last clusterstatus.ContextCache
	if p := w.contexts.Load(); p != nil {
		last = *p
	}
	applied := w.replica.State()
	list, next := w.view().Workers(applied, last)
	w.contexts.Store(&next)
	return list
}

// impact implements admin.Config.Impact.
func (w workerView) impact(before, after *fsm.State) []string {
	return appid.Strings(w.view().Impact(before, after))
}

// unservedWithout implements the preview of a drain.
func (w workerView) unservedWithout(worker, path, alias string, others ...string) []string {
	w.proxy.VerifySubstitutes(fsm.JVMRoute(worker))
	return w.view().UnservedWithout(fsm.JVMRoute(worker), fsm.Path(path), alias, others...)
}

// checkKeep implements admin.Config.CheckKeep.
func (w workerView) checkKeep(c *fsm.Command, keep int, others []string) string {
	w.proxy.VerifySubstitutes(c.Route)
	return w.view().CheckKeep(c, keep, others)
}

// failedFor returns the workers that a rollout, or a drain that keeps some workers, must not count on.
func (w workerView) failedFor(c *fsm.Command) []fsm.JVMRoute { return w.view().FailedFor(c) }

// reachabilityTest returns a function that reports whether any replica can reach a worker. Its results
// do not change, because a restore asks repeatedly and needs consistent ones.
func (w workerView) reachabilityTest() func(fsm.JVMRoute) bool { return w.view().IsReachable }

// readiness implements GET /api/v1/workers/{route}/ready.
func (w workerView) readiness(ctx context.Context, r fsm.JVMRoute, id appid.ID, ifReleased bool) api.Readiness {
	waiting, silent := w.replica.AskReady(ctx, raftnode.ReadinessQuery{Route: r, Context: id.Path, Host: id.Host, IfReleased: ifReleased})
	return api.Readiness{Route: string(r), Context: string(id.Path), Ready: len(waiting) == 0, Waiting: waiting, Silent: append([]string{}, silent...)}
}

// managerInfo returns the runtime information about a worker for the manager page.
func (w workerView) managerInfo(n *fsm.Node, members []raftnode.Member) admin.Seen {
	if routed := w.proxy.Table().Node(string(n.Route)); routed != nil {
		n = routed.Record() // the routing table's record can be newer than the state while there is no leader
	}
	v := w.viewWithoutProbes(members)
	w.addProbe(v, n.Route)
	status, why := v.StatusOf(n)
	here, _ := w.proxy.Reachable(n.Route)
	c := w.proxy.Counters(n.Route)
	return admin.Seen{
		Node:        n,
		OK:          here && n.Load >= 0,
		Status:      status,
		Why:         why,
		Elected:     int64(c.Elected),
		Read:        int64(c.Read),
		Transferred: int64(c.Transferred),
		Connected:   int64(c.Connected),
	}
}
