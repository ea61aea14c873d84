// Package health finds out whether this replica can reach each worker. Each replica decides that for
// itself.
//
// Refused connections and failed probes make a worker suspect. A successful probe clears it. So does any
// answer, unless the worker has answered its probe, and wrongly.
//
// A worker that accepts connections and is late to answer a probe is busy, not gone: it is slow. It is
// suspect only if it has answered nothing for as long as a request may wait.
package health

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/fsm"
)

// Settings say how workers are probed.
type Settings struct {
	Probe    string        // auto, options, get, head, tcp or none; "": auto
	Path     string        // for get and head; "" or "*": "/"
	Host     string        // Host header and TLS server name; "": a host that the worker serves, else its address
	Interval time.Duration // default 5 s
	Timeout  time.Duration // 0: the worker's ping
	Fails    int           // failed probes in a row that make a worker suspect; default 1
}

// Config is what a Checker needs.
type Config struct {
	Settings
	ConnectTimeout  func(*fsm.NodeConfig) time.Duration // for a connection of a request
	ResponseTimeout func(*fsm.NodeConfig) time.Duration // how long a worker may be silent
	TLS             func(host string) *tls.Config
	VirtualHostTLS  func(host, name string) *tls.Config // like TLS, for the virtual host name; nil: TLS is used
	PreserveHost    bool                                // requests carry the client's Host header, not the worker's address
	Carries         func(typ string) bool               // requests are sent to workers of this type
	Cluster         func() string                       // how this cluster calls itself in headers; "" while it has no name
	Recovered       func()                              // called when a worker can be reached again
	Log             *slog.Logger
	Now             func() time.Time
}

// Checker checks the workers.
type Checker struct {
	Config
	life      context.Context // ends all probes
	slowAfter time.Duration   // how long a worker may take to answer a probe before it counts as slow
	loops     sync.WaitGroup

	mu      sync.Mutex
	watched map[*Worker]bool
	started bool
	probes  int           // number of running probes
	idle    chan struct{} // closed when there are none; nil: nothing waits
}

// New makes a Checker. It starts nothing. All probes end with life.
func New(life context.Context, c Config) (*Checker, error) {
	switch c.Probe {
	case "", "auto", "options", "get", "head", "tcp", "none":
	default:
		return nil, fmt.Errorf("health probe %q: must be auto, options, get, head, tcp or none", c.Probe)
	}
	if c.Interval <= 0 {
		c.Interval = 5 * time.Second
	}
	if c.Fails <= 0 {
		c.Fails = 1
	}
	return &Checker{Config: c, life: life, slowAfter: slowAfter, watched: map[*Worker]bool{}}, nil
}

// Start begins to probe the workers, now and then, until Stop.
func (c *Checker) Start() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.started = true
	for w := range c.watched {
		w.start()
	}
}

// Stop ends what Start has begun.
func (c *Checker) Stop() {
	c.mu.Lock()
	c.started = false
	for w := range c.watched {
		w.stop()
	}
	c.mu.Unlock()
	c.loops.Wait()
}

// run calls probe in a goroutine that Wait waits for.
func (c *Checker) run(probe func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.probes++
	go func() {
		defer c.ended()
		probe()
	}()
}

func (c *Checker) ended() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.probes--; c.probes == 0 && c.idle != nil {
		close(c.idle)
		c.idle = nil
	}
}

// Wait returns when no probe runs.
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

// NeedsTLS says whether an address answers no HTTP, but speaks TLS.
func (c *Checker) NeedsTLS(ctx context.Context, host string, port int) bool {
	address := Address(host, port)
	conn, err := dialProbe(ctx, address)
	if err != nil {
		return false
	}
	err = c.probeHTTP(conn, "options", address, "")
	conn.Close()
	if err == nil {
		return false
	}
	if conn, err = dialProbe(ctx, address); err != nil {
		return false
	}
	defer conn.Close()
	err = tls.Client(conn, &tls.Config{InsecureSkipVerify: true}).HandshakeContext(ctx) // it sends nothing more
	_, refused := errors.AsType[tls.AlertError](err)
	return err == nil || refused
}

// CheckAddress probes an address (ajp, http or https), and keeps nothing.
func (c *Checker) CheckAddress(ctx context.Context, scheme, host string, port int) error {
	err := c.probe(ctx, endpoint{scheme, host, port, c.Host}, new(atomic.Bool))
	if isAnswer(err, malformed) {
		return nil
	}
	return err
}
