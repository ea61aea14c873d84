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
