package local

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/quorate/quorate/internal/app/localcluster"
	"github.com/quorate/quorate/internal/base/syncutil"
)

// What users do to a replica.
var userFaults = []Fault{
	{Name: "users-leave", Text: "100 clients send slow requests and disconnect simultaneously", strike: (*lab).usersLeave},
	{Name: "users-stall", Text: "100 clients stall in the middle of a POST for up to 2 s", strike: (*lab).usersStall},
}

const many = 100

func (l *lab) usersLeave(ctx context.Context) (string, error) {
	r := l.any()
	return r.Name, l.crowd(ctx, r, "GET /shop/slow?for=20s HTTP/1.1\r\nHost: localhost\r\n\r\n", 0)
}

func (l *lab) usersStall(ctx context.Context) (string, error) {
	r := l.any()
	return r.Name, l.crowd(ctx, r, "POST /shop/echo HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n\r\nhalf", time.Duration(l.fate.IntN(2000))*time.Millisecond)
}

// crowd lets many users send the same, wait until all these requests are under way, stay for a while,
// and leave. It returns when the replica has noticed that.
func (l *lab) crowd(ctx context.Context, r *localcluster.Replica, request string, stay time.Duration) error {
	users := make([]*localcluster.User, many)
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
	if err := inFlight("the clients' requests to arrive", func(n int) bool { return n >= many }); err != nil {
		return err
	}
	if err := syncutil.Sleep(ctx, stay); err != nil {
		return err
	}
	for _, u := range users {
		u.HangUp()
	}
	return inFlight("the clients' requests to finish", func(n int) bool { return n < many })
}
