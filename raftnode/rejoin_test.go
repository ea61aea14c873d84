package raftnode

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/test/testenv"
)

// corruptFile overwrites the middle of a file, like a bad disk block.
func corruptFile(t testing.TB, path string) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for i := len(b) / 4; i < 3*len(b)/4; i++ {
		b[i] ^= 0x55
	}
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
}

// A replica with a corrupt or missing log rejoins with a new ID and catches up from its peers. If
// they are down, it returns advice and changes nothing.
func TestDamagedLogIsRefilled(t *testing.T) {
	testenv.SkipIfShort(t)
	// This test is not parallel, because it starts processes. Until such a process runs its program, it holds
	// the file locks and sockets of all other tests, and those in virtual time would not wait for that.
	for _, test := range []struct {
		name   string
		damage func(t *testing.T, dir string)
	}{
		{"damaged", func(t *testing.T, dir string) { corruptFile(t, filepath.Join(dir, "raft", "log.db")) }},
		{"gone", func(t *testing.T, dir string) {
			if err := os.RemoveAll(filepath.Join(dir, "raft")); err != nil {
				t.Fatal(err)
			}
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newTestCluster(t, func(c *Config) { c.CheckLog = checkLogInChild })
				trio := c.startTrio()
				leader, others := c.awaitLeader(trio)
				register(t, leader, "w1")
				equalStates(t, trio)
				hurt, other := others[0], others[1]
				c.stop(hurt)
				test.damage(t, hurt.cfg.Dir)
				mustPropose(t, leader, statusCommand("w1", 7))

				back := c.start(hurt.name)
				if back.ID() == hurt.ID() {
					t.Fatal("it has forgotten what it voted for, and is the same voter")
				}
				eventually(t, "it is refilled", func() bool { return back.ClusterID() == leader.ClusterID() && loadOf(back, "w1") == 7 })
				mustPropose(t, back, statusCommand("w1", 8))
				equalStates(t, []*testReplica{leader, other, back})
				if !strings.Contains(strings.Join(back.logs.all(), "\n"), "WARN log damaged: beginning anew") {
					t.Errorf("it does not say so: %q", back.logs.all())
				}

				// Without its peers, the replica cannot recover its log.
				c.stop(back)
				c.stop(leader)
				c.stop(other)
				test.damage(t, other.cfg.Dir)
				_, err := Open(other.cfg)
				if !isDamage(err) || !strings.Contains(err.Error(), "): start them, then restart this replica") {
					t.Errorf("without a quorum: %v", err)
				}
				if _, err := os.Stat(filepath.Join(other.cfg.Dir, "damaged")); !errors.Is(err, fs.ErrNotExist) {
					t.Errorf("moved aside without a quorum: %v", err)
				}
			})
		})
	}
}
