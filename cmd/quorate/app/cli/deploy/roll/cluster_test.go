package roll

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/worker/eligibility"
)

const drainTime = 10 * time.Minute

// A fakeCluster has workers of /shop, and records what a deployment does to them. It needs a synctest bubble.
type fakeCluster struct {
	mu        sync.Mutex
	workers   []api.Worker
	holds     map[string]api.Hold
	rolls     api.Rolls
	rollouts  []api.Rollout
	verdict   api.RollVerdict
	onUpdate  func(worker string) error // is called with the lock
	holdErr   error                     // the error of HoldOf
	drainTime time.Duration
	updated   []string
	output    strings.Builder
}

func newFakeCluster(names ...string) *fakeCluster {
	c := &fakeCluster{drainTime: drainTime, holds: map[string]api.Hold{}, verdict: api.RollVerdict{Judged: true}}
	for _, name := range names {
		c.add(name, "/shop")
	}
	return c
}

func (c *fakeCluster) add(name string, paths ...string) {
	w := api.Worker{Route: name, Host: name, Port: 8009}
	for _, path := range paths {
		w.Contexts = append(w.Contexts, api.Context{Path: path, Aliases: []string{"localhost"}, Status: enabled})
	}
	c.workers = append(c.workers, w)
}

func (c *fakeCluster) worker(name string) *api.Worker {
	return &c.workers[slices.IndexFunc(c.workers, func(w api.Worker) bool { return w.Route == name })]
}

// after changes the cluster at a later time.
func (c *fakeCluster) after(d time.Duration, change func()) {
	time.AfterFunc(d, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		change()
	})
}

// afterUpdate changes the cluster some time after the command for a worker has run.
func (c *fakeCluster) afterUpdate(name string, d time.Duration, change func()) {
	c.onUpdate = func(worker string) error {
		switch {
		case worker != name:
		case d == 0:
			change() // a timer would race with the deployment's next step
		default:
			c.after(d, change)
		}
		return nil
	}
}

// deployment returns a deployment with the defaults of the command.
func (c *fakeCluster) deployment() *Deployment {
	return &Deployment{Cluster: c, Output: c, Application: appid.Parse("/shop"), Parallel: 1, Keep: 1,
		Timeout: 5 * time.Minute, Settle: 15 * time.Second, Observe: time.Minute, DoubtTimeout: 30 * time.Minute,
		Invocation: Invocation{ClientFlags: []string{"--addr", "lb1"}, Script: []string{"deploy"}}}
}

func (c *fakeCluster) run(t *testing.T, change func(*Options)) error {
	d := c.deployment()
	if change != nil {
		change(&d.Options)
	}
	c.updated = nil
	_, err := d.Run(t.Context())
	return err
}

// want checks the result of a run, the workers that it has updated, and those that are out of service.
func (c *fakeCluster) want(t *testing.T, err error, wantError, updated, withdrawn string) {
	t.Helper()
	var names []string
	for name := range c.holds {
		names = append(names, name)
	}
	slices.Sort(names)
	if (err == nil) != (wantError == "") || !strings.Contains(fmt.Sprint(err), wantError) || strings.Join(c.updated, " ") != updated || strings.Join(names, " ") != withdrawn {
		t.Errorf("got the error %v, updated %q, withdrawn %q; want %q, %q, %q\n%s", err, c.updated, names, wantError, updated, withdrawn, &c.output)
	}
}

func (c *fakeCluster) Printf(format string, args ...any) {
	fmt.Fprintf(&c.output, format+"\n", args...)
}

func (c *fakeCluster) Updated(string, time.Duration, string) error { return nil }

func (c *fakeCluster) Workers(context.Context) (list api.Workers, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range c.workers {
		hold, isWithdrawn := c.holds[w.Route]
		if isWithdrawn {
			w.Hold = &hold
		}
		w.Usable, w.Contexts = !isWithdrawn && w.Load >= 0 && !slices.Contains(slices.Collect(maps.Values(w.Reachable)), false), slices.Clone(w.Contexts)
		for i := range w.Contexts {
			w.Contexts[i].Effective = w.Contexts[i].Status
			if isWithdrawn {
				w.Contexts[i].Effective = "DISABLED"
			}
			w.Contexts[i].Obstacles |= obstaclesOf(&w, &w.Contexts[i])
		}
		list.Workers = append(list.Workers, w)
	}
	list.Rollouts = c.rollouts
	return list, nil
}

// obstaclesOf returns the obstacles that a replica reports for a context with these other fields.
func obstaclesOf(w *api.Worker, c *api.Context) eligibility.Obstacles {
	o := eligibility.Down.If(w.Load < 0) |
		eligibility.Stopped.If(c.Status == "STOPPED") |
		eligibility.Disabled.If(c.Status == "DISABLED") |
		eligibility.Unreachable.If(len(w.Reachable) > 0 && !slices.Contains(slices.Collect(maps.Values(w.Reachable)), true))
	if h := w.Hold; h != nil {
		o |= eligibility.Held.If(h.Mode == "hold") | eligibility.Drained.If(h.Mode != "hold")
	}
	if h := c.Health; h != nil && !h.Available {
		o |= eligibility.OfHealth(h.State, h.AllFailing)
	}
	return o
}

func (c *fakeCluster) Holds(context.Context) (list []api.Intent, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, h := range c.holds {
		list = append(list, api.Intent{Route: name, Hold: h})
	}
	return list, nil
}

func (c *fakeCluster) HoldOf(_ context.Context, t Target) (*api.Hold, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.holdErr != nil {
		return nil, c.holdErr
	}
	if h, ok := c.holds[t.Worker]; ok {
		return &h, nil
	}
	return nil, nil
}

func (c *fakeCluster) Change(_ context.Context, change Change) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	others := 0
	for _, w := range c.workers {
		if _, isWithdrawn := c.holds[w.Route]; !isWithdrawn && w.Route != change.Worker && w.Load >= 0 {
			others++
		}
	}
	switch {
	case others < change.Keep:
		return ErrRefused
	case change.DryRun:
	case change.Action == Release:
		delete(c.holds, change.Worker)
	default:
		c.holds[change.Worker] = api.Hold{Mode: [...]string{Drain: "drain", Hold: "hold"}[change.Action], Reason: change.Reason}
	}
	return nil
}

func (c *fakeCluster) Rolls(context.Context) (api.Rolls, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var list api.Rolls
	for _, r := range c.rolls.Rolls {
		r.RollVerdict, r.Workers = c.verdict, slices.Clone(r.Workers)
		list.Rolls = append(list.Rolls, r)
	}
	return list, nil
}

func (c *fakeCluster) StartRoll(ctx context.Context, q api.RollStartRequest) error {
	c.mu.Lock()
	c.rolls.Rolls = []api.Roll{{RollPlan: q.RollPlan}}
	c.mu.Unlock()
	return c.UpdateRoll(ctx, api.RollUpdateRequest{RollKey: q.RollKey, Workers: q.Workers})
}

func (c *fakeCluster) UpdateRoll(_ context.Context, q api.RollUpdateRequest) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := &c.rolls.Rolls[0]
	r.Failure, r.Since = q.Failure, time.Now()
	for _, w := range q.Workers {
		r.Workers = append(slices.DeleteFunc(r.Workers, func(old api.RollWorker) bool { return old.Route == w.Route }), w.RollWorker)
	}
	return nil
}

func (c *fakeCluster) EndRoll(context.Context, api.RollEndRequest) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.rolls.Rolls = nil
	return nil
}

func (c *fakeCluster) AwaitDrain(ctx context.Context, _ Target, began time.Time) error {
	return syncutil.Sleep(ctx, c.drainTime-time.Since(began))
}

func (c *fakeCluster) AwaitRequests(context.Context, Target) error { return nil }

func (c *fakeCluster) Update(_ context.Context, w api.RollWorker) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.updated = append(c.updated, w.Route)
	switch {
	case c.holds[w.Route].Mode != "hold":
		return errors.New(w.Route + " is not held during its command")
	case c.onUpdate != nil:
		return c.onUpdate(w.Route)
	}
	return nil
}

func (c *fakeCluster) AwaitReady(ctx context.Context, workers []string, _ map[string]string, _ time.Duration) ([]string, error) {
	return workers, syncutil.Sleep(ctx, 15*time.Second)
}

const enabled = "ENABLED"
