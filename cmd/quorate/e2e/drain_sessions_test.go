//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

// drain counts each session once across the replicas, and waits for session_timeout.
func TestDrainCountsSessions(t *testing.T) {
	t.Parallel()
	var created atomic.Int64
	worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/shop/login" {
			w.Header().Set("Set-Cookie", fmt.Sprintf("JSESSIONID=S%d.w1; Path=/shop", created.Add(1)))
		}
	}))
	defer worker.Close()
	c := e2ekit.StartCluster(t)
	run := func(args ...string) string {
		t.Helper()
		code, stdout, stderr := c.RunCLI(0, args...)
		if code != 0 {
			t.Fatalf("%q: exit code %d: %s", args, code, stderr)
		}
		return stdout + stderr
	}
	setTimeout := func(timeout string) {
		file := filepath.Join(c.Dir, "shared.yaml")
		c.WriteFile(file, "shared: {applications: [{context: /shop, session_timeout: "+timeout+"}]}\n")
		run("config", "apply", file)
	}
	get := func(replica int, path, session string) {
		t.Helper()
		if status, _, err := e2ekit.Get(c.Replicas[replica%3].Traffic, path, session); status != http.StatusOK {
			t.Fatalf("%s: status %d, %v", path, status, err)
		}
	}
	run("workers", "add", "w1", "--url", worker.URL, "--context", "/shop")
	setTimeout("1h")
	for i := range 20 {
		get(i, "/shop/login", "")
		if i%2 == 0 { // the other sessions appear only in Set-Cookie
			get(i+1, "/shop/", fmt.Sprintf("S%d.w1", i+1))
		}
	}
	var d api.Drain
	c.Must(json.NewDecoder(strings.NewReader(run("drain", "w1", "--no-wait", "-o", "json"))).Decode(&d))
	if s := d.Sessions; s == nil || s.Count != 20 || s.Estimated || !s.Partial || s.Timeout != 3600 {
		t.Errorf("got %+v, want exactly 20 sessions, partial because the replicas have just started", s)
	}
	if got := run("drain", "w1", "--idle", "1ms"); !strings.Contains(got, "20 sessions seen") || !strings.Contains(got, "shorter than session_timeout") {
		t.Errorf("with --idle: %s", got)
	}

	run("release", "w1") // the drain would keep its idle time

	setTimeout("2s")
	last := time.Now()
	get(2, "/shop/", "S1.w1")
	got := run("drain", "w1")
	if !strings.Contains(got, "idle for 2s, no requests in flight; 0 sessions seen within the session timeout (2s).") || time.Since(last) < 2*time.Second {
		t.Errorf("after %s: %s", time.Since(last), got)
	}
}

// The replicas know of an application's sessions after all have restarted, and the one that saw them has not returned.
func TestDrainRemembersSessionsWithoutATimeout(t *testing.T) {
	t.Parallel()
	worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Set-Cookie", "JSESSIONID=S1.w1")
	}))
	defer worker.Close()
	c := e2ekit.StartCluster(t)
	c.WantOutput("workers add w1 --url "+worker.URL+" --context /shop", 0)
	c.WantOutput("drain w1 --dry-run -o json", 0, `"drained_after":60`)
	testenv.Eventually(t, "a session through lb3", func() bool {
		status, _, _ := e2ekit.Get(c.Replicas[2].Traffic, "/shop/", "")
		return status == http.StatusOK
	})
	testenv.Eventually(t, "lb1 to store what lb3 has seen", func() bool {
		_, err := os.Stat(filepath.Join(c.Replicas[0].Dir, "sessions.json"))
		return err == nil
	})
	for i := range c.Replicas {
		c.KillReplica(i)
	}
	c.StartReplica(0)
	c.StartReplica(1)
	testenv.Eventually(t, "a drain", func() bool {
		code, _, _ := c.RunCLI(0, "drain", "w1", "--no-wait")
		return code == 0
	})
	c.WantOutput("drain w1 --no-wait -o json", 0, `"drained_after":1800`)
}
