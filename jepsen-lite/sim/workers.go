package sim

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/quorate/quorate/jepsen-lite/workload"
	"github.com/quorate/quorate/mcmp/client"
)

// statusPeriod is the interval between a worker's STATUS messages.
const statusPeriod = time.Second

// worker is a simulated worker that registers like mod_cluster's Java client.
type worker struct {
	name, address string
	server        *workerServer
	client        *client.Client
	stop          context.CancelFunc
	ended         chan struct{}
}

// startWorker starts a worker that serves /shop at an address.
func (sr *simRunner) startWorker(name, address string) (*worker, error) {
	s, err := sr.startServer(name, address)
	if err != nil {
		return nil, err
	}
	w := &worker{name: name, address: address, server: s, ended: make(chan struct{})}
	c := client.Config{
		Node:         nodeAt(name, address),
		Hosts:        []client.Host{{Name: "localhost", Contexts: []client.Context{{Path: "/shop"}}}},
		StatusPeriod: statusPeriod, SocketTimeout: 2 * time.Second,
		Dial: func(ctx context.Context, _, to string) (net.Conn, error) {
			conn, err := s.process.Dial(ctx, to)
			if err != nil {
				return nil, err
			}
			return workload.Tap(conn, sr.replicaNameAt(to), sr.record), nil
		},
	}
	for _, r := range sr.replicas {
		c.Proxies = append(c.Proxies, client.Proxy{Address: r.MCMP()})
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

func nodeAt(name, address string) client.Node {
	host, port, _ := net.SplitHostPort(address)
	n := client.Node{Route: name, Host: host, Type: "http"}
	fmt.Sscan(port, &n.Port)
	return n
}

func (w *worker) host() string {
	host, _, _ := net.SplitHostPort(w.address)
	return host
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
func (sr *simRunner) allRegistered() error {
	for _, r := range sr.replicas {
		for _, w := range sr.workers {
			n := r.process.Load().router.table.Load().Node(w.name)
			switch {
			case n == nil:
				return fmt.Errorf("%s does not know %s", r.Name, w.name)
			case addressOf(n.Record()) != w.address:
				return fmt.Errorf("%s knows %s at %s, not at %s", r.Name, w.name, addressOf(n.Record()), w.address)
			case n.Load() < 1 || n.Suspect():
				return fmt.Errorf("%s does not route to %s: load factor %d, unreachable=%t", r.Name, w.name, n.Load(), n.Suspect())
			}
		}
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
	at := s.listener.Addr().(*net.TCPAddr)
	if !d.Register(ctx, at.IP.String(), at.Port) {
		return
	}
	began := time.Now()
	for n := 0; sr.workload.AwaitDue(began, n*deployers+i, messageRate) && sr.awaitActive() && d.Deploy(ctx); n++ {
		s.app.Store(d.App())
	}
}
