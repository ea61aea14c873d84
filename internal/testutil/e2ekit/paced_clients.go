package e2ekit

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// Crowd is a group of clients that send requests to the replicas in turn, at a steady rate, until
// Stop is called. Unlike the clients of StartClients, they verify the per-session request count
// that real workers keep, and they do not retry, so every failure is visible. The only exception is
// a replica passed to ExpectFailure: if a connection to it ends without a response, the client
// tries the next replica, like a browser that knows several addresses for a site.
type Crowd struct {
	targets []string
	stop    chan struct{}
	all     sync.WaitGroup

	mu              sync.Mutex
	dead            map[string]bool           // replicas that are expected to fail
	refusingWorker  string                    // the worker that may respond to its own sessions with 503
	allowResets     bool                      // see AllowResets
	allowErrorPages bool                      // see AllowErrorPages
	allowedUntil    time.Time                 // the zero time if AllowErrorPages has not ended
	sessionWorkers  map[*SessionClient]string // the worker of each client's session
	total           CrowdStats
}

// CrowdStats summarizes the results of a Crowd.
type CrowdStats struct {
	requests  int
	failures  []string       // each describes the request and its result
	truncated int            // responses truncated by the death of a worker or replica
	lostPosts int            // POSTs without a response, which must not be retried
	retried   int            // requests retried at another replica
	refused   int            // responses permitted by Allow503 or AllowErrorPages
	Moved     int            // sessions that were lost and restarted on another worker
	workers   map[string]int // number of responses by worker
	slowest   time.Duration
	slow      string // describes the slowest request
}

// Visit describes one kind of request. The response identifies the worker in the X-Worker header.
type Visit struct {
	Method, Path, Body string
	Host               string // default shop.example

	Session       bool // whether the response reports the session's request count
	NoCookie      bool // send the request without the session cookie
	StreamedLines int  // number of lines in a slowly streamed response
}

// StartCrowd starts clients that together send requests at the given rate per second. Each client
// has its own session and cycles through the given kinds of requests.
func StartCrowd(t *testing.T, targets []string, users, rate int, visits []Visit) *Crowd {
	t.Helper()
	c := &Crowd{targets: targets, stop: make(chan struct{}), dead: map[string]bool{}, sessionWorkers: map[*SessionClient]string{}}
	c.total.workers = map[string]int{}
	for i := range users {
		u := &SessionClient{crowd: c, turn: i, conns: map[string]*bufferedConn{}}
		c.all.Go(func() { u.runVisits(visits, time.Second*time.Duration(users)/time.Duration(rate)) })
	}
	return c
}

// ExpectFailure permits the replica at target to drop connections from now on.
func (c *Crowd) ExpectFailure(target string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dead[target] = true
}

// Allow503 permits worker to respond to its own sessions with 503 from now on.
func (c *Crowd) Allow503(worker string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.refusingWorker = worker
}

// AllowResets counts connection resets as truncated responses from now on. quorate resets the
// connection if a worker dies after a part of its response has been forwarded.
func (c *Crowd) AllowResets() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.allowResets = true
}

// AllowErrorPages permits a worker's error response to any request that is sent before end is
// called. It does not permit quorate's own errors, whose body starts with the status code.
func (c *Crowd) AllowErrorPages() (end func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.allowErrorPages, c.allowedUntil = true, time.Time{}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.allowedUntil = time.Now()
	}
}

// isAllowedErrorPage reports whether AllowErrorPages permits a response. c.mu must be held.
func (c *Crowd) isAllowedErrorPage(a Response, sent time.Time) bool {
	return c.allowErrorPages && (c.allowedUntil.IsZero() || sent.Before(c.allowedUntil)) &&
		a.Status >= http.StatusBadRequest && !strings.HasPrefix(a.Body, fmt.Sprint(a.Status))
}

func (c *Crowd) mayFail(target string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.dead[target]
}

func (c *Crowd) updateStats(f func(*CrowdStats)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f(&c.total)
}

// requestCount returns the number of requests completed so far.
func (c *Crowd) requestCount() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.total.requests
}

// WaitRequests waits until the clients have completed n more requests.
func (c *Crowd) WaitRequests(t *testing.T, n int) {
	t.Helper()
	want := c.requestCount() + n
	WaitFor(t, Timeout, fmt.Sprintf("%d requests", n), func() error {
		if now := c.requestCount(); now < want {
			return fmt.Errorf("%d missing", want-now)
		}
		return nil
	})
}

// Stop stops the clients and returns their results.
func (c *Crowd) Stop() CrowdStats {
	close(c.stop)
	c.all.Wait()
	return c.total
}

func (a CrowdStats) String() string {
	text := fmt.Sprintf("%d requests, %d failed", a.requests, len(a.failures))
	for _, n := range []struct {
		n    int
		what string
	}{
		{a.truncated, "truncated responses"},
		{a.lostPosts, "POSTs without a response, which cannot be retried"},
		{a.retried, "asked again at another replica"},
		{a.refused, "errors of a worker that had enabled the application"},
		{a.Moved, "sessions that failed over"},
	} {
		if n.n > 0 {
			text += fmt.Sprintf("; %s: %d", n.what, n.n)
		}
	}
	var by []string
	for _, w := range slices.Sorted(maps.Keys(a.workers)) {
		by = append(by, fmt.Sprintf("%s %d", w, a.workers[w]))
	}
	return fmt.Sprintf("%s; %s; slowest %s (%s)", text, strings.Join(by, ", "), a.slowest.Round(time.Millisecond), a.slow)
}

// SessionClient behaves like a browser: it keeps a session cookie and one connection to each
// replica.
type SessionClient struct {
	crowd *Crowd
	turn  int // number of requests sent; selects the next Visit
	round int // completed cycles through all visits
	conns map[string]*bufferedConn

	cookie string // the session cookie, as name=value
	id     string // session ID, including the route
	visits int    // the worker's request count for the session
}

// requestsPerSession is the number of requests after which a client starts a new session. Without
// new sessions, a restarted worker would never get any.
const requestsPerSession = 15

// NewSessionClient returns a client for sending individual requests with Do.
func NewSessionClient() *SessionClient {
	return &SessionClient{conns: map[string]*bufferedConn{}}
}

// errNotSent means that no part of the request can have reached a worker.
var errNotSent = errors.New("not sent")

type bufferedConn struct {
	net.Conn
	in *bufio.Reader
}

func (u *SessionClient) runVisits(visits []Visit, every time.Duration) {
	defer u.Close()
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		select {
		case <-u.crowd.stop:
			return
		case <-tick.C:
			u.turn++
			if u.turn%len(visits) == 0 {
				u.round++ // rotate the replica that each kind of visit uses
			}
			u.sendAndRecord(visits[u.turn%len(visits)])
		}
	}
}

// Close closes the client's connections.
func (u *SessionClient) Close() {
	for _, c := range u.conns {
		c.Close()
	}
	clear(u.conns)
}

// sendAndRecord sends one request and records the result. It retries at the next replica if a
// replica that is expected to fail did not respond.
func (u *SessionClient) sendAndRecord(v Visit) {
	c := u.crowd
	if v.Session && u.visits >= requestsPerSession {
		u.cookie, u.id, u.visits = "", "", 0
	}
	again := false
	for i := range c.targets {
		target := c.targets[(u.turn+u.round+i)%len(c.targets)]
		began := time.Now()
		a, begun, err := u.Do(target, v)
		dying := c.mayFail(target)
		if err != nil && dying && !begun && (v.Method == http.MethodGet || errors.Is(err, errNotSent)) {
			again = true
			c.updateStats(func(t *CrowdStats) { t.retried++ })
			continue
		}
		c.updateStats(func(t *CrowdStats) {
			t.requests++
			if took := time.Since(began); took > t.slowest {
				t.slowest, t.slow = took, fmt.Sprintf("%s %s by %s at %s", v.Method, v.Path, a.Worker, target)
			}
			fail := func(what string) {
				t.failures = append(t.failures, fmt.Sprintf("%s %s %s at %s, session %s, after %s: %s", began.UTC().Format("15:04:05.000"),
					v.Method, v.Path, target, u.cookie, time.Since(began).Round(time.Millisecond), what))
			}
			switch {
			case err != nil && begun && (dying || v.StreamedLines > 0), c.allowResets && errors.Is(err, syscall.ECONNRESET):
				t.truncated++
			case err != nil && dying, a.Status == http.StatusBadGateway && v.Method == http.MethodPost:
				t.lostPosts++
			case err != nil:
				fail(err.Error())
			case c.refusingWorker != "" && u.refusedByWorker(v, a), c.isAllowedErrorPage(a, began):
				t.refused++
			case a.Status != http.StatusOK:
				fail(fmt.Sprintf("%d %s", a.Status, a.Body))
			case strings.Count(a.Body, "drip\n") != v.StreamedLines:
				fail("an answer that was cut off looks whole: " + a.Body)
			default:
				t.workers[a.Worker]++
				if v.Session {
					u.checkSession(t, a, again, fail)
				}
			}
		})
		return
	}
	c.updateStats(func(t *CrowdStats) {
		t.requests++
		t.failures = append(t.failures, fmt.Sprintf("%s %s: no replica answered", v.Method, v.Path))
	})
}

// refusedByWorker reports whether the response is a 503 from the session's own worker.
func (u *SessionClient) refusedByWorker(v Visit, a Response) bool {
	return a.Status == http.StatusServiceUnavailable && strings.HasPrefix(a.Body, "<html>") &&
		!v.NoCookie && strings.HasSuffix(u.cookie, "."+u.crowd.refusingWorker)
}

// checkSession compares the session with the previous response. A retried request may have been
// counted twice.
func (u *SessionClient) checkSession(t *CrowdStats, a Response, again bool, fail func(string)) {
	id, visits := a.Session()
	switch {
	case id == "":
		fail("no session: " + a.Body)
	case u.id != "" && id != u.id:
		t.Moved++
		if visits != 1 {
			fail(fmt.Sprintf("session %s begins with visit %d", id, visits))
		}
	case visits != u.visits+1 && !(again && visits > u.visits):
		fail(fmt.Sprintf("session %s: visit %d after %d", id, visits, u.visits))
	}
	u.id, u.visits = id, visits
	u.crowd.sessionWorkers[u] = a.Worker
}

// Response is a worker's response.
type Response struct {
	Status int
	Worker string
	Body   string
}

// Session parses a body of the form "session ID count N".
func (p Response) Session() (id string, visits int) {
	if _, err := fmt.Sscanf(p.Body, "session %s count %d", &id, &visits); err != nil {
		return "", 0
	}
	return id, visits
}

// Do sends v to target on the keep-alive connection for that target. The begun result reports
// whether any part of the response arrived.
func (u *SessionClient) Do(target string, v Visit) (a Response, begun bool, err error) {
	conn := u.conns[target]
	if conn == nil {
		dialled, err := net.DialTimeout("tcp", target, 10*time.Second)
		if err != nil {
			return Response{}, false, fmt.Errorf("%w: %w", errNotSent, err)
		}
		conn = &bufferedConn{dialled, bufio.NewReader(dialled)}
		u.conns[target] = conn
	}
	keep := false
	defer func() {
		if !keep {
			conn.Close()
			delete(u.conns, target)
		}
	}()
	conn.SetDeadline(time.Now().Add(30 * time.Second))
	head := fmt.Sprintf("%s %s HTTP/1.1\r\nHost: %s\r\n", v.Method, v.Path, cmp.Or(v.Host, "shop.example"))
	if u.cookie != "" && !v.NoCookie {
		head += "Cookie: " + u.cookie + "\r\n"
	}
	if v.Body != "" {
		head += fmt.Sprintf("Content-Length: %d\r\n", len(v.Body))
	}
	if _, err := io.WriteString(conn, head+"\r\n"+v.Body); err != nil {
		return Response{}, false, err
	}
	if _, err := conn.in.Peek(1); err != nil {
		return Response{}, false, err
	}
	resp, err := http.ReadResponse(conn.in, &http.Request{Method: v.Method})
	if err != nil {
		return Response{}, true, err
	}
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return Response{}, true, err
	}
	keep = !resp.Close
	for _, cookie := range resp.Cookies() {
		if cookie.Name == "JSESSIONID" && !v.NoCookie {
			u.cookie = cookie.Name + "=" + cookie.Value
		}
	}
	return Response{resp.StatusCode, resp.Header.Get("X-Worker"), string(body)}, true, nil
}

// ResponsesFrom returns the number of responses that the clients have received from worker.
func (c *Crowd) ResponsesFrom(worker string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.total.workers[worker]
}

// WaitUsed waits until the worker has sent ten more responses. If the sessions argument is true, it
// also waits until the worker owns at least one session.
func (c *Crowd) WaitUsed(t *testing.T, worker string, sessions bool) {
	t.Helper()
	want := c.ResponsesFrom(worker) + 10
	WaitFor(t, Timeout, worker+" to get traffic", func() error {
		if now := c.ResponsesFrom(worker); now < want {
			return fmt.Errorf("%d answers missing", want-now)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, home := range c.sessionWorkers {
			if home == worker {
				return nil
			}
		}
		if sessions {
			return errors.New("no session")
		}
		return nil
	})
}
