package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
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

// ToRoll returns a record with the key and the workers.
func (k RollKey) ToRoll(workers []RollWorkerRequest) (*fsm.Roll, error) {
	switch {
	case !strings.HasPrefix(k.Context, "/"):
		return nil, InvalidField("context", "context is %q: must be a path that starts with /", k.Context)
	case k.Run <= 0:
		return nil, InvalidField("run", "run is %d: must be positive", k.Run)
	}
	r := &fsm.Roll{Path: fsm.Path(k.Context), Alias: k.Alias, Run: k.Run}
	for _, w := range workers {
		stage := slices.Index([]string{fsm.RollPending: RollPending, fsm.RollDraining: RollDraining, fsm.RollUpdating: RollUpdating, fsm.RollUpdated: RollUpdated}, w.Stage)
		if stage < 0 {
			return nil, InvalidField("workers", "the stage of %q is %q: must be pending, draining, updating or updated", w.Route, w.Stage)
		}
		r.Workers = append(r.Workers, fsm.RollWorker{Route: fsm.JVMRoute(w.Route), Host: w.Host, Port: w.Port, Alias: w.Alias, Stage: fsm.RollStage(stage)})
	}
	slices.SortFunc(r.Workers, func(a, b fsm.RollWorker) int { return cmp.Compare(a.Route, b.Route) })
	return r, nil
}

// Command returns the command for the request.
func (q *RollStartRequest) Command() (fsm.Command, error) {
	r, err := q.ToRoll(q.Workers)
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
	r, err := q.ToRoll(q.Workers)
	if err != nil {
		return fsm.Command{}, err
	}
	r.Failure = q.Failure
	return r.UpdateCommand(), nil
}

// Command returns the command for the request.
func (q *RollEndRequest) Command() (fsm.Command, error) {
	r, err := q.ToRoll(nil)
	if err != nil {
		return fsm.Command{}, err
	}
	return r.EndCommand(), nil
}

// Key returns the key of a request that embeds it.
func (k *RollKey) Key() *RollKey { return k }
