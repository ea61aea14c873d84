package roll

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfmt"
)

// checkUndisturbed returns an error if an operator or another run has drained, held or released the worker.
// This run must neither update nor release it. The same applies if the cluster cannot tell.
func (d *Deployment) checkUndisturbed(ctx context.Context, w *worker) error {
	h, err := d.Cluster.HoldOf(ctx, d.targetOf(w))
	switch {
	case errors.Is(err, ErrAbsent): // the worker is restarting
		return nil
	case err != nil:
		return fmt.Errorf("%s: failed to read its drain or hold: %w", w.Route, err)
	case h == nil && w.reason == "", h != nil && w.reason != "" && h.Reason == w.reason:
		return nil
	}
	return disturbedError{w}
}

// withdraw drains or holds a worker.
func (d *Deployment) withdraw(ctx context.Context, w *worker, c Change) error {
	c.Target, c.Reason = d.targetOf(w), reasonOf(d.Application)
	err := d.Cluster.Change(ctx, c)
	mayBeFirstHold := w.reason == "" && errors.Is(err, ErrUncertain)
	if !c.DryRun && (err == nil || mayBeFirstHold) {
		w.reason = c.Reason
	}
	return err
}

// drainKeeping drains a worker that is in service, unless an application would have too few workers.
func (d *Deployment) drainKeeping(ctx context.Context, s *snapshot, w *worker, c Change) error {
	used := s.servicesOf(d.targetOf(w), isAvailable)
	kept := slices.DeleteFunc(slices.Clone(used), func(x service) bool { return slices.Contains(d.Expendable, x.Path) })
	if len(kept) == len(used) && len(used) > 0 {
		c.Keep, kept = d.Keep, nil
	}
	// The cluster can keep workers for all applications or for one. For a subset, dry runs have to do, and
	// findShortage notices if a concurrent command takes another worker.
	for _, x := range kept {
		check := Change{Action: Drain, Target: Target{w.Route, x.Path, x.Aliases[0]}, Keep: d.Keep, DryRun: true, Patient: c.Patient}
		if err := d.Cluster.Change(ctx, check); err != nil {
			return err
		}
	}
	c.Action = Drain
	return d.withdraw(ctx, w, c)
}

// release ends the drain or hold that the deployment has set.
func (d *Deployment) release(ctx context.Context, w *worker) error {
	if err := d.checkUndisturbed(ctx, w); err != nil {
		return err
	}
	if err := d.Cluster.Change(ctx, Change{Action: Release, Target: d.targetOf(w)}); err != nil {
		return fmt.Errorf("%s: %w", w.Route, err)
	}
	w.reason = ""
	return nil
}

// drainBatch drains the first workers of the queue, as many as --parallel and --keep allow, and returns them.
// After a release, the other replicas can take a moment to report that the previous worker is back.
func (d *Deployment) drainBatch(ctx context.Context, s *snapshot, queue []*worker, isAfterRelease bool) (batch []*worker, err error) {
	for i, w := range queue[:min(len(queue), d.Parallel)] {
		err := d.drain(ctx, s, w, i == 0 && isAfterRelease)
		if i > 0 && errors.Is(err, ErrRefused) {
			break
		} else if err != nil {
			return nil, err
		}
		batch = queue[:i+1]
	}
	return batch, nil
}

// drain drains a worker, or takes over the drain or hold of an earlier run.
func (d *Deployment) drain(ctx context.Context, s *snapshot, w *worker, patient bool) error {
	if err := d.checkUndisturbed(ctx, w); err != nil {
		return err
	}
	w.began = time.Now()
	if w.Stage != api.RollPending {
		w.served = s.servicesOf(d.targetOf(w), func(x *api.Worker, c *api.Context) bool {
			return fault(x, c) == "" && (d.OnlyContext || c.Hold == nil) && !c.NotLive
		})
		return d.changeIfPresent(ctx, w, Drain)
	}
	w.served = s.servicesOf(d.targetOf(w), accepts)
	w.balancer = s.byName[w.Route].Balancer
	err := d.drainKeeping(ctx, s, w, Change{Patient: patient})
	if err != nil {
		err = fmt.Errorf("%s: %w", w.Route, err)
	}
	if w.reason == "" {
		return err
	}
	return cmp.Or(err, d.setStage(ctx, api.RollDraining, w)) // also if the drain is uncertain
}

// changeIfPresent turns the drain of a worker into a hold or the reverse, unless the worker is not registered.
func (d *Deployment) changeIfPresent(ctx context.Context, w *worker, a Action) error {
	if err := d.withdraw(ctx, w, Change{Action: a}); err != nil && !errors.Is(err, ErrAbsent) {
		return fmt.Errorf("%s: %w", w.Route, err)
	}
	return nil
}

// holdWhenIdle waits for the drain of a worker, and then holds it. A browser with an expired session could
// otherwise start a new one there, just before the restart.
func (d *Deployment) holdWhenIdle(ctx context.Context, w *worker) error {
	await := func(wait func(context.Context) error) error {
		var waitErr error
		err := d.watchDuring(ctx, func(ctx context.Context) { waitErr = wait(ctx) }, func(_ error, cancel context.CancelFunc) { cancel() })
		return cmp.Or(err, waitErr)
	}
	target := d.targetOf(w)
	if err := await(func(ctx context.Context) error { return d.Cluster.AwaitDrain(ctx, target, w.began) }); err != nil {
		return err
	}
	if err := d.checkUndisturbed(ctx, w); err != nil {
		return err
	}
	if err := d.changeIfPresent(ctx, w, Hold); err != nil {
		return err
	}
	return await(func(ctx context.Context) error { return d.Cluster.AwaitRequests(ctx, target) })
}

// updateBatch takes drained workers through the remaining steps. A failure of one does not stop the others.
func (d *Deployment) updateBatch(ctx context.Context, batch []*worker) error {
	for _, w := range batch {
		if err := d.holdWhenIdle(ctx, w); err != nil {
			return err
		}
	}
	// Much time may have passed since the last judgement, and the command cannot be undone.
	if err := d.awaitEvidence(ctx, false); err != nil {
		return err
	}
	for _, w := range batch {
		if err := d.checkUndisturbed(ctx, w); err != nil {
			return err
		}
	}
	if err := d.setStage(ctx, api.RollUpdating, batch...); err != nil {
		return err
	}
	var started []*worker
	var commandErr error
	// Interrupting a command would leave its worker in an unknown state.
	err := d.watchDuring(ctx, func(ctx context.Context) { started, commandErr = d.runCommands(ctx, batch) }, func(err error, _ context.CancelFunc) {
		d.Output.Printf("Stopping after the command has ended: %v.", err)
	})
	if err != nil || ctx.Err() != nil {
		return errors.Join(err, commandErr, ctx.Err())
	}
	return errors.Join(commandErr, d.releaseWhenReady(ctx, started))
}

// runCommands runs the command for all workers at the same time, and returns those for which it succeeded.
func (d *Deployment) runCommands(ctx context.Context, batch []*worker) (succeeded []*worker, err error) {
	failures := make([]error, len(batch))
	var running sync.WaitGroup
	for i, w := range batch {
		running.Go(func() { failures[i] = d.Cluster.Update(ctx, w.RollWorker) })
	}
	running.Wait()
	for i, w := range batch {
		if failures[i] == nil {
			succeeded = append(succeeded, w)
		}
	}
	return succeeded, errors.Join(failures...)
}

// releaseWhenReady releases the workers on which the application, and all others that worked before, are
// healthy in time.
func (d *Deployment) releaseWhenReady(ctx context.Context, workers []*worker) error {
	deadline := time.Now().Add(d.Timeout)
	var failures []error
	var back []string
	aliases := map[string]string{}
	for _, w := range workers {
		// Only a registered worker can be drained, and a held one has no health checks.
		err := d.awaitWorker(ctx, w, deadline, func(report) (string, error) {
			if err := d.checkUndisturbed(ctx, w); err != nil {
				return "", err
			}
			err := d.withdraw(ctx, w, Change{Action: Drain})
			if errors.Is(err, ErrAbsent) || errors.Is(err, ErrRefused) {
				return "not registered", nil
			}
			return "", err
		})
		if err == nil {
			back, aliases[w.Route] = append(back, w.Route), w.Alias
		}
		failures = append(failures, err)
	}
	var readyErr error
	err := d.watchDuring(ctx, func(ctx context.Context) {
		back, readyErr = d.Cluster.AwaitReady(ctx, back, aliases, time.Until(deadline))
	}, func(_ error, cancel context.CancelFunc) { cancel() })
	if err != nil {
		return err
	}
	for _, name := range back {
		failures = append(failures, d.finish(ctx, d.workers[name], deadline))
	}
	return errors.Join(append(failures, readyErr)...)
}

// finish releases a worker whose application is ready, once its other applications are back too.
func (d *Deployment) finish(ctx context.Context, w *worker, deadline time.Time) error {
	note := ""
	err := d.awaitWorker(ctx, w, deadline, func(r report) (string, error) {
		c := contextOf(r.byName[w.Route], d.path(), w.Alias)
		isHeld := c != nil && c.Hold != nil
		if isHeld && (c.Hold.AllWorkers || !d.OnlyContext) {
			note = d.Application.String() + " stays " + describeHold(c.Hold)
		} else if c != nil && c.NotLive {
			note = d.Application.String() + " gets no new sessions there until a rollout makes that version live"
		}
		return d.findFault(r.snapshot, []*worker{w}), d.checkBalancer(w, r.byName[w.Route])
	})
	if err != nil {
		return err
	}
	if err := d.release(ctx, w); err != nil {
		return err
	}
	if err := d.setStage(ctx, api.RollUpdated, w); err != nil {
		return err
	}
	return d.Output.Updated(w.Route, time.Since(w.began), note)
}

// awaitWorker polls until check returns no reason to wait.
func (d *Deployment) awaitWorker(ctx context.Context, w *worker, deadline time.Time, check func(report) (string, error)) error {
	for {
		r, why, err := d.poll(ctx)
		if err == nil && why == "" {
			why, err = check(r)
		}
		switch {
		case err != nil || why == "":
			return err
		case !time.Now().Before(deadline):
			return fmt.Errorf("not ready after %s: %s: %s", textfmt.Duration(d.Timeout), w.Route, why)
		}
		if err := syncutil.Sleep(ctx, pollInterval/2); err != nil {
			return err
		}
	}
}
