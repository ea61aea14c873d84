package roll

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
)

// The progress of a deployment is a record in the cluster's state, so that it can be resumed from any host.

// reasonOf returns the reason of a deployment's drains and holds.
func reasonOf(application appid.ID) string { return "workers roll of " + application.String() }

// silenceLimit is how long a run that has no worker out of service can go without progress before it is
// presumed dead. A run that does continue notices that it has been replaced.
const silenceLimit = 10 * time.Minute

// takesOver reports whether this run may take the workers of an earlier one.
func (d *Deployment) takesOver() bool { return d.Resume || d.StartOver }

// loadProgress adds the workers of an earlier run, if this one resumes it.
func (d *Deployment) loadProgress(ctx context.Context, s *snapshot, holds []api.Intent) error {
	list, err := d.Cluster.Rolls(ctx)
	if err != nil {
		return err
	}
	if err := d.selectBalancers(s, list.Rolls, d.takesOver()); err != nil {
		return err
	}
	if err := d.planMove(); err != nil {
		return err
	}
	if d.earlier == nil && d.Resume {
		return textfmt.WithHint(errors.New("--resume: no earlier run for "+d.Application.String()+" is on record"),
			offer("To update all workers", d.rollCommand()))
	}
	if d.earlier == nil {
		return nil
	}
	d.loadHolds(holds)
	refuse := func(err error) error {
		d.OnlyContext = d.earlier.OnlyContext
		return textfmt.WithHint(err, "Make sure that the other run has stopped.\n"+offer("To continue", d.rollCommand("--resume"))+d.offerStartOver()+d.offerAbandon())
	}
	mayBeRunning := d.earlier.Failure == ""
	isActive := mayBeRunning && time.Since(d.earlier.Since) < silenceLimit && !d.wasReleased()
	switch withdrawn := namesOf(d.withdrawn()); {
	case !d.takesOver() && withdrawn != nil:
		return refuse(fmt.Errorf("another run is in progress, or has stopped at %s", strings.Join(withdrawn, ", ")))
	case !d.takesOver() && isActive:
		return refuse(fmt.Errorf("another run is in progress, or was interrupted: %s", d.earlier.Progress()))
	case !d.takesOver() && d.earlier.ToBalancer != "": // this run would miss the moved workers
		return refuse(fmt.Errorf("another run is unfinished: %s", d.earlier.Progress()))
	case !d.takesOver():
		return nil
	case d.OnlyContext != d.earlier.OnlyContext:
		return refuse(errors.New("--resume and --start-over require the same --only-context setting as the earlier run"))
	}
	d.resumeRecord(s)
	return nil
}

// findRecorded returns a worker of the recorded run, or nil.
func (d *Deployment) findRecorded(name string) *api.RollWorker {
	if d.earlier == nil {
		return nil
	}
	for _, w := range d.earlier.Workers {
		if w.Route == name {
			return &w
		}
	}
	return nil
}

// loadHolds adds the workers that the recorded run has left drained or held.
func (d *Deployment) loadHolds(holds []api.Intent) {
	for _, h := range holds {
		recorded := d.findRecorded(h.Route)
		if recorded != nil && h.Hold.Reason == reasonOf(d.earlier.ID()) {
			w := &worker{RollWorker: *recorded, reason: h.Hold.Reason}
			if w.Stage == api.RollPending { // the run has ended before it could record the drain
				w.Stage = api.RollDraining
			}
			d.workers[w.Route] = w
		}
	}
}

// adoptAbandoned takes over the workers that an abandoned run has left out of service, so that a bad
// version need not be released before it can be replaced.
func (d *Deployment) adoptAbandoned(holds []api.Intent) {
	for _, h := range holds {
		w := d.workers[h.Route]
		if w == nil || w.reason != "" {
			continue
		}
		if h.Hold.Reason == reasonOf(d.Application) && h.Context == d.targetOf(w).Context {
			w.Stage, w.reason = api.RollUpdating, h.Hold.Reason
		}
	}
}

// wasReleased reports whether an operator has released a worker that the recorded run had taken, which
// abandons that run.
func (d *Deployment) wasReleased() bool {
	return slices.ContainsFunc(d.earlier.Workers, func(w api.RollWorker) bool {
		return (w.Stage == api.RollDraining || w.Stage == api.RollUpdating) && d.workers[w.Route] == nil
	})
}

// resumeRecord takes over the selection and the other workers of the recorded run.
func (d *Deployment) resumeRecord(s *snapshot) {
	r := d.earlier
	isSameVersion := !d.StartOver && r.Artifacts == d.Artifacts && r.ToBalancer == d.ToBalancer
	// A worker that was drained after harm returns as it is, unless the command could repair it.
	for _, w := range d.inStage(api.RollUpdated) {
		if !isSameVersion || r.Script != d.Script || d.findFault(s, []*worker{w}) != "" {
			w.Stage = api.RollUpdating
		}
	}
	isSelected := d.Domain != "" || d.Workers != nil
	if !isSelected {
		d.Domain = r.Domain
	}
	d.Application = r.ID()
	var updated []string
	for _, recorded := range r.Workers {
		w, x := &worker{RollWorker: recorded}, s.byName[recorded.Route]
		isInDomain := x != nil && d.Domain != "" && x.Domain == d.Domain
		isWanted := !isSelected || slices.Contains(d.Workers, w.Route) || isInDomain
		switch {
		case d.workers[w.Route] != nil:
		case w.Stage == api.RollUpdated && isSameVersion:
			d.workers[w.Route] = w
			updated = append(updated, w.Route)
		case !isWanted:
		case x == nil:
			d.Output.Printf("Warning: %s is not registered, so it is left out. It may not have the new version.", w.Route)
		default:
			if w.Stage == api.RollUpdated && !d.StartOver && r.Artifacts != d.Artifacts {
				d.Output.Printf("%s is updated again, because the files that the command names have changed.", w.Route)
			}
			d.workers[w.Route] = d.newWorker(x, api.RollPending)
		}
	}
	if r.Explicit && !isSelected {
		d.Workers = namesOf(d.all())
	}
	if updated != nil && r.Script != d.Script {
		d.Output.Printf("Warning: another command line has updated %s. To update them with this one, use --start-over instead of --resume.", textfmt.Some(updated, 10))
	}
}

func (d *Deployment) key() api.RollKey {
	return api.RollKey{Context: d.path(), Alias: d.Application.Host, Run: d.run}
}

func recordsOf(workers []*worker) []api.RollWorkerRequest {
	list := make([]api.RollWorkerRequest, len(workers))
	for i, w := range workers {
		list[i].RollWorker = w.RollWorker
	}
	return list
}

func (d *Deployment) startRequest() api.RollStartRequest {
	q := api.RollStartRequest{RollKey: d.key(), Script: d.Script, Artifacts: d.Artifacts, OnlyContext: d.OnlyContext, Domain: d.Domain,
		Explicit: d.Workers != nil, SkipJudgement: d.SkipJudgement, Balancer: d.source, ToBalancer: d.ToBalancer, Workers: recordsOf(d.all())}
	if d.earlier != nil {
		q.Replaces = d.earlier.Run
	}
	return q
}

// setStage changes the stage of workers, and stores it.
func (d *Deployment) setStage(ctx context.Context, stage string, workers ...*worker) error {
	for _, w := range workers {
		w.Stage = stage
	}
	if len(workers) == 0 {
		return nil
	}
	return d.Cluster.UpdateRoll(ctx, api.RollUpdateRequest{RollKey: d.key(), Workers: recordsOf(workers)})
}

// hasNoProgress reports whether there is nothing to resume. Workers that an earlier run has moved need the record.
func (d *Deployment) hasNoProgress() bool {
	continuesMove := d.source != "" && d.earlier != nil
	return len(d.inStage(api.RollPending)) == len(d.workers) && !continuesMove
}

// endRecord deletes the record, or stores why the deployment has stopped if there is something to resume.
func (d *Deployment) endRecord(ctx context.Context, failure error) error {
	if failure == nil || d.hasNoProgress() {
		return d.Cluster.EndRoll(ctx, api.RollEndRequest{RollKey: d.key()})
	}
	firstLine, _, _ := strings.Cut(failure.Error(), "\n")
	if errors.Is(failure, context.Canceled) {
		firstLine = strings.Replace(firstLine, context.Canceled.Error(), "interrupted", 1)
	}
	return d.Cluster.UpdateRoll(ctx, api.RollUpdateRequest{RollKey: d.key(), Failure: textfmt.Truncate(textfmt.Plain(firstLine), maxFailure)})
}

// maxFailure is the number of bytes that the record keeps of an error.
const maxFailure = 500

// Abandon deletes the record of an earlier run, and releases the workers for which that has not run its
// command. It returns those that stay out of service, and advice on them.
func (d *Deployment) Abandon(ctx context.Context) (withdrawn []string, advice string, err error) {
	s, err := d.snapshot(ctx)
	if err != nil {
		return nil, "", err
	}
	list, err := d.Cluster.Rolls(ctx)
	if err != nil {
		return nil, "", err
	}
	holds, err := d.Cluster.Holds(ctx)
	if err != nil {
		return nil, "", err
	}
	d.workers = map[string]*worker{}
	if err := d.selectBalancers(s, list.Rolls, true); err != nil {
		return nil, "", err
	}
	if d.earlier == nil {
		return nil, "", errors.New("--abandon: there is no record of a run for " + d.title())
	}
	d.Application = d.earlier.ID()
	d.run = d.earlier.Run
	d.OnlyContext = d.earlier.OnlyContext
	d.loadHolds(holds)
	d.releaseUntouched(ctx)
	if d.earlier.ToBalancer != "" {
		d.Output.Printf("Warning: the workers stay where they are, and only one of the balancers %s and %s receives new sessions.", d.earlier.Balancer, d.earlier.ToBalancer)
	}
	advice = offer("The next roll updates them first. To release them as they are", d.releaseCommands()...)
	return namesOf(d.withdrawn()), advice, d.endRecord(ctx, nil)
}
