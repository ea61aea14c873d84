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

// Within these times the cluster recovers from every fault.
const (
	leaderWithin  = 5 * time.Second
	equalWithin   = 2 * time.Second
	workersWithin = 4 * period // an operator may have removed one a moment ago. It notices after one period, and registers in the next
)

// recovery records how long the cluster needs for something.
func (l *lab) recovery(ctx context.Context, what string, limit time.Duration, there func() error) {
	o := history.Operation{Kind: history.Recovery, What: what, Began: time.Now(), Outcome: history.OK}
	err := l.wait(ctx, limit, there)
	if err != nil {
		o.Outcome, o.Note = history.Refused, err.Error()
	}
	o.Ended = time.Now()
	l.record.Add(o)
}

// wait looks every 10 ms until there returns nil, and returns its last error when time is up.
func (l *lab) wait(ctx context.Context, limit time.Duration, there func() error) error {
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

// caughtUp returns a function that says which replica has not applied what one of them has applied by now.
func (l *lab) caughtUp() func() error {
	var furthest uint64
	for _, r := range l.running() {
		furthest = max(furthest, r.Node().State().Index)
	}
	return func() error {
		for _, r := range l.running() {
			if is := r.Node().State().Index; is < furthest {
				return fmt.Errorf("%s is at index %d, but another replica reached %d", r.Name, is, furthest)
			}
		}
		return nil
	}
}

// gaps says whether an archive lacks entries.
func (l *lab) gaps() bool {
	for _, r := range l.replicas {
		if a, err := archive.OpenReader(r.Dir); err == nil && len(a.Info()[0].Gaps) > 0 {
			return true
		}
	}
	return false
}

// equal says which replicas have not applied the same entries, or have made different states of them.
func (l *lab) equal() error {
	var seen []string
	for _, r := range l.replicas {
		s := r.Node().State()
		seen = append(seen, fmt.Sprintf("%d %s", s.Index, s.State.Hash()))
		if seen[0] != seen[len(seen)-1] {
			return fmt.Errorf("the replicas differ in index or state hash: %s", strings.Join(seen, ", "))
		}
	}
	return nil
}
