//go:build e2e

package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// A worker is drained under load without losing a session. `quorate drain` waits for the worker's
// last session, whichever replica that session goes through.
func TestDrainUnderLoadLosesNoSession(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	w1 := c.StartWorker("w1", "/shop")
	c.StartWorker("w2", "/shop")
	var targets []string
	for _, r := range c.Replicas {
		targets = append(targets, r.Traffic)
	}
	u := loadgen.Start(t, loadgen.Config{Targets: targets, Clients: 20, Rate: 100, Sessions: true, Visit: loadgen.Get("/shop/")})
	u.WaitRequests(100)
	type result struct {
		code        int
		out, errors string
		at          time.Time
	}
	ended := make(chan result, 1)
	go func() {
		code, out, errors := c.RunCLI(0, "drain", "w1", "--idle", "2s", "--timeout", "60s", "--reason", "kernel update", "--then", "hold")
		ended <- result{code, out, errors, time.Now()}
	}()
	e2ekit.WaitFor(t, e2ekit.Timeout, "w1 to drain everywhere", func() error { return c.CheckWorkerStatus("w1", "draining") })
	served := w1.Served.Load()
	u.WaitRequests(200)
	if w1.Served.Load() == served {
		t.Error("the sessions of w1 do not reach it any more")
	}
	for _, r := range c.Replicas {
		for range 10 {
			if status, worker, err := e2ekit.Get(r.Traffic, "/shop/", ""); err != nil || status != 200 || worker != "w2" {
				t.Fatalf("a new user at %s: %d from %s, %v; want w2", r.Name, status, worker, err)
			}
		}
	}
	select {
	case got := <-ended:
		t.Fatalf("drained while its users go on: %+v", got)
	default:
	}
	seen := u.Stop()
	if len(seen.Moved()) > 0 {
		t.Errorf("%s; %d sessions moved, want none", seen, len(seen.Moved()))
	}
	// The last request is slow and goes through a replica other than the one that received the
	// command.
	left := time.Now()
	if _, worker, err := e2ekit.Get(c.Replicas[2].Traffic, "/shop/?do=slow&for=1500ms", "F00D.w1"); err != nil || worker != "w1" {
		t.Fatalf("a user of w1 got %q, %v", worker, err)
	}
	slow := time.Since(left)
	got := <-ended
	if got.code != 0 || !strings.HasPrefix(got.out, "w1 drained after ") || !strings.HasSuffix(got.out, " and is now held.\nTo release: quorate release w1 --addr "+c.Replicas[0].Admin+"\n") || !strings.Contains(got.errors, "waiting for w1: ") {
		t.Errorf("drain: %+v", got)
	}
	if wait := got.at.Sub(left); wait < slow+2*time.Second {
		t.Errorf("drained %s after the last user came; his request took %s, and 2 s must be quiet", wait, slow)
	}
	t.Logf("figure: drained under 100 requests/s on three replicas: %s; no session moved; the command ended %s after the last request (--idle 2s)",
		seen, (got.at.Sub(left) - slow).Round(100*time.Millisecond))
	e2ekit.WaitFor(t, e2ekit.Timeout, "w1 to be held everywhere", func() error { return c.CheckWorkerStatus("w1", "held") })

	// The timeout expires while a session is still active.
	if code, out, errors := c.RunCLI(1, "drain", "w2", "--idle", "1h", "--timeout", "1s"); code != 1 || out != "" ||
		!strings.Contains(errors, "quorate: warning: /shop has no other available worker: new sessions will fail\n") ||
		!strings.Contains(errors, "quorate: drain w2: not drained after 1s: idle for ") || !strings.Contains(errors, "\n  The drain continues. ") {
		t.Errorf("time-out: exit %d, %q, %q", code, out, errors)
	}
	for _, name := range []string{"w1", "w2"} {
		if code, out, errors := c.RunCLI(2, "release", name); code != 0 || out != name+" released: accepts new sessions.\n" {
			t.Errorf("release: exit %d, %q, %q", code, out, errors)
		}
	}
	c.AwaitWorkersUp("w1", "w2")
}
