// Package client implements the worker's side of MCMP. It sends the same bytes in the same order as
// the mod_cluster Java client in Tomcat and WildFly, and reacts to every reply in the same way. The
// demo uses it, and tests use it to exercise load balancers. It deliberately reproduces the Java
// client's flaws: a reply that makes a real worker stop sending has the same effect here.
//
// The first status period after a load balancer was unreachable, followed by a normal period:
//
//	INFO /          in state ERROR: fetch the balancer's tables; a 200 changes the state to OK
//	CONFIG /        the reset sequence: register again and correct any differences
//	ENABLE-APP /    once for each context that INFO did not list as enabled
//	STATUS /        JVMRoute=w1&Load=100
//
//	STATUS /        in state OK
//
// A Client is in one of three states for each load balancer:
//
//	        200 to INFO                     Type: SYNTAX
//	ERROR ───────────────► OK ───────────────────────────────► DOWN
//	  ▲ ▲                   │                                    │
//	  │ └───────────────────┘ other error, or I/O failed twice   │
//	  └─────────── Reset, or another error reply to INFO ────────┘
//
// In ERROR and DOWN, all messages except INFO are dropped, and the reset sequence of a later period
// makes up for them. DOWN lasts until an operator calls Reset or Info.
package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"
)

// ErrStopped is returned by all methods that send messages once Shutdown has completed.
var ErrStopped = errors.New("worker is stopped")

// errInfo reports a malformed INFO reply, which aborts the status period for all load balancers.
var errInfo = errors.New("malformed INFO response")

// Config configures a Client. Optional fields use their default if they are zero.
type Config struct {
	Proxies []Proxy // load balancers, in the order in which they get each message; at least one
	Node    Node
	Hosts   []Host // the initially deployed hosts and contexts

	// Load returns the load factor: -1 for unavailable, 0 for standby, and from 1 (busy) to 100
	// (idle). It is called once per status period, with the Client's lock held. The default always
	// returns 100.
	Load func() int

	StatusPeriod  time.Duration // interval between Run's calls to Cycle; default 10 s
	SocketTimeout time.Duration // for connecting and for each read and write; default 20 s
	StopTimeout   time.Duration // time allowed for a context to drain; default 10 s, negative for no limit

	// RegisterDisabled announces started contexts with DISABLE-APP instead of ENABLE-APP until
	// Enable is called. It corresponds to autoEnableContexts=false.
	RegisterDisabled bool

	Dial func(ctx context.Context, network, address string) (net.Conn, error) // default net.Dialer
	Log  *slog.Logger                                                         // default: discard
}

// Proxy identifies one load balancer.
type Proxy struct {
	Address string      // host:port of its MCMP listener; the default port is 8000
	Prefix  string      // optional path prefix for every request, such as a token
	TLS     *tls.Config // nil for plain TCP; ServerName defaults to the host of Address
}

// Host is one virtual host of the worker.
type Host struct {
	Name     string   // sent first in every Alias list, with its case preserved
	Aliases  []string // additional names
	Contexts []Context
}

// Context is one web application.
type Context struct {
	Path    string // "/shop"; "/" or "" is the root; "/shop##2" is one of Tomcat's parallel versions
	Stopped bool   // deployed but not running
}

func (h Host) allNames() []string { return append([]string{h.Name}, h.Aliases...) }

// Client represents one worker. It is safe for concurrent use, and sends one message at a time.
type Client struct {
	route            string
	load             func() int
	period           time.Duration
	stopTimeout      time.Duration
	log              *slog.Logger
	proxies          []*proxy
	sem              chan struct{} // lock that serializes messages and guards the next four fields; see acquire
	node             Node
	hosts            []Host
	registerDisabled bool
	shutDown         bool

	stopped    chan struct{} // closed by Shutdown
	finishedMu sync.Mutex
	finished   map[string]chan struct{} // per context path, a channel that RequestFinished closes; guarded by finishedMu
}

// New validates c and returns a Client. It sends no messages.
func New(c Config) (*Client, error) {
	if c.Node.Route == "" {
		return nil, errors.New("the worker has no route (JVMRoute)")
	}
	if c.Node.Port < 1 || c.Node.Port > 65535 {
		return nil, fmt.Errorf("worker %s: port %d is not in 1-65535", c.Node.Route, c.Node.Port)
	}
	if len(c.Proxies) == 0 {
		return nil, fmt.Errorf("worker %s: no load balancer to register with", c.Node.Route)
	}
	c.Node.Type = cmp.Or(c.Node.Type, "http")
	w := &Client{
		route:            c.Node.Route,
		load:             c.Load,
		period:           cmp.Or(c.StatusPeriod, 10*time.Second),
		stopTimeout:      cmp.Or(c.StopTimeout, 10*time.Second),
		log:              c.Log,
		sem:              make(chan struct{}, 1),
		node:             c.Node,
		registerDisabled: c.RegisterDisabled,
		stopped:          make(chan struct{}),
		finished:         make(map[string]chan struct{}),
	}
	if w.load == nil {
		w.load = func() int { return 100 }
	}
	w.log = cmp.Or(w.log, slog.New(slog.DiscardHandler))
	w.log = w.log.With("worker", c.Node.Route)
	for _, h := range c.Hosts {
		if h.Name == "" {
			return nil, fmt.Errorf("worker %s: a virtual host has no name", c.Node.Route)
		}
		h.Aliases, h.Contexts = slices.Clone(h.Aliases), slices.Clone(h.Contexts)
		for i := range h.Contexts {
			h.Contexts[i].Path = rootPath(h.Contexts[i].Path)
		}
		w.hosts = append(w.hosts, h)
	}
	timeout := cmp.Or(c.SocketTimeout, 20*time.Second)
	dial := c.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	for _, p := range c.Proxies {
		q, err := newProxy(p, timeout, dial)
		if err != nil {
			return nil, fmt.Errorf("worker %s: %w", c.Node.Route, err)
		}
		w.proxies = append(w.proxies, q)
	}
	return w, nil
}

func rootPath(path string) string {
	if path == "" {
		return "/"
	}
	return path
}

// Run calls Cycle immediately and then once per status period, until ctx is done or Shutdown is
// called. On return it closes the connections but leaves the worker registered; use Shutdown to
// unregister it.
func (c *Client) Run(ctx context.Context) error {
	defer c.Close()
	tick := time.NewTicker(c.period)
	defer tick.Stop()
	for {
		// Cycle logs its other errors itself, once per outage.
		if err := c.Cycle(ctx); errors.Is(err, errInfo) {
			c.log.WarnContext(ctx, "malformed INFO response", "error", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-c.stopped:
			return nil
		case <-tick.C:
		}
	}
}

// Cycle runs one status period. It sends INFO and the reset sequence to each load balancer in state
// ERROR, and then STATUS to all in state OK. It returns the joined errors of the individual
// messages. The states have already been updated, so the caller need not act on them. A malformed
// INFO reply aborts the period for all load balancers, as the exception does in the Java client.
func (c *Client) Cycle(ctx context.Context) error {
	if err := c.acquire(ctx); err != nil {
		return err
	}
	defer c.release()
	var errs []error
	for _, p := range c.proxies {
		if p.currentState() != Error {
			continue
		}
		p.closeConn()
		a := c.send(ctx, p, request{command: cmdInfo})
		if a.Err != nil {
			errs = append(errs, a.Err)
			continue
		}
		info, err := ParseInfo(a.Body)
		if err != nil {
			return errors.Join(append(errs, fmt.Errorf("%w from %s: %w", errInfo, p.address, err))...)
		}
		if c.node.Host == "" {
			if c.node.Host, err = p.localHost(); err != nil {
				return err
			}
		}
		// After an error the load balancer leaves state OK, so c.send drops the remaining messages.
		for _, r := range resetSequence(c.node, c.hosts, info, c.registerDisabled) {
			errs = append(errs, c.send(ctx, p, r).Err)
		}
	}
	for _, a := range c.broadcast(ctx, statusMessage(c.route, c.load())) {
		errs = append(errs, a.Err)
	}
	return errors.Join(errs...)
}

// Close waits for the current message to complete and closes the connections. A later message
// reopens them.
func (c *Client) Close() {
	c.sem <- struct{}{}
	defer c.release()
	for _, p := range c.proxies {
		p.closeConn()
	}
}

// acquire takes the lock that is needed to send messages and modify the Client. If it returns nil,
// the caller must call release.
func (c *Client) acquire(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	select {
	case c.sem <- struct{}{}:
		if c.shutDown {
			c.release()
			return ErrStopped
		}
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (c *Client) release() { <-c.sem }

// Answer is one load balancer's reply to one message.
type Answer struct {
	Proxy string // address of the load balancer
	Sent  bool   // false if the message was dropped because the state is not OK
	Body  string
	Err   error // a *ReplyError or a connection error
}

// ReplyError is a reply with a status other than 200.
type ReplyError struct {
	Proxy   string // address of the load balancer
	Message string // such as "STATUS / JVMRoute=w1&Load=100"
	Status  int    // 500 if the status line or headers were malformed
	Type    string // the Type header, usually SYNTAX, MEM or GENERAL
	Mess    string
}

func (e *ReplyError) Error() string {
	return fmt.Sprintf("%s to %s: returned %d %s %q", e.Message, e.Proxy, e.Status, e.Type, e.Mess)
}

// broadcast sends a message to each load balancer in turn. The caller must hold the lock.
func (c *Client) broadcast(ctx context.Context, r request) []Answer {
	answers := make([]Answer, len(c.proxies))
	for i, p := range c.proxies {
		answers[i] = c.send(ctx, p, r)
	}
	return answers
}

// send sends a message to one load balancer and updates its state according to the reply. The
// caller must hold the lock.
func (c *Client) send(ctx context.Context, p *proxy, r request) Answer {
	a := Answer{Proxy: p.address}
	before := p.currentState()
	if before != OK && r.command != cmdInfo {
		return a
	}
	if a.Err = ctx.Err(); a.Err != nil {
		return a
	}
	a.Sent = true
	rep, err := p.roundTrip(ctx, r)
	log := c.log.With("balancer", p.address, "message", r.String())
	switch {
	case err != nil:
		a.Err = fmt.Errorf("%s to %s: %w", r, p.address, err)
		p.setState(Error)
		if ctx.Err() != nil {
			break // canceled by the caller: the message may be lost, but there is no outage to log
		}
		if before == OK || !p.outageLogged {
			log.WarnContext(ctx, "load balancer unreachable", "error", err)
		}
		p.outageLogged = true
	case rep.status == 200:
		a.Body = rep.body
		p.setState(OK)
		if before != OK {
			log.InfoContext(ctx, "load balancer reachable")
		}
		p.outageLogged = false
	default:
		a.Err = &ReplyError{p.address, r.String(), rep.status, rep.kind, rep.mess}
		log = log.With("status", rep.status, "type", rep.kind, "mess", rep.mess)
		if rep.kind == "SYNTAX" {
			p.setState(Down)
			log.ErrorContext(ctx, "no longer retrying the load balancer")
			break
		}
		p.setState(Error)
		if before == OK || !p.outageLogged {
			log.WarnContext(ctx, "message refused")
		}
		p.outageLogged = true
	}
	if err != nil || rep.close || rep.status != 200 {
		p.closeConn()
	}
	return a
}

// joinErrors joins the errors in the replies to one message.
func joinErrors(answers []Answer) error {
	var errs []error
	for _, a := range answers {
		errs = append(errs, a.Err)
	}
	return errors.Join(errs...)
}

// replyField returns the named value from a reply body such as Type=PING-RSP&State=OK&id=1.
func replyField(body, name string) string {
	for p := range strings.SplitSeq(javaTrim(body), "&") {
		if words := strings.Split(p, "="); len(words) == 2 && words[0] == name {
			return words[1]
		}
	}
	return ""
}
