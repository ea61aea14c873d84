package localcluster

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/syncutil"
)

// UsersConfig describes the requests that clients send and the errors that they tolerate.
type UsersConfig struct {
	Targets []string      // the replicas' traffic addresses; client k starts with Targets[k%len(Targets)]
	Users   int           // number of clients
	Rate    float64       // total requests per second
	Paths   []string      // client k requests Paths[k%len(Paths)]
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

// Users are the clients of the demo, which retry like browsers. Tests use test/loadgen.
type Users struct {
	Requests atomic.Int64 // the completed requests
	Failures atomic.Int64 // those that did not get a status below 400

	cfg   UsersConfig
	begin time.Time
	stop  context.CancelFunc
	group sync.WaitGroup
}

// StartUsers starts clients that send requests until End is called.
func StartUsers(c UsersConfig) *Users {
	ctx, stop := context.WithCancel(context.Background())
	u := &Users{cfg: c, begin: time.Now(), stop: stop}
	for k := range c.Users {
		u.group.Go(func() { u.runClient(ctx, k) })
	}
	return u
}

// End stops the clients, and waits for the requests in flight.
func (u *Users) End() {
	u.stop()
	u.group.Wait()
}

func (u *Users) runClient(ctx context.Context, k int) {
	me := &User{cfg: &u.cfg, target: k % len(u.cfg.Targets)}
	defer me.HangUp()
	for n := k; ; n += u.cfg.Users {
		due := u.begin.Add(time.Duration(float64(n) / u.cfg.Rate * float64(time.Second)))
		if syncutil.Sleep(ctx, time.Until(due)) != nil {
			return
		}
		err := me.Ask(u.cfg.Paths[k%len(u.cfg.Paths)])
		u.Requests.Add(1)
		if err != nil {
			u.Failures.Add(1)
		}
	}
}
