//go:build check || soak

package appserver

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/loadgen"
)

// WaitUsable waits until every replica can send new sessions for the given contexts to the worker
// with the given route.
func WaitUsable(c *e2ekit.Cluster, route string, contexts ...string) {
	c.T.Helper()
	for i, r := range c.Replicas {
		e2ekit.WaitFor(c.T, e2ekit.Timeout, r.Name+" to use "+route, func() error { return CheckUsable(c, i, route, contexts...) })
	}
}

// CheckUsable returns an error unless, at replica i, the worker is up and the contexts are enabled.
func CheckUsable(c *e2ekit.Cluster, i int, route string, contexts ...string) error {
	c.T.Helper()
	w := c.WorkerAt(i, route)
	switch {
	case w == nil:
		return errors.New("not registered")
	case w.Status != "up":
		return fmt.Errorf("%s: %s", w.Status, w.Why)
	}
	for _, path := range contexts {
		if !HasContext(w, path, "enabled") {
			return fmt.Errorf("%s is not enabled: %+v", path, w.Contexts)
		}
	}
	return nil
}

// HasContext reports whether w has the context path with the given status. An empty status matches
// any.
func HasContext(w *api.Worker, path, status string) bool {
	return slices.ContainsFunc(w.Contexts, func(x api.Context) bool {
		return x.Path == path && (status == "" || strings.EqualFold(x.Effective, status))
	})
}

// CheckStickySession sends n requests of one session, rotating through the replicas. All requests
// must reach the same worker, which counts them.
func CheckStickySession(t *testing.T, targets []string, path string, n int) string {
	t.Helper()
	u := e2ekit.NewBrowser()
	defer u.Close()
	first, worker := "", ""
	for i := 1; i <= n; i++ {
		a := u.SendTo(targets[i%len(targets)], loadgen.Request{Method: http.MethodGet, Path: path})
		if a.Err != nil {
			t.Fatalf("visit %d: %v", i, a.Err)
		}
		id, visits := a.Count()
		if first == "" {
			first, worker = id, a.Worker
		}
		if id == "" || id != first || visits != i || a.Worker != worker {
			t.Fatalf("visit %d of session %s at %s: %d, worker %s: %s", i, first, worker, a.Status, a.Worker, a.Body)
		}
	}
	return fmt.Sprintf("%d visits, all at %s, which counted 1 to %d", n, worker, n)
}

// CheckAnyHostName checks that a server with its stock aliases serves path under names that it does not list.
func CheckAnyHostName(t *testing.T, target, path string) string {
	t.Helper()
	hosts := []string{"localhost", "example.com", "shop.example", "lb1:8080", "203.0.113.10"}
	client := e2ekit.NewBrowser()
	defer client.Close()
	for _, host := range hosts {
		if r := client.SendTo(target, loadgen.Request{Method: http.MethodGet, Host: host, Path: path, NoCookie: true}); !r.IsServed() {
			t.Errorf("under the name %s: %s", host, r)
		}
	}
	return fmt.Sprintf("served under %d names", len(hosts))
}
