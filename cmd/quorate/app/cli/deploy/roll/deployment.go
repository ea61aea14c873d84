package roll

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
)

// A Deployment is one run of a rolling deployment. Set the exported fields, and call one of its methods.
type Deployment struct {
	Options
	Invocation Invocation
	Cluster    Cluster
	Output     Output

	run       int64
	earlier   *api.Roll // the record that this run replaces, or nil
	workers   map[string]*worker
	balancers []string        // those whose workers take part; see selectBalancers
	source    string          // the balancer that the workers leave for ToBalancer, or ""
	hosts     map[string]bool // see isOfSameSite
	shortage  string          // the result of findShortage at the last poll
	verdict   api.RollVerdict // the latest judgement
}

// A Result describes a deployment that is complete.
type Result struct {
	Updated int // the number of workers that this run has updated, or judged again
	// Requests describes the requests to the new version. It is nil if they were not judged.
	Requests *api.RolloutVersion
}

// Preview returns the workers that Run would update, in order. It sends the dry run of their drains, which
// checks --keep, and that a quorum confirms the state of the replica.
func (d *Deployment) Preview(ctx context.Context) ([]string, error) {
	s, err := d.plan(ctx)
	if err != nil {
		return nil, err
	}
	if d.ToBalancer != "" {
		q := d.startRequest()
		q.Run, q.DryRun = 1, true
		if err := d.Cluster.StartRoll(ctx, q); err != nil {
			return nil, err
		}
	}
	queue, expectsMore := d.queue(s), len(d.drainedAfterHarm()) > 0
	for _, w := range queue {
		if w.Stage == api.RollPending {
			err = d.drainKeeping(ctx, s, w, Change{DryRun: true})
		} else {
			err = d.Cluster.Change(ctx, Change{Action: Release, Target: d.targetOf(w), DryRun: true})
		}
		if err != nil && !(expectsMore && errors.Is(err, ErrRefused)) {
			return nil, err
		}
		x := s.byName[w.Route]
		expectsMore = expectsMore || !accepts(x, contextOf(x, d.path(), w.Alias)) // its update adds an available worker
	}
	return namesOf(queue), nil
}

// Run updates all workers. An error has a hint on how to continue.
func (d *Deployment) Run(ctx context.Context) (result Result, err error) {
	d.run = 1 + rand.Int64N(1_000_000_000)
	if d.Deadline > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, d.Deadline, errDeadline)
		defer cancel()
	}
	if _, err := d.plan(ctx); err != nil {
		return result, err
	}
	if err := d.Cluster.StartRoll(ctx, d.startRequest()); err != nil {
		return result, textfmt.WithHint(err, "Nothing was changed.\n"+offer("To try again", d.repeatCommand()))
	}
	result.Updated, err = d.updateAll(ctx)
	if err != nil {
		return result, d.stop(ctx, err)
	}
	if !d.SkipJudgement {
		result.Requests = &d.verdict.New
	}
	if err := d.endRecord(ctx, nil); err != nil {
		d.Output.Printf("Warning: failed to delete the record of the deployment: %v. Delete it with `%s`.", err, d.abandonCommand())
	}
	return result, nil
}

// drainedAfterHarm returns the updated workers that are out of service.
func (d *Deployment) drainedAfterHarm() []*worker {
	return slices.DeleteFunc(d.withdrawn(), func(w *worker) bool { return w.Stage != api.RollUpdated })
}

// judgeAgain watches the workers that an earlier run has updated, because each run starts without
// evidence. It returns how many it had to release for that.
func (d *Deployment) judgeAgain(ctx context.Context) (released int, err error) {
	for _, w := range d.drainedAfterHarm() {
		if err := d.release(ctx, w); err != nil {
			return released, err
		}
		d.Output.Printf("%s is back in service without another update, because the command and its archives are unchanged.", w.Route)
		released++
	}
	if len(d.inStage(api.RollUpdated)) == 0 {
		return 0, nil
	}
	return released, d.awaitEvidence(ctx, true)
}

func (d *Deployment) updateAll(ctx context.Context) (updated int, err error) {
	updated, err = d.judgeAgain(ctx)
	if err != nil {
		return updated, err
	}
	for {
		s, err := d.refresh(ctx)
		if err != nil {
			return updated, err
		}
		queue := d.queue(s)
		if len(queue) == 0 {
			break
		}
		batch, err := d.drainBatch(ctx, s, queue, updated > 0)
		if err != nil {
			return updated, err
		}
		d.Output.Printf("[%d/%d] %s: draining", updated+1, updated+len(queue), strings.Join(namesOf(batch), ", "))
		if err := d.updateBatch(ctx, batch); err != nil {
			return updated, err
		}
		updated += len(batch)
		if err := d.awaitEvidence(ctx, true); err != nil {
			return updated, err
		}
	}
	if absent := namesOf(d.inStage(api.RollPending)); absent != nil {
		return updated, fmt.Errorf("not registered any more, and therefore not updated: %s", textfmt.Some(absent, 10))
	}
	return updated, nil
}

// refresh returns the workers, and adds those that have registered since the last call.
func (d *Deployment) refresh(ctx context.Context) (*snapshot, error) {
	s, err := d.snapshot(ctx)
	if err != nil {
		return nil, err
	}
	added, err := d.addWorkers(s)
	if err != nil {
		return nil, err
	}
	for _, w := range added {
		d.Output.Printf("%s has registered during the deployment, and is updated too.", w.Route)
	}
	return s, d.setStage(ctx, api.RollPending, added...)
}

// cleanupTime limits the changes after a failure, which must also work after an interrupt.
const cleanupTime = 15 * time.Second

// stop contains a failure and records it. It returns the error for the operator.
func (d *Deployment) stop(ctx context.Context, failure error) error {
	if errors.Is(context.Cause(ctx), errDeadline) && !errors.Is(failure, errDeadline) {
		failure = fmt.Errorf("%w after %s: %v", errDeadline, textfmt.Duration(d.Deadline), failure)
	}
	if errors.Is(failure, errTakenOver) {
		return textfmt.WithHint(failure, offer("To see its progress", d.command("status")))
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTime)
	defer cancel()
	if e, ok := errors.AsType[disturbedError](failure); ok {
		e.worker.reason = "" // the deployment's drain is gone
	}
	d.contain(ctx, failure)
	if err := d.endRecord(ctx, failure); err != nil {
		d.Output.Printf("Warning: failed to record that the deployment has stopped: %v.", err)
	}
	return textfmt.WithHint(failure, d.advice(failure))
}

// contain moves new sessions to the old version as far as a failure requires, unless that serves them worse.
func (d *Deployment) contain(ctx context.Context, failure error) {
	switch {
	case errors.Is(failure, errShortage):
		d.releaseUntouched(ctx)
	case !isAnyOf(failure, errHarm, errNoProof, errDeadline, errRollout):
	case d.verdict.OldIsWorse && d.hasWorkingUpdate(ctx):
		d.Output.Printf("The workers stay as they are, because the old version fails its users.")
	default:
		d.releaseUntouched(ctx)
		if errors.Is(failure, errHarm) && !d.verdict.OldIsWorse {
			d.withdrawUpdated(ctx)
		}
	}
}

func isAnyOf(err error, kinds ...error) bool {
	return slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
}

// hasWorkingUpdate reports whether an updated worker is known to serve the application.
func (d *Deployment) hasWorkingUpdate(ctx context.Context) bool {
	s, err := d.snapshot(ctx)
	return err == nil && d.countServing(s, api.RollUpdated) > 0
}

// countServing returns the number of workers in a stage that serve the application.
func (d *Deployment) countServing(s *snapshot, stage string) (n int) {
	for _, w := range d.inStage(stage) {
		if x := s.byName[w.Route]; serves(x, contextOf(x, d.path(), w.Alias)) {
			n++
		}
	}
	return n
}

// releaseUntouched returns the drained workers that still have the old version to service.
func (d *Deployment) releaseUntouched(ctx context.Context) {
	for _, w := range d.inStage(api.RollDraining) {
		err := d.release(ctx, w)
		if err == nil {
			d.Output.Printf("%s is back in service with the old version.", w.Route)
			err = d.setStage(ctx, api.RollPending, w)
		}
		if err != nil {
			d.Output.Printf("Warning: failed to release %v.", err)
		}
	}
}

// withdrawUpdated drains the workers that have a harmful version, as far as --keep allows. It leaves them
// in service if fewer old workers could take their load, or if another application depends on them.
func (d *Deployment) withdrawUpdated(ctx context.Context) {
	updated := d.inStage(api.RollUpdated)
	s, err := d.snapshot(ctx)
	if err != nil || len(updated) > d.countServing(s, api.RollPending) {
		return
	}
	for _, w := range updated {
		err := cmp.Or(d.checkDispensable(s, w), d.checkUndisturbed(ctx, w))
		if err == nil {
			err = d.drainKeeping(ctx, s, w, Change{Patient: true})
		}
		if err != nil {
			d.Output.Printf("Warning: failed to drain %s: %v.", w.Route, err)
		} else {
			d.Output.Printf("%s is drained, so that it receives no new sessions.", w.Route)
		}
	}
}

// checkDispensable returns an error if w is the last worker that serves an application. The cluster's
// check of --keep also counts outliers, and workers whose failed health check is ignored.
func (d *Deployment) checkDispensable(s *snapshot, w *worker) error {
	withdrawn := namesOf(d.withdrawn()) // the snapshot can be older than their drains
	remains := func(x *api.Worker, c *api.Context) bool {
		return serves(x, c) && !slices.Contains(withdrawn, x.Route)
	}
	for _, x := range s.servicesOf(d.targetOf(w), serves) {
		if s.count(&x, w.Route, 1, remains) == 0 && !slices.Contains(d.Expendable, x.Path) {
			return fmt.Errorf("no other worker serves %s", &x)
		}
	}
	return nil
}
