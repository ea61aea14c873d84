package roll

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// A Deployment is one run of a rolling deployment. Set the exported fields, and call one of its methods.
type Deployment struct {
	Options
	Cluster Cluster
	Output  Output

	run        int64
	isRecorded bool        // the cluster stores the progress
	earlier    *admin.Roll // the record that this run replaces, or nil
	workers    map[string]*worker
	hosts      map[string]bool   // see isOfSameSite
	shortage   string            // the result of findShortage at the last poll
	verdict    admin.RollVerdict // the last one that let the deployment go on
	suspects   []string          // the workers that have a harmful version, and are still in service
}

// A Result describes a deployment that is complete.
type Result struct {
	Updated int // the number of workers that this run has updated
	// Requests describes the requests to the new version. It is nil if the cluster has not counted them.
	Requests *admin.RolloutVersion
}

// Preview returns the workers that Run would update, in order. It sends the dry run of their drains, which
// checks --keep, and that a quorum confirms the state of the replica.
func (d *Deployment) Preview(ctx context.Context) ([]string, error) {
	s, err := d.plan(ctx)
	if err != nil {
		return nil, err
	}
	queue, expectsMore := d.queue(s), false
	for _, w := range queue {
		if w.Stage == admin.RollPending {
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
	if err := d.startRecord(ctx); err != nil {
		return result, textfmt.WithHint(err, "Nothing was changed")
	}
	result.Updated, err = d.updateAll(ctx)
	if err != nil {
		return result, d.stop(ctx, err)
	}
	if d.isRecorded {
		result.Requests = &d.verdict.New
	}
	if err := d.endRecord(ctx, nil); err != nil {
		d.Output.Printf("Warning: failed to delete the record of the deployment: %v. Delete it with --abandon.", err)
	}
	return result, nil
}

func (d *Deployment) updateAll(ctx context.Context) (updated int, err error) {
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
	if absent := namesOf(d.inStage(admin.RollPending)); absent != nil {
		return updated, fmt.Errorf("not registered any more, and therefore not updated: %s", textfmt.Some(absent, 10))
	}
	return updated, d.awaitEvidence(ctx, updated == 0)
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
	return s, d.setStage(ctx, admin.RollPending, added...)
}

// cleanupTime limits the changes after a failure, which must also work after an interrupt.
const cleanupTime = 15 * time.Second

// stop contains a failure and records it. It returns the error for the operator.
func (d *Deployment) stop(ctx context.Context, failure error) error {
	if errors.Is(context.Cause(ctx), errDeadline) && !errors.Is(failure, errDeadline) {
		failure = fmt.Errorf("%w after %s: %v", errDeadline, textfmt.Duration(d.Deadline), failure)
	}
	if errors.Is(failure, errTakenOver) {
		return textfmt.WithHint(failure, "Run `quorate status` to see its progress")
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTime)
	defer cancel()
	if slices.ContainsFunc([]error{errHarm, errShortage, errNoProof, errDeadline, errRollout}, func(kind error) bool { return errors.Is(failure, kind) }) {
		d.releaseUntouched(ctx)
	}
	if errors.Is(failure, errHarm) {
		d.withdrawUpdated(ctx)
	}
	if err := d.endRecord(ctx, failure); err != nil {
		d.Output.Printf("Warning: failed to record that the deployment has stopped: %v.", err)
	}
	if errors.Is(failure, errDisturbed) {
		return textfmt.WithHint(failure, "Run `quorate status` to see the drains and holds")
	}
	return textfmt.WithHint(failure, d.advice())
}

// releaseUntouched returns the drained workers that still have the old version to service.
func (d *Deployment) releaseUntouched(ctx context.Context) {
	for _, w := range d.inStage(admin.RollDraining) {
		err := d.release(ctx, w)
		if err == nil {
			d.Output.Printf("%s is back in service with the old version.", w.Route)
			err = d.setStage(ctx, admin.RollPending, w)
		}
		if err != nil {
			d.Output.Printf("Warning: failed to release %v.", err)
		}
	}
}

// withdrawUpdated drains the workers that have a harmful version, as far as --keep allows. If they are the
// majority, the others could not take their load, so it leaves them in service.
func (d *Deployment) withdrawUpdated(ctx context.Context) {
	updated := d.inStage(admin.RollUpdated)
	d.suspects = namesOf(updated)
	s, err := d.snapshot(ctx)
	if err != nil || len(updated) > len(d.inStage(admin.RollPending)) {
		return
	}
	for _, w := range updated {
		err := d.checkUndisturbed(ctx, w)
		if err == nil {
			err = d.drainKeeping(ctx, s, w, Change{Patient: true})
		}
		if err == nil {
			d.Output.Printf("%s is drained, so that it receives no new sessions.", w.Route)
			err = d.setStage(ctx, admin.RollUpdating, w)
		}
		if err != nil {
			d.Output.Printf("Warning: failed to drain %s: %v.", w.Route, err)
		}
	}
	d.suspects = namesOf(d.inStage(admin.RollUpdated))
}

// advice describes the state of the workers after a failure, and how to continue.
func (d *Deployment) advice() (text string) {
	updated, withdrawn, left := namesOf(d.inStage(admin.RollUpdated)), namesOf(d.withdrawn()), namesOf(d.inStage(admin.RollPending))
	if d.suspects != nil {
		text = "Still in service with the new version: " + textfmt.Some(d.suspects, 10) + ".\n"
	} else if updated != nil {
		text = "Already deployed: " + textfmt.Some(updated, 10) + ".\n"
	}
	switch {
	case withdrawn != nil:
		return text + "Still drained: " + strings.Join(withdrawn, ", ") + ". Correct the fault, and repeat the command with --resume"
	case d.suspects != nil:
		return text + "Deploy the previous or a corrected version by repeating the command, without --resume"
	case updated != nil && d.isRecorded:
		return text + "To continue, repeat the command with --resume"
	case updated != nil && left == nil:
		return text + "No worker is left to update"
	case updated != nil:
		return text + "To continue, repeat the command with --worker " + textfmt.Word(strings.Join(left, ","))
	case !d.OnlyContext:
		return "Nothing was changed. If the command does not restart the workers, --only-context leaves their other applications in service"
	}
	return "Nothing was changed"
}
