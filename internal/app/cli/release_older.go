package cli

import (
	"context"
	"slices"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
)

// A replica of release 0.6.0 ends all drains of a released worker, even that of a losing version. The CLI
// therefore releases only the worker there, and then each application that can return.

// olderSchema is the last schema version of release 0.6.0.
const olderSchema = 7

// isUnmarkedLoss reports whether h is a rollout's hold as an older replica reports it.
func isUnmarkedLoss(h *admin.Hold) bool {
	return !h.ByRollout && fsm.Hold{Mode: fsm.HoldDrain, By: h.By, Reason: h.Reason}.IsByRollout()
}

// sendRelease releases the current target. The status is that from before the command.
func (r *releaser) sendRelease(ctx context.Context, status *admin.Status) ([]byte, admin.Drain, error) {
	if r.Path != "" || r.WorkerOnly || status.Cluster.Schema != olderSchema {
		return r.send(ctx, r.g, releaseIntent)
	}
	kept, others := r.splitOlderHolds(status)
	worker := r.holdTarget
	worker.WorkerOnly = len(kept.losing) > 0 || len(others) == 0 // the status omits the losing versions of an absent worker
	raw, now, err := worker.send(ctx, r.g, releaseIntent)
	if err != nil || !worker.WorkerOnly {
		return raw, now, err
	}
	now.Losing = append(now.Losing, kept.losing...)
	now.Shields = append(now.Shields, kept.shields...)
	for _, target := range others {
		_, _, err = target.send(ctx, r.g, releaseIntent)
		if err != nil {
			return raw, now, err
		}
	}
	return raw, now, nil
}

// splitOlderHolds divides the drains and holds of the worker's applications, as an older replica reports them,
// into those that must outlast its release and the others.
func (r *releaser) splitOlderHolds(status *admin.Status) (kept keptHolds, others []holdTarget) {
	holds := slices.DeleteFunc(slices.Clone(status.Workers.Holds), func(h admin.Intent) bool { return h.Route != r.worker || h.Context == "" })
	losing := slices.DeleteFunc(slices.Clone(holds), func(h admin.Intent) bool { return !isUnmarkedLoss(&h.Hold) })
	for _, h := range holds {
		target := holdTarget{worker: r.worker, Path: h.Context, Alias: h.Alias, Reason: r.Reason}
		command := target.releaseCommandLine().String()
		shielded := slices.IndexFunc(losing, func(l admin.Intent) bool {
			mayEndItsHold := h.Context == l.Context && (h.Alias == "" || h.Alias == l.Alias)
			return mayEndItsHold || (l.Hold.Mode == fsm.HoldDrain.String() && appid.Encloses(h.Context, l.Context))
		})
		switch {
		case isUnmarkedLoss(&h.Hold):
			kept.losing = append(kept.losing, admin.LosingVersion{Context: h.Context, Alias: h.Alias, Reason: h.Hold.Reason, Command: command})
		case shielded >= 0:
			kept.shields = append(kept.shields, admin.Shield{Context: h.Context, Alias: h.Alias, Losing: losing[shielded].Context, Command: command})
		default:
			others = append(others, target)
		}
	}
	return kept, others
}
