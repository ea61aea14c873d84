package admin

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/syncutil"
)

// IntentRequest is the request for a drain, hold or release.
type IntentRequest struct {
	DryRun bool `query:"dry_run" json:"-"`

	Context string `json:"context,omitempty"` // one [application](sites.md#naming-an-application); required without a worker
	Alias   string `json:"alias,omitempty"`   // selects the application with this host name; requires a context
	Reason  string `json:"reason,omitempty"`  // one line of text for the history, which `quorate workers` also shows
	Page    string `json:"page,omitempty"`    // the text of the maintenance page; only for an application on all workers

	// AllNames lets a change on all workers without a host name affect every site that has the context path.
	AllNames bool `json:"all_names,omitempty"`

	// Timeout makes a drain wait up to this many seconds until it is complete. By default, the response is
	// immediate.
	Timeout float64 `json:"timeout,omitempty"`
	// Idle is the number of seconds without requests after which a drain is complete. It is stored with the drain.
	// With 0, a repeated drain keeps its idle time, and a new one has the [default](workers.md#draining-a-worker).
	// With 0.001, a drain waits only for the requests in flight.
	Idle float64 `json:"idle,omitempty"`

	// Keep makes the drain or hold of a worker fail with 409 if an application would have fewer available
	// workers than this.
	Keep       int      `json:"keep,omitempty"`
	Without    []string `json:"without,omitempty"`     // workers that Keep and a dry run must not count as available
	WorkerOnly bool     `json:"worker_only,omitempty"` // for a release: keeps the drains and holds of the worker's applications

	// ForZone marks the change of a worker or its context as part of the [maintenance of its zone](data-centers.md#planned-maintenance-of-a-zone).
	// Such a release keeps an operator's drain or hold that lacks the mark.
	ForZone bool `json:"for_zone,omitempty"`
}

// WorkerIntentRequest is the request for a drain, hold or release of one worker.
type WorkerIntentRequest struct {
	Route string `path:"route" json:"-"` // the worker
	IntentRequest
}

// maxWait is the longest timeout or idle time of a drain, in seconds. It is far from overflowing a time.Duration.
const maxWait = 1_000_000_000

// maxKeep is the largest value of keep. It exceeds any number of workers.
const maxKeep = 1_000_000

// validate returns an InvalidRequestError for values that would otherwise be ignored, resulting in
// a different change than intended.
func (q *IntentRequest) validate() error {
	switch {
	case q.Alias != "" && q.Context == "":
		return invalidField("context", "alias requires a context")
	case q.Keep < 0 || q.Keep > maxKeep:
		return invalidField("keep", "keep is %d: must be 0 to %d", q.Keep, maxKeep)
	case q.Timeout < 0 || q.Timeout > maxWait:
		return invalidField("timeout", "timeout is %v: must be 0 to %d seconds", q.Timeout, maxWait)
	case q.Idle < 0 || q.Idle > maxWait:
		return invalidField("idle", "idle is %v: must be 0 to %d seconds", q.Idle, maxWait)
	}
	return checkReason(q.Reason)
}

// application returns the selector of q, once resolve has accepted it.
func (q *IntentRequest) application() appid.ID {
	return appid.ID{Host: q.Alias, Path: fsm.Path(q.Context)}
}

// resolve replaces the context and the alias with those under which the drain or hold is stored. It returns an error
// unless the worker and the application exist. An empty route stands for all workers.
func (q *IntentRequest) resolve(st *fsm.State, route fsm.JVMRoute, op fsm.Op) error {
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
func (s *Server) changeWorker(op fsm.Op) handler[WorkerIntentRequest, Drain] {
	return func(c *call, q *WorkerIntentRequest) (Drain, error) {
		return s.changeIntent(c, resolveRoute(c.state, q.Route), op, &q.IntentRequest)
	}
}

// changeApplication returns the handler of an application's drain, hold or release on all workers.
func (s *Server) changeApplication(op fsm.Op) handler[IntentRequest, Drain] {
	return func(c *call, q *IntentRequest) (Drain, error) { return s.changeIntent(c, "", op, q) }
}

func (s *Server) changeIntent(c *call, route fsm.JVMRoute, op fsm.Op, q *IntentRequest) (Drain, error) {
	if err := q.resolve(c.state, route, op); err != nil {
		return Drain{}, err
	}
	if q.Keep > 0 && (route == "" || op == fsm.OpRelease) {
		return Drain{}, invalidField("keep", "keep applies only to the drain or hold of a worker")
	}
	if q.ForZone && route == "" {
		return Drain{}, invalidField("for_zone", "for_zone applies only to a worker: omit it, or name a worker")
	}
	commands := s.intentCommands(c.state, route, op, q)
	if err := c.checkScope(commands...); err != nil {
		return Drain{}, err
	}
	if route == "" {
		if err := checkOneApplication(c.state, op, q); err != nil {
			return Drain{}, err
		}
	}
	if err := s.checkKeep(c.state, commands[0], q); err != nil {
		return Drain{}, err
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
		return Drain{}, err
	}
	if op == fsm.OpDrain && q.Timeout > 0 {
		c.allowLongResponse()
		s.awaitDrained(c.request.Context(), route, q)
		if err := c.reauthorize(); err != nil {
			return Drain{}, err
		}
	}
	result := s.drained(c.request.Context(), route, q).visibleTo(c.user)
	if route == "" {
		result.setNames(c.state, q.application())
	}
	if op == fsm.OpRelease && route != "" {
		result.Losing = losingVersions(c.state, route)
	}
	return result, nil
}

// intentCommands returns the commands for a drain, hold or release.
func (s *Server) intentCommands(st *fsm.State, route fsm.JVMRoute, op fsm.Op, q *IntentRequest) []fsm.Command {
	if route == "" {
		return appCommands(st, op, q)
	}
	c := fsm.Command{Op: op, Route: route, Alias: q.Alias, Context: fsm.Path(q.Context)}
	if q.ForZone {
		c.SetForZone()
	}
	q.keepEarlier(st, &c)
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
func (q *IntentRequest) keepEarlier(st *fsm.State, c *fsm.Command) {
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
func (s *Server) checkKeep(st *fsm.State, command fsm.Command, q *IntentRequest) error {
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
func (s *Server) previewIntent(c *call, command fsm.Command, q *IntentRequest) (Drain, error) {
	now := s.drained(c.ctx, command.Route, q).visibleTo(c.user)
	if command.Route == "" {
		now.setNames(c.state, q.application())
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
func (s *Server) awaitDrained(ctx context.Context, r fsm.JVMRoute, q *IntentRequest) {
	ctx, cancel := context.WithTimeout(ctx, secondsToDuration(q.Timeout))
	defer cancel()
	for range syncutil.Every(ctx, time.Second) {
		now := s.drained(ctx, r, q)
		idle := now.RequiredIdle()
		if _, isStored := now.Hold.StoredIdle(); !isStored && q.Idle > 0 { // a hold takes precedence over the drain
			idle = secondsToDuration(q.Idle)
		}
		if now.Over(idle) {
			return
		}
	}
}
