package sim

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/jepsen-lite/internal/sites"
	"github.com/quorate/quorate/jepsen-lite/workload"
	"github.com/quorate/quorate/mcmp/client"
)

// statusPeriod is the interval between a worker's STATUS messages.
const statusPeriod = time.Second

// workerConfig is what a worker keeps when it restarts, unless a fault changes it.
type workerConfig struct {
	name, address    string
	balancer, domain string
	aliases          []string // in addition to localhost; default feature.Host
	contexts         []client.Context
	onlyReplica      *Replica       // the replica with which the worker registers; nil for all
	sharedAddress    *sharedAddress // if set, the only proxy address of the worker
	load             func() int     // nil for a constant load factor, which adds nothing to the Raft log
	hasOtherSettings bool           // see sites.ChangeSettings
}

// workerConfigs returns the workers of this run, the production workers first.
func (sr *simRunner) workerConfigs() (list []workerConfig) {
	for i := range workers {
		c := workerConfig{name: fmt.Sprintf("w%d", i+1), address: fmt.Sprintf("10.0.1.%d:8080", i+1), contexts: []client.Context{{Path: shopPath}, {Path: portalPath}}}
		if i == 0 {
			c.contexts = append(c.contexts, client.Context{Path: stoppedPath, Stopped: true})
		}
		if sr.features.Has(feature.Domains) {
			c.domain = []string{"east", "west"}[i%2]
		}
		if rng := sr.newRand("load " + c.name); rng.IntN(3) == 0 {
			load := 100
			c.load = func() int {
				if rng.IntN(4) == 0 && !sr.quiet.Load() {
					load = 60 + 10*rng.IntN(5)
				}
				return load
			}
		}
		list = append(list, c)
	}
	if sr.features.Has(feature.TwoBalancers) {
		list = append(list, workerConfig{name: "t1", address: "10.0.1.100:8080", balancer: testBalancer, contexts: []client.Context{{Path: portalPath}}})
	}
	return list
}

// worker is a simulated worker that registers like mod_cluster's Java client.
type worker struct {
	workerConfig
	server *workerServer
	client *client.Client
	stop   context.CancelFunc
	ended  chan struct{}

	resumed atomic.Pointer[chan struct{}] // closed at the end of the last suspension
}

func (sr *simRunner) startWorker(cfg workerConfig) (*worker, error) {
	s, err := sr.startServer(cfg.name, cfg.address)
	if err != nil {
		return nil, err
	}
	w := &worker{workerConfig: cfg, server: s, ended: make(chan struct{})}
	aliases := cfg.aliases
	if aliases == nil {
		aliases = []string{feature.Host}
	}
	c := client.Config{
		Node:         client.Node{Route: cfg.name, Host: s.address().IP.String(), Port: s.address().Port, Type: "http", Balancer: cfg.balancer, Domain: cfg.domain},
		Hosts:        []client.Host{{Name: "localhost", Aliases: aliases, Contexts: cfg.contexts}},
		Load:         w.nextLoad,
		StatusPeriod: statusPeriod, SocketTimeout: 2 * time.Second,
		StopTimeout: 200 * time.Millisecond, // short, so that slow requests outlast the registration
		Dial: func(ctx context.Context, _, to string) (net.Conn, error) {
			if cfg.sharedAddress != nil {
				to = cfg.sharedAddress.nextReplica().MCMP()
			}
			conn, err := s.process.Dial(ctx, to)
			if err != nil {
				return nil, err
			}
			return workload.Tap(conn, sr.replicaNameAt(to), sr.record), nil
		},
	}
	if cfg.hasOtherSettings {
		sites.ChangeSettings(&c.Node)
	}
	for _, r := range sr.replicas {
		if cfg.onlyReplica == nil || cfg.onlyReplica == r {
			c.Proxies = append(c.Proxies, client.Proxy{Address: r.MCMP()})
		}
	}
	if cfg.sharedAddress != nil {
		c.Proxies = []client.Proxy{{Address: hostPort(sharedHost, MCMPPort)}}
	}
	if w.client, err = client.New(c); err != nil {
		s.kill()
		return nil, err
	}
	var ctx context.Context
	ctx, w.stop = context.WithCancel(context.Background())
	go func() {
		defer close(w.ended)
		w.client.Run(ctx)
	}()
	return w, nil
}

// nextLoad returns the load factor for a STATUS message. It blocks while the worker is suspended.
func (w *worker) nextLoad() int {
	if resumed := w.resumed.Load(); resumed != nil {
		<-*resumed
	}
	if w.load == nil {
		return 100
	}
	return w.load()
}

// suspend stops the worker's periodic messages, and leaves its connections open.
func (w *worker) suspend() (resume func()) {
	resumed := make(chan struct{})
	w.resumed.Store(&resumed)
	return func() { close(resumed) }
}

func (w *worker) host() string { return w.server.address().IP.String() }

// unregister sends the messages of a graceful shutdown. The server keeps running.
func (w *worker) unregister(ctx context.Context) {
	w.stop() // a wait for the client's mutex would stop the virtual clock
	<-w.ended
	_ = w.client.Shutdown(ctx) // like WildFly, the worker exits whatever the replicas reply
	w.client.Close()
}

// kill terminates the worker without unregistering it. It is idempotent.
func (w *worker) kill() {
	w.server.kill()
	w.stop()
	<-w.ended
}

// replicaNameAt returns the name of the replica with the given MCMP address.
func (sr *simRunner) replicaNameAt(mcmp string) string {
	for _, r := range sr.replicas {
		if r.MCMP() == mcmp {
			return r.Name
		}
	}
	return ""
}

// allRegistered returns an error unless every replica routes to every worker.
func (sr *simRunner) allRegistered() error { return sr.checkRouted(sr.workers) }

// checkRouted returns an error unless every replica routes to the given workers.
func (sr *simRunner) checkRouted(list []*worker) error {
	for _, r := range sr.replicas {
		for _, w := range list {
			if err := checkRoutedBy(r, w); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkRoutedBy returns an error unless the replica routes to the worker.
func checkRoutedBy(r *Replica, w *worker) error {
	n := r.process.Load().router.table.Load().Node(w.name)
	switch {
	case n == nil:
		return fmt.Errorf("%s does not know %s", r.Name, w.name)
	case addressOf(n.Record()) != w.address:
		return fmt.Errorf("%s knows %s at %s, not at %s", r.Name, w.name, addressOf(n.Record()), w.address)
	case n.Load() < 1 || n.Suspect():
		return fmt.Errorf("%s does not route to %s: load factor %d, unreachable=%t", r.Name, w.name, n.Load(), n.Suspect())
	}
	return nil
}

// runDeployer runs the ith deployer until the workload stops.
func (sr *simRunner) runDeployer(ctx context.Context, i int, s *workerServer) {
	by := clientOf(s.process)
	defer by.CloseIdleConnections()
	d := &workload.Deployer{Name: s.name, Record: sr.record, Rand: sr.newRand(s.name), Send: sendBy(by)}
	for _, r := range sr.replicas {
		d.Replicas = append(d.Replicas, workload.Replica{Name: r.Name, MCMP: r.MCMP()})
	}
	at := s.address()
	if !d.Register(ctx, at.IP.String(), at.Port) {
		return
	}
	began := time.Now()
	for n := 0; sr.workload.AwaitDue(began, n*deployers+i, messageRate) && sr.awaitActive() && d.Deploy(ctx); n++ {
		s.app.Store(d.App())
	}
}
