package sim

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/quorate/quorate/jepsen-lite/workload"
	"github.com/quorate/quorate/mcmp/client"
)

// period is the time between two STATUS messages of a worker.
const period = time.Second

// worker registers as the Java client of mod_cluster does.
type worker struct {
	name, address string
	site          *site
	client        *client.Client
	stop          context.CancelFunc
	ended         chan struct{}
}

// startWorker starts a worker that serves /shop at an address.
func (l *lab) startWorker(name, address string) (*worker, error) {
	s, err := l.serve(name, address)
	if err != nil {
		return nil, err
	}
	w := &worker{name: name, address: address, site: s, ended: make(chan struct{})}
	c := client.Config{
		Node:         nodeAt(name, address),
		Hosts:        []client.Host{{Name: "localhost", Contexts: []client.Context{{Path: "/shop"}}}},
		StatusPeriod: period, SocketTimeout: 2 * time.Second,
		Dial: func(ctx context.Context, _, to string) (net.Conn, error) {
			conn, err := s.process.Dial(ctx, to)
			if err != nil {
				return nil, err
			}
			return workload.Tap(conn, l.nameOf(to), l.record), nil
		},
	}
	for _, r := range l.replicas {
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

// kill ends a worker without a word. A second call does nothing.
func (w *worker) kill() {
	w.site.kill()
	w.stop()
	<-w.ended
}

// nameOf is the replica that takes messages at an address.
func (l *lab) nameOf(mcmp string) string {
	for _, r := range l.replicas {
		if r.MCMP() == mcmp {
			return r.Name
		}
	}
	return ""
}

// allRegistered says which replica does not route to a worker that lives.
func (l *lab) allRegistered() error {
	for _, r := range l.replicas {
		for _, w := range l.workers {
			n := r.life.Load().router.table.Load().Node(w.name)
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

// deploy is a worker whose applications change all the time, until the lab stops.
func (l *lab) deploy(ctx context.Context, i int, s *site) {
	by := clientOf(s.process)
	defer by.CloseIdleConnections()
	d := &workload.Deployer{Name: s.name, Record: l.record, Rand: l.source(s.name), Send: sendBy(by)}
	for _, r := range l.replicas {
		d.Replicas = append(d.Replicas, workload.Replica{Name: r.Name, MCMP: r.MCMP()})
	}
	at := s.listener.Addr().(*net.TCPAddr)
	if !d.Register(ctx, at.IP.String(), at.Port) {
		return
	}
	began := time.Now()
	for n := 0; l.next(began, n*deployers+i, messageRate) && l.awaitActive() && d.Deploy(ctx); n++ {
		s.app.Store(d.App())
	}
}

// next waits until the nth thing is due at a rate. It returns false when the lab stops.
func (l *lab) next(began time.Time, n, rate int) bool {
	return workload.Due(l.over, began, n, rate)
}
