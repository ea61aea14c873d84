package localcluster

import (
	"cmp"
	"fmt"
	"strings"
	"sync"
	"time"
)

// UsersConfig describes the requests that clients send and the errors that they tolerate.
type UsersConfig struct {
	Targets []string // the replicas' traffic addresses; client k starts with Targets[k%len(Targets)]
	Users   int      // number of clients; default 20
	Rate    float64  // total requests per second; if 0, clients send without pause
	Path    string   // the path of every request, if Paths is nil
	Paths   func(user, n int) string
	Session bool          // clients keep the session that they are given
	Stay    time.Duration // if nonzero, clients start a new session after this time

	// Move makes a client switch to the next address after a response with Connection: close or a
	// refused connection, as a front-end load balancer does. A new connection that is reset before
	// any response counts as refused, because the kernel resets the connections in the backlog of a
	// closed listener.
	Move bool

	// Retry makes a client retry a request at the next address if the connection breaks before the
	// response is complete, as browsers do for GET.
	Retry bool
}

// Seen holds the statistics that clients collected.
type Seen struct {
	Requests int
	Failures int            // requests that did not get a status below 400
	Failed   []string       // descriptions of the first thousand failures
	Reset    int            // new connections that were reset before a response; only with UsersConfig.Move
	Again    int            // retries after a broken connection; only with UsersConfig.Retry
	Moves    int            // switches to another address
	Workers  map[string]int // number of responses by worker
	Slowest  time.Duration
}

func (y *Seen) String() string {
	s := fmt.Sprintf("%d requests, %d failed, %d retried, slowest %s", y.Requests, y.Failures, y.Again, y.Slowest.Round(time.Millisecond))
	if y.Failures > 0 {
		s += "; first failures: " + strings.Join(y.Failed[:min(5, len(y.Failed))], "; ")
	}
	return s
}

func (y *Seen) add(o *Seen) {
	y.Requests += o.Requests
	y.Failures += o.Failures
	if len(y.Failed) < 1000 {
		y.Failed = append(y.Failed, o.Failed...)
	}
	y.Again += o.Again
	y.Reset += o.Reset
	y.Moves += o.Moves
	y.Slowest = max(y.Slowest, o.Slowest)
	for w, n := range o.Workers {
		y.Workers[w] += n
	}
}

// Users are the clients of the demo, which retry like browsers. Tests use test/loadgen.
type Users struct {
	cfg   UsersConfig
	begin time.Time
	stop  chan struct{}
	once  sync.Once
	group sync.WaitGroup

	mu  sync.Mutex
	sum Seen
}

// StartUsers starts clients that send requests until End is called.
func StartUsers(c UsersConfig) *Users {
	c.Users = cmp.Or(c.Users, 20)
	u := &Users{cfg: c, begin: time.Now(), stop: make(chan struct{}), sum: Seen{Workers: map[string]int{}}}
	for k := range c.Users {
		u.group.Go(func() { u.runClient(k) })
	}
	return u
}

// SoFar returns the number of completed requests.
func (u *Users) SoFar() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.sum.Requests
}

// Failures returns the number of failed requests so far.
func (u *Users) Failures() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.sum.Failures
}

// End stops the clients, waits for the requests in flight, and returns the statistics.
func (u *Users) End() *Seen {
	u.once.Do(func() { close(u.stop) })
	u.group.Wait()
	return &u.sum
}

func (u *Users) runClient(k int) {
	me := &User{cfg: &u.cfg, target: k % len(u.cfg.Targets)}
	defer me.HangUp()
	for n := 0; ; n++ {
		wait := time.Duration(0)
		if u.cfg.Rate > 0 {
			wait = time.Until(u.begin.Add(time.Duration(float64(n*u.cfg.Users+k) / u.cfg.Rate * float64(time.Second))))
		}
		timer := time.NewTimer(wait)
		select {
		case <-u.stop:
			timer.Stop()
			return
		case <-timer.C:
		}
		path := u.cfg.Path
		if u.cfg.Paths != nil {
			path = u.cfg.Paths(k, n)
		}
		began := time.Now()
		got, err := me.Ask(path)
		got.Requests, got.Slowest = 1, time.Since(began)
		if err != nil {
			got.Failures = 1
			got.Failed = []string{fmt.Sprintf("%s %s after %s: %v", u.cfg.Targets[me.target], path, got.Slowest.Round(time.Millisecond), err)}
		}
		u.mu.Lock()
		u.sum.add(got)
		u.mu.Unlock()
	}
}
