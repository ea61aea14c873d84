//go:build check

package faults

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/test/e2ekit"
)

// A follower starts and serves traffic even if its disk is completely full, and its MCMP replies
// explain why it rejects registrations. As soon as it falls behind the other replicas, it reports
// that it is not ready.
func TestCheckLatencyWithAFullDisk(t *testing.T) {
	c := e2ekit.NewCluster(t, localcluster.Config{})
	const full = 1
	r := c.Replicas[full]
	if err := os.MkdirAll(r.Dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("mount", "-t", "tmpfs", "-o", "size=64m", "none", r.Dir).CombinedOutput(); err != nil {
		t.Skipf("no mount here: %s", strings.TrimSpace(string(out)))
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(r.Dir, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	c.StartAll()
	c.StartWorker("w1", "/shop")
	// A leader that cannot write steps down, and the elections can outlast the deadline of a message.
	if c.LeaderIndex() == full {
		if code, _, stderr := c.RunCLI(full, "replicas", "transfer", c.Replicas[0].Name); code != 0 {
			t.Fatal(stderr)
		}
	}

	tells := func() {
		t.Helper()
		e2ekit.WaitFor(t, e2ekit.Timeout, r.Name+" to say that the disk is full", func() error {
			s, err := c.TryStatus(full)
			if err == nil && !strings.Contains(fmt.Sprint(s.Problems), "{disk_full "+r.Name) {
				err = fmt.Errorf("problems: %v", s.Problems)
			}
			return err
		})
	}
	// When the disk is full, the replica frees space by deleting its ballast file. The second
	// filler file uses up that space.
	fillers := []string{filepath.Join(r.Dir, "filler"), filepath.Join(r.Dir, "filler2")}
	e2ekit.WaitFor(t, e2ekit.Timeout, "the ballast", func() error { _, err := os.Stat(filepath.Join(r.Dir, "ballast")); return err })
	for _, file := range fillers {
		e2ekit.WaitFor(t, e2ekit.Timeout, "room to fill", func() error {
			fillDisk(t, file)
			if info, err := os.Stat(file); err != nil || info.Size() < 8<<20 {
				return fmt.Errorf("the ballast's room is not free yet: %v", err)
			}
			return nil
		})
		tells()
	}
	c.KillReplica(full)
	c.StartReplica(full)
	e2ekit.WaitFor(t, e2ekit.Timeout, "a start without any room", func() error { return checkHTTPStatus(c, full, "/shop", 200) })
	tells()
	a := e2ekit.SendMCMP(t, r.MCMP, "CONFIG", "/", e2ekit.ConfigBody("new", e2ekit.StartStubWorkers(t, 1)[0]))
	if a.Status != 500 || a.Type != "GENERAL" || a.Took > 4*time.Second || !strings.Contains(a.Body, "disk of this replica is full") {
		t.Errorf("a CONFIG without any room: %v after %s, want 500 GENERAL at once", a, a.Took)
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "a replica that lacks nothing to be ready", func() error { return c.CheckReady(full) })

	other := c.Replicas[0]
	var long []string // long paths, to use up the Raft log's preallocated space
	for i := range 30 {
		long = append(long, fmt.Sprintf("/%d%s", i, strings.Repeat("x", 900)))
	}
	apps := e2ekit.AppBody("w1", strings.Join(long, ","))
	e2ekit.WaitFor(t, e2ekit.Timeout, "a replica that cannot follow the log", func() error {
		e2ekit.MustSendMCMP(t, other.MCMP, "ENABLE-APP", "/", apps)
		e2ekit.MustSendMCMP(t, other.MCMP, "REMOVE-APP", "/", apps)
		if err := c.CheckReady(full); err == nil || !strings.Contains(err.Error(), "behind the other replicas") {
			return fmt.Errorf("ready: %v", err)
		}
		return nil
	})
	e2ekit.WaitFor(t, e2ekit.Timeout, "the others to say so", func() error {
		s := c.Status(0)
		for _, p := range s.Problems {
			if p.Code == "lagging" && p.Replica == r.Name && strings.HasSuffix(p.Detail, " behind, not ready") {
				return nil
			}
		}
		return fmt.Errorf("problems: %v", s.Problems)
	})
	if _, _, said := c.RunCLI(0, "hold", "w1"); !strings.Contains(said, "not confirmed by "+r.Name) {
		t.Errorf("hold: %q", said)
	}
	for i := range c.Replicas {
		if err := c.CheckReady(i); i != full && err != nil {
			t.Error(err)
		}
	}
	for _, file := range fillers {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "the replica to be ready again", func() error { return c.CheckReady(full) })
	c.AwaitHealthy(0, 1, 2)
	c.CheckSameState()
}

// fillDisk writes to a file until the disk is full.
func fillDisk(t *testing.T, path string) {
	t.Helper()
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for b := make([]byte, 64<<10); err == nil; {
		_, err = f.Write(b)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
}
