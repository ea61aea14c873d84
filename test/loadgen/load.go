package loadgen

import (
	"cmp"
	"context"
	"crypto/tls"
	"math"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
)

const (
	defaultTimeout      = 30 * time.Second
	maxReportedFailures = 10
)

// Config describes a load.
type Config struct {
	Targets []string      // client k starts with Targets[k%len(Targets)]
	Visit   func(*Client) // sends the requests of one arrival
	Rate    float64       // arrivals per second; if 0, the Clients never pause

	// Clients is the number of clients that share the arrivals, each with its own connections. If it
	// is 0, each arrival is a new client, which starts on schedule however slow the responses are.
	Clients int
	// Pool holds the connections of those new clients. It is needed only to keep them between loads.
	Pool *Pool

	Sessions      bool          // clients keep their cookies
	MaxSessionAge time.Duration // if nonzero, clients start a new session after this time

	Host    string        // default localhost
	Timeout time.Duration // for a whole request; default 30 s
	Fresh   bool          // each request uses a new connection
	HTTP2   bool
	TLS     *tls.Config
	Dialer  *net.Dialer

	// Failover makes clients behave like a front-end load balancer. They switch to the next target
	// after a response with Connection: close, or if their target no longer listens. They also notice
	// before a request that an idle connection has been closed, or has received GOAWAY.
	Failover bool
	// MayFail has the effect of Load.ExpectFailures from the start.
	MayFail bool
}

// A Load is a group of clients that send requests until it is stopped or the test ends.
type Load struct {
	t       testing.TB
	cfg     Config
	began   time.Time
	pool    Pool
	running sync.WaitGroup

	arrivals, requests       context.Context
	endArrivals, endRequests context.CancelFunc

	mayFail    atomic.Bool
	unexpected atomic.Int64 // the number of requests that have failed the test

	mu         sync.Mutex
	exceptions []exception // copied on write
	records    Records     // only appended to
}

// Start starts a load.
func Start(t testing.TB, cfg Config) *Load { return start(t, cfg, math.MaxInt) }

// Run sends the arrivals that are due in the given time, and waits for the last response.
func Run(t testing.TB, cfg Config, lasts time.Duration) Records {
	l := start(t, cfg, int(cfg.Rate*lasts.Seconds()))
	l.running.Wait()
	return l.Stop()
}

func start(t testing.TB, cfg Config, arrivals int) *Load {
	if cfg.Rate == 0 && cfg.Clients == 0 {
		t.Fatal("a load needs a rate or a number of clients")
	}
	l := &Load{t: t, cfg: cfg, began: time.Now()}
	l.requests, l.endRequests = context.WithCancel(t.Context())
	l.arrivals, l.endArrivals = context.WithCancel(l.requests)
	l.mayFail.Store(cfg.MayFail)
	if cfg.Failover {
		l.Retry("target not listening", hasMetClosedListener)
	}
	if cfg.Clients == 0 {
		l.running.Go(func() { l.runNewClients(arrivals) })
	}
	for id := range cfg.Clients {
		l.running.Go(func() { l.runClient(id, arrivals) })
	}
	t.Cleanup(func() { l.Abandon() })
	return l
}

func (l *Load) newClient(id int, pool *Pool) *Client {
	return &Client{ID: id, ctx: l.requests, cfg: &l.cfg, load: l, pool: pool, target: id, session: newSession()}
}

func (l *Load) runNewClients(arrivals int) {
	for n := 0; n < arrivals && l.awaitArrival(n); n++ {
		l.running.Go(func() { l.cfg.Visit(l.newClient(n, cmp.Or(l.cfg.Pool, &l.pool))) })
	}
}

func (l *Load) runClient(id, arrivals int) {
	c := l.newClient(id, new(Pool))
	defer c.Close()
	for n := id; n < arrivals && l.awaitArrival(n); n += l.cfg.Clients {
		if l.cfg.MaxSessionAge > 0 && time.Since(c.session.began) >= l.cfg.MaxSessionAge {
			c.EndSession()
		}
		l.cfg.Visit(c)
		c.Visits++
	}
}

// awaitArrival waits until arrival n is due. It returns false as soon as the load is stopping.
func (l *Load) awaitArrival(n int) bool {
	if l.cfg.Rate > 0 {
		due := l.began.Add(time.Duration(float64(n) * float64(time.Second) / l.cfg.Rate))
		syncutil.Sleep(l.arrivals, time.Until(due))
	}
	return l.arrivals.Err() == nil
}

func (l *Load) add(r Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.records = append(l.records, r)
	if r.IsFailed() && !l.mayFail.Load() {
		if l.unexpected.Load() < maxReportedFailures {
			l.t.Errorf("a request failed: %s", r)
		}
		l.unexpected.Add(1)
	}
}

// Records returns the requests that have ended so far. The caller must not modify them.
func (l *Load) Records() Records {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clip(l.records)
}

// Stop ends the arrivals, waits for the visits in progress, and returns all records.
func (l *Load) Stop() Records {
	l.endArrivals()
	l.running.Wait()
	l.pool.Close()
	return l.Records()
}

// Abandon is like Stop, but cancels the requests in flight, which leave no record.
func (l *Load) Abandon() Records {
	l.endRequests()
	return l.Stop()
}
