// Package health implements active and passive health checks. Each replica decides independently
// whether it can reach a worker.
//
// A refused connection or a failed probe marks a worker as suspect, and a successful probe clears
// the mark. A response to a client request also clears it, unless the worker is suspect because of
// an unhealthy response to a probe. A registered worker that has refused a connection
// must also show who it is; see package restartgate.
//
// A worker that accepts connections but responds late to probes is marked as slow and stays in
// service. It becomes suspect only after it has responded to nothing for the duration of the
// response timeout.
//
// A suspect worker receives no new sessions. Package failure decides whether it keeps those that it has.
package health

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

// Settings configure the active health checks.
type Settings struct {
	Probe    string        // probe type: auto (default), options, get, head, tcp or none
	Path     string        // request path of get and head probes; "" and "*" mean "/"
	Host     string        // Host header and TLS server name; default: a host that the worker serves, or its address
	Headers  string        // further header lines of HTTP probes, as HeaderLines returns them
	Interval time.Duration // time between probes; default 5 s
	Timeout  time.Duration // probe timeout; default: the ping value that the worker registered
	Fails    int           // consecutive failures that make a worker suspect; default 1
}

// Config holds the settings and dependencies of a Checker.
type Config struct {
	Settings
	ConnectTimeout  func(*fsm.NodeConfig) time.Duration // dial timeout for client requests
	ResponseTimeout func(*fsm.NodeConfig) time.Duration // how long a worker can be unresponsive
	TLS             func(host string) *tls.Config
	VirtualHostTLS  func(host, name string) *tls.Config // like the TLS field, but for a virtual host name; optional
	PreserveHost    bool                                // requests carry the client's Host header, not the worker's address
	Carries         func(typ string) bool               // reports whether requests are routed to workers of this type
	Cluster         func() string                       // returns the cluster ID for loop detection headers; "" until one is assigned
	Log             *slog.Logger
	Now             func() time.Time

	// ProxyHeader returns what a check of a balancer's TCP workers sends on a connection, which can be nothing. It is optional.
	ProxyHeader func(balancer string, conn net.Conn) []byte

	// Table returns the current routing table.
	Table func() *route.Table

	// Applications can override how certificates are verified. Verification returns the way for the
	// checks of a worker as a whole, and VerifiedTLS the configuration for a way. Both are optional.
	Verification func(*route.Node) string
	VerifiedTLS  func(host, virtualHost, verify string) *tls.Config
}

// Checker runs the health checks of all workers.
type Checker struct {
	Config
	live      atomic.Pointer[liveSettings]
	ctx       context.Context // parent context of all probes
	slowAfter time.Duration   // response time above which a worker is marked as slow
	epoch     time.Time       // the origin of the time slots; see Checker.untilSlot

	mu      sync.Mutex
	watched map[*Worker]bool
	started bool
	probes  int           // number of running probes
	idle    chan struct{} // closed when the last probe finishes; nil unless a Wait call is blocked
}

// New returns a Checker that is not yet started. Cancelling the life context aborts all of its
// probes.
func New(life context.Context, c Config) (*Checker, error) {
	checker := &Checker{Config: c, ctx: life, slowAfter: slowAfter, epoch: time.Now(), watched: map[*Worker]bool{}}
	if err := checker.Reconfigure(c.Settings, c.PreserveHost); err != nil {
		return nil, err
	}
	return checker, nil
}

// goProbe runs probe in a goroutine that Wait tracks.
func (c *Checker) goProbe(probe func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.probes++
	go func() {
		defer c.probeFinished()
		probe()
	}()
}

func (c *Checker) probeFinished() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.probes--; c.probes == 0 && c.idle != nil {
		close(c.idle)
		c.idle = nil
	}
}

// Wait blocks until no probe is running.
func (c *Checker) Wait() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.probes > 0 {
		if c.idle == nil {
			c.idle = make(chan struct{})
		}
		idle := c.idle
		c.mu.Unlock()
		<-idle
		c.mu.Lock()
	}
}

// NeedsTLS reports whether an address fails a plain HTTP probe but responds to a TLS handshake.
func (c *Checker) NeedsTLS(ctx context.Context, host string, port int) bool {
	address := Address(host, port)
	conn, err := dialProbe(ctx, address)
	if err != nil {
		return false
	}
	err = c.probeHTTP(conn, "options", address, "", "")
	conn.Close()
	if err == nil {
		return false
	}
	if conn, err = dialProbe(ctx, address); err != nil {
		return false
	}
	defer conn.Close()
	// Skipping certificate verification is safe, because no data is sent after the handshake.
	err = tls.Client(conn, &tls.Config{InsecureSkipVerify: true}).HandshakeContext(ctx)
	_, refused := errors.AsType[tls.AlertError](err)
	return err == nil || refused
}

// CheckAddress probes an address with the scheme ajp, http or https, without recording the result.
func (c *Checker) CheckAddress(ctx context.Context, scheme, host string, port int) error {
	err := c.probe(ctx, endpoint{scheme: scheme, host: host, port: port, virtualHost: c.settings().Host}, new(atomic.Bool))
	if isResponseKind(err, malformed) {
		return nil
	}
	return err
}
