package local

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// The cluster must recover from every fault within these times.
const (
	LeaderWithin = 5 * time.Second  // until all running replicas report the same leader
	EqualWithin  = 10 * time.Second // until all replicas have applied the same entries
)

func (l *localRunner) led(ctx context.Context, fault string, within, most time.Duration) error {
	leader := func(ctx context.Context) error {
		_, err := l.cluster.Leader(ctx)
		return err
	}
	if l.recovery(ctx, history.LeaderAgain+" after "+fault, within, leader) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	return leader(ctx)
}

func (l *localRunner) equal(ctx context.Context) error {
	var seen []string
	for _, r := range l.cluster.Replicas {
		s, err := r.Status(ctx)
		if err != nil {
			return err
		}
		seen = append(seen, fmt.Sprintf("%d %s", s.Replica.AppliedIndex, s.Replica.StateHash))
		if seen[0] != seen[len(seen)-1] {
			return fmt.Errorf("the replicas differ in index or state hash: %s", strings.Join(seen, ", "))
		}
	}
	return nil
}

func (l *localRunner) caughtUp(ctx context.Context) error {
	var furthest uint64
	for _, r := range l.cluster.Running() {
		if s, err := r.Status(ctx); err == nil {
			furthest = max(furthest, s.Replica.AppliedIndex)
		}
	}
	return localcluster.Wait(ctx, "all replicas to catch up", func() error {
		for _, r := range l.cluster.Running() {
			s, err := r.Status(ctx)
			if err == nil && s.Replica.AppliedIndex < furthest {
				err = fmt.Errorf("%s is at index %d, but another replica reached %d", r.Name, s.Replica.AppliedIndex, furthest)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

func (l *localRunner) recovery(ctx context.Context, what string, limit time.Duration, wait func(context.Context) error) bool {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	o := history.Operation{Kind: history.Recovery, What: what, Began: time.Now(), Outcome: history.OK}
	if err := wait(limited); ctx.Err() != nil {
		return false
	} else if err != nil {
		o.Outcome, o.Note = history.Refused, err.Error()
	}
	o.Ended = time.Now()
	l.record.Add(o)
	return o.Outcome == history.OK
}
