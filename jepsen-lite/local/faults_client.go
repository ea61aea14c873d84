package local

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/syncutil"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
)

// userFaults simulate misbehaving clients.
var userFaults = []Fault{
	{Name: "users-leave", Text: "100 clients send slow requests and disconnect simultaneously", inject: (*localRunner).usersLeave},
	{Name: "users-stall", Text: "100 clients stall in the middle of a POST for up to 2 s", inject: (*localRunner).usersStall},
}

const burstClients = 100

func (l *localRunner) usersLeave(ctx context.Context) (string, error) {
	r := l.randomReplica()
	return r.Name, l.runClientBurst(ctx, r, "GET /shop/slow?for=20s HTTP/1.1\r\nHost: "+feature.Host+"\r\n\r\n", 0)
}

func (l *localRunner) usersStall(ctx context.Context) (string, error) {
	r := l.randomReplica()
	return r.Name, l.runClientBurst(ctx, r, "POST /shop/echo HTTP/1.1\r\nHost: "+feature.Host+"\r\nContent-Length: 100\r\n\r\nhalf", time.Duration(l.rng.IntN(2000))*time.Millisecond)
}

// runClientBurst sends the same request from many clients. Once all requests are in flight, the
// clients stay connected for the given duration and then disconnect. It returns when the replica
// has noticed the disconnects.
func (l *localRunner) runClientBurst(ctx context.Context, r *localcluster.Replica, request string, stay time.Duration) error {
	users := make([]*localcluster.User, burstClients)
	for i := range users {
		users[i] = localcluster.NewUser(r.Traffic)
		if err := users[i].Connect(); err != nil {
			return err
		}
		defer users[i].HangUp()
		if _, err := io.WriteString(users[i].Conn, request); err != nil {
			return err
		}
	}
	inFlight := func(what string, right func(n int) bool) error {
		return localcluster.Wait(ctx, what, func() error {
			n, err := r.Metric(ctx, "quorate_http_requests_in_flight")
			if err == nil && !right(int(n)) {
				err = fmt.Errorf("%.0f requests are in flight", n)
			}
			return err
		})
	}
	if err := inFlight("the clients' requests to arrive", func(n int) bool { return n >= burstClients }); err != nil {
		return err
	}
	if err := syncutil.Sleep(ctx, stay); err != nil {
		return err
	}
	for _, u := range users {
		u.HangUp()
	}
	return inFlight("the clients' requests to finish", func(n int) bool { return n < burstClients })
}
