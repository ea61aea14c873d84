// Package roll runs a rolling deployment: it drains one worker after another, has a command update it, and
// continues only while the updated workers are judged healthy. The judgement itself is that of package rollout.
package roll

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/appid"
)

// Options are the settings of a deployment.
type Options struct {
	Application appid.ID
	Balancer    string   // required if several have the application, unless the other options select one
	ToBalancer  string   // if set, the command moves each worker to this balancer
	Domain      string   // if set, only the workers of this domain take part
	Workers     []string // if set, only these take part
	Parallel    int
	Keep        int
	Expendable  []string // context paths of the applications to which Keep does not apply
	OnlyContext bool     // only the application is drained, not the whole worker

	Resume        bool // continue an earlier run
	StartOver     bool // replace an earlier run, if there is one, and update its finished workers again
	SkipJudgement bool // neither harm nor doubt stops the deployment

	// Digests of the command line, and of the archives that it names. The second is "" if there are none.
	Script, Artifacts string

	Timeout      time.Duration // for a worker to be ready after its command, or after a failure
	Settle       time.Duration // the minimum time for which a released worker is watched
	Observe      time.Duration // the maximum, if it has too few requests
	DoubtTimeout time.Duration // how long a doubt can delay the deployment
	Deadline     time.Duration // for the whole deployment; 0 means none
}

// A Target is a worker, or one application on it.
type Target struct {
	Worker         string
	Context, Alias string // empty for the whole worker
}

// An Action is a drain, a hold or a release.
type Action int

// The actions.
const (
	Drain Action = iota
	Hold
	Release
)

// A Change is the request for an action.
type Change struct {
	Action Action
	Target
	Reason  string
	Keep    int
	DryRun  bool
	Patient bool // retry for a while after a refusal
}

// The errors of Cluster.Change and Cluster.HoldOf wrap these, where they apply.
var (
	ErrAbsent    = errors.New("the worker or its application is not registered")
	ErrRefused   = errors.New("the cluster has refused the change")
	ErrUncertain = errors.New("the change may have been applied")
)

// A Cluster is what a deployment acts on. The methods that change it retry after transient errors.
type Cluster interface {
	Workers(context.Context) (api.Workers, error)
	// Holds lists all drains and holds, including those of workers and contexts that are not registered.
	Holds(context.Context) ([]api.Intent, error)
	// HoldOf returns the drain or hold of a target, or nil. It retries after transient errors.
	HoldOf(context.Context, Target) (*api.Hold, error)
	Change(context.Context, Change) error

	// Rolls lists the records. The methods after it are called only if the cluster can store them.
	Rolls(context.Context) (api.Rolls, error)
	StartRoll(context.Context, api.RollStartRequest) error
	UpdateRoll(context.Context, api.RollUpdateRequest) error
	EndRoll(context.Context, api.RollEndRequest) error

	// The remaining methods run while another goroutine calls those above.

	// AwaitDrain waits until a target, which was drained at the given time, is idle or unregistered.
	AwaitDrain(context.Context, Target, time.Time) error
	// AwaitRequests waits until a held target has no requests in flight.
	AwaitRequests(context.Context, Target) error
	// Update runs the operator's command for a worker. Several calls can run at the same time.
	Update(context.Context, api.RollWorker) error
	// AwaitReady waits until the application is healthy on drained workers, and returns those on which it is.
	// The aliases, by worker, select the application on a worker that has several sites at its path.
	AwaitReady(ctx context.Context, workers []string, aliases map[string]string, timeout time.Duration) ([]string, error)
}

// An Output shows the progress of a deployment.
type Output interface {
	Printf(format string, args ...any)
	// Updated reports that a worker has been released. The note says why it still takes no new sessions, or is "".
	Updated(worker string, took time.Duration, note string) error
}
