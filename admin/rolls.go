package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

// Rolls is the response to GET /api/v1/rolls.
type Rolls struct {
	Rolls    []Roll `json:"rolls"`    // the rolling deployments that are running or have stopped
	Recorded bool   `json:"recorded"` // always true
}

// Roll is an unfinished [rolling deployment](deploying.md#rolling-deployment).
type Roll struct {
	RollPlan
	Workers   []RollWorker `json:"workers"`             // the workers that take part
	Failure   string       `json:"failure,omitempty"`   // why it has stopped
	By        string       `json:"by"`                  // who started or resumed it
	Since     time.Time    `json:"since"`               // when it last made progress
	Qualifier string       `json:"qualifier,omitempty"` // the balancer, if commands must name it because another has the same application
	RollVerdict
}

// RollKey identifies a run of a rolling deployment.
type RollKey struct {
	Context string `json:"context" required:"true"` // the context path of the application
	Alias   string `json:"alias,omitempty"`         // the host name in its selector
	Run     int64  `json:"run" required:"true"`     // a positive number that the running command has chosen at random
}

// ID returns the selector of the application.
func (k RollKey) ID() appid.ID { return appid.ID{Host: k.Alias, Path: fsm.Path(k.Context)} }

// resolve replaces the context and the alias with those under which the record is stored.
func (k *RollKey) resolve(st *fsm.State) error {
	id, err := resolveApplication(st, k.Context, k.Alias)
	if err != nil {
		return err
	}
	for _, r := range st.Rolls() {
		if r.Run != k.Run {
			continue
		}
		if stored := (appid.ID{Host: r.Alias, Path: r.Path}); stored == k.ID() {
			return nil
		} else if stored != id {
			return endpoint.Errorf(endpoint.NotFound, "run %d is a rolling deployment of %s, not of %s", k.Run, stored, id).In("context")
		}
	}
	k.Context, k.Alias = string(id.Path), id.Host
	return nil
}

// RollPlan holds the settings of a rolling deployment.
type RollPlan struct {
	RollKey
	Balancer    string `json:"balancer,omitempty"`     // the balancer of the application; by default, that of the workers
	ToBalancer  string `json:"to_balancer,omitempty"`  // the balancer to which the workers [move](deploying.md#moving-workers-to-another-balancer)
	Script      string `json:"script,omitempty"`       // a digest of the command line
	Artifacts   string `json:"artifacts,omitempty"`    // a digest of the archives that the command line names
	OnlyContext bool   `json:"only_context,omitempty"` // only the application is drained, not the whole worker
	Domain      string `json:"domain,omitempty"`       // the domain to which it is restricted
	Explicit    bool   `json:"explicit,omitempty"`     // an operator has listed the workers

	SkipJudgement bool `json:"skip_judgement,omitempty"` // neither harm nor doubt stops it
}

// RollWorker is a worker in a rolling deployment.
type RollWorker struct {
	Route string `json:"route"`           // the name of the worker
	Host  string `json:"host"`            // the host of its connector
	Port  int    `json:"port"`            // the port of its connector
	Alias string `json:"alias,omitempty"` // tells the application from others at the same path of the worker
	Stage string `json:"stage"`           // `pending`, `draining`, `updating` or `updated`
}

// The values of RollWorker.Stage.
const (
	RollPending  = "pending"
	RollDraining = "draining"
	RollUpdating = "updating"
	RollUpdated  = "updated"
)

// RollVerdict is the [judgement](deploying.md#how-a-version-is-judged) of the updated workers.
type RollVerdict struct {
	Judged bool           `json:"judged"`          // this replica has a judgement; false once the deployment has stopped
	Harm   string         `json:"harm,omitempty"`  // how the new version clearly harms its users
	Doubt  string         `json:"doubt,omitempty"` // why the deployment must not continue yet
	New    RolloutVersion `json:"new"`             // the updated workers
	Old    RolloutVersion `json:"old"`             // the workers that still have the old version

	DoubtSince time.Time `json:"doubt_since,omitzero"`   // since when there has been a doubt
	OldIsWorse bool      `json:"old_is_worse,omitempty"` // the old version fails most requests, or clearly more than the new one
	// LongestWait is the age in seconds of the updated workers' oldest request that has no response and does not count as hung yet.
	LongestWait float64 `json:"longest_wait,omitempty"`
}

// Progress returns a phrase such as "1 of 3 workers updated; app-2 draining".
func (r *Roll) Progress() string {
	updated := 0
	var withdrawn []string
	for _, w := range r.Workers {
		switch {
		case w.Stage == RollUpdated:
			updated++
		case w.Stage != RollPending && r.Failure != "":
			withdrawn = append(withdrawn, w.Route+" taken out of service")
		case w.Stage != RollPending:
			withdrawn = append(withdrawn, w.Route+" "+w.Stage)
		}
	}
	state := cmp.Or(r.Harm, r.Doubt)
	if r.Failure != "" {
		state = "stopped: " + r.Failure
	}
	change := "updated"
	if r.ToBalancer != "" {
		change = "moved to the balancer " + r.ToBalancer
	}
	count := fmt.Sprintf("%d of %s %s", updated, textfmt.Plural(len(r.Workers), "worker", "workers"), change)
	return strings.Join(textfmt.NonEmpty(count, textfmt.Some(withdrawn, 5), state), "; ")
}

func (s *Server) listRolls(c *call, _ *endpoint.None) (Rolls, error) {
	st, err := c.latestState()
	if err != nil {
		return Rolls{}, err
	}
	list := Rolls{Rolls: []Roll{}, Recorded: true}
	for _, r := range st.Rolls() {
		list.Rolls = append(list.Rolls, s.cfg.Roll(r))
	}
	return list, nil
}

// RollWorkerRequest is a worker of a rolling deployment in a request.
type RollWorkerRequest struct{ RollWorker }

// RollStartRequest is the body of POST /api/v1/rolls/start.
type RollStartRequest struct {
	RollPlan
	Workers  []RollWorkerRequest `json:"workers"`            // the workers that take part
	Replaces int64               `json:"replaces,omitempty"` // the earlier run of the application, if there is one

	DryRun bool `query:"dry_run" json:"-"`
}

// RollUpdateRequest is the body of POST /api/v1/rolls/update.
type RollUpdateRequest struct {
	RollKey
	Workers []RollWorkerRequest `json:"workers,omitempty"` // the workers to add or replace
	Failure string              `json:"failure,omitempty"` // why the deployment has stopped
}

// RollEndRequest is the body of POST /api/v1/rolls/end.
type RollEndRequest struct{ RollKey }

// RollResult is the response to a change of a rolling deployment's record.
type RollResult struct {
	Index uint64 `json:"index"` // the log index of the change
}

// toRoll returns a record with the key and the workers.
func (k RollKey) toRoll(workers []RollWorkerRequest) (*fsm.Roll, error) {
	switch {
	case !strings.HasPrefix(k.Context, "/"):
		return nil, invalidField("context", "context is %q: must be a path that starts with /", k.Context)
	case k.Run <= 0:
		return nil, invalidField("run", "run is %d: must be positive", k.Run)
	}
	r := &fsm.Roll{Path: fsm.Path(k.Context), Alias: k.Alias, Run: k.Run}
	for _, w := range workers {
		stage := slices.Index([]string{fsm.RollPending: RollPending, fsm.RollDraining: RollDraining, fsm.RollUpdating: RollUpdating, fsm.RollUpdated: RollUpdated}, w.Stage)
		if stage < 0 {
			return nil, invalidField("workers", "the stage of %q is %q: must be pending, draining, updating or updated", w.Route, w.Stage)
		}
		r.Workers = append(r.Workers, fsm.RollWorker{Route: fsm.JVMRoute(w.Route), Host: w.Host, Port: w.Port, Alias: w.Alias, Stage: fsm.RollStage(stage)})
	}
	slices.SortFunc(r.Workers, func(a, b fsm.RollWorker) int { return cmp.Compare(a.Route, b.Route) })
	return r, nil
}

// Command returns the command for the request.
func (q *RollStartRequest) Command() (fsm.Command, error) {
	r, err := q.toRoll(q.Workers)
	if err != nil {
		return fsm.Command{}, err
	}
	r.Script = q.Script
	r.Artifacts = q.Artifacts
	r.OnlyContext = q.OnlyContext
	r.Domain = q.Domain
	r.IsExplicit = q.Explicit
	r.SkipsJudgement = q.SkipJudgement
	r.Balancer = fsm.Lower(q.Balancer)
	r.ToBalancer = fsm.Lower(q.ToBalancer)
	return r.StartCommand(q.Replaces), nil
}

// Command returns the command for the request.
func (q *RollUpdateRequest) Command() (fsm.Command, error) {
	r, err := q.toRoll(q.Workers)
	if err != nil {
		return fsm.Command{}, err
	}
	r.Failure = q.Failure
	return r.UpdateCommand(), nil
}

// Command returns the command for the request.
func (q *RollEndRequest) Command() (fsm.Command, error) {
	r, err := q.toRoll(nil)
	if err != nil {
		return fsm.Command{}, err
	}
	return r.EndCommand(), nil
}

// startRoll stores the record of a rolling deployment.
func (s *Server) startRoll(c *call, q *RollStartRequest) (RollResult, error) {
	if err := q.resolve(c.state); err != nil {
		return RollResult{}, err
	}
	if _, err := q.Command(); err != nil {
		return RollResult{}, err
	}
	if q.recordOf(c.state, q.Replaces).Run == 0 && !appid.Exists(c.state, q.ID()) {
		return RollResult{}, unknownApplication(c.state, q.ID())
	}
	if q.ToBalancer == "" {
		if err := q.checkBalancer(c.state); err != nil {
			return RollResult{}, err
		}
	}
	if err := c.checkRollScope(q); err != nil {
		return RollResult{}, err
	}
	if q.ToBalancer != "" {
		if err := s.checkMove(c.state, q); err != nil {
			return RollResult{}, err
		}
	}
	if q.DryRun {
		_, err := q.preview(c.state)
		return RollResult{}, err
	}
	return changeRoll(c, q)
}

// checkRollScope is checkScope for the command of q.
func (c *call) checkRollScope(q *RollStartRequest) error {
	command, err := q.Command()
	if err != nil {
		return err
	}
	return c.checkScope(command)
}

// preview returns the state with the record of q.
func (q *RollStartRequest) preview(st *fsm.State) (*fsm.State, error) {
	command, err := q.Command()
	if err != nil {
		return nil, err
	}
	command.Origin = fsm.FromOperator
	next, result := fsm.Preview(st, command)
	if result.Code != fsm.OK {
		return nil, endpoint.Errorf(endpoint.Refused, "%s", result.Mess)
	}
	return next, nil
}

// recordOf returns the record of a run at the path of q, or an empty one.
func (q *RollStartRequest) recordOf(st *fsm.State, run int64) *fsm.Roll {
	for _, r := range st.Rolls() {
		if string(r.Path) == q.Context && r.Run == run {
			return r
		}
	}
	return new(fsm.Roll)
}

// checkMove refuses a change of the balancer that would affect clients. One that has begun can always
// continue or go back.
func (s *Server) checkMove(st *fsm.State, q *RollStartRequest) error {
	from, to := fsm.Lower(q.Balancer), fsm.Lower(q.ToBalancer)
	if from == "" || from == to {
		return invalidField("balancer", "balancer is %q: must be the balancer that the workers leave for %q", q.Balancer, q.ToBalancer)
	}
	next, err := q.preview(st)
	if err != nil {
		return err
	}
	earlier := q.recordOf(st, q.Replaces)
	continuesMove := earlier.Balancer == from && earlier.ToBalancer == to
	reversesMove := earlier.Balancer == to && earlier.ToBalancer == from
	if continuesMove || reversesMove {
		return nil
	}
	if why := s.cfg.CheckMove(next, q.recordOf(next, q.Run)); why != "" {
		return endpoint.Errorf(endpoint.Refused, "the workers cannot move to the balancer %s: %s", to, why)
	}
	return nil
}

// checkBalancer sets the default of q.Balancer. It refuses workers of several balancers, unless an operator has
// listed them or an earlier run had them.
func (q *RollStartRequest) checkBalancer(st *fsm.State) error {
	r, err := q.toRoll(q.Workers)
	if err != nil {
		return err
	}
	earlier := q.recordOf(st, q.Replaces)
	switch names := st.BalancersOf(r); {
	case len(names) == 0:
		q.Balancer = cmp.Or(q.Balancer, earlier.Balancer)
	case q.Balancer != "" && !slices.Equal(names, []string{fsm.Lower(q.Balancer)}):
		return invalidField("balancer", "balancer is %q, but the workers are in %s: list only its workers", q.Balancer, strings.Join(names, ", "))
	case len(names) == 1:
		q.Balancer = names[0]
	case earlier.Balancer != "" && slices.Equal(names, st.BalancersOf(earlier)): // a worker has returned in another one
		q.Balancer = earlier.Balancer
	case !q.Explicit && len(st.BalancersOf(earlier)) < 2:
		return invalidField("balancer", "%s is in several balancers, so select the workers of one with --balancer or --worker; %s", q.ID(), ThereAre("", names))
	}
	return nil
}

type rollRequest interface {
	resolve(*fsm.State) error
	Command() (fsm.Command, error)
}

// changeRoll proposes a change to the record.
func changeRoll[Q rollRequest](c *call, q Q) (RollResult, error) {
	if err := q.resolve(c.state); err != nil {
		return RollResult{}, err
	}
	command, err := q.Command()
	if err != nil {
		return RollResult{}, err
	}
	index, err := c.propose("", command)
	return RollResult{index}, err
}
