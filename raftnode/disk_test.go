package raftnode

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/raftnode/internal/datadir"
	"github.com/quorate/quorate/test/testenv"
)

// When the leader's disk hangs, the others elect a new leader. The old leader becomes a follower
// once its disk recovers.
func TestHangingDisk(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		trio, disks := faultyTrio(c)
		leader, others := c.awaitLeader(trio)
		register(t, leader, "w1")
		equalStates(t, trio)

		disks[leader.name].hung.Store(true)
		began := time.Now()
		go func() { _, _, _ = others[0].Propose(t.Context(), statusCommand("w1", 7)) }() // triggers a write
		eventually(t, "the others have another leader", func() bool {
			id := others[0].leader.currentView().id
			return id != "" && id != leader.ID()
		})
		t.Logf("figure: the leader's disk hangs: another leader after %s", time.Since(began).Round(10*time.Millisecond))
		mustPropose(t, others[0], statusCommand("w1", 8))
		eventually(t, "all say why", func() bool { return hasProblem(leader, "disk_slow") && hasProblem(others[1], "disk_slow") })

		disks[leader.name].hung.Store(false)
		eventually(t, "it has what it missed", func() bool { return loadOf(leader, "w1") == 8 && !hasProblem(others[1], "disk_slow") })
		equalStates(t, trio)
	})
}

// While shared storage stalls, the replicas keep their state and reject commands without a delay. They
// resume when it returns.
func TestReplicasOutlastStalledStorage(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testCluster) []*testReplica{
		"trio": (*testCluster).startTrio,
		"standalone": func(c *testCluster) []*testReplica {
			return []*testReplica{c.start("lb1", func(c *Config) { c.Listen, c.Secrets, c.Join, c.BootstrapExpect = "", nil, nil, 1 })}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var storage faultyDisk
				c := newTestCluster(t, func(c *Config) { c.LogWrites = storage.write })
				replicas := start(c)
				leader, _ := c.awaitLeader(replicas)
				register(t, leader, "w1")
				equalStates(t, replicas)

				storage.hung.Store(true)
				if _, _, err := leader.Propose(t.Context(), statusCommand("w1", 7)); !errors.Is(err, ErrUnknown) {
					t.Errorf("the command whose write blocks: %v", err)
				}
				time.Sleep(2 * time.Minute)
				for _, r := range replicas {
					began := time.Now()
					_, _, err := r.Propose(t.Context(), statusCommand("w1", 8))
					if (!errors.Is(err, ErrUnwritable) && !errors.Is(err, ErrNoLeader)) || time.Since(began) > 0 {
						t.Errorf("%s: a command returned %v after %s, want an immediate rejection", r.name, err, time.Since(began))
					}
					if r.done.Err() != nil || r.Lags() || loadOf(r, "w1") != 50 || !hasProblem(r, "disk_slow") {
						t.Errorf("%s: exit %v, load factor %d, problems %v", r.name, context.Cause(r.done), loadOf(r, "w1"), r.Problems())
					}
					// A replica that still claimed a quorum would attract the floating IP addresses.
					if name := r.Status().LeaderName; name != "" && !r.standalone {
						t.Errorf("%s still reports the leader %s", r.name, name)
					}
				}

				storage.hung.Store(false)
				for i, r := range replicas {
					mustPropose(t, r, statusCommand("w1", 10+i))
					eventually(t, r.name+" has no problems", func() bool { return len(r.Problems()) == 0 })
				}
				equalStates(t, replicas)
			})
		})
	}
}

// A restart reopens the log, which helps if only the open file is unwritable.
func TestUnwritableLogOnAWorkingDiskStopsTheReplica(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var reopened atomic.Bool
		c := newTestCluster(t, func(c *Config) {
			c.LogWrites = func(kind LogWrite, write func() error) error {
				if kind == WriteVote && !reopened.Load() {
					return syscall.ESTALE
				}
				return write()
			}
		})
		r := c.start("lb1")
		time.Sleep(diskReopenAfter + time.Second)
		reopened.Store(true) // lets Raft's goroutines exit
		if err := c.awaitExit(r); !errors.Is(err, errDiskHangs) {
			t.Errorf("Run returned %v", err)
		}
	})
}

// A faultyDisk simulates disk faults. Appends fail while d.full is set, and all writes block while
// d.hung is set.
type faultyDisk struct {
	full    atomic.Bool
	errno   syscall.Errno // error to return (default ENOSPC); set it before setting the full flag
	refused atomic.Int64  // number of failed writes
	hung    atomic.Bool
	delay   atomic.Int64 // the time.Duration of each write
}

func (d *faultyDisk) write(kind LogWrite, write func() error) error {
	time.Sleep(time.Duration(d.delay.Load()))
	for d.hung.Load() {
		time.Sleep(10 * time.Millisecond) // waiting for a mutex would stop the virtual clock
	}
	if kind == WriteEntries && d.full.Load() { // write anyway, because the data of a failed write can still reach the file
		d.refused.Add(1)
		return errors.Join(write(), cmp.Or(d.errno, syscall.ENOSPC))
	}
	return write()
}

// faultyTrio starts three replicas whose disks can fail. It returns the disks by the replicas' names.
func faultyTrio(c *testCluster) ([]*testReplica, map[string]*faultyDisk) {
	disks := map[string]*faultyDisk{"lb1": {}, "lb2": {}, "lb3": {}}
	c.change = func(c *Config) { c.LogWrites = disks[c.Name].write }
	return c.startTrio(), disks
}

func hasProblem(r *testReplica, code string) bool {
	for _, p := range r.Problems() {
		if p.Code == code {
			return true
		}
	}
	return false
}

// The ballast is deleted when the disk is full and recreated when space is available. Commands are
// rejected in between.
func TestBallastIsReleasedOnFullDisk(t *testing.T) {
	dir := t.TempDir()
	r, err := Open(Config{Dir: dir, Name: "lb1"})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	ballast := filepath.Join(dir, "ballast")
	const plenty = 1 << 30
	for _, step := range []struct {
		free        uint64
		full, there bool
	}{
		{plenty, false, true},
		{datadir.MinFreeBytes, false, true},
		{datadir.MinFreeBytes - 1, true, false},
		{datadir.BallastSize, true, false}, // free space must exceed the ballast size before the ballast is recreated
		{plenty, false, true},
	} {
		r.ballast.AdjustToFreeSpace(step.free, false)
		_, err := os.Stat(ballast)
		if full := r.ballast.ErrIfFull() != nil; full != step.full || (err == nil) != step.there {
			t.Errorf("%d bytes free: full %v, ballast there %v", step.free, full, err == nil)
		}
		if told := len(r.diskProblems()) == 1 && strings.HasPrefix(r.diskProblems()[0].Detail, "disk full: "); told != step.full {
			t.Errorf("%d bytes free: %v", step.free, r.diskProblems())
		}
	}
}

// A replica with a full disk applies nothing new. It rejects commands immediately, because workers
// contact the replicas sequentially.
func TestFullDisk(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		trio, disks := faultyTrio(c)
		leader, others := c.awaitLeader(trio)
		register(t, leader, "w1")
		equalStates(t, trio)

		full := others[0]
		disks[full.name].full.Store(true)
		mustPropose(t, leader, statusCommand("w1", 7))
		eventually(t, "the disk is seen to be full", func() bool { return full.store.Unwritten() != nil })
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if _, _, err := full.Propose(ctx, statusCommand("w1", 8)); !errors.Is(err, ErrUnwritable) || errors.Is(err, ErrUnknown) {
			t.Errorf("a command to a replica with a full disk: %v", err)
		}
		if _, err := full.Read(ctx); !errors.Is(err, ErrUnwritable) {
			t.Errorf("a read from it: %v", err)
		}
		mustPropose(t, others[1], statusCommand("w1", 9))

		disks[full.name].full.Store(false)
		eventually(t, "it has what it missed", func() bool { return full.store.Unwritten() == nil && loadOf(full, "w1") == 9 })
		mustPropose(t, full, statusCommand("w1", 10))
		equalStates(t, trio)
	})
}

// Other write errors are handled like a full disk, and every replica reports the cause.
func TestDiskReturnsErrors(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		trio, disks := faultyTrio(c)
		leader, others := c.awaitLeader(trio)
		register(t, leader, "w1")
		for _, errno := range []syscall.Errno{syscall.EROFS, syscall.EIO, syscall.ESTALE} {
			equalStates(t, trio)
			bad := others[0]
			disks[bad.name].errno = errno
			disks[bad.name].full.Store(true)
			mustPropose(t, leader, statusCommand("w1", 10))
			eventually(t, "both say why", func() bool {
				for _, r := range []*testReplica{bad, others[1]} {
					if !slices.ContainsFunc(r.Problems(), func(p Problem) bool {
						return p.Code == "disk_fails" && p.Replica == bad.name && strings.HasSuffix(p.Detail, " cannot be written: "+errno.Error())
					}) {
						return false
					}
				}
				return true
			})
			if _, _, err := bad.Propose(t.Context(), statusCommand("w1", 11)); !errors.Is(err, ErrUnwritable) {
				t.Errorf("a command to it: %v", err)
			}
			disks[bad.name].full.Store(false)
			mustPropose(t, leader, statusCommand("w1", 12))
			eventually(t, "it has what it missed", func() bool { return loadOf(bad, "w1") == 12 && !hasProblem(bad, "disk_fails") })
		}
	})
}

// Read errors at startup are retried and then reported as disk errors, not treated as corruption.
func TestUnreadableAtStart(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	for _, fails := range []int64{2, 1 << 30} {
		var tries atomic.Int64
		conf := Config{Name: "lb1", Dir: t.TempDir(), CheckLog: func(string, bool) error {
			if tries.Add(1) <= fails {
				return &fs.PathError{Op: "read", Path: "log.db", Err: syscall.EIO}
			}
			return nil
		}}
		r, err := Open(conf)
		if err != nil {
			t.Fatal(err)
		}
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
		if err := os.Remove(filepath.Join(conf.Dir, "raft", "log.mark")); err != nil { // without this file, Open checks the log
			t.Fatal(err)
		}
		r, err = Open(conf)
		switch {
		case fails == 2 && err == nil:
			_ = r.Close()
		case fails == 2 || !oserr.Is(err, syscall.EIO) || errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "log.db: input/output error: the disk is failing; ") || strings.Contains(err.Error(), "mv "):
			t.Errorf("after %d errors: %v", tries.Load(), err)
		}
	}
}

// A follower that was temporarily unable to write receives the same entries again, not an older
// snapshot. Here the leader retains few entries, and its snapshot is older than the follower's.
func TestFollowerThatCouldNotWrite(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		disks := map[string]*faultyDisk{"lb1": {}, "lb2": {}, "lb3": {}}
		c := newTestCluster(t, func(c *Config) { c.TrailingLogs, c.LogWrites = 1, disks[c.Name].write })
		trio := c.startTrio()
		leader, others := c.awaitLeader(trio)
		follower := others[0]
		register(t, leader, "w1")
		for i, r := range []*testReplica{leader, follower} {
			equalStates(t, trio)
			if err := r.raft.Snapshot().Error(); err != nil {
				t.Fatal(err)
			}
			mustPropose(t, leader, statusCommand("w1", 10+i))
			mustPropose(t, leader, statusCommand("w1", 20+i))
		}
		equalStates(t, trio)
		restored := follower.fsm.Restores()
		disks[follower.name].full.Store(true)
		mustPropose(t, leader, statusCommand("w1", 1))
		eventually(t, "five refusals", func() bool { return disks[follower.name].refused.Load() >= 5 })
		disks[follower.name].full.Store(false)
		mustPropose(t, leader, statusCommand("w1", 2))
		equalStates(t, trio)
		if n := follower.fsm.Restores() - restored; n != 0 {
			t.Errorf("%d snapshots were installed", n)
		}
	})
}

// A follower that catches up from a snapshot never repeats the append that failed. It must accept
// commands again, although nothing else is written in an idle cluster.
func TestSnapshotEndsAWriteFailure(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		disks := map[string]*faultyDisk{"lb1": {}, "lb2": {}, "lb3": {}}
		c := newTestCluster(t, func(c *Config) { c.TrailingLogs, c.LogWrites = 1, disks[c.Name].write })
		trio := c.startTrio()
		leader, others := c.awaitLeader(trio)
		follower := others[0]
		register(t, leader, "w1")
		equalStates(t, trio)

		disk := disks[follower.name]
		disk.errno = syscall.EIO
		disk.full.Store(true)
		for load := 1; load <= 5; load++ {
			mustPropose(t, leader, statusCommand("w1", load))
		}
		eventually(t, "an append fails", func() bool { return hasProblem(follower, "disk_fails") })
		if err := follower.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		if follower.store.Unwritten() == nil {
			t.Error("the follower's own snapshot has ended the failure, although it lacks the entries")
		}

		if err := leader.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		eventually(t, "it has the leader's snapshot", func() bool { return loadOf(follower, "w1") == 5 })
		if err := follower.store.Unwritten(); err != nil {
			t.Fatalf("after the leader's snapshot: %v", err)
		}

		mustPropose(t, leader, statusCommand("w1", 6))
		eventually(t, "the next failure is reported", func() bool { return follower.store.Unwritten() != nil })
		disk.full.Store(false)
		equalStates(t, trio)
		mustPropose(t, follower, statusCommand("w1", 7))
	})
}

// Run returns even if the disk blocks the shutdown. The remaining goroutines exit once the disk
// recovers.
func TestStopWhileDiskFails(t *testing.T) {
	testenv.SkipIfShort(t)
	for _, test := range []struct {
		name  string
		kind  LogWrite
		write func(fails *atomic.Bool) error // the faulty write; Raft retries it as long as it returns an error
	}{
		{"votes are refused", WriteVote, func(*atomic.Bool) error { return syscall.EIO }},
		{"a write hangs", WriteEntries, func(fails *atomic.Bool) error {
			for fails.Load() {
				time.Sleep(time.Millisecond)
			}
			return nil
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			var fails atomic.Bool
			fails.Store(true)
			tried := make(chan bool, 1)
			conf := Config{Name: "lb1", Dir: t.TempDir(), LogWrites: func(kind LogWrite, write func() error) error {
				if kind == test.kind && fails.Load() {
					select {
					case tried <- true:
					default:
					}
					if err := test.write(&fails); err != nil {
						return err
					}
				}
				return write()
			}}
			r, err := Open(conf)
			if err != nil {
				t.Fatal(err)
			}
			ctx, stop := context.WithCancel(t.Context())
			ended := make(chan error, 1)
			go func() { ended <- r.Run(ctx) }()
			<-tried
			stop()
			select {
			case err := <-ended:
				if !errors.Is(err, errDiskHangs) {
					t.Errorf("it ended with %v", err)
				}
			case <-time.After(testTimeout + maxShutdownTime):
				t.Error("it does not end")
			}
			fails.Store(false)
			eventually(t, "the directory is free", func() bool {
				next, err := Open(conf)
				return err == nil && next.Close() == nil
			})
		})
	}
}

func TestShutdownIsAwaitedIndefinitelyOnlyAfterAKill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		stopped, killed := c.start("lb1"), c.start("lb2")
		synctest.Wait()
		c.stop(stopped)
		c.kill(killed)
		for _, test := range []struct {
			r    *testReplica
			err  error
			took time.Duration
		}{{stopped, errDiskHangs, maxShutdownTime}, {killed, nil, 2 * maxShutdownTime}} {
			began, ended := time.Now(), make(chan error)
			time.AfterFunc(2*maxShutdownTime, func() { close(ended) })
			if err := test.r.awaitShutdown(ended); !errors.Is(err, test.err) || time.Since(began) != test.took {
				t.Errorf("%s: got %v after %s, want %v after %s", test.r.name, err, time.Since(began), test.err, test.took)
			}
		}
	})
}
