package control

import (
	"context"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/syncutil"
)

// awaitRaise returns the state once it has fsm.MinSchema. That takes about a second after the start of a new
// cluster, or of one with older data and --finalize, unless a member holds it up.
func (c *Call) awaitRaise() (*fsm.State, error) {
	ctx, cancel := context.WithTimeout(c.ctx, 2*time.Second)
	defer cancel()
	for range syncutil.Every(ctx, 20*time.Millisecond) {
		if s := c.Raft.State().State; s.Schema() >= fsm.MinSchema {
			return s, nil
		}
	}
	return nil, &api.Refused{Detail: "nothing was changed, because " + clusterstatus.DescribePendingRaise(c.Raft.Members())}
}

// FinalizeUpgrade raises the log schema to the newest version.
func (c *Call) FinalizeUpgrade(q *api.FinalizeRequest) (api.Finalized, error) {
	out := api.Finalized{From: c.state.Schema(), To: fsm.SchemaVersion}
	if out.From == out.To {
		return out, nil
	}
	c.Raft.AskPresent(c.ctx) // a replica may have been downgraded since its last report
	if why := clusterstatus.WhyNotRaise(c.Raft.Members(), fsm.SchemaVersion); why != "" {
		return out, &api.Refused{Detail: why}
	}
	change := c.plan(whatif.Finalize, fsm.Command{Op: fsm.OpSchema, Version: out.To})
	change.DryRun = q.DryRun
	done, err := c.commit(change)
	out.Index = done.index
	out.ServeWithoutSite = change.After().Settings().ServeWithoutSite
	return out, err
}
