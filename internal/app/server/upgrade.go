package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/app/status/clusterstatus"
	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/raftnode"
)

// awaitAutomaticSchema waits briefly for the schema version that a cluster adopts automatically. A new cluster
// does that within a second.
func (o operator) awaitAutomaticSchema(ctx context.Context, now *fsm.State) *fsm.State {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	for now.Schema() < fsm.AutomaticSchema && syncutil.Sleep(ctx, 20*time.Millisecond) == nil {
		now = o.replica.State().State
	}
	return now
}

// finalizeUpgrade raises the log schema to the newest version.
func (o operator) finalizeUpgrade(ctx context.Context, by, source string, q admin.FinalizeRequest) (out admin.Finalized, err error) {
	o.replica.AskPresent(ctx) // a replica may have been downgraded since its last report
	now, _, err := o.read(ctx)
	if err != nil {
		return out, err
	}
	now = o.awaitAutomaticSchema(ctx, now)
	if out.From, out.To = now.Schema(), fsm.SchemaVersion; out.From == out.To {
		return out, nil
	}
	if why := clusterstatus.WhyNotFinalize(o.replica.Members()); why != "" {
		return out, &admin.Refused{Detail: why}
	}
	if !raftnode.AwaitsFinalization(now) {
		return out, errors.New("the cluster has not reached log schema 4 yet. Run `quorate status` for details")
	}
	raise := fsm.Command{Op: fsm.OpSchema, Version: out.To}
	if !now.RemembersHosts() {
		// The state lacks the names of the sites that are stopped at this moment.
		names, err := o.collectVacantHosts(ctx)
		if err != nil {
			return out, err
		}
		raise.SetInitialHosts(names)
	}
	out.Routing, err = o.collectRoutingChanges(ctx, now)
	if err != nil {
		return out, err
	}
	if refusal := out.Routing.Refusal(); refusal != nil && !q.Force {
		return out, refusal
	}
	out.Index, err = o.proposeAtomically(ctx, now, []fsm.Command{raise}, by, source, q.DryRun)
	return out, err
}

// collectVacantHosts returns the host names without a worker that any replica keeps in memory. A replica that
// has restarted knows fewer than the others.
func (o operator) collectVacantHosts(ctx context.Context) ([]string, error) {
	lists, missing := queryAll[[]string](ctx, o.replica, topicVacantHosts, nil)
	if len(missing) > 0 {
		m := missing[0]
		return nil, &admin.Refused{Detail: fmt.Sprintf("%s did not report its remembered host names (%s): try again", m.Replica, m.Error)}
	}
	names := slices.Concat(lists...)
	slices.Sort(names)
	return slices.Compact(names), nil
}
