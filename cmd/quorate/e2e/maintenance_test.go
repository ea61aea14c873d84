//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

// One command puts an application into maintenance mode on all workers, including those that
// register later, and every replica serves the operator's page. Restoring a backup restores the
// maintenance mode.
func TestMaintenanceModeAppliesToAllWorkers(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	c.StartWorker("w1", "/shop", "/api")
	quorate := func(want string, args ...string) error {
		if code, out, said := c.RunCLI(1, args...); code != 0 || !strings.Contains(out, want) {
			return fmt.Errorf("%v: exit %d, %s%s", args, code, out, said)
		}
		return nil
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	closed := func() error {
		for _, r := range c.Replicas {
			a, err := http.Get("http://" + r.Traffic + "/shop/")
			if err != nil {
				return err
			}
			body, err := io.ReadAll(a.Body)
			a.Body.Close()
			if err != nil || a.StatusCode != 503 || a.Header.Get("Retry-After") == "" || string(body) != "We are back at ten." {
				return fmt.Errorf("%s: %s %v %q, %v", r.Name, a.Status, a.Header, body, err)
			}
			if status, worker, err := e2ekit.Get(r.Traffic, "/api/", ""); status != 200 || worker != "w1" {
				return fmt.Errorf("%s: /api/ is answered by %q with %d, %v", r.Name, worker, status, err)
			}
		}
		return nil
	}
	// Retry, because the command fails until the leader has upgraded the log schema, shortly after
	// the cluster has formed.
	e2ekit.WaitFor(t, e2ekit.Timeout, "the application to be held", func() error {
		return quorate("/shop on all workers held: clients receive 503", "hold", "--context", "/shop", "--page", "We are back at ten.", "--reason", "new version")
	})
	must(closed())
	c.StartWorker("w2", "/shop")
	must(closed())
	must(quorate("To release: quorate release --context /shop", "status"))
	must(quorate("/shop is held on all workers", "why", "/shop/"))

	file := filepath.Join(t.TempDir(), "state.qb")
	must(quorate("1 hold", "backup", file))
	must(quorate("/shop on all workers released: 2 workers accept new sessions.", "release", "--context", "/shop"))
	e2ekit.WaitFor(t, e2ekit.Timeout, "all replicas to send users again", func() error {
		for _, r := range c.Replicas {
			if status, _, err := e2ekit.Get(r.Traffic, "/shop/", ""); status != 200 {
				return errors.Join(fmt.Errorf("%s: %d", r.Name, status), err)
			}
		}
		return nil
	})
	must(quorate("1 change.", "restore", file, "--yes"))
	e2ekit.WaitFor(t, e2ekit.Timeout, "the application to be held again", closed)
}
