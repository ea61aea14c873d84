package local

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// Within these times the cluster recovers from every fault.
const (
	LeaderWithin = 5 * time.Second  // all running replicas name the same leader
	EqualWithin  = 10 * time.Second // all replicas have applied the same entries
)

// led waits until there is a leader after a fault. The record says whether there was one within the first time.
// The next fault needs a leader, so without one for the second time the run ends.
func (l *lab) led(ctx context.Context, fault string, within, most time.Duration) error {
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

// equal says which replicas have not applied the same entries, or have made different states of them.
func (l *lab) equal(ctx context.Context) error {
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

// caughtUp waits until every replica that runs has applied what one of them has applied by now.
func (l *lab) caughtUp(ctx context.Context) error {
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

// recovery records how long the cluster needs for something.
func (l *lab) recovery(ctx context.Context, what string, limit time.Duration, wait func(context.Context) error) bool {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	o := history.Operation{Kind: history.Recovery, What: what, Began: time.Now(), Outcome: history.OK}
	if err := wait(limited); ctx.Err() != nil {
		return false // the run was interrupted: that says nothing about the cluster
	} else if err != nil {
		o.Outcome, o.Note = history.Refused, err.Error()
	}
	o.Ended = time.Now()
	l.record.Add(o)
	return o.Outcome == history.OK
}
