//go:build check

package raftnode

import (
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// A replica that cannot store its votes keeps serving while its whole directory is unwritable. Once
// new files can be written, it exits, because a restart can then help.
func TestCheckDiskThatFailsForLong(t *testing.T) {
	var fails atomic.Bool
	c := newSocketCluster(t, nil)
	c.change = func(c *Config) {
		if c.Name == "lb1" {
			c.LogWrites = func(kind LogWrite, write func() error) error {
				if kind == WriteVote && fails.Load() {
					return syscall.EROFS
				}
				return write()
			}
		}
	}
	trio := c.startTrio()
	register(t, trio[1], "w1")
	equalStates(t, trio)
	r, away := trio[0], trio[0].cfg.Dir+"-away"
	if err := os.Rename(r.cfg.Dir, away); err != nil {
		t.Fatal(err)
	}
	fails.Store(true)
	for _, next := range []string{"lb2", "lb3"} { // forces at least one new term
		if _, err := trio[1].Transfer(t.Context(), next); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, "it says why", func() bool { return hasProblem(r, "disk_fails") })
	time.Sleep(diskReopenAfter + 2*time.Second)
	if r.done.Err() != nil || loadOf(r, "w1") != 50 {
		t.Fatalf("it ended, or lost its state: %v", r.done.Err())
	}
	if err := os.Rename(away, r.cfg.Dir); err != nil {
		t.Fatal(err)
	}
	if err := c.awaitExit(r); err == nil {
		t.Error("it ended without an error")
	}
	fails.Store(false) // lets the blocked goroutines exit
	eventually(t, "the directory is free", func() bool {
		next, err := Open(r.cfg)
		return err == nil && next.Close() == nil
	})
}
