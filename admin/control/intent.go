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
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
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

// changeWorker returns the handler of a worker's drain, hold or release.
func (s *Server) changeWorker(op fsm.Op) handler[api.WorkerIntentRequest, api.Drain] {
	return func(c *call, q *api.WorkerIntentRequest) (api.Drain, error) {
		return s.changeIntent(c, resolveRoute(c.state, q.Route), op, &q.IntentRequest)
	}
}

// changeApplication returns the handler of an application's drain, hold or release on all workers.
func (s *Server) changeApplication(op fsm.Op) handler[api.IntentRequest, api.Drain] {
	return func(c *call, q *api.IntentRequest) (api.Drain, error) { return s.changeIntent(c, "", op, q) }
}

func (s *Server) changeIntent(c *call, route fsm.JVMRoute, op fsm.Op, q *api.IntentRequest) (api.Drain, error) {
	if err := resolveIntent(q, c.state, route, op); err != nil {
		return api.Drain{}, err
	}
	if q.Keep > 0 && (route == "" || op == fsm.OpRelease) {
		return api.Drain{}, api.InvalidField("keep", "keep applies only to the drain or hold of a worker")
	}
	if q.ForZone && route == "" {
		return api.Drain{}, api.InvalidField("for_zone", "for_zone applies only to a worker: omit it, or name a worker")
	}
	commands := s.intentCommands(c.state, route, op, q)
	if err := c.checkScope(commands...); err != nil {
		return api.Drain{}, err
	}
	if route == "" {
		if err := checkOneApplication(c.state, op, q); err != nil {
			return api.Drain{}, err
		}
	}
	if err := s.checkKeep(c.state, commands[0], q); err != nil {
		return api.Drain{}, err
	}
	if q.DryRun {
		return s.previewIntent(c, commands[0], q)
	}
	if _, err := c.propose(q.Reason, commands...); err != nil {
		if e, ok := errors.AsType[*endpoint.Error](err); ok && e.Code == endpoint.Refused && q.Keep > 0 {
			e.Detail += keepAdvice // a concurrent command has taken another worker
		} else if ok && e.Code == endpoint.Refused && op != fsm.OpRelease {
			e.Hint = "Run `quorate workers` to see the drains and holds, and `quorate release` to end one"
		}
		return api.Drain{}, err
	}
	if op == fsm.OpDrain && q.Timeout > 0 {
		c.allowLongResponse()
		s.awaitDrained(c.request.Context(), route, q)
		if err := c.reauthorize(); err != nil {
			return api.Drain{}, err
		}
	}
	result := visibleTo(s.drained(c.request.Context(), route, q), c.user)
	if route == "" {
		setNames(&result, c.state, q.Selector())
	}
	if op == fsm.OpRelease && route != "" {
		result.Losing = stateview.LosingVersionsOf(c.state, route)
	}
	return result, nil
}

// intentCommands returns the commands for a drain, hold or release.
func (s *Server) intentCommands(st *fsm.State, route fsm.JVMRoute, op fsm.Op, q *api.IntentRequest) []fsm.Command {
	if route == "" {
		return appCommands(st, op, q)
	}
	c := fsm.Command{Op: op, Route: route, Alias: q.Alias, Context: fsm.Path(q.Context)}
	if q.ForZone {
		c.SetForZone()
	}
	keepEarlier(q, st, &c)
	switch {
	case q.Keep > 0:
		unavailable := s.cfg.Failed(&c)
		for _, name := range q.Without {
			unavailable = append(unavailable, resolveRoute(st, name))
		}
		c.SetKeep(q.Keep, slices.DeleteFunc(unavailable, func(r fsm.JVMRoute) bool { return st.Node(r) == nil }))
	case op == fsm.OpRelease && q.Context == "" && !q.WorkerOnly && !q.ForZone:
		return s.workerCommands(st, route, op)
	}
	return []fsm.Command{c}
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

const keepAdvice = "; start, repair or release another worker first, or lower --keep"

// checkKeep returns an error if a drain or hold would leave too few workers. The state machine counts them
// again, in case of concurrent commands, but does not know the rules.
func (s *Server) checkKeep(st *fsm.State, command fsm.Command, q *api.IntentRequest) error {
	if q.Keep == 0 {
		return nil
	}
	command.Origin = fsm.FromOperator
	_, result := fsm.Preview(st, command)
	why := cmp.Or(s.cfg.CheckKeep(&command, q.Keep, q.Without), result.Mess)
	if why != "" {
		return endpoint.Errorf(endpoint.Refused, "%s", why+keepAdvice)
	}
	return nil
}

// previewIntent returns the result of the dry run of a drain, hold or release.
func (s *Server) previewIntent(c *call, command fsm.Command, q *api.IntentRequest) (api.Drain, error) {
	now := visibleTo(s.drained(c.ctx, command.Route, q), c.user)
	if command.Route == "" {
		setNames(&now, c.state, q.Selector())
	}
	if command.Op != fsm.OpRelease {
		now.Unserved = s.unservedWithout(string(command.Route), q.Context, q.Alias, q.Without...)
		if s.cfg.HasTwin == nil || !s.cfg.HasTwin(string(command.Route)) {
			now.Impact = s.impactOf(c.state, command)
		}
	}
	return now, nil
}

// awaitDrained blocks until the worker is drained or q.Timeout expires.
func (s *Server) awaitDrained(ctx context.Context, r fsm.JVMRoute, q *api.IntentRequest) {
	ctx, cancel := context.WithTimeout(ctx, api.Seconds(q.Timeout))
	defer cancel()
	for range syncutil.Every(ctx, time.Second) {
		now := s.drained(ctx, r, q)
		idle := now.RequiredIdle()
		if _, isStored := now.Hold.StoredIdle(); !isStored && q.Idle > 0 { // a hold takes precedence over the drain
			idle = api.Seconds(q.Idle)
		}
		if now.Over(idle) {
			return
		}
	}
}
