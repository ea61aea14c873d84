package sim

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/test/testenv"
)

// A replica detects a flipped bit in an entry or in the Raft term, and restores its log from its
// peers.
func TestFlippedBitIsDetectedAndRepaired(t *testing.T) {
	testenv.SkipIfShort(t)
	for _, text := range []string{"w1", "CurrentTerm"} {
		t.Run(text, func(t *testing.T) {
			runWithCluster(t, func(tc *testCluster) {
				if err := tc.register(tc.all[0], "w1", 8080); err != nil {
					tc.Fatal(err)
				}
				tc.awaitConvergence([]string{"w1"})
				r := tc.all[0]
				was := r.Node().ID()
				r.Kill()
				if err := r.Disk.FlipBit("nobody"); err == nil {
					tc.Error("a text that is not in the log was changed")
				}
				if err := r.Disk.FlipBit(text); err != nil {
					tc.Fatal(err)
				}
				tc.start(r)
				if _, err := os.Stat(filepath.Join(r.Dir, "damaged")); err != nil || r.Node().ID() == was {
					tc.Errorf("the damage was not found: %v, id %s", err, r.Node().ID())
				}
				tc.awaitConvergence([]string{"w1"})
			})
		})
	}
}

// A leader whose disk fails exits, and the other replicas continue.
func TestLeaderWithFailingDiskExits(t *testing.T) {
	testenv.SkipIfShort(t)
	runWithCluster(t, func(tc *testCluster) {
		leader := tc.leader()
		leader.Disk.Fail(syscall.EIO)
		tc.eventually("registered", func() bool { return tc.register(tc.replicaOtherThan(leader), "w1", 8080) == nil })
		tc.eventually("ended", func() bool { return !leader.Runs() })
		if err := leader.Err(); !errors.Is(err, errStuck) || leader.Disk.Failed() == 0 {
			tc.Errorf("it ended after %d failed writes: %v", leader.Disk.Failed(), err)
		}
		leader.Disk.Fail(nil)
		tc.start(leader)
		tc.awaitConvergence([]string{"w1"})
	})
}

// A replica whose disk is full rejects MCMP messages, but still applies committed entries.
func TestReplicaWithFullDiskKeepsFollowing(t *testing.T) {
	runWithCluster(t, func(tc *testCluster) {
		full := tc.leader()
		full.Disk.Fail(syscall.ENOSPC)
		tc.eventually("registered", func() bool { return tc.register(tc.replicaOtherThan(full), "w1", 8080) == nil })
		tc.awaitConvergence([]string{"w1"})
		time.Sleep(10 * time.Second)
		if err := tc.register(full, "w2", 8081); err == nil || !strings.Contains(err.Error(), "disk of this replica is full") {
			tc.Errorf("a message to a replica with a full disk: %v", err)
		}
		full.Disk.Fail(nil)
		tc.eventually("registered there", func() bool { return tc.register(full, "w2", 8081) == nil })
		tc.awaitConvergence([]string{"w1", "w2"})
	})
}

func (tc *testCluster) replicaOtherThan(r *Replica) *Replica {
	if tc.all[0] == r {
		return tc.all[1]
	}
	return tc.all[0]
}
