package localcluster

import (
	"fmt"
	"strings"
	"sync"
	"time"
)

// UsersConfig says what users ask for, and which trouble is no failure for them.
type UsersConfig struct {
	Targets []string // traffic addresses; user k begins with target k modulo their number
	Users   int      // default 20
	Rate    float64  // requests per second, of all together; 0: each asks again at once
	Path    string   // of every request, if Paths is nil
	Paths   func(user, n int) string
	Session bool          // a user keeps the session that it was given
	Stay    time.Duration // then it ends the session, and begins a new one; 0: it never does
	Fresh   bool          // each request has a connection of its own

	// Move lets a user go to the next address when an answer said Connection: close
	// or a connection is refused, as what stands in front of replicas does. A new
	// connection that is reset before anything was answered counts as refused: the
	// kernel does that to those it took and no process had accepted.
	Move bool

	// Retry lets a user send a request again, to the next address, when the connection broke
	// before the whole answer was there, as browsers do with GET.
	Retry bool

	// Cut: an answer that began and was not finished is expected, and counted by itself.
	Cut bool

	// Down says whether the replica at target was dead at some time since. Then a broken
	// connection is no failure; a wrong answer is one all the same. The user goes to the
	// next address.
	Down func(target string, since time.Time) bool
}

// Seen is what users saw.
type Seen struct {
	Requests int
	Failures int            // requests that were not answered below 400
	Failed   []string       // the first thousand of them, and why
	Cut      int            // answers that began and were not finished
	Reset    int            // new connections reset before an answer, with Move
	Again    int            // sent again because a kept connection was closed without notice (RFC 9112, section 9.3.1)
	Moves    int            // changes of the address
	Died     int            // requests that ended with the process they were sent to, with Down
	Workers  map[string]int // answers by worker
	Switched int            // answers to a session by another worker than before
	Slowest  time.Duration
}

func (y *Seen) String() string {
	s := fmt.Sprintf("%d requests, %d failed, %d responses truncated, %d retried, slowest %s", y.Requests, y.Failures, y.Cut, y.Again, y.Slowest.Round(time.Millisecond))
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
	y.Cut += o.Cut
	y.Again += o.Again
	y.Reset += o.Reset
	y.Moves += o.Moves
	y.Died += o.Died
	y.Switched += o.Switched
	y.Slowest = max(y.Slowest, o.Slowest)
	for w, n := range o.Workers {
		y.Workers[w] += n
	}
}

// Users are clients that send requests all the time.
type Users struct {
	c     UsersConfig
	begin time.Time
	stop  chan struct{}
	once  sync.Once
	group sync.WaitGroup

	mu  sync.Mutex
	sum Seen
}

// StartUsers sends requests until End.
func StartUsers(c UsersConfig) *Users {
	if c.Users == 0 {
		c.Users = 20
	}
	u := &Users{c: c, begin: time.Now(), stop: make(chan struct{}), sum: Seen{Workers: map[string]int{}}}
	for k := range c.Users {
		u.group.Go(func() { u.one(k) })
	}
	return u
}

// SoFar is the number of requests that have ended.
func (u *Users) SoFar() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.sum.Requests
}

// Failures is how many of them failed.
func (u *Users) Failures() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.sum.Failures
}

// End waits for the answers to requests that were sent, and says what was seen.
func (u *Users) End() *Seen {
	u.once.Do(func() { close(u.stop) })
	u.group.Wait()
	return &u.sum
}

func (u *Users) one(k int) {
	me := &User{c: &u.c, target: k % len(u.c.Targets)}
	defer me.HangUp()
	for n := 0; ; n++ {
		wait := time.Duration(0)
		if u.c.Rate > 0 {
			wait = time.Until(u.begin.Add(time.Duration(float64(n*u.c.Users+k) / u.c.Rate * float64(time.Second))))
		}
		timer := time.NewTimer(wait)
		select {
		case <-u.stop:
			timer.Stop()
			return
		case <-timer.C:
		}
		path := u.c.Path
		if u.c.Paths != nil {
			path = u.c.Paths(k, n)
		}
		began := time.Now()
		got, err := me.Ask(path)
		got.Requests, got.Slowest = 1, time.Since(began)
		if err != nil {
			got.Failures = 1
			got.Failed = []string{fmt.Sprintf("%s %s after %s: %v", u.c.Targets[me.target], path, got.Slowest.Round(time.Millisecond), err)}
		}
		u.mu.Lock()
		u.sum.add(got)
		u.mu.Unlock()
	}
}
