// Package local runs real replicas, workers and clients on this host, injects the faults that a
// seed determines, and records the history. Package check evaluates the history.
package local

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/jepsen-lite/history"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/jepsen-lite/internal/runner"
	"github.com/quorate/quorate/jepsen-lite/internal/sites"
	"github.com/quorate/quorate/test/faultnet"
	"github.com/quorate/quorate/test/nameserver"
	"github.com/quorate/quorate/test/standin"
)

// The size of the workload.
const (
	deployers   = 10
	messageRate = 60 // MCMP messages per second, for all deployers together
	clientCount = 100
	requestRate = 500 // requests per second, for all clients together
)

// settleTime is how long the workload runs before resource use is measured.
const settleTime = 2 * time.Second

// Config holds the parameters of a run.
type Config struct {
	history.About
	Workers  int            // number of workers, from 3 to 300
	Program  string         // path of the quorate binary
	Old      string         // optional commit of the previous release for a mixed-version cluster
	Dir      string         // results directory, which also holds the replicas' files
	Progress func(Progress) // called once per second

	// EveryFault extends the run until each fault has been injected, however slow the host is.
	EveryFault bool
}

// localRunner holds the state of one run.
type localRunner struct {
	Config
	throttle throttle
	network  *faultnet.Network
	cluster  *localcluster.Cluster
	replicas []*localcluster.Replica // the initial replicas; faults can add others to the cluster
	record   *history.Writer
	rng      *rand.Rand // random source of the current fault

	nameServer *nameserver.Server // nil unless the run includes dnsFault

	// The following maps are keyed by replica name.
	disks    map[string]*disk  // disk interceptor of the current process
	clocks   map[string]string // clock offset file; absent if the replica uses the host's clock
	nextDisk map[string]string // disk state at the replica's next start; recorded in its Identity operation
	programs map[string]string // binary to run instead of Config.Program

	intercepting bool // intercept the disk calls of replicas that start now

	guests        *localcluster.Cluster // replicas that join temporarily; nil until the first one joins
	guestDowntime []history.Operation   // Down operations of the stopped guests, recorded once their end is known

	features feature.Set
	sites    []site // what clients request, apart from the deployers' applications
	operator operator

	// Only the nemesis goroutine accesses the next two fields after the start.
	workers []*worker // the workers of feature.Shop in the default balancer, which most faults target
	tenants []*worker // see feature.Tenants
	others  []*worker // the remaining workers, except for the deployers

	tcpWorkers []*standin.TCPWorker
	databases  databases

	dropping        atomic.Pointer[postDropper] // nil if no worker drops POST requests
	deployerServers []*deployerServer           // the deployers' web servers
	workload        *runner.Workload
}

// expectedKinds lists the kinds of operations that every history must contain, regardless of the
// faults.
var expectedKinds = []history.Kind{history.Message, history.Request, history.Arrival, history.Look, history.Reach, history.Order,
	history.Recovery, history.Leader, history.Measure, history.Survey, history.Report, history.Belief, history.Visit}

// Run performs a run and records its history in c.Dir. If the run cannot be completed, Run returns
// an error and leaves the partial history.
func Run(ctx context.Context, c Config) error {
	return withFreeSpace(ctx, c.Dir, c.minFreeSpace(), func(ctx context.Context) error {
		return withCluster(ctx, c, (*localRunner).runWorkloadAndFaults)
	})
}

// withCluster starts the replicas and workers, calls the test function, and stops them again.
func withCluster(ctx context.Context, c Config, test func(*localRunner, context.Context) error) (err error) {
	c.Makes = expectedKinds
	if slices.Contains(c.Features, feature.Cache) {
		c.Makes = append(slices.Clone(c.Makes), history.Page)
	}
	if c.Old == "" {
		c.Makes = append(slices.Clone(c.Makes), history.Alarms)
	}
	l := &localRunner{Config: c, features: c.Features, workload: runner.NewWorkload(), network: faultnet.NewNetwork()}
	defer l.network.Close()
	if l.record, err = history.Create(c.Dir, c.About); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.record.Close()) }()
	if requireZones(c) != nil {
		l.features = slices.DeleteFunc(slices.Clone(l.features), func(name string) bool { return name == feature.Zones })
	}
	var set []string
	if slices.Contains(l.features, feature.Tracing) {
		collector, err := standin.StartCollector()
		if err != nil {
			return err
		}
		defer collector.Close()
		set = []string{"tracing.endpoint=http://" + collector.Addr}
	}
	if hasSiteFaults(c.Faults) {
		set = append(set, "upstream.health.remove_after="+sites.ExpireAfter.String())
	}
	if slices.Contains(c.Faults, dnsFault) {
		if err := l.startNameServer(); err != nil {
			return err
		}
		defer l.nameServer.Close()
	}
	// Disable the per-source MCMP rate limit. All workers share one source address, and together
	// they would exceed the limit.
	l.cluster, err = localcluster.New(localcluster.Config{Program: c.Program, Dir: c.Dir, Replicas: c.Replicas, HTTP2: true, TCP: l.tcpListeners(), Network: l.network, Set: append(set,
		"mcmp.rate.per_source=0",
		"cluster.snapshot_threshold=100", "cluster.trailing_logs=5000", // snapshot often, so that replicas restart from snapshots
	)})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.cluster.Close()) }()
	l.replicas = slices.Clone(l.cluster.Replicas)
	if err := l.installStartHooks(ctx); err != nil {
		return err
	}
	for _, r := range l.replicas {
		l.useNameServer(r)
	}
	defer func() {
		if l.guests != nil {
			err = errors.Join(err, l.guests.Close())
		}
	}()
	defer l.killWorkers()
	if err := l.startCluster(ctx); err != nil {
		return err
	}
	if err := test(l, ctx); err != nil {
		return err
	}
	return l.finish(ctx)
}

func (l *localRunner) runWorkloadAndFaults(ctx context.Context) error {
	defer l.workload.Stop()
	working, giveUp := context.WithCancel(ctx)
	defer giveUp() // after an error, abort operations that might never complete
	l.startWorkload(working)
	l.inspectSteadyState(ctx)
	if err := l.measureResources(ctx, history.Before); err != nil {
		return err
	}
	end := time.Now().Add(l.For)
	defer l.reportProgress(end)()
	if err := l.runNemesis(ctx, end); err != nil {
		return err
	}
	if err := l.measureResources(ctx, history.After); err != nil {
		return err
	}
	l.workload.Stop()
	l.recordBeliefs(ctx, slices.Concat(l.registeringWorkers(), l.tenants))
	l.measureSlots(ctx)
	return nil
}

// startCluster starts the replicas and workers, and waits until every replica routes to the
// workers.
func (l *localRunner) startCluster(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := l.cluster.Start(ctx); err != nil {
		return err
	}
	for _, r := range l.replicas {
		if err := l.recordIdentity(ctx, r, ""); err != nil {
			return err
		}
	}
	for i := range deployers {
		// The names sort after the other applications, because status names only the first few that
		// are unavailable.
		w, err := l.newWorker(feature.Worker{Name: fmt.Sprintf("webapp%d", i+1), App: "/"}, false, workerStart{})
		if err != nil {
			return err
		}
		l.deployerServers = append(l.deployerServers, &deployerServer{Worker: w.Worker})
	}
	shop, others := l.features.Workers(l.Workers)
	l.sites = sitesOf(slices.Concat(shop, others))
	if err := l.startWorkers(ctx, shop, &l.workers); err != nil {
		return err
	}
	if err := l.startWorkers(ctx, others, &l.others); err != nil {
		return err
	}
	if err := l.startTCPWorkers(); err != nil {
		return err
	}
	if err := l.setUpOperator(ctx); err != nil {
		return err
	}
	if l.features.Has(feature.DeclaredSites) {
		return l.startWorkers(ctx, feature.Tenants, &l.tenants)
	}
	return nil
}

func (l *localRunner) killWorkers() {
	for _, w := range slices.Concat(l.allWorkers(), l.tenants) {
		w.crash()
	}
	for _, s := range l.deployerServers {
		s.Kill()
	}
	for _, w := range l.tcpWorkers {
		w.Kill()
	}
	l.databases.stop()
}

// startWorkload starts the deployers, the clients, the operator and the observer.
func (l *localRunner) startWorkload(ctx context.Context) {
	l.workload.Go(l.runThrottle)
	for i, s := range l.deployerServers {
		l.workload.Go(func() { l.runDeployer(ctx, i, s) })
	}
	for i := range clientCount {
		l.workload.Go(func() { l.runClient(i) })
	}
	if l.features.Has(feature.ExpectedFailures) {
		l.workload.Go(func() { l.runExemptClient(ctx) })
	}
	if l.features.Has(feature.MissingFiles) {
		l.workload.Go(func() { l.runScriptClient(ctx) })
	}
	if l.features.Has(feature.Cache) {
		for i := range pageClientCount {
			l.workload.Go(func() { l.runPageClient(ctx, i) })
		}
		l.workload.Go(func() { l.runPurges(ctx) })
	}
	if l.features.Has(feature.DeclaredSites) {
		l.workload.Go(func() { l.visitDeclaredSites(ctx) })
	}
	for i, balancer := range l.tcpBalancers() {
		l.workload.Go(func() { l.runTCPClient(i, balancer) })
	}
	l.workload.Go(func() { l.runOperator(ctx) })
	l.workload.Go(func() { l.runObserver(ctx) })
}

// finish waits until the replicas have converged, and shuts them down gracefully so that their
// archives are complete.
func (l *localRunner) finish(ctx context.Context) error {
	l.killWorkers() // stop the workers first, so that the log stops growing
	l.awaitRecovery(ctx, history.EqualAgain+" at the end", EqualWithin, func(ctx context.Context) error {
		return localcluster.Wait(ctx, "equal indexes", func() error { return runner.CheckEqualStates(l.cluster.Replicas, stateReader(ctx)) })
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
	l.recordGuestDowntime(now)
	l.record.Add(history.Operation{Kind: history.End, Began: now, Ended: now})
	return l.saveReplay(ctx)
}
