package control

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/syncutil"
)

// resolveIntent replaces the context and the alias with those under which the drain or hold is stored. It returns an error
// unless the worker and the application exist. An empty route stands for all workers.
func resolveIntent(q *api.IntentRequest, st *fsm.State, route fsm.JVMRoute, op fsm.Op) error {
	id, err := resolveApplication(st, q.Context, q.Alias)
	if err != nil {
		return err
	}
	id = appid.ResolveOn(st, id, route)
	q.Context, q.Alias = string(id.Path), id.Host
	if route != "" {
		return checkWorkerChange(st, route, op, q)
	}
	if h := appHoldOf(st, id); h != nil {
		q.Alias = h.Alias
	}
	return checkAppChange(st, op, q)
}

// ChangeWorker returns the handler of a worker's drain, hold or release.
func ChangeWorker(op fsm.Op) Handler[api.WorkerIntentRequest, api.Drain] {
	return func(c *Call, q *api.WorkerIntentRequest) (api.Drain, error) {
		return c.changeIntent(resolveRoute(c.state, q.Route), op, &q.IntentRequest)
	}
}

// ChangeApplication returns the handler of an application's drain, hold or release on all workers.
func ChangeApplication(op fsm.Op) Handler[api.IntentRequest, api.Drain] {
	return func(c *Call, q *api.IntentRequest) (api.Drain, error) { return c.changeIntent("", op, q) }
}

func (c *Call) changeIntent(route fsm.JVMRoute, op fsm.Op, q *api.IntentRequest) (api.Drain, error) {
	change, err := c.planIntent(route, op, q)
	if err != nil {
		return api.Drain{}, err
	}
	if _, err := c.commit(change); err != nil {
		return api.Drain{}, withIntentAdvice(err, op, q)
	}
	if op == fsm.OpDrain && q.Timeout > 0 && !q.DryRun {
		c.awaitDrained(route, q)
	}
	return c.describeIntent(change, q), nil
}

// planIntent resolves a drain, hold or release.
func (c *Call) planIntent(route fsm.JVMRoute, op fsm.Op, q *api.IntentRequest) (*whatif.Change, error) {
	if err := resolveIntent(q, c.state, route, op); err != nil {
		return nil, err
	}
	if q.Keep > 0 && (route == "" || op == fsm.OpRelease) {
		return nil, api.InvalidField("keep", "keep applies only to the drain or hold of a worker")
	}
	if q.ForZone && route == "" {
		return nil, api.InvalidField("for_zone", "for_zone applies only to a worker: omit it, or name a worker")
	}
	commands := c.intentCommands(c.state, route, op, q)
	if route == "" {
		if err := cmp.Or(c.checkScope(c.state, commands), checkOneApplication(c.state, op, q)); err != nil {
			return nil, err
		}
	}
	change := c.plan(whatif.Withdrawal, withReason(q.Reason, commands...)...)
	change.DryRun = q.DryRun
	change.Keep = q.Keep
	change.Without = q.Without
	return change, nil
}

// withIntentAdvice adds a way out if the state machine has rejected a drain or hold.
func withIntentAdvice(err error, op fsm.Op, q *api.IntentRequest) error {
	rejection, isRejected := errors.AsType[*api.Refused](err)
	switch {
	case !isRejected || op == fsm.OpRelease:
	case q.Keep > 0:
		rejection.Detail += whatif.KeepAdvice // a concurrent command has taken another worker
	default:
		rejection.Hint = "Run `quorate workers` to see the drains and holds, and `quorate release` to end one"
	}
	return err
}

// describeIntent returns the result of a drain, hold or release, or of its dry run.
func (c *Call) describeIntent(change *whatif.Change, q *api.IntentRequest) api.Drain {
	route, isRelease := change.Commands[0].Route, change.Commands[0].Op == fsm.OpRelease
	d := c.drained(c.request, route, q)
	d.Applications = applicationsOf(c.state, route, q.Selector())
	if route == "" {
		setNames(&d, c.state, q.Selector())
	}
	switch {
	case isRelease && route != "" && !q.DryRun:
		d.Losing = stateview.LosingVersionsOf(c.state, route)
	case !isRelease && q.DryRun:
		d.Unserved = c.UnservedWithout(string(route), q.Context, q.Alias, q.Without...)
		if !c.Observer.View().HasTwin(route) { // much faster than the impact
			d.Impact = change.Impact()
		}
	}
	return d
}

// UnservedWithout returns the paths of the applications that would accept no new sessions if a worker were drained.
// A non-empty path or alias limits the drain, and the other workers count as drained too.
func (c *Control) UnservedWithout(worker, path, alias string, others ...string) []string {
	if worker == "" {
		return nil // an application that is drained on all workers is unavailable on purpose
	}
	c.Prober.VerifySubstitutes(fsm.JVMRoute(worker))
	return c.Observer.View().UnservedWithout(fsm.JVMRoute(worker), fsm.Path(path), alias, others...)
}

// intentCommands returns the commands for a drain, hold or release.
func (c *Call) intentCommands(st *fsm.State, route fsm.JVMRoute, op fsm.Op, q *api.IntentRequest) []fsm.Command {
	if route == "" {
		return appCommands(st, op, q)
	}
	command := fsm.Command{Op: op, Route: route, Alias: q.Alias, Context: fsm.Path(q.Context)}
	if q.ForZone {
		command.SetForZone()
	}
	keepEarlier(q, st, &command)
	switch {
	case q.Keep > 0:
		unavailable := c.Observer.View().FailedFor(&command)
		for _, name := range q.Without {
			unavailable = append(unavailable, resolveRoute(st, name))
		}
		command.SetKeep(q.Keep, slices.DeleteFunc(unavailable, func(r fsm.JVMRoute) bool { return st.Node(r) == nil }))
	case op == fsm.OpRelease && q.Context == "" && !q.WorkerOnly && !q.ForZone:
		return WorkerCommands(st, route, op)
	}
	return []fsm.Command{command}
}

// keepEarlier sets the reason of q and the idle time of c. What q omits stays as it is, because the request may repeat
// a drain or follow it with a hold.
func keepEarlier(q *api.IntentRequest, st *fsm.State, c *fsm.Command) {
	old := st.HoldReplacedBy(c)
	if c.Op != fsm.OpRelease {
		q.Reason = cmp.Or(q.Reason, old.Reason)
	}
	if c.Op == fsm.OpDrain {
		c.SetIdle(cmp.Or(int64(math.Ceil(q.Idle*1000)), old.Idle))
	}
}

// awaitDrained blocks until the worker is drained or q.Timeout expires.
func (c *Call) awaitDrained(r fsm.JVMRoute, q *api.IntentRequest) {
	ctx, cancel := context.WithTimeout(c.request, api.Seconds(q.Timeout))
	defer cancel()
	for range syncutil.Every(ctx, time.Second) {
		now := c.drained(ctx, r, q)
		idle := now.RequiredIdle()
		if _, isStored := now.Hold.StoredIdle(); !isStored && q.Idle > 0 { // a hold takes precedence over the drain
			idle = api.Seconds(q.Idle)
		}
		if now.Over(idle) {
			return
		}
	}
}

// WorkerCommands returns the commands that apply op to an entire worker. A release also releases the
// worker's contexts, as enabling a node does in httpd.
func WorkerCommands(st *fsm.State, r fsm.JVMRoute, op fsm.Op) []fsm.Command {
	out := []fsm.Command{{Op: op, Route: r}}
	if op != fsm.OpRelease {
		return out
	}
	return append(out, contextReleases(st, r)...)
}

// contextReleases returns the commands that end the drains and holds of a worker's applications.
func contextReleases(st *fsm.State, r fsm.JVMRoute) (commands []fsm.Command) {
	intent := st.Intent(r)
	if intent == nil {
		return nil
	}
	for _, h := range intent.Contexts { // sorted by path
		commands = append(commands, fsm.Command{Op: fsm.OpRelease, Origin: fsm.FromOperator, Route: r, Context: h.Path})
	}
	return slices.CompactFunc(commands, func(a, b fsm.Command) bool { return a.Context == b.Context })
}
