//go:build e2e

package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
)

// A backup of many workers is restored through a follower as a single log entry, so no replica ever
// has a partial restore.
func TestRestoreIsAtomicOnAllReplicas(t *testing.T) {
	t.Parallel()
	c := e2ekit.StartCluster(t)
	const workers, contexts = 60, 50
	var paths []string
	for p := range contexts {
		paths = append(paths, fmt.Sprintf("/app-%d", p))
	}
	apps := "&Alias=localhost&Context=" + strings.Join(paths, ",")
	register := func(w int) {
		e2ekit.MustSendMCMP(t, c.Replicas[w%3].MCMP, "CONFIG", "/", fmt.Sprintf("JVMRoute=w%d&Host=127.0.0.1&Port=%d&Type=http", w, w+1))
		e2ekit.MustSendMCMP(t, c.Replicas[w%3].MCMP, "ENABLE-APP", "/", fmt.Sprintf("JVMRoute=w%d", w)+apps)
	}
	for w := range workers {
		register(w)
	}
	run := func(i int, want string, args ...string) {
		t.Helper()
		if code, out, errors := c.RunCLI(i, args...); code != 0 || !strings.Contains(out, want) {
			t.Fatalf("%v: exit %d, %q, %q", args, code, out, errors)
		}
	}
	file := filepath.Join(t.TempDir(), "state.qb")
	run(0, "w7 held", "hold", "w7", "--reason", "broken disk")
	run(0, "60 workers, 3000 contexts, 1 hold", "backup", file)

	run(0, "w7 released", "release", "w7")
	for w := range 5 {
		run(w%3, "removed", "workers", "remove", fmt.Sprintf("w%d", 3*w))
	}
	// This worker is not in the backup, but the restore keeps it because it is reachable.
	e2ekit.MustSendMCMP(t, c.Replicas[0].MCMP, "CONFIG", "/", e2ekit.ConfigBody("young", e2ekit.StartStubWorkers(t, 1)[0]))
	follower := c.FollowerIndex()
	before := c.Status(follower).Replica.LastIndex
	began := time.Now()
	run(follower, "Restored at index ", "restore", file, "--yes")
	took := time.Since(began)
	run(follower, "No change.", "restore", file, "--yes")
	c.CheckSameState()
	if w := c.WorkerAt(follower, "w7"); w == nil || w.Hold == nil || w.Hold.Reason != "broken disk" {
		t.Errorf("w7 was held: %+v", w)
	}
	if n := len(c.Workers(follower)); n != workers+1 || c.WorkerAt(follower, "young") == nil {
		t.Errorf("%d workers, want those of the backup and the one that has registered since", n)
	}
	t.Logf("figure: %d workers × %d contexts put back in %s, command and all; %d entries since", workers, contexts, took.Round(time.Millisecond), c.Status(follower).Replica.LastIndex-before)
}
