package roll

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// The progress of a deployment is a record in the cluster's state, so that it can be resumed from any host.
// A cluster before schema version 6 has no such record. There, as in release 0.4.0, the reason of each drain
// is a marker that holds the progress.

// markerFormat is that reason: the application, the run, the worker's address, which an unregistered worker
// no longer has, and the worker with which to continue. Release 0.4.0 reads it too.
const markerFormat = "workers roll of %q (run %d, continue with --resume), address %q port %d, next %q"

// reasonFor returns the reason for a drain or hold of w.
func (d *Deployment) reasonFor(w *worker) string {
	if d.isRecorded {
		return reasonOf(d.Application)
	}
	next := ""
	if rest := slices.DeleteFunc(d.inStage(admin.RollPending), func(x *worker) bool { return x == w }); len(rest) > 0 {
		next = rest[0].Route
	}
	return fmt.Sprintf(markerFormat, d.Application.String(), d.run, w.Host, w.Port, next)
}

func reasonOf(application appid.ID) string { return "workers roll of " + application.String() }

// silenceLimit is how long a run that has no worker out of service can go without progress before it is
// presumed dead. A run that does continue notices that it has been replaced.
const silenceLimit = 10 * time.Minute

// loadProgress adds the workers of an earlier run, if this one resumes it.
func (d *Deployment) loadProgress(ctx context.Context, s *snapshot, holds []admin.Intent) error {
	list, err := d.Cluster.Rolls(ctx)
	if err != nil {
		return err
	}
	d.isRecorded, d.earlier = list.Recorded, d.findRecord(list.Rolls, s)
	next, err := d.loadMarkers(s, holds)
	if err != nil {
		return err
	}
	if d.earlier != nil {
		d.loadHolds(holds)
	}
	isActive := d.earlier != nil && d.earlier.Failure == "" && time.Since(d.earlier.Since) < silenceLimit && !d.wasReleased()
	switch withdrawn := namesOf(d.withdrawn()); {
	case !d.Resume && withdrawn != nil:
		return textfmt.WithHint(fmt.Errorf("another run is in progress, or has stopped at %s", strings.Join(withdrawn, ", ")),
			fmt.Sprintf("If it has stopped, continue it with --resume, or abandon it with `%s`", textfmt.Command("quorate", "release").Operands(withdrawn...)))
	case !d.Resume && isActive:
		return textfmt.WithHint(fmt.Errorf("another run is in progress, or was interrupted: %s", d.earlier.Progress()), "If it was interrupted, continue it with --resume, or end it with --abandon")
	case !d.Resume:
		return nil
	case d.earlier != nil:
		return d.resumeRecord(s)
	case withdrawn == nil:
		return errors.New("--resume: no earlier run has left a worker of " + d.Application.String() + " drained")
	}
	return d.resumeMarkers(s, next)
}

// findRecord returns the record of the application, or nil.
func (d *Deployment) findRecord(list []admin.Roll, s *snapshot) *admin.Roll {
	for i := range list {
		r := &list[i]
		if slices.ContainsFunc(r.Workers, func(w admin.RollWorker) bool { return d.isSameApplication(r.ID(), w.Route, s) }) {
			return r
		}
	}
	return nil
}

// loadHolds adds the workers that the recorded run has left drained or held.
func (d *Deployment) loadHolds(holds []admin.Intent) {
	for _, h := range holds {
		at := slices.IndexFunc(d.earlier.Workers, func(w admin.RollWorker) bool { return w.Route == h.Route })
		if at >= 0 && h.Hold.Reason == reasonOf(d.earlier.ID()) {
			w := &worker{RollWorker: d.earlier.Workers[at], reason: h.Hold.Reason}
			if w.Stage != admin.RollDraining {
				w.Stage = admin.RollUpdating
			}
			d.workers[w.Route] = w
		}
	}
}

// wasReleased reports whether an operator has released a worker that the recorded run had taken, which
// abandons that run.
func (d *Deployment) wasReleased() bool {
	return slices.ContainsFunc(d.earlier.Workers, func(w admin.RollWorker) bool {
		return (w.Stage == admin.RollDraining || w.Stage == admin.RollUpdating) && d.workers[w.Route] == nil
	})
}

var errOtherScope = errors.New("--resume requires the same --only-context setting as the earlier run")

// resumeRecord takes over the selection and the other workers of the recorded run.
func (d *Deployment) resumeRecord(s *snapshot) error {
	r := d.earlier
	if r.OnlyContext != d.OnlyContext {
		return errOtherScope
	}
	isSelected := d.Domain != "" || d.Workers != nil
	if !isSelected {
		d.Domain = r.Domain
	}
	d.Application = r.ID()
	var updated []string
	for _, recorded := range r.Workers {
		w, x := &worker{RollWorker: recorded}, s.byName[recorded.Route]
		isWanted := !isSelected || slices.Contains(d.Workers, w.Route) || x != nil && d.Domain != "" && x.Domain == d.Domain
		switch {
		case d.workers[w.Route] != nil:
		case w.Stage == admin.RollUpdated && r.Artifacts == d.Artifacts:
			d.workers[w.Route], updated = w, append(updated, w.Route)
		case !isWanted:
		case x == nil:
			d.Output.Printf("Warning: %s is not registered, so it is left out. It may not have the new version.", w.Route)
		default:
			if w.Stage == admin.RollUpdated {
				d.Output.Printf("%s is updated again, because the files that the command names have changed.", w.Route)
			}
			d.workers[w.Route] = d.newWorker(x, admin.RollPending)
		}
	}
	if r.Explicit && !isSelected {
		d.Workers = namesOf(d.all())
	}
	if updated != nil && r.Script != d.Script {
		d.Output.Printf("Warning: another command line has updated %s. To update them with this one, run it again afterwards, without --resume.", textfmt.Some(updated, 10))
	}
	return nil
}

// loadMarkers adds the workers whose drain has a marker, and returns the workers with which to continue.
func (d *Deployment) loadMarkers(s *snapshot, holds []admin.Intent) (next []string, err error) {
	for _, h := range holds {
		var application, successor string
		w := &worker{RollWorker: admin.RollWorker{Route: h.Route, Stage: admin.RollUpdating}, reason: h.Hold.Reason}
		_, err := fmt.Sscanf(h.Hold.Reason, markerFormat, &application, new(int64), &w.Host, &w.Port, &successor)
		if err != nil || !d.isSameApplication(appid.Parse(application), h.Route, s) {
			continue
		}
		if d.Resume && d.OnlyContext != (h.Context != "") {
			return nil, errOtherScope
		}
		if x := s.byName[w.Route]; x != nil {
			w.Alias = d.aliasOn(x)
		}
		d.workers[w.Route], next = w, append(next, textfmt.NonEmpty(successor)...)
	}
	return next, nil
}

// resumeMarkers adds the workers that precede those with which to continue, as updated.
func (d *Deployment) resumeMarkers(s *snapshot, next []string) error {
	selected, err := d.selectFrom(s)
	for _, x := range selected {
		if d.workers[x.Route] == nil && (next == nil || textfmt.Natural(x.Route, slices.MinFunc(next, textfmt.Natural)) < 0) {
			d.workers[x.Route] = d.newWorker(x, admin.RollUpdated)
		}
	}
	return err
}

func (d *Deployment) key() admin.RollKey {
	return admin.RollKey{Context: d.path(), Alias: d.Application.Host, Run: d.run}
}

func recordsOf(workers []*worker) []admin.RollWorkerRequest {
	list := make([]admin.RollWorkerRequest, len(workers))
	for i, w := range workers {
		list[i].RollWorker = w.RollWorker
	}
	return list
}

// startRecord stores the plan.
func (d *Deployment) startRecord(ctx context.Context) error {
	if !d.isRecorded {
		d.Output.Printf("Note: until the upgrade is finalized, the new version is judged only by health checks and outlier detection.")
		return nil
	}
	q := admin.RollStartRequest{RollPlan: admin.RollPlan{RollKey: d.key(), Script: d.Script, Artifacts: d.Artifacts, OnlyContext: d.OnlyContext, Domain: d.Domain,
		Explicit: d.Workers != nil}, Workers: recordsOf(d.all())}
	if d.earlier != nil {
		q.Replaces = d.earlier.Run
	}
	return d.Cluster.StartRoll(ctx, q)
}

// setStage changes the stage of workers, and stores it.
func (d *Deployment) setStage(ctx context.Context, stage string, workers ...*worker) error {
	for _, w := range workers {
		w.Stage = stage
	}
	if !d.isRecorded || len(workers) == 0 {
		return nil
	}
	return d.Cluster.UpdateRoll(ctx, admin.RollUpdateRequest{RollKey: d.key(), Workers: recordsOf(workers)})
}

// endRecord deletes the record, or stores why the deployment has stopped if there is something to resume.
func (d *Deployment) endRecord(ctx context.Context, failure error) error {
	switch {
	case !d.isRecorded:
		return nil
	case failure == nil || len(d.inStage(admin.RollPending)) == len(d.workers):
		return d.Cluster.EndRoll(ctx, admin.RollEndRequest{RollKey: d.key()})
	}
	firstLine, _, _ := strings.Cut(failure.Error(), "\n")
	if errors.Is(failure, context.Canceled) {
		firstLine = strings.Replace(firstLine, context.Canceled.Error(), "interrupted", 1)
	}
	return d.Cluster.UpdateRoll(ctx, admin.RollUpdateRequest{RollKey: d.key(), Failure: textfmt.Truncate(textfmt.Plain(firstLine), maxFailure)})
}

// maxFailure is the number of bytes that the record keeps of an error.
const maxFailure = 500

// Abandon deletes the record of an earlier run, and returns the workers that it has left out of service.
func (d *Deployment) Abandon(ctx context.Context) (withdrawn []string, err error) {
	s, err := d.snapshot(ctx)
	if err != nil {
		return nil, err
	}
	list, err := d.Cluster.Rolls(ctx)
	if err != nil {
		return nil, err
	}
	holds, err := d.Cluster.Holds(ctx)
	if err != nil {
		return nil, err
	}
	d.workers, d.earlier = map[string]*worker{}, d.findRecord(list.Rolls, s)
	if d.earlier == nil {
		return nil, errors.New("--abandon: there is no record of a run for " + d.Application.String())
	}
	d.loadHolds(holds)
	return namesOf(d.withdrawn()), d.Cluster.EndRoll(ctx, admin.RollEndRequest{RollKey: d.earlier.RollKey})
}
