package e2ekit

import (
	"context"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/testenv"
)

// Timeout bounds every wait that has no limit of its own. It is generous, because a busy host is
// slow.
const Timeout = 60 * time.Second

// TimeoutContext returns a context that expires after Timeout.
func TimeoutContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), Timeout)
}

// WaitFor polls check() until it returns nil. If that takes longer than the limit, it fails the
// test with the last error.
func WaitFor(t testing.TB, limit time.Duration, what string, check func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	if err := localcluster.Wait(ctx, what, check); err != nil {
		t.Fatal(err)
	}
}

// Scale returns the time limit d, multiplied by ten if the race detector is enabled.
func Scale(d time.Duration) time.Duration {
	if testenv.Race {
		return 10 * d
	}
	return d
}

// SleepUnlessStopped sleeps for d and returns true, or returns false as soon as stop is closed.
func SleepUnlessStopped(stop <-chan struct{}, d time.Duration) bool {
	select {
	case <-stop:
		return false
	case <-time.After(d):
		return true
	}
}
