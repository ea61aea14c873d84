package query

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/fsm"
)

// allRespond reports whether every worker passes a health check now. The last periodic check can precede
// a partition by several seconds, so it does not show on which side a worker is.
func allRespond(ctx context.Context, workers []fsm.JVMRoute, check func(context.Context, fsm.JVMRoute) error) bool {
	const timeout, maxParallel = 2 * time.Second, 32
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var checks errgroup.Group
	checks.SetLimit(maxParallel)
	for _, r := range workers {
		checks.Go(func() error { return check(ctx, r) })
	}
	return checks.Wait() == nil
}
