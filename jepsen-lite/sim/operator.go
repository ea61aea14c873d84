package sim

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/raftnode"
)

// operator is a simulated operator. It takes at most one registered worker out of service at a time,
// and returns it to service in the same task.
type operator struct {
	*simRunner
	rng *rand.Rand
}

// runOperator performs random tasks until the workload stops.
func (sr *simRunner) runOperator(ctx context.Context) {
	o := operator{sr, sr.newRand("operator")}
	tasks := []func(context.Context, string){o.changeSettings, o.removeWorker, o.holdWorker, o.holdWorker, o.holdWorker, o.holdAbsentSite, o.undoByRestore}
	if sr.features.Has(feature.Weights) {
		tasks = append(tasks, o.setWeight)
	}
	for o.pause(500, 2000) {
		sr.operatorBusy <- struct{}{}
		tasks[o.rng.IntN(len(tasks))](ctx, sr.workers[o.rng.IntN(len(sr.workers))].name)
		<-sr.operatorBusy
	}
}

// pauseOperator waits for the operator's current task, and prevents the next until resume is called.
func (sr *simRunner) pauseOperator() (resume func()) {
	sr.operatorBusy <- struct{}{}
	return func() { <-sr.operatorBusy }
}

// pause waits for a random number of milliseconds. It returns false if the workload stops first.
func (o operator) pause(least, most int) bool {
	return o.workload.Pause(time.Duration(least+o.rng.IntN(most-least))*time.Millisecond) && o.awaitActive()
}

// order retries a command at random replicas until one accepts or rejects it.
func (o operator) order(ctx context.Context, what string, c fsm.Command) {
	for o.sendOperatorCommand(ctx, o.randomReplica(o.rng), what, c) == history.Unknown && o.pause(50, 200) {
	}
}

func (o operator) changeSettings(ctx context.Context, _ string) {
	o.order(ctx, "settings", fsm.Command{Op: fsm.OpSettings, Settings: o.randomSettings(o.rng)})
}

func (o operator) removeWorker(ctx context.Context, who string) {
	if !o.healing.Load() {
		o.order(ctx, "remove "+who, fsm.Command{Op: fsm.OpDrop, Route: fsm.JVMRoute(who)})
	}
}

func (o operator) setWeight(ctx context.Context, who string) {
	percent := []int{50, fsm.DefaultWeight, 200}[o.rng.IntN(3)]
	o.order(ctx, fmt.Sprint("weight ", who, " ", percent), fsm.SetWeight(fsm.JVMRoute(who), percent))
}

// holdWorker drains or holds a worker or one of its applications for a while.
func (o operator) holdWorker(ctx context.Context, who string) {
	c := fsm.Command{Op: []fsm.Op{fsm.OpDrain, fsm.OpHold}[o.rng.IntN(2)], Route: fsm.JVMRoute(who)}
	if o.rng.IntN(4) == 0 {
		c.Context = shopPath
	}
	on := strings.TrimSpace(who + " " + string(c.Context))
	release := c
	release.Op = fsm.OpRelease
	if c.Op == fsm.OpDrain && c.Context == "" {
		c.SetIdle(90_000)
	}
	o.order(ctx, strings.ToLower(c.Op.String())+" "+on, c)
	o.pause(500, 3000)
	o.order(ctx, "release "+on, release)
}

// holdAbsentSite holds a site with further host names on all workers for a while. No client uses those names.
func (o operator) holdAbsentSite(ctx context.Context, _ string) {
	c := fsm.Command{Op: fsm.OpHold, Alias: "closed.example", Context: "/closed", Aliases: []string{"www.closed.example", fsm.AnyName}}
	o.order(ctx, "close site", c)
	o.pause(500, 3000)
	o.order(ctx, "open site", fsm.Command{Op: fsm.OpRelease, Alias: c.Alias, Context: c.Context})
}

// undoByRestore takes a backup, makes changes, and restores the backup. Nothing else undoes the
// changes, so the next inspection fails if the restore has missed one.
func (o operator) undoByRestore(ctx context.Context, who string) {
	var backup bytes.Buffer
	r := o.randomReplica(o.rng)
	if _, err := readState(ctx, r); err != nil || r.Node().State().Write(&backup) != nil {
		return
	}
	o.changeSettings(ctx, who)
	o.order(ctx, "hold "+who, fsm.Command{Op: fsm.OpHold, Route: fsm.JVMRoute(who)})
	if len(o.staticServers) > 0 {
		name := o.staticServers[o.rng.IntN(len(o.staticServers))].name
		o.order(ctx, "remove "+name, fsm.Command{Op: fsm.OpDrop, Route: fsm.JVMRoute(name)})
	}
	for o.pause(200, 1000) && !o.restore(ctx, o.randomReplica(o.rng), who, backup.Bytes()) {
	}
}

// restore restores a backup through r as the admin API does, and reports whether the task is over.
// It waits for a moment at which all workers are running and registered. Otherwise it would bring
// back a worker's former address, and fail requests at a time that no fault accounts for.
func (o operator) restore(ctx context.Context, r *Replica, held string, backup []byte) (over bool) {
	now, err := readState(ctx, r)
	if err != nil || o.workersRestart.Load() || slices.ContainsFunc(o.workers, func(w *worker) bool {
		n := now.Node(fsm.JVMRoute(w.name))
		return n == nil || n.Removed != 0
	}) {
		return false
	}
	op := history.Operation{Kind: history.Order, Who: "operator", Via: r.Name, What: "restore " + held, Began: time.Now(), Outcome: history.OK}
	defer func() {
		op.Ended = time.Now()
		o.record.Add(op)
	}()
	old, err := raftnode.ReadApplied(bytes.NewReader(backup))
	if err != nil {
		op.Outcome, op.Note = history.Refused, err.Error()
		return true
	}
	commands := now.PlanRestore(old.State, func(fsm.JVMRoute) bool { return true }).Commands
	for i := range commands {
		signAsOperator(&commands[i], r)
	}
	if len(commands) > 0 { // an earlier attempt with an unknown outcome may have succeeded
		ctx, cancel := context.WithTimeout(ctx, orderTimeout)
		defer cancel()
		if _, err := r.Node().ProposeAll(ctx, commands); err != nil {
			op.Outcome, op.Note = history.Unknown, err.Error()
		}
	}
	return op.Outcome == history.OK
}

// orderTimeout is how long the operator waits for a replica.
const orderTimeout = 5 * time.Second

// readState returns the state of r once it has every acknowledged change.
func readState(ctx context.Context, r *Replica) (*fsm.State, error) {
	if !r.Runs() {
		return nil, fmt.Errorf("%s is not running", r.Name)
	}
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	return r.Node().Read(ctx)
}

func signAsOperator(c *fsm.Command, via *Replica) {
	c.Origin, c.Replica, c.Source, c.By = fsm.FromOperator, via.Name, "cli:operator", "operator"
}

// sendOperatorCommand proposes an operator command through r, records it and returns its outcome.
func (sr *simRunner) sendOperatorCommand(ctx context.Context, r *Replica, what string, c fsm.Command) history.Outcome {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	o := history.Operation{Kind: history.Order, Who: "operator", Via: r.Name, What: what, Began: time.Now(), Outcome: history.OK}
	signAsOperator(&c, r)
	if !r.Runs() {
		return history.Unknown
	}
	result, _, err := r.Node().Propose(ctx, c)
	o.Ended = time.Now()
	switch {
	case err != nil:
		o.Outcome, o.Note = history.Unknown, err.Error()
	case result.Code != fsm.OK:
		o.Outcome, o.Note = history.Refused, result.Mess
	}
	sr.record.Add(o)
	return o.Outcome
}
