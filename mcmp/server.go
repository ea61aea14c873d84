package mcmp

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/fsm"
)

// Listener is one address for the messages of workers.
type Listener struct {
	net.Listener                // TCP; the Server closes it
	TLS          *tls.Config    // nil: plain
	ClientNames  []string       // a client certificate must have one of these names; empty: any name
	Allowed      []netip.Prefix // networks that may send messages; empty: on a loopback address only loopback, else all
}

// Counters are what one replica has counted for a worker.
type Counters struct {
	Elected     int64 // how often it was chosen
	Read        int64 // bytes received from it
	Transferred int64 // bytes sent to it
	Connected   int64 // requests in flight
}

// Config is what a Server needs. All funcs are required, and may be called at the same time.
type Config struct {
	Listeners []Listener
	Tokens    []string // the first path segment of a message must be one of them; empty: any path

	MaxMessage     int64         // bytes of a body; default 1 MiB
	IdleTimeout    time.Duration // of a connection between two messages; default 5 min
	ReplyBudget    time.Duration // time to answer a complete message; default 5 s
	Rate           float64       // messages per second for each source; default 100, below 0: no limit
	Burst          int           // messages that a source may send at once; default 400
	MaxConnections int           // of all listeners together; default 4096

	Name    string        // of this replica
	Cluster func() string // id of the cluster; nil or "": checks by a replica of the same cluster are not recognised
	// Manager is the URL of the manager page, for people who look for it here; nil or "": there is none.
	// host is where they have found this port.
	Manager   func(host string) string
	Version   string // for VERSION
	StartTime time.Time
	Log       *slog.Logger // default: discard

	// Propose commits a command, and returns when it is applied on this replica. The error is
	// ErrNoLeader if no leader was known for 3 s or it cannot be reached; any other error is
	// answered with MEM. A STATUS that changes nothing here needs no leader, if nothing else for
	// its worker is on its way: whether a worker is alive is not in the log. Propose returns when
	// ctx ends.
	Propose func(ctx context.Context, c fsm.Command) (fsm.Result, error)
	// State is the state by which this replica routes.
	State func() *fsm.State
	// Read returns a state that contains everything that was acknowledged. Without a quorum it
	// returns the local state and its age, or an error.
	Read func(ctx context.Context) (s *fsm.State, age time.Duration, err error)
	// Check probes the worker of a route, and marks it as suspect on this replica, or not.
	Check func(ctx context.Context, r fsm.JVMRoute) error
	// CheckAddress probes an address, which need not be that of a worker, and marks nothing. scheme
	// is ajp, http or https.
	CheckAddress func(ctx context.Context, scheme, host string, port int) error
	// InFlight counts the requests in flight for a context of a worker, on all replicas. For a
	// replica that cannot be reached its last number counts.
	InFlight func(ctx context.Context, r fsm.JVMRoute, p fsm.Path) int
	// Counters are those of this replica.
	Counters func(r fsm.JVMRoute) Counters
	// Gone says that a worker is silent (Server.Silent on every replica) or unreachable. Then its
	// route and its address may be taken over.
	Gone func(r fsm.JVMRoute) bool
	// Override makes this replica honour a DISABLE, STOP, REMOVE or STATUS that could not be
	// committed. That ends with the next applied entry for the node, or with Agreed.
	Override func(c fsm.Command)
	// Agreed ends the overrides of a node: a message of its worker was committed, also if it has
	// changed nothing and made no entry.
	Agreed func(r fsm.JVMRoute)
}

// readTimeout is how long a request may take from its first byte to its last.
const readTimeout = 20 * time.Second

// A worker with thousands of aliases sends long messages. The others wait while maxLong of them are
// in memory.
const (
	longMessage = 64 << 10
	maxLong     = 64
)

// Server answers MCMP.
type Server struct {
	c       Config
	log     *slog.Logger
	tokens  atomic.Pointer[map[[sha256.Size]byte]bool] // empty: none is required
	rate    *limiter
	refused *once // for the warning "message refused"
	strange *once // for the warning "worker address is not its source", by route and address
	heard   *heard
	homes   *homes
	metrics *metrics

	refusals refusals

	loads sync.Map // fsm.JVMRoute → true: the load in this replica's table is an override

	long      chan struct{} // one element for each long message that is read or answered
	lingering chan struct{} // one element for each connection that waits until its client has closed

	mu    sync.Mutex
	conns map[*conn]struct{} // guarded by mu
	stop  bool               // guarded by mu: connections do not wait for further messages
}

// New checks c and makes a Server. It starts nothing.
func New(c Config) (*Server, error) {
	if c.Propose == nil || c.State == nil || c.Read == nil || c.Check == nil || c.CheckAddress == nil ||
		c.InFlight == nil || c.Counters == nil || c.Gone == nil || c.Override == nil || c.Agreed == nil {
		return nil, errors.New("mcmp: all function fields of Config are required")
	}
	for _, l := range c.Listeners {
		if err := guarded(l, c.Tokens); err != nil {
			return nil, err
		}
	}
	fallback(&c.MaxMessage, 1<<20)
	fallback(&c.IdleTimeout, 5*time.Minute)
	fallback(&c.ReplyBudget, 5*time.Second)
	fallback(&c.Rate, 100)
	fallback(&c.Burst, 400)
	fallback(&c.MaxConnections, 4096)
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	s := &Server{
		c:         c,
		log:       c.Log,
		rate:      newLimiter(c.Rate, c.Burst),
		refused:   newOnce(time.Minute),
		strange:   newOnce(0),
		heard:     newHeard(c.StartTime),
		homes:     newHomes(),
		metrics:   newMetrics(),
		long:      make(chan struct{}, maxLong),
		lingering: make(chan struct{}, max(1, c.MaxConnections/10)),
		conns:     map[*conn]struct{}{},
	}
	s.setTokens(c.Tokens)
	return s, nil
}

// SetTokens replaces the tokens while the Server runs. Only New can decide whether one is required.
func (s *Server) SetTokens(tokens []string) error {
	if len(*s.tokens.Load()) == 0 || len(tokens) == 0 {
		return errors.New("mcmp: token authentication cannot be enabled or disabled without a restart")
	}
	s.setTokens(tokens)
	return nil
}

func (s *Server) setTokens(tokens []string) {
	set := make(map[[sha256.Size]byte]bool, len(tokens))
	for _, t := range tokens {
		set[sha256.Sum256([]byte(t))] = true
	}
	s.tokens.Store(&set)
}

// guarded returns an error for a listener that would let anybody register a worker.
func guarded(l Listener, tokens []string) error {
	a, err := netip.ParseAddrPort(l.Addr().String())
	loopback := err == nil && a.Addr().Unmap().IsLoopback()
	certificate := l.TLS != nil && l.TLS.ClientAuth == tls.RequireAndVerifyClientCert
	if loopback || certificate || len(l.Allowed) > 0 || len(tokens) > 0 {
		return nil
	}
	return fmt.Errorf("mcmp: %s is not a loopback address, so it needs allowed networks, required client certificates or tokens", l.Addr())
}

func fallback[T int | int64 | float64 | time.Duration](v *T, otherwise T) {
	if *v == 0 {
		*v = otherwise
	}
}

// Run serves until ctx ends. Then every answer says close, connections that wait for a message are
// closed, and Run returns after the last answer. An error means that a listener has failed.
func (s *Server) Run(ctx context.Context) error {
	var conns sync.WaitGroup
	g, ctx := errgroup.WithContext(ctx)
	for _, l := range s.c.Listeners {
		g.Go(func() error { return s.accept(ctx, l, &conns) })
	}
	g.Go(func() error {
		<-ctx.Done()
		s.hangUp()
		return nil
	})
	err := g.Wait()
	conns.Wait()
	return err
}

// accept gives each connection a goroutine. At the end it also accepts what is in the kernel's
// queue, because closing the listener would reset these connections.
func (s *Server) accept(ctx context.Context, l Listener, conns *sync.WaitGroup) error {
	defer l.Close()
	defer context.AfterFunc(ctx, func() { endAccept(l.Listener) })()
	pause := time.Duration(0)
	for {
		nc, err := l.Accept()
		switch {
		case err == nil:
			pause = 0
			s.begin(ctx, l, nc, conns)
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("accept on %s: %w", l.Addr(), err)
		default: // no free descriptors, or a connection that was reset in the queue
			pause = min(max(2*pause, 5*time.Millisecond), time.Second)
			s.log.WarnContext(ctx, "accept failed", "listener", l.Addr().String(), "error", err)
			select {
			case <-time.After(pause):
			case <-ctx.Done():
			}
		}
	}
}

// endAccept makes Accept return as soon as the queue is empty.
func endAccept(l net.Listener) {
	if d, ok := l.(interface{ SetDeadline(time.Time) error }); ok && d.SetDeadline(time.Now().Add(20*time.Millisecond)) == nil {
		return
	}
	l.Close()
}

// begin serves a new connection, or closes it if there are too many.
func (s *Server) begin(ctx context.Context, l Listener, nc net.Conn, conns *sync.WaitGroup) {
	c := newConn(s, l, nc)
	s.mu.Lock()
	full := len(s.conns) >= s.c.MaxConnections
	if !full {
		s.conns[c] = struct{}{}
	}
	s.mu.Unlock()
	if full {
		nc.Close()
		s.refuse(ctx, c.source, "", "", "connections", fmt.Errorf("the limit of %d open connections has been reached", s.c.MaxConnections))
		return
	}
	conns.Go(func() {
		defer s.end(c)
		c.serve(ctx)
	})
}

func (s *Server) end(c *conn) {
	c.Close()
	s.mu.Lock()
	delete(s.conns, c)
	s.mu.Unlock()
}

// hangUp closes the connections that wait for a message. The others see s.stop before they wait.
func (s *Server) hangUp() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stop = true
	for c := range s.conns {
		if c.waiting {
			c.SetReadDeadline(time.Unix(1, 0))
		}
	}
}
