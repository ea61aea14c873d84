package health

import (
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/base/restartgate"
)

func TestRestartedWorkerWaitsForStatus(t *testing.T) {
	refused := &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	noRoute := &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", syscall.EHOSTUNREACH)}
	status := func(t *testing.T, w *Worker) {
		if err := w.CheckAfterStatus(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	for _, tc := range []struct {
		name        string
		sendsStatus bool
		failure     error
		then        func(*testing.T, *Worker, *time.Time) // runs after a successful probe and a response
		want        bool
	}{
		{"no STATUS yet", true, refused, nil, false},
		{"STATUS", true, refused, func(t *testing.T, w *Worker, _ *time.Time) { status(t, w) }, true},
		{"wait expired", true, refused, func(_ *testing.T, _ *Worker, now *time.Time) { *now = now.Add(restartgate.MaxWait) }, true},
		{"second crash restarts the wait", true, refused, func(_ *testing.T, w *Worker, now *time.Time) {
			*now = now.Add(restartgate.MaxWait)
			w.DialFailed(Refused, refused)
		}, false},
		{"worker has sent no STATUS since this replica started", false, refused, nil, false},
		{"network failure", true, noRoute, nil, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c, now := newChecker(t, Settings{}), time.Unix(1e9, 0)
			c.Now = func() time.Time { return now }
			w := register(t, c, "http", listen(t, func(conn net.Conn) {
				conn.Read(make([]byte, 1024))
				conn.Write([]byte("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"))
			}))
			if tc.sendsStatus {
				status(t, w)
			}
			now = now.Add(time.Second)
			w.DialFailed(Refused, tc.failure)
			now = now.Add(time.Hour) // the downtime does not count toward the wait
			w.Check(t.Context())
			w.Answered()
			if tc.then != nil {
				tc.then(t, w, &now)
			}
			w.Check(t.Context())
			if ok, err := w.Reachable(); ok != tc.want || (!ok && err != ErrAwaitingStatus) {
				t.Errorf("Reachable() = %t, %v; want %t", ok, err, tc.want)
			}
		})
	}
}
