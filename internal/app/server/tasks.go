package server

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"
)

// tasks are goroutines that run until they are stopped. Each has a name and a context of its
// own, because the order of stopping matters.
type tasks struct {
	group  errgroup.Group
	cancel map[string]context.CancelFunc
	failed chan error // the first one that ended before it was stopped
}

func newTasks() *tasks {
	return &tasks{cancel: map[string]context.CancelFunc{}, failed: make(chan error, 1)}
}

func (t *tasks) run(name string, run func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	t.cancel[name] = cancel
	t.group.Go(func() error {
		err := run(ctx)
		if ctx.Err() != nil && errors.Is(err, context.Canceled) {
			err = nil
		}
		if ctx.Err() == nil {
			if err == nil {
				err = fmt.Errorf("%s exited unexpectedly", name)
			}
			select {
			case t.failed <- err:
			default:
			}
		}
		return err
	})
}

// stop does not wait for the task's end.
func (t *tasks) stop(name string) { t.cancel[name]() }

func (t *tasks) stopAll() {
	for _, cancel := range t.cancel {
		cancel()
	}
}

// wait returns when all tasks have ended, with the first error.
func (t *tasks) wait() error { return t.group.Wait() }
