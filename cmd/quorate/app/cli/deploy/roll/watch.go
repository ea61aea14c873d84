package roll

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/errorrate"
)

const (
	pollInterval = time.Second
	// enoughRequests is the number of requests after which a released worker need not be watched any longer.
	enoughRequests = 200
	// reportDelay is how old a verdict can be. Replicas exchange their counts, and judge them, once a second each.
	reportDelay = 2 * time.Second
)

// These errors end a deployment, and return the workers that it has not touched to service.
var (
	errHarm     = errors.New("the new version harms its users")
	errShortage = errors.New("too few workers are available")
	errNoProof  = errors.New("there is no evidence that the new version works")
	errDeadline = errors.New("the deadline has passed")
	errRollout  = errors.New("a rollout has started")
)

// A disturbedError ends a deployment without any further change to the worker.
type disturbedError struct{ worker *worker }

func (e disturbedError) Error() string {
	return e.worker.Route + ": another command has changed its drain or hold"
}

// A report is what the cluster knows about the deployment at one moment.
type report struct {
	*snapshot
	api.RollVerdict
}

func (d *Deployment) snapshot(ctx context.Context) (*snapshot, error) {
	list, err := d.Cluster.Workers(ctx)
	s := newSnapshot(list)
	s.homeOf = d.homeOf
	return s, err
}

var errTakenOver = errors.New("another command has taken over or ended the deployment")

func (d *Deployment) report(ctx context.Context) (r report, err error) {
	r.snapshot, err = d.snapshot(ctx)
	if err != nil {
		return r, err
	}
	list, err := d.Cluster.Rolls(ctx)
	if err != nil {
		return r, err
	}
	at := slices.IndexFunc(list.Rolls, func(x api.Roll) bool { return x.RollKey == d.key() })
	if at < 0 {
		return r, errTakenOver
	}
	r.RollVerdict = list.Rolls[at].RollVerdict
	return r, nil
}

// poll returns a report, or else why there is none. The error is set only if the deployment must stop.
func (d *Deployment) poll(ctx context.Context) (r report, missing string, err error) {
	r, err = d.report(ctx)
	switch {
	case errors.Is(err, errTakenOver):
		return r, "", err
	case err != nil:
		return r, err.Error(), nil
	case r.Judged:
		d.verdict = r.RollVerdict
	}
	if d.SkipJudgement {
		r.RollVerdict = api.RollVerdict{Judged: true}
	}
	if r.Harm != "" {
		return r, "", fmt.Errorf("%w: %s", errHarm, r.Harm)
	}
	conflict := d.checkRollouts(r.snapshot, d.inStage(api.RollDraining))
	if conflict != nil {
		return r, "", fmt.Errorf("%w: %w", errRollout, conflict)
	}
	// The replicas can take a moment to agree that a worker is back, so a shortage must be seen twice.
	shortage, earlier := d.findShortage(r.snapshot), d.shortage
	d.shortage = shortage
	if shortage != "" && earlier != "" {
		return r, "", fmt.Errorf("%w: %s", errShortage, shortage)
	}
	return r, shortage, nil
}

// findShortage describes an application that has fewer workers than --keep, and to which the deployment
// could return one. It returns "" if there is none.
func (d *Deployment) findShortage(s *snapshot) string {
	for _, w := range d.inStage(api.RollDraining) {
		for _, x := range w.served {
			if n := s.count(&x, w.Route, d.Keep, accepts); n < d.Keep && !slices.Contains(d.Expendable, x.Path) {
				return fmt.Sprintf("%s has %s, and must keep %d", &x, textfmt.Plural(n, "available worker", "available workers"), d.Keep)
			}
		}
	}
	return ""
}

// findFault describes an application that does not work on one of the workers, although it is the one
// being deployed or worked before. It returns "" if there is none.
func (d *Deployment) findFault(s *snapshot, workers []*worker) string {
	for _, w := range workers {
		x := s.byName[w.Route]
		if why := fault(x, contextOf(x, d.path(), w.Alias)); why != "" {
			return fmt.Sprintf("%s on %s does not work: %s", d.Application, w.Route, why)
		}
		for _, other := range w.served {
			if why := fault(x, s.on(x, &other)); why != "" && !slices.Contains(d.Expendable, other.Path) {
				return fmt.Sprintf("%s on %s does not work: %s", &other, w.Route, why)
			}
		}
	}
	return ""
}

// watchDuring runs work, and polls meanwhile. If the deployment must stop, it calls onFailure, with the
// function that cancels the work, and still waits for the work to end.
func (d *Deployment) watchDuring(ctx context.Context, work func(context.Context), onFailure func(error, context.CancelFunc)) error {
	workCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan struct{})
	go func() {
		defer close(done)
		work(workCtx)
	}()
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		select {
		case <-done:
			return nil
		case <-ticker.C:
		}
		if _, _, err := d.poll(ctx); err != nil {
			onFailure(err, cancel)
			<-done
			return err
		}
	}
}

// hasOutstandingRequest reports whether a request that can have begun before the given time may still turn
// out to hang.
func (r *report) hasOutstandingRequest(before time.Time) bool {
	minAge := time.Since(before) - reportDelay
	return r.LongestWait > max(0, minAge.Seconds()) && minAge < errorrate.MinHang
}

// awaitEvidence returns nil once all updated workers work, and the judgement leaves no doubt. After a
// release, it first gives them time to receive requests, and to respond to those.
func (d *Deployment) awaitEvidence(ctx context.Context, isAfterRelease bool) error {
	updated := d.inStage(api.RollUpdated)
	began := time.Now()
	lastFaultless, lastPrinted := began, time.Time{}
	var watchEnded time.Time
	before := int64(-1) // the new version's requests at the first report
	for {
		r, fault, err := d.poll(ctx)
		if err != nil {
			return err
		}
		if fault == "" && !r.Judged && len(updated) > 0 {
			fault = "the replica has not judged the new version yet"
		} else if fault == "" {
			fault = d.findFault(r.snapshot, updated)
		}
		if before < 0 && r.Judged {
			before = r.New.Requests
		}
		hasTraffic := r.Old.Requests+r.New.Requests > 0
		lacksRequests := hasTraffic && r.New.Requests-before < enoughRequests
		waited := time.Since(began)
		awaitsRequests := lacksRequests && waited < d.Observe
		isEarly := isAfterRelease && (waited < d.Settle || awaitsRequests)
		if isAfterRelease && !isEarly {
			watchEnded = cmp.Or(watchEnded, time.Now())
			isEarly = r.hasOutstandingRequest(watchEnded)
		}
		if fault == "" {
			lastFaultless = time.Now()
		}
		switch {
		case fault != "" && time.Since(lastFaultless) >= max(d.Timeout, 2*pollInterval):
			return fmt.Errorf("%w after %s: %s", errNoProof, textfmt.Duration(d.Timeout), fault)
		case r.Doubt != "" && waited >= d.DoubtTimeout:
			return fmt.Errorf("%w after %s: %s", errNoProof, textfmt.Duration(d.DoubtTimeout), r.Doubt)
		case fault == "" && r.Doubt == "" && !isEarly:
			return nil
		case fault+r.Doubt != "" && waited >= 2*pollInterval && time.Since(lastPrinted) >= time.Minute:
			d.Output.Printf("Waiting: %s.", textfmt.NonEmpty(fault, r.Doubt)[0])
			lastPrinted = time.Now()
		}
		if err := syncutil.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}
