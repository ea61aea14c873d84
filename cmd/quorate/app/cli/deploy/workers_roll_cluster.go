package deploy

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/client"
	"github.com/quorate/quorate/cmd/quorate/app/cli/cmdutil"
	"github.com/quorate/quorate/cmd/quorate/app/cli/deploy/roll"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfmt"
)

// rollCluster implements roll.Cluster with the admin API.
type rollCluster struct {
	*roller
	// waiting is for the methods that run concurrently with the deployment's polls. It has its own client, because a
	// client changes its address during a request.
	waiting *cmdutil.Globals
}

func newRollCluster(r *roller) rollCluster {
	waiting := *r.g
	waiting.Client = new(*r.g.Client)
	return rollCluster{r, &waiting}
}

func (r rollCluster) Workers(ctx context.Context) (api.Workers, error) {
	return r.g.Client.Workers(ctx)
}

func (r rollCluster) Holds(ctx context.Context) ([]api.Intent, error) {
	status, _, err := api.GetStatus.Call(ctx, r.g.Client, api.AtRequest{})
	return status.Workers.Holds, err
}

func (r rollCluster) drainerOf(t roll.Target) *drainer {
	d := r.drain
	d.Worker = t.Worker
	d.Path = t.Context
	d.Alias = t.Alias
	return &d
}

func (r rollCluster) HoldOf(ctx context.Context, t roll.Target) (hold *api.Hold, err error) {
	err = r.retry(ctx, t.Worker, false, func() error {
		now, _, err := r.drainerOf(t).progress(ctx, r.g)
		hold = now.Hold
		return err
	})
	return hold, err
}

func (r rollCluster) Change(ctx context.Context, c roll.Change) error {
	intents := [...]*intent{roll.Drain: drainIntent, roll.Hold: holdIntent, roll.Release: releaseIntent}
	op := intents[c.Action]
	d := r.drainerOf(c.Target)
	d.Reason = c.Reason
	d.Keep = c.Keep
	d.WorkerOnly = true
	if r.drain.dryRun { // a preview fails quickly
		_, _, err := d.call(ctx, r.g, op, true)
		return classify(err, false)
	}
	return r.retry(ctx, c.Worker, c.Patient, func() error {
		now, _, err := d.call(ctx, r.g, op, c.DryRun)
		if err != nil {
			return fmt.Errorf("%s: %w", op, err)
		}
		if !c.DryRun {
			r.g.WarnTargetUnconfirmed(d.Target, now.Unconfirmed)
		}
		return nil
	})
}

// rollPatience is how long a change is retried, for example during an election.
const rollPatience = time.Minute

// retry repeats a change after transient errors and, if patient is set, after a refusal.
func (r rollCluster) retry(ctx context.Context, subject string, patient bool, change func() error) error {
	began, uncertain := time.Now(), false
	for attempt := 1; ; attempt++ {
		err := change()
		if err == nil {
			return nil
		}
		uncertain = uncertain || (client.IsTransient(err) && endpoint.CodeOf(err) != endpoint.NoQuorum)
		mayPass := client.IsTransient(err) || (patient && client.StatusCodeOf(err) == http.StatusConflict)
		if !mayPass || time.Since(began) > rollPatience {
			return classify(err, uncertain)
		}
		if attempt == 1 && client.IsTransient(err) {
			r.Printf("%s: %v; retrying for up to %s", subject, err, textfmt.Duration(rollPatience))
		}
		if syncutil.Sleep(ctx, time.Second) != nil {
			return classify(err, uncertain)
		}
	}
}

// A classifiedError has the text of an error, and also matches errors of package roll.
type classifiedError struct {
	error
	classes []error
}

func (e classifiedError) Unwrap() []error { return append([]error{e.error}, e.classes...) }

func classify(err error, isUncertain bool) error {
	if err == nil {
		return nil
	}
	e := classifiedError{error: err}
	switch client.StatusCodeOf(err) {
	case http.StatusNotFound:
		e.classes = append(e.classes, roll.ErrAbsent)
	case http.StatusConflict:
		e.classes = append(e.classes, roll.ErrRefused)
	}
	if isUncertain {
		e.classes = append(e.classes, roll.ErrUncertain)
	}
	return e
}

func (r rollCluster) Rolls(ctx context.Context) (api.Rolls, error) {
	list, _, err := api.ListRolls.Call(ctx, r.g.Client, endpoint.None{})
	return list, err
}

func changeRollRecord[Q any](ctx context.Context, r rollCluster, e endpoint.Endpoint[Q, api.RollResult], q Q) error {
	return r.retry(ctx, "record of the deployment", false, func() error {
		_, _, err := e.Call(ctx, r.g.Client, q)
		return err
	})
}

func (r rollCluster) StartRoll(ctx context.Context, q api.RollStartRequest) error {
	return changeRollRecord(ctx, r, api.StartRoll, q)
}

func (r rollCluster) UpdateRoll(ctx context.Context, q api.RollUpdateRequest) error {
	return changeRollRecord(ctx, r, api.UpdateRoll, q)
}

func (r rollCluster) EndRoll(ctx context.Context, q api.RollEndRequest) error {
	return changeRollRecord(ctx, r, api.EndRoll, q)
}

// holdsAtOnce reports whether the operator does not want to wait for sessions. Their requests could
// keep a draining worker busy for ever, so only the wait after the hold applies.
func (r rollCluster) holdsAtOnce() bool { return r.drain.idleGiven && r.drain.idle == 0 }

func (r rollCluster) AwaitDrain(ctx context.Context, t roll.Target, began time.Time) error {
	if r.holdsAtOnce() {
		return nil
	}
	return r.awaitIdle(ctx, r.drainerOf(t), began)
}

// AwaitRequests waits for the requests that have started between the end of the drain and the hold.
func (r rollCluster) AwaitRequests(ctx context.Context, t roll.Target) error {
	if r.force && !r.holdsAtOnce() {
		return nil
	}
	d := r.drainerOf(t)
	d.idle, d.idleGiven = 0, true
	return r.awaitIdle(ctx, d, time.Now())
}

func (r rollCluster) awaitIdle(ctx context.Context, d *drainer, began time.Time) error {
	d.g = r.waiting
	var now api.Drain
	var raw []byte
	err := r.retry(ctx, d.Worker, false, func() (err error) {
		now, raw, err = d.progress(ctx, d.g)
		return err
	})
	if errors.Is(err, roll.ErrAbsent) {
		return nil
	} else if err != nil {
		return err
	}
	if !r.hasDrained {
		r.hasDrained = true
		d.printSessionWarning(now)
	}
	_, err = d.waitUntilDrained(ctx, began, raw, &now)
	if r.force && errors.Is(err, errNotDrained) {
		r.Printf("%v", err)
		return nil
	}
	return err
}

func (r rollCluster) Update(ctx context.Context, w api.RollWorker) error {
	fmt.Fprintf(r.script.output, "%s: running %s\n", w.Route, textfmt.Plain(textfmt.Command(r.script.command...).String()))
	return r.script.run(ctx, w, string(r.Application.Path))
}

func (r rollCluster) AwaitReady(ctx context.Context, workers []string, aliases map[string]string, timeout time.Duration) (ready []string, err error) {
	wait := readinessWait{g: r.waiting, path: string(r.Application.Path), aliases: aliases, ifReleased: true,
		settle: r.Settle, timeout: r.Timeout, elapsed: r.Timeout - timeout}
	err = wait.run(ctx, workers, func(name string, _ *api.Readiness, raw []byte) error {
		ready, r.readiness[name] = append(ready, name), raw
		return nil
	})
	return ready, err
}
