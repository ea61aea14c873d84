package roll

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/textfmt"
)

var errBroken = errors.New("broken")

// A tracedCluster is a fakeCluster that lists the steps of a deployment, and can make each one fail.
type tracedCluster struct {
	*fakeCluster
	steps       []string
	errs        map[string]error  // by step, or "workers", "holds" or "rolls" for a query
	during      map[string]func() // by step; called with the lock
	otherHolds  []api.Intent      // listed in addition to those of whole workers
	commandTime time.Duration
}

// runTraced runs a subtest with a deployment to the idle workers w1, w2 and w3.
func runTraced(t *testing.T, name string, test func(*testing.T, *tracedCluster, *Deployment)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := &tracedCluster{fakeCluster: newFakeCluster("w1", "w2", "w3"), errs: map[string]error{}, during: map[string]func(){}}
			c.drainTime = 0
			d := c.deployment()
			d.Cluster, d.Output, d.Settle, d.Timeout = c, c, 0, 20*time.Second
			test(t, c, d)
		})
	})
}

// wantSteps checks the complete text of an error, which is "" for none, and all steps.
func (c *tracedCluster) wantSteps(t *testing.T, err error, wantError string, steps ...string) {
	t.Helper()
	if fmt.Sprint(err) != cmp.Or(wantError, "<nil>") || !slices.Equal(c.steps, steps) {
		t.Errorf("got %v after %q\nwant %q after %q", err, c.steps, wantError, steps)
	}
}

func (c *tracedCluster) wantOutput(t *testing.T, lines ...string) {
	t.Helper()
	if got, want := strings.TrimSpace(c.output.String()), strings.Join(lines, "\n"); got != want {
		t.Errorf("got the output:\n%s\nwant:\n%s", got, want)
	}
}

// record stores an earlier run, in which the workers have reached the given stages.
func (c *tracedCluster) record(stages ...string) *api.Roll {
	r := api.Roll{Context: "/shop", Run: 7, Since: time.Now()}
	for i, stage := range stages {
		r.Workers = append(r.Workers, api.RollWorker{Route: fmt.Sprint("w", i+1), Stage: stage})
	}
	c.rolls.Rolls = []api.Roll{r}
	return &c.rolls.Rolls[0]
}

func (c *tracedCluster) step(words ...string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	name := strings.Join(textfmt.NonEmpty(words...), " ")
	c.steps = append(c.steps, name)
	if change := c.during[name]; change != nil {
		change()
	}
	return c.errs[name]
}

func (c *tracedCluster) errOf(query string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.errs[query]
}

func (c *tracedCluster) Workers(ctx context.Context) (api.Workers, error) {
	if err := c.errOf("workers"); err != nil {
		return api.Workers{}, err
	}
	return c.fakeCluster.Workers(ctx)
}

func (c *tracedCluster) Holds(ctx context.Context) ([]api.Intent, error) {
	if err := c.errOf("holds"); err != nil {
		return nil, err
	}
	list, err := c.fakeCluster.Holds(ctx)
	return append(list, c.otherHolds...), err
}

func (c *tracedCluster) Rolls(ctx context.Context) (api.Rolls, error) {
	if err := c.errOf("rolls"); err != nil {
		return api.Rolls{}, err
	}
	return c.fakeCluster.Rolls(ctx)
}

func (c *tracedCluster) Change(ctx context.Context, change Change) error {
	words := []string{[...]string{Drain: "drain", Hold: "hold", Release: "release"}[change.Action], change.Worker, change.Alias + change.Context}
	if change.Keep > 0 {
		words = append(words, fmt.Sprint("keeping ", change.Keep))
	}
	if change.Patient {
		words = append(words, "patiently")
	}
	if change.DryRun {
		words = append(words, "(dry run)")
	}
	if err := c.step(words...); err != nil {
		return err
	}
	return c.fakeCluster.Change(ctx, change)
}

func (c *tracedCluster) StartRoll(ctx context.Context, q api.RollStartRequest) error {
	words := []string{"start"}
	if q.Replaces != 0 {
		words = append(words, fmt.Sprint("replacing ", q.Replaces))
	}
	if err := c.step(words...); err != nil {
		return err
	}
	return c.fakeCluster.StartRoll(ctx, q)
}

func (c *tracedCluster) UpdateRoll(ctx context.Context, q api.RollUpdateRequest) error {
	var words []string
	for _, w := range q.Workers {
		words = append(words, w.Route, "is", w.Stage)
	}
	if q.Failure != "" {
		words = append(words, "stop")
	}
	if err := c.step(words...); err != nil {
		return err
	}
	return c.fakeCluster.UpdateRoll(ctx, q)
}

func (c *tracedCluster) EndRoll(ctx context.Context, q api.RollEndRequest) error {
	if err := c.step("end"); err != nil {
		return err
	}
	return c.fakeCluster.EndRoll(ctx, q)
}

func (c *tracedCluster) AwaitDrain(ctx context.Context, t Target, began time.Time) error {
	return cmp.Or(c.step("await drain", t.Worker), c.fakeCluster.AwaitDrain(ctx, t, began))
}

func (c *tracedCluster) AwaitRequests(_ context.Context, t Target) error {
	return c.step("await requests", t.Worker)
}

func (c *tracedCluster) Update(ctx context.Context, w api.RollWorker) error {
	err := c.step("update", w.Route)
	if c.commandTime > 0 {
		return cmp.Or(err, syncutil.Sleep(ctx, c.commandTime))
	}
	return err
}

func (c *tracedCluster) AwaitReady(ctx context.Context, workers []string, aliases map[string]string, timeout time.Duration) ([]string, error) {
	if len(workers) == 0 {
		return nil, nil
	}
	if err := c.step("await ready", strings.Join(workers, " ")); err != nil {
		return nil, err
	}
	return c.fakeCluster.AwaitReady(ctx, workers, aliases, timeout)
}

func (c *tracedCluster) Updated(worker string, took time.Duration, note string) error {
	return c.step(worker, "took", took.String(), note)
}
