package local

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// operator is the state of the simulated operator.
type operator struct {
	addresses map[string]string // addresses of the static workers, by name

	// mu is held during each action, and while the nemesis needs a steady state.
	mu       sync.Mutex
	settings *feature.Settings // the variant that was applied last
	// repeat holds the orders that restore the steady state after an unacknowledged command. Such a
	// command can still take effect until its fault is healed.
	repeat []order

	// purging is held during each purge, and during a pause. Purges do not need mu, because an action
	// can hold that for a whole partition.
	purging sync.Mutex

	hasStoppedSite bool // all replicas remember the host name of stoppedSite
}

// operatorAction is something that the operator does at random times, also during faults. It leaves
// all workers in service.
type operatorAction struct {
	feature string // the feature that the action requires, if any
	share   int    // relative frequency
	do      func(*localRunner, context.Context, *rand.Rand)
}

var operatorActions = []operatorAction{
	{share: 3, do: (*localRunner).changeSettings},
	{share: 2, do: suspendBriefly("drain", false)},
	{share: 2, do: suspendBriefly("hold", false)},
	{share: 2, do: suspendBriefly("hold", true)},
	{share: 1, do: (*localRunner).changeWeight, feature: feature.Weights},
	{share: 1, do: (*localRunner).reloadUnchanged},
	{share: 2, do: (*localRunner).suspendTCPWorker, feature: feature.TCP},
}

// setUpOperator applies the first variant of the settings.
func (l *localRunner) setUpOperator(ctx context.Context) error {
	l.operator.addresses = map[string]string{}
	for _, w := range l.allWorkers() {
		if w.spec.Static {
			l.operator.addresses[w.Name] = w.advertisedAddress()
		}
	}
	for _, w := range l.tcpWorkers {
		l.operator.addresses[w.Name] = w.Address
	}
	l.databases.addAddresses(l.operator.addresses)
	rng := rand.New(rand.NewPCG(l.Seed, 2001))
	l.operator.settings = l.features.Settings(rng, l.Workers, l.operator.addresses)
	return l.insist(ctx, rng, settingsOrder(l.operator.settings))
}

// runOperator simulates an operator until the workload stops.
func (l *localRunner) runOperator(ctx context.Context) {
	rng := rand.New(rand.NewPCG(l.Seed, 2000))
	var actions []operatorAction
	for _, a := range operatorActions {
		if a.feature == "" || l.features.Has(a.feature) {
			actions = append(actions, slices.Repeat([]operatorAction{a}, a.share)...)
		}
	}
	for pause := time.Duration(0); l.workload.Pause(pause); pause = 700 * time.Millisecond {
		l.operator.mu.Lock()
		actions[rng.IntN(len(actions))].do(l, ctx, rng)
		l.operator.mu.Unlock()
	}
}

// pauseOperator waits for the operator's current action, and prevents further ones until the
// returned function is called. No worker is drained or held then.
func (l *localRunner) pauseOperator(ctx context.Context) (resume func()) {
	l.operator.purging.Lock()
	l.operator.mu.Lock()
	orders := l.operator.repeat
	l.operator.repeat = nil
	for _, o := range orders {
		if o.request.Name == api.ChangeSettings.Name {
			o = settingsOrder(l.operator.settings)
		}
		l.insist(ctx, rand.New(rand.NewPCG(l.Seed, 2002)), o)
	}
	return func() {
		l.operator.mu.Unlock()
		l.operator.purging.Unlock()
	}
}

// randomWorker returns the specification of a worker. Half of the time it is a worker of
// feature.Shop.
func (l *localRunner) randomWorker(rng *rand.Rand) feature.Worker {
	list, others := l.features.Workers(l.Workers)
	if rng.IntN(2) == 0 {
		list = others
	}
	return list[rng.IntN(len(list))]
}

// changeSettings applies another variant of the shared settings.
func (l *localRunner) changeSettings(ctx context.Context, rng *rand.Rand) {
	l.operator.settings = l.features.Settings(rng, l.Workers, l.operator.addresses)
	o := settingsOrder(l.operator.settings)
	if !l.sendOrder(ctx, rng, o) {
		l.operator.repeat = append(l.operator.repeat, o)
	}
}

// suspendBriefly returns an action that drains or holds a worker, or only its application, and
// releases it shortly afterwards.
func suspendBriefly(intent string, onlyApp bool) func(*localRunner, context.Context, *rand.Rand) {
	return func(l *localRunner, ctx context.Context, rng *rand.Rand) {
		w, app := l.randomWorker(rng), ""
		if onlyApp {
			app = w.App
		}
		l.suspendAndRelease(ctx, rng, intent, w.Name, app)
	}
}

func (l *localRunner) suspendAndRelease(ctx context.Context, rng *rand.Rand, intent, worker, app string) {
	release := intentOrder("release", worker, app)
	if !l.sendOrder(ctx, rng, intentOrder(intent, worker, app)) {
		l.operator.repeat = append(l.operator.repeat, release)
	}
	syncutil.Sleep(ctx, time.Duration(200+rng.IntN(800))*time.Millisecond)
	l.insist(ctx, rng, release)
}

// changeWeight overrides a worker's weight. No weight is so low that a survey could miss the worker.
func (l *localRunner) changeWeight(ctx context.Context, rng *rand.Rand) {
	w := l.randomWorker(rng)
	if w.App == feature.Zoned { // its zones must keep equal capacities
		return
	}
	route, percent := w.Name, []int{50, 100, 200}[rng.IntN(3)]
	l.sendOrder(ctx, rng, order{fmt.Sprintf("weight %s %d%%", route, percent),
		api.SetWorkerWeight.Request(api.WeightRequest{Route: route, Percent: &percent})})
}

func (l *localRunner) reloadUnchanged(ctx context.Context, rng *rand.Rand) {
	l.sendOrder(ctx, rng, reloadOrder)
}

// order is a request to the admin API, with its description for the history.
type order struct {
	what    string
	request endpoint.Request
}

var reloadOrder = order{"reload", api.ReloadConfiguration.Request(endpoint.None{})}

// settingsOrder forces settings with declared sites, because a variant can move a host name from one
// site to another.
func settingsOrder(s *feature.Settings) order {
	return order{"apply settings", api.ChangeSettings.Request(api.SettingsRequest{Configuration: []byte(s.YAML()), Force: s.HasSites})}
}

var intentEndpoints = map[string]endpoint.Endpoint[api.WorkerIntentRequest, api.Drain]{
	"drain": api.DrainWorker, "hold": api.HoldWorker, "release": api.ReleaseWorker,
}

// intentOrder returns the order to drain, hold or release a worker, or one of its applications.
func intentOrder(intent, route, app string) order {
	q := api.WorkerIntentRequest{Route: route, Context: app, Reason: "jepsen-lite"}
	if intent == "drain" && app == "" {
		q.Idle = 90
	}
	return order{strings.TrimSpace(intent + " " + route + " " + app), intentEndpoints[intent].Request(q)}
}

func removeOrder(route string) order {
	return order{"remove " + route, api.RemoveWorker.Request(api.RemoveWorkerRequest{Route: route})}
}

// insist sends an order until it is acknowledged. Its timeout lets the run end if the cluster never
// recovers.
func (l *localRunner) insist(ctx context.Context, rng *rand.Rand, o order) error {
	ctx, cancel := context.WithTimeout(ctx, 2*stepTimeout)
	defer cancel()
	for {
		err := l.sendOrderTo(ctx, l.replicas[rng.IntN(len(l.replicas))], o)
		if err == nil {
			return nil
		}
		if syncutil.Sleep(ctx, 100*time.Millisecond) != nil {
			return fmt.Errorf("%s: %w", o.what, err)
		}
	}
}

// sendOrder sends an order to a random replica, and reports whether it was acknowledged.
func (l *localRunner) sendOrder(ctx context.Context, rng *rand.Rand, o order) bool {
	return l.sendOrderTo(ctx, l.replicas[rng.IntN(len(l.replicas))], o) == nil
}

// sendOrderTo sends an order to a replica and records it.
func (l *localRunner) sendOrderTo(ctx context.Context, r *localcluster.Replica, x order) error {
	o := history.Operation{Kind: history.Order, Who: "operator", What: x.what, Via: r.Name, Began: time.Now(), Outcome: history.OK}
	_, err := r.Do(ctx, x.request)
	if refused, said := errors.AsType[*localcluster.Refusal](err); said {
		o.Outcome, o.Note = history.Refused, refused.Error()
	} else if err != nil {
		o.Outcome, o.Note = history.Unknown, err.Error()
	}
	o.Ended = time.Now()
	l.record.Add(o)
	return err
}
