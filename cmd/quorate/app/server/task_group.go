package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
)

// taskGroup runs goroutines until they are stopped. Each task has its own name and context, because
// the shutdown order matters.
type taskGroup struct {
	group  errgroup.Group
	cancel map[string]context.CancelFunc
	done   map[string]chan struct{}
	failed chan error // receives the error of the first task that exits unexpectedly
}

func newTaskGroup() *taskGroup {
	return &taskGroup{cancel: map[string]context.CancelFunc{}, done: map[string]chan struct{}{}, failed: make(chan error, 1)}
}

func (t *taskGroup) run(name string, run func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	t.cancel[name] = cancel
	done := make(chan struct{})
	t.done[name] = done
	t.group.Go(func() error {
		defer close(done)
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

// stop cancels a task without waiting for it to exit.
func (t *taskGroup) stop(name string) { t.cancel[name]() }

// stopAndWait cancels a task, and waits until it has exited.
func (t *taskGroup) stopAndWait(name string) {
	t.stop(name)
	<-t.done[name]
}

func (t *taskGroup) stopAll() {
	for _, cancel := range t.cancel {
		cancel()
	}
}

// wait blocks until all tasks have exited and returns the first error.
func (t *taskGroup) wait() error { return t.group.Wait() }

// runDetached runs a task that uses the disk. After ctx is done, it waits only briefly for the task, so that a
// stalled disk cannot keep the process from exiting.
func runDetached(ctx context.Context, run func(context.Context) error) error {
	done := make(chan error, 1)
	go func() { done <- run(ctx) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return err
	case <-time.After(2 * time.Second):
		return nil
	}
}
