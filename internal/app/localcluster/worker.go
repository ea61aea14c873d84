package localcluster

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/mcmp/client"
)

// WorkerConfig says what a worker serves, and to whom it registers.
type WorkerConfig struct {
	Name      string // its JVMRoute
	Contexts  []string
	Balancers []string      // MCMP addresses of the replicas
	Listen    string        // default: a free port, on loopback if the first balancer is there
	Period    time.Duration // between two STATUS messages; default 10 s
	Timeout   time.Duration // for each connect, read and write of a message; default 20 s
	Log       *slog.Logger  // default: none

	Dial    func(ctx context.Context, network, address string) (net.Conn, error) // to the balancers; default net.Dialer
	Network *Network                                                             // carries what replicas ask it, and its answers; default: nothing stands between them
	Arrived func(*http.Request) (answered func())                                // called with each request, before and after the answer; default: none
}

// Worker is a web server that registers itself over MCMP, as Tomcat and WildFly do. What it
// answers is in pages.go.
type Worker struct {
	WorkerConfig
	Address *net.TCPAddr   // where it serves
	MCMP    *client.Client // tells the balancers
	Load    atomic.Int64   // told with each STATUS; 100 at first
	Served  atomic.Int64   // requests so far

	server *http.Server
	pauser pauser
	stop   context.CancelFunc // of Register
	group  sync.WaitGroup

	mu       sync.Mutex
	conns    map[net.Conn]bool
	sessions map[string]int // visits by session id
}

// NewWorker starts a web server. No balancer knows it before Register, Run or Cycle.
func NewWorker(c WorkerConfig) (*Worker, error) {
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.Period == 0 {
		c.Period = 10 * time.Second
	}
	if c.Listen == "" {
		c.Listen = ":0"
		if len(c.Balancers) == 0 || isLocal(c.Balancers[0]) {
			c.Listen = "127.0.0.1:0"
		}
	}
	l, err := net.Listen("tcp", c.Listen)
	if err != nil {
		return nil, fmt.Errorf("listen %s: %w", c.Listen, err)
	}
	if c.Network != nil {
		l = c.Network.Listen(l, c.Name)
	}
	w := &Worker{WorkerConfig: c, Address: l.Addr().(*net.TCPAddr), conns: map[net.Conn]bool{}, sessions: map[string]int{}}
	w.Load.Store(100)
	if w.Dial == nil {
		w.Dial = new(net.Dialer).DialContext
	}
	if w.MCMP, err = client.New(w.registration()); err != nil {
		l.Close()
		return nil, err
	}
	w.server = &http.Server{
		Handler: w, ConnState: w.track, ReadHeaderTimeout: 20 * time.Second,
		ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
	}
	w.group.Go(func() { w.server.Serve(frozenListener{l, &w.pauser}) })
	return w, nil
}

// registration is what the balancers are told.
func (w *Worker) registration() client.Config {
	host := w.Address.IP.String()
	switch {
	case w.Address.IP.IsUnspecified():
		host = "" // the address that its first message leaves from
	case strings.Contains(host, ":"):
		host = "[" + host + "]"
	}
	c := client.Config{
		Node:          client.Node{Route: w.Name, Host: host, Port: w.Address.Port, Type: "http"},
		Load:          func() int { return int(w.Load.Load()) },
		StatusPeriod:  w.Period,
		SocketTimeout: w.Timeout,
		Log:           w.Log,
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := w.Dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return &frozenConn{conn, &w.pauser}, nil
		},
	}
	for _, b := range w.Balancers {
		c.Proxies = append(c.Proxies, client.Proxy{Address: b})
	}
	served := client.Host{Name: "localhost"}
	for _, p := range w.Contexts {
		served.Contexts = append(served.Contexts, client.Context{Path: p})
	}
	c.Hosts = []client.Host{served}
	return c
}

// isLocal says whether this machine reaches addr through loopback.
func isLocal(addr string) bool {
	conn, err := net.Dial("udp", addr) // sends nothing
	if err != nil {
		return false
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).IP.IsLoopback()
}

// Register tells the balancers all the worker does, until Kill or Leave.
func (w *Worker) Register() {
	var ctx context.Context
	ctx, w.stop = context.WithCancel(context.Background())
	w.group.Go(func() { w.MCMP.Run(ctx) })
}

// Cycle is one status period of a worker that has not called Register.
func (w *Worker) Cycle(ctx context.Context) error { return w.MCMP.Cycle(ctx) }

// Leave ends the worker as its administrator would: balancers send it no new requests, those
// that run are finished, and then it is forgotten. An error says which balancer was not told.
func (w *Worker) Leave(ctx context.Context) error {
	err := w.MCMP.Shutdown(ctx)
	if w.server.Shutdown(ctx) != nil {
		w.server.Close()
	}
	w.end()
	return err
}

// Kill ends the worker without a word, as the kernel ends a killed process: new connections
// are refused and open ones are reset. A second call does nothing.
func (w *Worker) Kill() {
	w.mu.Lock()
	for c := range w.conns {
		c.(interface{ SetLinger(int) error }).SetLinger(0)
	}
	w.mu.Unlock()
	w.server.Close()
	if w.stop != nil {
		w.stop()
	}
	w.Thaw() // a frozen one says nothing more, too
	w.end()
}

func (w *Worker) end() {
	if w.stop != nil {
		w.stop()
	}
	w.group.Wait()
	w.MCMP.Close()
}

// Connections is the number of connections that are open to it.
func (w *Worker) Connections() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.conns)
}

func (w *Worker) track(c net.Conn, s http.ConnState) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch s {
	case http.StateNew:
		w.conns[c] = true
	case http.StateClosed:
		delete(w.conns, c)
	}
}

// Run registers the worker and lets it serve until ctx ends; then it leaves.
func (w *Worker) Run(ctx context.Context) {
	w.Register()
	<-ctx.Done()
	bye, cancel := context.WithTimeout(context.Background(), 15*time.Second)
	defer cancel()
	if err := w.Leave(bye); err != nil {
		w.Log.Warn("could not unregister from a replica", "error", err)
	}
}
