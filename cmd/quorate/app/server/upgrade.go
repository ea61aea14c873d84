package server

import (
	"context"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/cmd/quorate/app/status/clusterstatus"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/syncutil"
)

// awaitRaise returns the state once it has fsm.AutomaticSchema. That takes about a second after the start of a new
// cluster, or of one with older data, unless a member holds it up.
func (o operator) awaitRaise(ctx context.Context) (*fsm.State, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	for range syncutil.Every(ctx, 20*time.Millisecond) {
		if s := o.replica.State().State; s.Schema() >= fsm.AutomaticSchema {
			return s, nil
		}
	}
	return nil, &admin.Refused{Detail: "nothing was changed, because " + clusterstatus.DescribePendingRaise(o.replica.Members())}
}

// finalizeUpgrade raises the log schema to the newest version.
func (o operator) finalizeUpgrade(ctx context.Context, by, source string, q admin.FinalizeRequest) (out admin.Finalized, err error) {
	o.replica.AskPresent(ctx) // a replica may have been downgraded since its last report
	now, _, err := o.read(ctx)
	if err != nil {
		return out, err
	}
	if out.From, out.To = now.Schema(), fsm.SchemaVersion; out.From == out.To {
		return out, nil
	}
	if why := clusterstatus.WhyNotRaise(o.replica.Members(), fsm.SchemaVersion); why != "" {
		return out, &admin.Refused{Detail: why}
	}
	out.Routing, err = o.collectRoutingChanges(ctx, now)
	if err != nil {
		return out, err
	}
	if refusal := out.Routing.Refusal(); refusal != nil && !q.Force {
		return out, refusal
	}
	raise := fsm.Command{Op: fsm.OpSchema, Version: out.To}
	out.Index, err = o.proposeAtomically(ctx, now, []fsm.Command{raise}, by, source, q.DryRun)
	return out, err
}
