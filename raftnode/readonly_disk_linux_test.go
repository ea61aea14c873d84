package raftnode

import (
	"context"
	"errors"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/raftnode/internal/logstore"
	"github.com/quorate/quorate/test/mounttest"
	"github.com/quorate/quorate/test/testenv"
)

func TestStartOnReadOnlyFileSystem(t *testing.T) {
	testenv.SkipIfShort(t)
	mounttest.Run(t, func(disk string) {
		c := newSocketCluster(t, func(c *Config) {
			if c.Name == "lb1" {
				c.Dir = filepath.Join(disk, "data")
			}
		})
		trio := c.startTrio()
		register(t, trio[1], "in-snapshot")
		equalStates(t, trio)
		if err := trio[0].raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		register(t, trio[1], "in-log")
		equalStates(t, trio)
		c.stop(trio[0])
		mounttest.SetReadOnly(t, disk, true)

		r := c.start("lb1", func(c *Config) { c.Version = "1.0.1" })
		if loadOf(r, "in-snapshot") != 50 || loadOf(r, "in-log") != 50 {
			t.Error("the replica does not serve its stored state")
		}
		if _, err := Open(r.cfg); !errors.Is(err, logstore.ErrInUse) {
			t.Errorf("opening the directory twice: %v", err)
		}
		eventually(t, "all replicas report the disk", func() bool { return hasProblem(r, "disk_fails") && hasProblem(trio[1], "disk_fails") })
		eventually(t, "it knows the leader", func() bool { s := r.Status(); return s.Leader != "" && s.Voters == 3 && s.Term > 0 })
		if _, _, err := r.Propose(t.Context(), configCommand("refused")); !errors.Is(err, ErrUnwritable) {
			t.Errorf("Propose returns %v", err)
		}
		if _, err := r.Transfer(t.Context(), "lb3"); !errors.Is(err, ErrUnwritable) {
			t.Errorf("Transfer returns %v", err)
		}
		register(t, trio[1], "meanwhile")

		// The read-only replica does not count towards a quorum, for commits or for elections.
		leader, others := c.awaitLeader(trio[1:])
		c.kill(others[0])
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, _, err := leader.Propose(ctx, configCommand("no-quorum")); err == nil {
			t.Error("a command was committed with only one writable replica")
		}
		eventually(t, "the leader steps down", func() bool { return leader.Status().Leader == "" })

		mounttest.SetReadOnly(t, disk, false)
		if err := c.awaitExit(r); !errors.Is(err, errWritableAgain) {
			t.Fatalf("after the remount Run returns %v", err)
		}
		r = c.start("lb1")
		eventually(t, "it catches up", func() bool { return loadOf(r, "meanwhile") == 50 })
	})
}

func TestStandaloneStartOnReadOnlyFileSystem(t *testing.T) {
	testenv.SkipIfShort(t)
	mounttest.Run(t, func(disk string) {
		c := newSocketCluster(t, func(c *Config) { c.Dir, c.Listen, c.Join = disk, "", nil })
		mounttest.SetReadOnly(t, disk, true)
		if _, err := Open(Config{Dir: disk, Name: "lb1"}); !errors.Is(err, syscall.EROFS) {
			t.Errorf("without stored state Open returns %v", err)
		}
		mounttest.SetReadOnly(t, disk, false)
		r := c.start("lb1")
		c.awaitReady(r)
		register(t, r, "w1")
		c.stop(r)

		mounttest.SetReadOnly(t, disk, true)
		r = c.start("lb1")
		if loadOf(r, "w1") != 50 || !hasProblem(r, "disk_fails") {
			t.Errorf("load factor %d, problems %v", loadOf(r, "w1"), r.Problems())
		}
	})
}
