package loadgen

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
)

// A Request describes a request, and what its response must contain.
type Request struct {
	Method string // default GET
	Host   string // default Config.Host
	Path   string
	Body   string

	NoCookie bool               // the request is outside the client's session
	Counted  bool               // the body must continue the session's count; see Record.Count
	Check    func(Record) error // an optional check of a complete response with status 200
}

// A Client sends one request at a time.
type Client struct {
	ID     int // numbers the clients of a load from 0
	Visits int // the number of its completed visits

	ctx     context.Context
	cfg     *Config
	load    *Load // nil after NewClient
	pool    *Pool
	target  int
	session session
}

// NewClient returns a client outside any load, for single requests with SendTo. The caller checks
// their records, and calls Close unless cfg.Fresh is set.
func NewClient(cfg Config) *Client {
	return &Client{ctx: context.Background(), cfg: &cfg, pool: new(Pool), session: newSession()}
}

// Close closes the client's connections.
func (c *Client) Close() { c.pool.Close() }

// Target returns the address that Send uses.
func (c *Client) Target() string { return c.cfg.Targets[c.target%len(c.cfg.Targets)] }

// NextTarget switches to the next of Config.Targets.
func (c *Client) NextTarget() { c.target++ }

// EndSession makes the client forget its session.
func (c *Client) EndSession() { c.session = newSession() }

// SetSession sets the JSESSIONID cookie.
func (c *Client) SetSession(id string) { c.session.cookies[sessionCookie] = id }

// Pause waits within a visit. It returns false as soon as the load is stopping.
func (c *Client) Pause(d time.Duration) bool { return syncutil.Sleep(c.load.arrivals, d) == nil }

// Send sends a request of a visit and records it. After a retry, it returns the last record.
func (c *Client) Send(request Request) Record {
	maxAttempts := 2 * len(c.cfg.Targets)
	for attempt := 1; ; attempt++ {
		r := c.attempt(c.Target(), request, attempt > 1)
		if r.Stage != Complete && c.ctx.Err() != nil {
			return r // abandoned by the test
		}
		x := c.load.exceptionFor(r)
		if !x.retries || attempt < maxAttempts {
			r.Excuse = x.name
		}
		c.load.add(r)
		if !x.retries || attempt == maxAttempts {
			return r
		}
		c.NextTarget()
	}
}

// SendTo sends a request once. Only the caller gets its record.
func (c *Client) SendTo(target string, request Request) Record {
	return c.attempt(target, request, false)
}

// attempt sends a request once, and decides whether it has failed.
func (c *Client) attempt(target string, request Request, isRetry bool) Record {
	request.Method = cmp.Or(request.Method, http.MethodGet)
	request.Host = cmp.Or(request.Host, c.cfg.Host, "localhost")
	r := Record{Request: request, Client: c.ID, Target: target, Sent: time.Now()}
	ctx, cancel := context.WithTimeout(c.ctx, cmp.Or(c.cfg.Timeout, defaultTimeout))
	defer cancel()
	err := c.exchange(ctx, &r)
	r.Took = time.Since(r.Sent)
	switch {
	case err != nil:
		r.Err = fmt.Errorf("%s: %w", r.Stage, cmp.Or(ctx.Err(), err))
	case r.Status != http.StatusOK:
		r.Err = fmt.Errorf("status %d: %.300s", r.Status, strings.TrimSpace(r.Body))
	case request.Counted:
		r.Err = c.session.checkCount(&r, isRetry)
	}
	if r.Err == nil && request.Check != nil {
		r.Err = request.Check(r)
	}
	return r
}

// exchange sends the request of r with the client's cookies, and enters the response.
func (c *Client) exchange(ctx context.Context, r *Record) error {
	scheme := "http://"
	if c.cfg.TLS != nil {
		scheme = "https://"
	}
	request, err := http.NewRequestWithContext(ctx, r.Request.Method, scheme+r.Request.Host+r.Request.Path, strings.NewReader(r.Request.Body))
	if err != nil {
		return err
	}
	// With Failover, Connection: close in a response must be the server's own decision.
	request.Close = c.cfg.Fresh && !c.cfg.Failover
	inSession := c.cfg.Sessions && !r.Request.NoCookie
	if inSession {
		c.session.addCookies(request)
		r.Session = c.session.cookies[sessionCookie]
	}
	response, err := c.roundTrip(request, r)
	if err != nil {
		return err
	}
	if inSession {
		c.session.update(response, r)
	}
	if response.Close && c.cfg.Failover {
		c.NextTarget()
	}
	return nil
}

// roundTrip sends a request on an idle or a new connection, and keeps that if possible.
func (c *Client) roundTrip(request *http.Request, r *Record) (*http.Response, error) {
	conn, err := c.connect(request.Context(), r.Target)
	if err != nil {
		return nil, err
	}
	r.Reused, r.Resumed = !conn.idleSince.IsZero(), conn.resumed
	if c.load != nil {
		c.load.dropIfRequested(conn)
	}
	stopWatching := context.AfterFunc(request.Context(), func() { conn.socket.Close() })
	response, err := conn.exchange(request, r)
	isOpen := stopWatching()
	if isOpen && err == nil && !response.Close && !c.cfg.Fresh {
		c.pool.put(conn)
	} else {
		conn.close()
	}
	if c.cfg.Failover && r.Reused && errors.Is(err, errNoNewStreams) {
		r.Stage = NotSent
		return c.roundTrip(request, r)
	}
	return response, err
}

func (c *Client) connect(ctx context.Context, target string) (*conn, error) {
	idle := c.pool.take(target)
	if idle != nil {
		if !c.cfg.Failover || c.cfg.HTTP2 || !idle.isClosedByServer() {
			return idle, nil
		}
		idle.close()
	}
	return dial(ctx, c.cfg, target)
}
