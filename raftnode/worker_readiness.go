package raftnode

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/fsm"
)

// A ReadinessQuery asks whether a worker can accept new sessions.
type ReadinessQuery struct {
	Route      fsm.JVMRoute `json:"route"`
	Context    fsm.Path     `json:"context"`        // empty for all of the worker's contexts
	Host       string       `json:"host,omitempty"` // selects one of the sites at the path
	IfReleased bool         `json:"if_released"`    // the worker's drains do not count
	Index      uint64       `json:"index"`          // the entry that a replica must have applied; set by AskReady
}

// readinessTimeout limits the health checks with which a replica answers a ReadinessQuery.
const readinessTimeout = 8 * time.Second

// AskReady returns each member's result of Config.Unready, by name. Members that do not respond are
// listed separately. Witnesses are not asked, unless the cluster has no other members.
func (r *Replica) AskReady(ctx context.Context, q ReadinessQuery) (unready map[string]string, silent []string) {
	ctx, cancel := context.WithTimeout(ctx, readinessTimeout+reportTimeout)
	defer cancel()
	q.Index = r.State().Index
	members := withoutWitnesses(r.Members())
	answers, errs := make([]string, len(members)), make([]error, len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		switch {
		case m.Self:
			wg.Go(func() { answers[i] = r.unready(ctx, q) })
		case m.Reachable:
			wg.Go(func() { errs[i] = r.callPeer(ctx, m.ID, "/v1/ready", q, &answers[i]) })
		}
	}
	wg.Wait()
	unready = map[string]string{}
	for i, m := range members {
		if (!m.Self && !m.Reachable) || errs[i] != nil {
			silent = append(silent, m.Name)
		} else if answers[i] != "" {
			unready[m.Name] = answers[i]
		}
	}
	return unready, silent
}

// withoutWitnesses returns the members that are not witnesses, or all members if there are none.
func withoutWitnesses(members []Member) []Member {
	others := slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.IsWitness() })
	if len(others) == 0 {
		return members
	}
	return others
}

func (r *Replica) unready(ctx context.Context, q ReadinessQuery) string {
	ctx, cancel := context.WithTimeout(ctx, readinessTimeout)
	defer cancel()
	// A replica is usually only milliseconds behind.
	for began := time.Now(); r.State().Index < q.Index; time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > reportTimeout {
			return "the replica has not applied the latest changes yet"
		}
	}
	return r.cfg.Unready(ctx, q)
}
