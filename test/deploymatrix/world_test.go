package deploymatrix

import (
	"container/heap"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/admin/control/rollout"
	"github.com/quorate/quorate/admin/control/status/clusterstatus"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/internal/worker/errorrate"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

const (
	path           = "/shop"
	otherPath      = "/api"
	sessionTimeout = time.Minute
	// tick is the resolution of the events.
	tick = 10 * time.Millisecond
)

// A world is a cluster with one application, its workers and its clients. It must run in a synctest bubble.
type world struct {
	scenario
	controller rollout.Controller

	mu sync.Mutex // guards everything below; events run with it
	*rand.Rand
	events     eventQueue
	table      *route.Table
	updater    route.Updater
	limits     *overload.Applications
	workers    map[string]*worker
	leaderAt   time.Time          // there is no leader before this time
	reports    [2]raftnode.Report // this replica's, and that of a peer, which is a second older
	current    *outcome           // of the release in progress
	liveNumber int                // of the last release that has succeeded
	visitors   int
}

func newWorld(s scenario, seed uint64, dataDir string) *world {
	log := slog.New(slog.DiscardHandler)
	w := &world{scenario: s, Rand: rand.New(rand.NewPCG(seed, 66)), table: route.Compile(fsm.New(), route.Options{}),
		limits: overload.NewApplications(log), workers: map[string]*worker{}, current: new(outcome)}
	w.controller = rollout.Controller{State: w.state, Observe: w.observe, DataDir: dataDir, Log: log, Propose: func(_ context.Context, c fsm.Command) error {
		c.Origin = fsm.FromSystem
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.apply(c)
	}}
	application := fsm.Application{Context: path, SessionTimeout: sessionTimeout.Milliseconds(),
		HealthCheck: fsm.HealthCheck{Path: path + "/health", Interval: 1000, Timeout: 1000, Rise: 1, Fall: 1}}
	if s.sessions == affinityCookie {
		application.SessionCookie = "ROUTEID"
	}
	if s.hasLimits {
		application.Concurrency = fsm.Concurrency{PerWorker: 20, Total: 50, Queue: 1000, QueueTimeout: 30_000, NewSessionTimeout: 3000}
		if s.rate == 1 {
			application.Concurrency.PerWorker, application.Concurrency.Total = 4, 12
		}
	}
	settings := fsm.DefaultSettings()
	settings.Applications = []fsm.Application{application}
	w.mustApply(fsm.Command{Op: fsm.OpSchema, Version: fsm.SchemaVersion}, fsm.Command{Op: fsm.OpSettings, Settings: &settings})
	w.limits.Update(w.table.State().Settings())
	w.every(overload.Round, func() { w.limits.Share("", 1, nil) })
	w.every(time.Second, w.checkHealth)
	return w
}

func (w *world) state() *fsm.State {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.table.State()
}

func (w *world) hasLeader() bool { return !time.Now().Before(w.leaderAt) }

var errNoLeader = errors.New("no leader")

// apply commits a command. The error is errNoLeader or the rejection.
func (w *world) apply(c fsm.Command) error {
	if !w.hasLeader() {
		return errNoLeader
	}
	old := w.table.State()
	state, results, err := fsm.Apply(old, fsm.Entry{Schema: old.Schema(), Time: time.Now().UnixMilli(), Commands: []fsm.Command{c}})
	if err != nil {
		return err
	}
	w.table, _ = w.updater.Apply(w.table, state, results)
	if results[0].Code != fsm.OK {
		return errors.New(results[0].Mess)
	}
	if c.Op == fsm.OpRemove {
		w.limits.RemoveWorker(string(c.Route))
	}
	return nil
}

func (w *world) mustApply(commands ...fsm.Command) {
	for _, c := range commands {
		if err := w.apply(c); err != nil {
			panic(c.Op.String() + ": " + err.Error())
		}
	}
}

// withLeader calls f with the lock as soon as there is a leader.
func (w *world) withLeader(f func() error) error {
	for {
		w.mu.Lock()
		if w.hasLeader() {
			defer w.mu.Unlock()
			return f()
		}
		w.mu.Unlock()
		pause(time.Second)
	}
}

func pause(d time.Duration) { time.Sleep(d) }

// await polls a condition, with the lock, every second.
func (w *world) await(ctx context.Context, isDone func() bool) error {
	for range syncutil.Every(ctx, time.Second) {
		w.mu.Lock()
		done := isDone()
		w.mu.Unlock()
		if done {
			return nil
		}
	}
	return ctx.Err()
}

// view returns what the replicas know.
func (w *world) view() clusterstatus.View {
	v := clusterstatus.View{Now: time.Now(), Table: w.table, Probes: map[fsm.JVMRoute]clusterstatus.Probe{}}
	for _, r := range w.reports[0].Unreachable {
		v.Probes[r] = clusterstatus.Probe{Unreachable: true}
	}
	for i, name := range []string{"lb1", "lb2"} {
		v.Members = append(v.Members, raftnode.Member{ID: name, Name: name, Self: i == 0, Voter: true, Reachable: true, Report: w.reports[i]})
	}
	return v
}

func (w *world) observe() rollout.Observation {
	w.mu.Lock()
	defer w.mu.Unlock()
	v := w.view()
	contextOn := func(n *fsm.Node) *fsm.Context { return n.Context("", path) }
	failed, unproven := v.FailedByApplication()(path, contextOn), v.UnprovenByApplication()(path, contextOn)
	return rollout.Observation{Outcomes: map[string][]errorrate.Step{"lb1": w.table.RolloutOutcomes()}, HasLeader: w.hasLeader(), Entrances: w.table.EntrancesOf,
		Failed:    func(fsm.Path, func(*fsm.Node) *fsm.Context) []fsm.JVMRoute { return failed },
		Unproven:  func(fsm.Path, func(*fsm.Node) *fsm.Context) []fsm.JVMRoute { return unproven },
		IsWarming: func(fsm.JVMRoute, fsm.Path) bool { return false }}
}

// checkHealth probes all workers, and renews the reports.
func (w *world) checkHealth() {
	report := raftnode.Report{Ready: true, Addresses: raftnode.Addresses{Traffic: []string{":80"}}}
	for _, n := range w.table.Nodes() {
		isUp := w.workers[n.Route].isUp
		w.table.SetSuspect(n, !isUp)
		if !isUp {
			report.Unreachable = append(report.Unreachable, fsm.JVMRoute(n.Route))
		}
	}
	slices.Sort(report.Unreachable)
	for d := range w.table.Deployments() {
		var h *route.Health
		if !w.workers[d.Node.Route].isHealthy() {
			h = &route.Health{State: route.HealthUnhealthy, Reason: "503"}
			report.Unhealthy = append(report.Unhealthy, raftnode.Unhealthy{Route: fsm.JVMRoute(d.Node.Route), VHost: d.VHost, Context: path, State: h.State, Reason: h.Reason})
		}
		d.Context.SetHealth(h)
		d.Context.SetChecked(true)
	}
	w.reports = [2]raftnode.Report{report, w.reports[0]}
}

// An event is a function that runs at a given time. Those of one time run in the order of their creation.
type event struct {
	at    int64
	order int
	run   func()
}

type eventQueue struct {
	list    []event
	created int
}

func (q *eventQueue) Len() int      { return len(q.list) }
func (q *eventQueue) Swap(i, j int) { q.list[i], q.list[j] = q.list[j], q.list[i] }
func (q *eventQueue) Push(any)      { panic("use world.after") }
func (q *eventQueue) Pop() any      { q.list = q.list[:len(q.list)-1]; return nil }
func (q *eventQueue) Less(i, j int) bool {
	a, b := &q.list[i], &q.list[j]
	return a.at < b.at || (a.at == b.at && a.order < b.order)
}

func (w *world) after(d time.Duration, f func()) {
	q := &w.events
	q.created++
	q.list = append(q.list, event{time.Now().Add(d).UnixNano(), q.created, f})
	heap.Fix(q, len(q.list)-1)
}

func (w *world) every(d time.Duration, f func()) {
	w.after(d, func() {
		f()
		w.every(d, f)
	})
}

// run runs the events until ctx is done. One that another goroutine adds can be late by overload.Round.
func (w *world) run(ctx context.Context) {
	for ctx.Err() == nil {
		w.mu.Lock()
		now := time.Now().UnixNano()
		for w.events.list[0].at <= now {
			f := w.events.list[0].run
			heap.Pop(&w.events)
			f()
		}
		wait := max(tick, time.Duration(w.events.list[0].at-now))
		w.mu.Unlock()
		pause(wait)
	}
}
