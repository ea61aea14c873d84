package localcluster

import (
	"cmp"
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

// WorkerConfig specifies what a worker serves and where it registers.
type WorkerConfig struct {
	Name      string // the JVMRoute
	Contexts  []string
	Balancers []string      // MCMP addresses of the replicas
	Listen    string        // listen address; default a free port, on loopback if the first balancer is on loopback
	Period    time.Duration // interval between STATUS messages; default 10 s
	Timeout   time.Duration // timeout for each connect, read and write of an MCMP message; default 20 s
	Log       *slog.Logger  // by default, log output is discarded

	Dial    func(ctx context.Context, network, address string) (net.Conn, error) // connects to the balancers; default net.Dialer
	Network Network                                                              // if set, carries the worker's HTTP traffic
	// Arrived, if set, is called before each request is handled. The function that it returns is
	// called afterwards.
	Arrived func(*http.Request) (answered func())
	// Intercept, if set, is called after Arrived, and reports whether it has responded.
	Intercept func(http.ResponseWriter, *http.Request) bool
	// Outside, if set, handles the requests that are for none of the Contexts.
	Outside http.Handler
	// Registration, if set, can change what the worker registers, such as its aliases.
	Registration func(*client.Config)
	// NewServer, if set, returns the server that replaces the HTTP server. That server must report
	// its new and closed connections to connState.
	NewServer func(h http.Handler, connState func(net.Conn, http.ConnState)) Server
}

// Server is the part of http.Server that a Worker uses.
type Server interface {
	Serve(net.Listener) error
	Shutdown(context.Context) error
	Close() error
}

// Worker is a web server that registers itself over MCMP, as Tomcat and WildFly do. See ServeHTTP
// for its responses.
type Worker struct {
	WorkerConfig
	Address *net.TCPAddr   // the listen address
	MCMP    *client.Client // sends messages to the balancers
	Load    atomic.Int64   // the load factor sent with each STATUS; initially 100
	Served  atomic.Int64   // number of requests so far

	server Server
	gate   freezeGate
	stop   context.CancelFunc // stops the loop that Register started
	group  sync.WaitGroup

	mu       sync.Mutex
	conns    map[net.Conn]bool
	sessions map[string]int // number of requests by session ID
}

// NewWorker starts a web server. It does not register until Register, Run or Cycle is called.
func NewWorker(c WorkerConfig) (*Worker, error) {
	c.Log = cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	c.Period = cmp.Or(c.Period, 10*time.Second)
	if c.Outside == nil {
		c.Outside = http.NotFoundHandler()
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
	if w.MCMP, err = client.New(w.mcmpConfig()); err != nil {
		l.Close()
		return nil, err
	}
	w.server = &http.Server{
		Handler: w, ConnState: w.trackConn, ReadHeaderTimeout: 20 * time.Second, Protocols: BothProtocols(),
		ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
	}
	if c.NewServer != nil {
		w.server = c.NewServer(w, w.trackConn)
	}
	w.group.Go(func() { w.server.Serve(frozenListener{l, &w.gate}) })
	return w, nil
}

// BothProtocols returns the protocols of a server that accepts HTTP/1.1, and HTTP/2 without TLS.
func BothProtocols() *http.Protocols {
	p := new(http.Protocols)
	p.SetHTTP1(true)
	p.SetUnencryptedHTTP2(true)
	return p
}

// mcmpConfig returns the configuration of the worker's MCMP client.
func (w *Worker) mcmpConfig() client.Config {
	host := w.Address.IP.String()
	switch {
	case w.Address.IP.IsUnspecified():
		host = "" // the MCMP client then uses the source address of its first message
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
			return &frozenConn{conn, &w.gate}, nil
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
	if w.Registration != nil {
		w.Registration(&c)
	}
	return c
}

// isLocal reports whether this host reaches addr through loopback.
func isLocal(addr string) bool {
	conn, err := net.Dial("udp", addr) // a UDP dial only selects a route and sends no packets
	if err != nil {
		return false
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).IP.IsLoopback()
}

// Register registers the worker and keeps reporting its status until Kill or Leave is called.
func (w *Worker) Register() {
	var ctx context.Context
	ctx, w.stop = context.WithCancel(context.Background())
	w.group.Go(func() { w.MCMP.Run(ctx) })
}

// Cycle sends the MCMP messages of one status period. Use it instead of Register to drive a worker
// manually.
func (w *Worker) Cycle(ctx context.Context) error { return w.MCMP.Cycle(ctx) }

// Leave shuts the worker down gracefully: the balancers stop sending it new requests, in-flight
// requests complete, and the worker is removed. An error identifies the balancers that could not be
// notified.
func (w *Worker) Leave(ctx context.Context) error {
	err := w.MCMP.Shutdown(ctx)
	if w.server.Shutdown(ctx) != nil {
		w.server.Close()
	}
	w.stopMCMP()
	return err
}

// Kill stops the worker abruptly, like SIGKILL: new connections are refused and open ones are
// reset. It is idempotent.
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
	w.Thaw() // thaw only after closing the connections, so that a frozen worker sends nothing more
	w.stopMCMP()
}

func (w *Worker) stopMCMP() {
	if w.stop != nil {
		w.stop()
	}
	w.group.Wait()
	w.MCMP.Close()
}

// Connections returns the number of open connections to the worker.
func (w *Worker) Connections() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.conns)
}

func (w *Worker) trackConn(c net.Conn, s http.ConnState) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch s {
	case http.StateNew:
		w.conns[c] = true
	case http.StateClosed:
		delete(w.conns, c)
	}
}

// Run registers the worker and serves until ctx is done, and then calls Leave.
func (w *Worker) Run(ctx context.Context) {
	w.Register()
	<-ctx.Done()
	bye, cancel := context.WithTimeout(context.Background(), 15*time.Second)
	defer cancel()
	if err := w.Leave(bye); err != nil {
		w.Log.Warn("could not unregister from a replica", "error", err)
	}
}
