package sim

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/raftnode/archive"
)

// The cluster must recover from every fault within these times.
const (
	leaderWithin = 5 * time.Second
	equalWithin  = 2 * time.Second
	// The operator may just have removed a worker, which notices that after one status period and
	// re-registers in the next.
	workersWithin = 4 * statusPeriod
)

func (sr *simRunner) recovery(ctx context.Context, what string, limit time.Duration, there func() error) {
	o := history.Operation{Kind: history.Recovery, What: what, Began: time.Now(), Outcome: history.OK}
	err := sr.poll(ctx, limit, there)
	if err != nil {
		o.Outcome, o.Note = history.Refused, err.Error()
	}
	o.Ended = time.Now()
	sr.record.Add(o)
}

// poll calls there every 10 ms until it returns nil. If limit expires first, poll returns the last
// error.
func (sr *simRunner) poll(ctx context.Context, limit time.Duration, there func() error) error {
	for end := time.Now().Add(limit); ; {
		err := there()
		if err == nil || !time.Now().Before(end) {
			return err
		}
		if err := syncutil.Sleep(ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
}

func (sr *simRunner) caughtUp() func() error {
	var furthest uint64
	for _, r := range sr.runningReplicas() {
		furthest = max(furthest, r.Node().State().Index)
	}
	return func() error {
		for _, r := range sr.runningReplicas() {
			if is := r.Node().State().Index; is < furthest {
				return fmt.Errorf("%s is at index %d, but another replica reached %d", r.Name, is, furthest)
			}
		}
		return nil
	}
}

// hasArchiveGaps reports whether any replica's archive is missing entries.
func (sr *simRunner) hasArchiveGaps() bool {
	for _, r := range sr.replicas {
		if a, err := archive.OpenReader(r.Dir); err == nil && len(a.Info()[0].Gaps) > 0 {
			return true
		}
	}
	return false
}

func (sr *simRunner) equal() error {
	var seen []string
	for _, r := range sr.replicas {
		s := r.Node().State()
		seen = append(seen, fmt.Sprintf("%d %s", s.Index, s.State.Hash()))
		if seen[0] != seen[len(seen)-1] {
			return fmt.Errorf("the replicas differ in index or state hash: %s", strings.Join(seen, ", "))
		}
	}
	return nil
}
