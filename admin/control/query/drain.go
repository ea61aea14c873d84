package query

import (
	"context"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/raftnode"
)

// confirmTimeout is how long a response waits for the other replicas to apply a change.
const confirmTimeout = 2 * time.Second

// pollPeers queries all replicas repeatedly until the "enough" callback returns true or
// confirmTimeout expires. Replicas apply a change a few milliseconds apart, so a single query is
// often too early.
func (s *Service) pollPeers(ctx context.Context, enough func([]raftnode.Member) bool) {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	for {
		ask, done := context.WithTimeout(ctx, 300*time.Millisecond)
		s.Replica.Ask(ask)
		done()
		if enough(s.Replica.Members()) || syncutil.Sleep(ctx, 20*time.Millisecond) != nil {
			return
		}
	}
}

// Unconfirmed waits briefly for all replicas to apply the entry at index, and returns the names of
// those that have not confirmed it.
func (s *Service) Unconfirmed(ctx context.Context, index uint64) (names []string) {
	s.pollPeers(ctx, func(members []raftnode.Member) (enough bool) {
		names, enough = laggingMembers(members, index)
		return enough
	})
	return names
}

// laggingMembers returns the names of the members that are not known to have applied the entry at
// index. The boolean result reports whether all of those members are unreachable.
func laggingMembers(members []raftnode.Member, index uint64) (names []string, silent bool) {
	names, silent = []string{}, true
	for _, m := range members {
		if !m.Reachable || m.Report.AppliedIndex < index {
			names = append(names, m.Name)
			silent = silent && !m.Reachable
		}
	}
	return names, silent
}

// Drained queries all replicas for their remaining traffic to a worker or an application.
func (s *Service) Drained(ctx context.Context, r fsm.JVMRoute, id appid.ID) (d api.Drain) {
	now, p := s.Replica.State(), id.Path
	hold := stateview.HoldOfTarget(now.State, r, id)
	workers := clusterstatus.DrainedWorkers(now.State, r, id)
	s.pollPeers(ctx, func(members []raftnode.Member) bool {
		d = api.Drain{Route: string(r), Context: string(p), Alias: id.Host, Hold: hold, Silent: []string{}, Unconfirmed: []string{}}
		clusterstatus.AddDraining(&d, workers, members, now.Index, time.Since(s.Started))
		clusterstatus.AddExpired(&d, members, s.Replica.State().State, time.Now(), time.Since(s.Started))
		clusterstatus.AddSessions(&d, s.Proxy.Table(), members)
		return len(d.Unconfirmed) == len(d.Silent)
	})
	if len(d.Silent) > 0 && len(d.Partitioned) == 0 && len(s.Startup.Traffic.Listeners) > 0 {
		unasked := raftnode.Connectivity(s.Replica.Members()).Unasked()
		if len(unasked) > 0 && !allRespond(ctx, workers, s.Proxy.Check) {
			d.Partitioned, d.Idle = unasked, 0
		}
	}
	return d
}
