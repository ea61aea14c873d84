package dnscache

import (
	"context"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestDialFirstSkipsDeadAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		alive, _ := net.Pipe()
		dial := func(ctx context.Context, address string) (net.Conn, error) {
			switch address {
			case "silent":
				<-ctx.Done()
				return nil, ctx.Err()
			case "refused":
				return nil, syscall.ECONNREFUSED
			}
			return alive, nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began := time.Now()
		if c, err := dialFirst(ctx, []string{"silent", "refused", "alive"}, dial); c != alive || err != nil || time.Since(began) != attemptDelay {
			t.Errorf("got %v, %v after %s", c, err, time.Since(began))
		}
		if _, err := dialFirst(ctx, []string{"refused", "silent"}, dial); err != syscall.ECONNREFUSED {
			t.Errorf("got %v, want the first error", err)
		}
	})
}

func TestDialResolvesTheHostAndRecordsTheResult(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	c := New(answer("127.0.0.1", 0))
	conn, err := c.Dial(t.Context(), "tcp", "worker:"+port)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if open := c.entryFor("worker").openPorts; conn.RemoteAddr().String() != l.Addr().String() || open[port].IsZero() {
		t.Errorf("connected to %s, and the open ports are %v", conn.RemoteAddr(), open)
	}
}

func TestDialExplainsUnusableAddresses(t *testing.T) {
	for address, want := range map[string]string{
		"worker:8080": "dial tcp: lookup worker: no such host",
		"worker":      "dial tcp: address worker: missing port in address",
		":99999":      "dial tcp: address 99999: invalid port",
	} {
		if _, err := New(failWith(nil)).Dial(t.Context(), "tcp", address); err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
