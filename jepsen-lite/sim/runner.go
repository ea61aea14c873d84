package sim

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/base/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
	"github.com/quorate/quorate/raftnode"
)

// The size of the workload.
const (
	replicas    = 3
	workers     = 3  // that behave as the Java client
	deployers   = 4  // whose applications change all the time
	users       = 12 // each asks one replica
	messageRate = 12 // per second, of all deployers
	requestRate = 30 // per second, of all users
	lookRate    = 4  // per second: INFO
)

// makes are the kinds of operations that every simulation has.
var makes = []history.Kind{history.Message, history.Request, history.Arrival, history.Look, history.Reach, history.Order, history.Leader, history.Fault, history.Recovery}

// config is what the process of one seed is asked to do.
type config struct {
	seed     uint64
	length   time.Duration // virtual
	faults   []Fault       // to choose from
	repeat   string        // the command that does it again
	dir      string        // for the record and the data of the replicas
	progress func(at time.Duration)
}

// lab is one simulation.
type lab struct {
	config
	always     conditions
	net        *memnet.Network
	record     *history.Writer
	secret     raftnode.Secret
	replicas   []*Replica
	spare      *Replica          // one more, while there is one
	spareEnded time.Time         // when the last one ended; zero: there was none
	found      map[string]string // What of the next Identity, by replica
	workers    []*worker
	sites      []*site       // of the deployers
	fate       *rand.Rand    // decides on the fault that happens now
	hurry      bool          // there are more faults than time
	healing    atomic.Bool   // the lab waits until all workers are registered: operators remove none
	quiet      atomic.Bool   // deployers and the operator are paused, so that the log does not grow
	over       chan struct{} // closed when nobody may ask or tell anything any more
	group      sync.WaitGroup
}

// source returns a source of random numbers that only the seed and the name of its user decide on.
func (c *config) source(name string) *rand.Rand {
	var key [32]byte
	copy(key[:], fmt.Sprintf("%d %s", c.seed, name))
	return rand.New(rand.NewChaCha8(key))
}

// run does in a bubble what the seed decides. An error says why it could not be finished; its record is
// there all the same.
func run(c config) error {
	plan := c.plan()
	var names []string
	for _, f := range plan {
		names = append(names, f.Name)
	}
	return c.simulate(names, func(ctx context.Context, l *lab) error { return l.breakThings(ctx, plan) })
}

// simulate starts everything, lets something happen, and ends in order.
func (c config) simulate(faults []string, happen func(context.Context, *lab) error) (err error) {
	always := c.conditions(faults)
	fmt.Fprintln(os.Stderr, always) // to output.txt
	l := &lab{config: c, always: always, net: memnet.New(always.delay), secret: raftnode.NewSecret(), found: map[string]string{}, fate: c.source("fate"), over: make(chan struct{})}
	l.record, err = history.Create(c.dir, history.About{
		Seed: c.seed, For: c.length, Replicas: replicas, Faults: faults, Began: time.Now(), Repeat: c.repeat, Makes: makes})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.record.Close()) }()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go l.tell(ctx)

	defer l.kill()
	if err := l.start(ctx); err != nil {
		return err
	}
	if err := happen(ctx, l); err != nil {
		return err
	}
	l.rest()
	return l.finish(ctx)
}

// room is how many bytes must be free where the data of the replicas lies. On a full disk they would lose what no
// fault took from them.
const room = 16 << 20

// tell says each virtual second that time passes, and notes if there is no room.
func (l *lab) tell(ctx context.Context) {
	for syncutil.Sleep(ctx, time.Second) == nil {
		l.progress(time.Since(begin))
		if free, err := history.Free(l.dir); err == nil && free < room {
			history.SetFull(l.dir)
		}
	}
}

// start starts replicas, then workers, then users.
func (l *lab) start(ctx context.Context) error {
	for i := range replicas {
		r, err := l.newReplica(i)
		if err != nil {
			return err
		}
		l.replicas = append(l.replicas, r)
		l.found[r.Name] = history.EmptyDisk
	}
	if err := l.up(time.Now(), l.replicas...); err != nil {
		return err
	}
	if err := l.wait(ctx, patience, l.led); err != nil {
		return err
	}
	for i := range workers {
		w, err := l.startWorker(fmt.Sprintf("w%d", i+1), fmt.Sprintf("10.0.1.%d:8080", i+1))
		if err != nil {
			return err
		}
		l.workers = append(l.workers, w)
	}
	if err := l.wait(ctx, patience, l.allRegistered); err != nil {
		return err
	}
	for i := range deployers {
		s, err := l.serve(fmt.Sprintf("app%d", i+1), fmt.Sprintf("10.0.2.%d:8080", i+1))
		if err != nil {
			return err
		}
		l.sites = append(l.sites, s)
	}
	for i, s := range l.sites {
		l.group.Go(func() { l.deploy(ctx, i, s) })
	}
	for i := range users {
		l.group.Go(func() { l.use(i) })
	}
	l.group.Go(func() { l.operate(ctx) })
	l.group.Go(func() { l.readInfo(ctx) })
	l.group.Go(l.watchLeader)
	l.group.Go(l.watchReach)
	return nil
}

// newReplica makes the replica with a number from 0, which does not run yet. All but the first ones only
// join a cluster that is there.
func (l *lab) newReplica(number int) (*Replica, error) {
	var others []string
	for i := 0; len(others) < replicas-1; i++ {
		if i != number {
			others = append(others, replicaHost(i))
		}
	}
	name := fmt.Sprintf("lb%d", number+1)
	log, err := os.OpenFile(filepath.Join(l.dir, name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	r := NewReplica(ReplicaConfig{
		Name: name, Host: replicaHost(number), Dir: filepath.Join(l.dir, name), Others: others,
		Secret: l.secret, Network: l.net, Log: slog.New(slog.NewTextHandler(log, nil)),
		SnapshotThreshold: l.always.snapshots, TrailingLogs: l.always.trailing,
	})
	r.Disk.Slow(l.always.fsync)
	return r, nil
}

func replicaHost(number int) string { return fmt.Sprintf("10.0.0.%d", number+1) }

// rest stops all who ask and tell, and waits for what is under way. A second call does nothing.
func (l *lab) rest() {
	select {
	case <-l.over:
	default:
		close(l.over)
	}
	l.group.Wait()
}

// kill ends all that still runs.
func (l *lab) kill() {
	for _, r := range l.running() {
		r.Kill()
	}
	l.endWorkers()
	l.rest()
}

func (l *lab) endWorkers() {
	for _, w := range l.workers {
		w.kill()
	}
	for _, s := range l.sites {
		s.kill()
	}
}

// pause waits, and returns false when the lab stops.
func (l *lab) pause(d time.Duration) bool {
	select {
	case <-l.over:
		return false
	case <-time.After(d):
		return true
	}
}

// awaitActive blocks while the workload is paused, and returns false when the lab stops.
func (l *lab) awaitActive() bool {
	for l.quiet.Load() {
		if !l.pause(10 * time.Millisecond) {
			return false
		}
	}
	return true
}

// breakThings does what was planned, evenly over the time.
func (l *lab) breakThings(ctx context.Context, plan []Fault) error {
	began := time.Now()
	for i, f := range plan {
		l.fate = l.source(fmt.Sprint("fault ", i))
		due := began.Add(l.length * time.Duration(i) / time.Duration(len(plan)))
		l.hurry = time.Now().After(due)
		syncutil.Sleep(ctx, time.Until(due)+time.Duration(500+l.fate.IntN(1000))*time.Millisecond)
		if err := l.fault(ctx, f); err != nil {
			return err
		}
	}
	return syncutil.Sleep(ctx, time.Until(began.Add(l.length)))
}

// finish waits until all replicas agree, and stops them in order, so that their archives are whole.
func (l *lab) finish(ctx context.Context) error {
	l.recovery(ctx, history.WorkersAgain, workersWithin, l.allRegistered)
	l.endWorkers() // no message comes any more
	l.recovery(ctx, history.EqualAgain, equalWithin, l.equal)
	for i := 0; i < 100 && l.gaps(); i++ {
		time.Sleep(500 * time.Millisecond) // replicas fill the gaps in their archives, sooner or later
	}
	for _, r := range l.replicas {
		if err := r.Stop(); err != nil {
			return fmt.Errorf("stop %s: %w", r.Name, err)
		}
	}
	now := time.Now()
	if l.spareEnded != (time.Time{}) {
		l.record.Add(history.Operation{Kind: history.Down, Who: fmt.Sprintf("lb%d", replicas+1), Began: l.spareEnded, Ended: now})
	}
	l.record.Add(history.Operation{Kind: history.End, Began: now, Ended: now})
	return nil
}
