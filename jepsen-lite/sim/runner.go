package sim

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/floatingip"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/jepsen-lite/internal/runner"
	"github.com/quorate/quorate/jepsen-lite/sim/memnet"
	"github.com/quorate/quorate/raftnode"
)

// The size of the workload.
const (
	replicas    = 3
	workers     = 3  // production workers, which behave like mod_cluster's Java client
	deployers   = 4  // workers that continually deploy and undeploy applications
	clientCount = 12 // simulated HTTP clients
	messageRate = 12 // MCMP messages per second, for all deployers together
	requestRate = 30 // requests per second, for all clients together
	infoRate    = 4  // INFO requests per second
)

// expectedKinds lists the kinds of operations that every simulated history must contain.
var expectedKinds = []history.Kind{history.Message, history.Request, history.Arrival, history.Look, history.Reach, history.Order, history.Leader, history.Fault, history.Recovery, history.Survey, history.Report, history.Belief}

// config holds the parameters of one seed.
type config struct {
	seed     uint64
	length   time.Duration // duration of the simulation, in virtual time
	faults   []Fault       // the faults to choose from
	features feature.Set
	repeat   string // the command that repeats the seed
	dir      string // results directory, which also holds the replicas' data
	progress func(at time.Duration)
}

// simRunner holds the state of one simulation.
type simRunner struct {
	config
	env        environment
	net        *memnet.Network
	segment    floatingip.SimulatedSegment
	record     *history.Writer
	secret     raftnode.Secret
	replicas   []*Replica
	spare      *Replica  // the temporary extra replica, or nil
	spareEnded time.Time // when the last spare stopped; zero if there was none
	// nextDisk holds each replica's disk state at its next start, which is recorded in the
	// replica's Identity operation.
	nextDisk        map[string]string
	workers         []*worker
	pod             *worker             // has one proxy address; nil without registrationFaults
	tomcat          *worker             // has parallel versions; nil without registrationFaults
	siteWorkers     []*worker           // started by the first site fault
	siteBusyness    atomic.Int32        // how far the site workers' load factor is below 100
	newWorkers      int                 // the number of workers that were started in a partitioned site
	goneWorkers     []history.Operation // the downtime of those workers, which lasts until the end of the run
	newHosts        int                 // the number of addresses that unusedHost has returned
	deployerServers []*workerServer     // the deployers' web servers
	tenants         []*worker           // see feature.Tenants
	staticServers   []*workerServer
	operatorBusy    chan struct{} // full during an operator's task or an inspection; a mutex would stop the virtual clock
	workersRestart  atomic.Bool   // a fault is restarting workers
	rng             *rand.Rand    // random source of the current fault
	behindSchedule  bool          // the current fault was overdue, so do not wait for the workers after it
	healing         atomic.Bool   // set while waiting for all workers to register; the operator must not remove any then
	quiet           atomic.Bool   // deployers and the operator are paused, so that the log does not grow
	workload        *runner.Workload
}

// newRand returns a random number generator that depends only on the seed and the given name.
func (c *config) newRand(name string) *rand.Rand {
	var key [32]byte
	copy(key[:], fmt.Sprintf("%d %s", c.seed, name))
	return rand.New(rand.NewChaCha8(key))
}

// run simulates one seed. It must be called in a synctest bubble. If the simulation cannot be
// completed, run returns an error and leaves the partial history.
func run(c config) error {
	plan := c.planFaults()
	var names []string
	for _, f := range plan {
		names = append(names, f.Name)
	}
	return c.simulate(names, func(ctx context.Context, sr *simRunner) error { return sr.runNemesis(ctx, plan) })
}

// simulate starts the cluster and the workload, runs the callback that injects the faults, and
// shuts everything down gracefully.
func (c config) simulate(faults []string, happen func(context.Context, *simRunner) error) (err error) {
	env := c.chooseEnvironment(faults)
	fmt.Fprintln(os.Stderr, env.String()+"; features:", c.features) // standard error goes to output.txt
	sr := &simRunner{config: c, env: env, net: memnet.New(env.delay), secret: raftnode.NewSecret(), nextDisk: map[string]string{}, rng: c.newRand("fate"), workload: runner.NewWorkload(),
		operatorBusy: make(chan struct{}, 1)}
	sr.record, err = history.Create(c.dir, history.About{
		Seed: c.seed, For: c.length, Replicas: replicas, Faults: faults, Features: c.features, Began: time.Now(), Repeat: c.repeat, Makes: expectedKinds})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, sr.record.Close()) }()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go sr.reportProgress(ctx)

	defer sr.killEverything()
	if err := sr.start(ctx); err != nil {
		return err
	}
	if err := happen(ctx, sr); err != nil {
		return err
	}
	sr.workload.Stop()
	return sr.finish(ctx)
}

// minFreeSpace is the number of bytes that must remain free for the replicas' data. On a full disk,
// replicas would lose data for reasons unrelated to the injected faults.
const minFreeSpace = 16 << 20

// reportProgress reports progress every virtual second, and marks the results if the disk is full.
func (sr *simRunner) reportProgress(ctx context.Context) {
	for syncutil.Sleep(ctx, time.Second) == nil {
		sr.progress(time.Since(startTime))
		if free, err := history.Free(sr.dir); err == nil && free < minFreeSpace {
			history.SetFull(sr.dir)
		}
	}
}

// start starts the replicas, the workers and the workload, in that order.
func (sr *simRunner) start(ctx context.Context) error {
	for i := range replicas {
		r, err := sr.newReplica(i)
		if err != nil {
			return err
		}
		sr.replicas = append(sr.replicas, r)
		sr.nextDisk[r.Name] = history.EmptyDisk
	}
	if err := sr.startReplicas(time.Now(), sr.replicas...); err != nil {
		return err
	}
	if err := sr.poll(ctx, stepTimeout, sr.checkLeader); err != nil {
		return err
	}
	if sr.env.floatingIPs {
		if err := sr.startFloatingIPs(ctx); err != nil {
			return err
		}
	}
	if err := sr.enableFeatures(ctx); err != nil {
		return err
	}
	for _, cfg := range sr.workerConfigs() {
		w, err := sr.startWorker(cfg)
		if err != nil {
			return err
		}
		sr.workers = append(sr.workers, w)
	}
	if err := sr.poll(ctx, stepTimeout, sr.allRegistered); err != nil {
		return err
	}
	if sr.features.Has(feature.DeclaredSites) {
		if err := sr.startTenants(ctx); err != nil {
			return err
		}
		sr.workload.Go(sr.visitDeclaredSites)
	}
	if sr.env.registrationWorkers {
		if err := sr.startRegistrationWorkers(); err != nil {
			return err
		}
	}
	for i := range deployers {
		s, err := sr.startServer(fmt.Sprintf("app%d", i+1), fmt.Sprintf("10.0.2.%d:8080", i+1))
		if err != nil {
			return err
		}
		sr.deployerServers = append(sr.deployerServers, s)
	}
	for i, s := range sr.deployerServers {
		sr.workload.Go(func() { sr.runDeployer(ctx, i, s) })
	}
	for i := range clientCount {
		sr.workload.Go(func() { sr.runClient(i) })
	}
	sr.workload.Go(func() { sr.runOperator(ctx) })
	sr.workload.Go(func() { sr.readInfo(ctx) })
	sr.workload.Go(sr.watchLeader)
	sr.workload.Go(sr.watchReach)
	return nil
}

// newReplica creates, but does not start, the replica with the given zero-based number. Replicas
// beyond the initial ones can only join an existing cluster.
func (sr *simRunner) newReplica(number int) (*Replica, error) {
	var others []string
	for i := 0; len(others) < replicas-1; i++ {
		if i != number {
			others = append(others, replicaHost(i))
		}
	}
	name := fmt.Sprintf("lb%d", number+1)
	log, err := os.OpenFile(filepath.Join(sr.dir, name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	r := NewReplica(ReplicaConfig{
		Name: name, Host: replicaHost(number), Dir: filepath.Join(sr.dir, name), Others: others,
		Secret: sr.secret, Network: sr.net, Segment: &sr.segment, Log: slog.New(slog.NewTextHandler(log, nil)),
		SnapshotThreshold: sr.env.snapshots, TrailingLogs: sr.env.trailing,
	})
	r.Disk.Slow(sr.env.fsync)
	return r, nil
}

func replicaHost(number int) string { return fmt.Sprintf("10.0.0.%d", number+1) }

// killEverything kills the replicas and workers that are still running, and stops the workload.
func (sr *simRunner) killEverything() {
	for _, r := range sr.runningReplicas() {
		r.Kill()
	}
	sr.killWorkers()
	sr.workload.Stop()
}

func (sr *simRunner) killWorkers() {
	for _, w := range sr.runningWorkers() {
		w.kill()
	}
	for _, s := range slices.Concat(sr.deployerServers, sr.staticServers) {
		s.kill()
	}
}

// awaitActive blocks while the workload is paused. It returns false if the workload stops first.
func (sr *simRunner) awaitActive() bool {
	for sr.quiet.Load() {
		if !sr.workload.Pause(10 * time.Millisecond) {
			return false
		}
	}
	return true
}

// runNemesis injects the planned faults, spread evenly over the simulation.
func (sr *simRunner) runNemesis(ctx context.Context, plan []Fault) error {
	began := time.Now()
	for i, f := range plan {
		sr.rng = sr.newRand(fmt.Sprint("fault ", i))
		due := began.Add(sr.length * time.Duration(i) / time.Duration(len(plan)))
		sr.behindSchedule = time.Now().After(due)
		syncutil.Sleep(ctx, time.Until(due)+time.Duration(500+sr.rng.IntN(1000))*time.Millisecond)
		if err := sr.runFault(ctx, f); err != nil {
			return err
		}
		// After a worker's fault, a later change of that worker would repair a replica's wrong belief.
		if i == len(plan)-1 || slices.ContainsFunc(workerFaults, func(w Fault) bool { return w.Name == f.Name }) {
			sr.inspect(ctx)
		}
	}
	return syncutil.Sleep(ctx, time.Until(began.Add(sr.length)))
}

// finish waits until the replicas have converged, and shuts them down gracefully so that their
// archives are complete.
func (sr *simRunner) finish(ctx context.Context) error {
	sr.awaitRecovery(ctx, history.WorkersAgain, workersWithin, sr.allRegistered)
	sr.recordBeliefs(ctx)
	sr.killWorkers() // stop the workers first, so that the log stops growing
	sr.awaitRecovery(ctx, history.EqualAgain, equalWithin, func() error {
		return runner.CheckEqualStates(sr.replicas, stateOf)
	})
	for i := 0; i < 100 && sr.hasArchiveGaps(); i++ {
		time.Sleep(500 * time.Millisecond) // replicas eventually fill the gaps in their archives
	}
	for _, r := range sr.replicas {
		if err := r.Stop(); err != nil {
			return fmt.Errorf("stop %s: %w", r.Name, err)
		}
	}
	now := time.Now()
	if sr.spareEnded != (time.Time{}) {
		sr.record.Add(history.Operation{Kind: history.Down, Who: fmt.Sprintf("lb%d", replicas+1), Began: sr.spareEnded, Ended: now})
	}
	for _, downtime := range sr.goneWorkers {
		downtime.Ended = now
		sr.record.Add(downtime)
	}
	sr.record.Add(history.Operation{Kind: history.End, Began: now, Ended: now})
	return nil
}
