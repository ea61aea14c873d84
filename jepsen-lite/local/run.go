// Package local runs real replicas, workers and users on this machine, breaks them by a seed, and
// records what everybody did and saw. It judges nothing: that is package check.
package local

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// The size of the workload.
const (
	deployers   = 10
	messageRate = 60 // per second, of all deployers
	users       = 100
	requestRate = 500 // per second, of all users
)

// settled is how long the workload runs before the replicas are measured.
const settled = 2 * time.Second

// Config says what to run.
type Config struct {
	history.About
	Workers  int            // 3 to 300
	Program  string         // quorate
	Old      string         // a commit whose quorate some replicas run at times; "": none
	Dir      string         // for the record and the files of the replicas
	Progress func(Progress) // is called once a second
}

// lab is one run.
type lab struct {
	Config
	network  *localcluster.Network
	cluster  *localcluster.Cluster
	replicas []*localcluster.Replica // those of the start. Faults may add others to the cluster
	record   *history.Writer
	fate     *rand.Rand // decides on the fault that happens now

	// By replica
	disks    map[string]*disk  // of its process
	clocks   map[string]string // the file that sets its clock; none: it has the machine's
	found    map[string]string // what disk it will find at its next start
	programs map[string]string // that it runs, if not Program

	watched bool // replicas that start now get a disk

	visitors *localcluster.Cluster // replicas that join for a while; nil: there was none
	left     []history.Operation   // Down, of those that do not run

	workers  []*localcluster.Worker // belong to who breaks things
	dropping atomic.Pointer[drop]   // nil: all workers answer
	sites    []*site                // of the deployers
	stop     chan struct{}          // ends all who work
	group    sync.WaitGroup         // they
}

// makes are the kinds of operations that there must be in a record, whatever the faults.
var makes = []history.Kind{history.Message, history.Request, history.Arrival, history.Look, history.Reach, history.Order,
	history.Recovery, history.Leader, history.Measure}

// Run does it. An error says why the run could not be finished; its record is there all the same.
func Run(ctx context.Context, c Config) error {
	return withRoom(ctx, c.Dir, c.room(), func(ctx context.Context) error { return run(ctx, c) })
}

func run(ctx context.Context, c Config) (err error) {
	c.Makes = makes
	l := &lab{Config: c, stop: make(chan struct{}), network: localcluster.NewNetwork()}
	defer l.network.Close()
	if l.record, err = history.Create(c.Dir, c.About); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.record.Close()) }()
	// All workers here have the same address, and together more messages than one address may send.
	l.cluster, err = localcluster.New(localcluster.Config{Program: c.Program, Dir: c.Dir, Replicas: c.Replicas, HTTP2: true, Network: l.network, Set: []string{
		"mcmp.rate.per_source=0",
		"cluster.snapshot_threshold=100", "cluster.trailing_logs=5000", // so that replicas begin with snapshots
	}})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.cluster.Close()) }()
	l.replicas = slices.Clone(l.cluster.Replicas)
	if err := l.prepare(ctx); err != nil {
		return err
	}
	defer func() {
		if l.visitors != nil {
			err = errors.Join(err, l.visitors.Close())
		}
	}()
	defer l.killWorkers()
	if err := l.start(ctx); err != nil {
		return err
	}
	defer l.rest()
	working, giveUp := context.WithCancel(ctx)
	defer giveUp() // after an error nobody finishes what may never end
	l.work(working)
	if err := l.measure(ctx, history.Before); err != nil {
		return err
	}
	end := time.Now().Add(l.For)
	defer l.tell(end)()
	if err := l.breakThings(ctx, end); err != nil {
		return err
	}
	if err := l.measure(ctx, history.After); err != nil {
		return err
	}
	l.rest()
	return l.finish(ctx)
}

// start starts replicas and workers, and waits until they know each other.
func (l *lab) start(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := l.cluster.Start(ctx); err != nil {
		return err
	}
	for _, r := range l.replicas {
		if err := l.identify(ctx, r, ""); err != nil {
			return err
		}
	}
	for i := range l.Workers {
		w, err := l.newWorker(fmt.Sprintf("w%d", i+1), "", "/shop")
		if err != nil {
			return err
		}
		w.Register()
		l.workers = append(l.workers, w)
	}
	for i := range deployers {
		w, err := l.newWorker(fmt.Sprintf("app%d", i+1), "", "/")
		if err != nil {
			return err
		}
		l.sites = append(l.sites, &site{Worker: w})
	}
	return l.untilUsed(ctx, l.workers...)
}

func (l *lab) killWorkers() {
	for _, w := range l.workers {
		w.Kill()
	}
	for _, s := range l.sites {
		s.Kill()
	}
}

// work lets everybody begin. They work until rest.
func (l *lab) work(ctx context.Context) {
	for i, s := range l.sites {
		l.group.Go(func() { l.deploy(ctx, i, s) })
	}
	for i := range users {
		l.group.Go(func() { l.use(i) })
	}
	l.group.Go(func() { l.operate(ctx) })
	l.group.Go(func() { l.watch(ctx) })
}

// rest stops them, and waits for what is under way. A second call does nothing.
func (l *lab) rest() {
	select {
	case <-l.stop:
	default:
		close(l.stop)
	}
	l.group.Wait()
}

// finish waits until all replicas agree, and stops them in order, so that their archives are whole.
func (l *lab) finish(ctx context.Context) error {
	l.killWorkers() // no message comes any more
	l.recovery(ctx, history.EqualAgain+" at the end", EqualWithin, func(ctx context.Context) error {
		return localcluster.Wait(ctx, "equal indexes", func() error { return l.equal(ctx) })
	})
	if err := ctx.Err(); err != nil {
		return err
	}
	for _, r := range l.cluster.Replicas {
		if err := r.Stop(30 * time.Second); err != nil {
			return err
		}
	}
	now := time.Now()
	l.away(now)
	l.record.Add(history.Operation{Kind: history.End, Began: now, Ended: now})
	return nil
}
