package raftnode

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/internal/datadir"
	"github.com/quorate/quorate/test/testenv"
)

// The leader promotes a replica and then fails permanently. Only the new voter has that entry, so
// no other replica can win an election. The remaining replica must vote for it, although its own
// configuration does not list it as a voter.
func TestVoteForNewVoter(t *testing.T) {
	testenv.SkipIfShort(t)
	for _, test := range []struct {
		name  string
		known []raft.Server // how the remaining replica's configuration lists the new voter
	}{
		{"known as a non-voter", []raft.Server{{Suffrage: raft.Nonvoter}}},
		{"not known", nil},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := newTestCluster(t, asJoiner)
				lost, last, newest := newID(t, c, "lb1"), newID(t, c, "lb2"), newID(t, c, "lb3")
				voters := []raft.Server{{ID: lost, Address: raft.ServerAddress(lost)}, {ID: last, Address: raft.ServerAddress(last)}}
				before := voters
				for _, s := range test.known {
					s.ID, s.Address = newest, raft.ServerAddress(newest)
					before = append(before[:2:2], s)
				}
				after := append(voters[:2:2], raft.Server{ID: newest, Address: raft.ServerAddress(newest)})
				form := fsm.Command{Op: fsm.OpForm, Origin: fsm.FromSystem, ClusterID: "5e0c2b1e-0b0f-4f0e-9f6e-000000500055", Version: fsm.SchemaVersion}
				begun, err := fsm.EncodeEntry(fsm.Entry{Schema: 1, Time: time.Now().UnixMilli(), Commands: []fsm.Command{form}})
				if err != nil {
					t.Fatal(err)
				}
				log := []*raft.Log{
					{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(raft.Configuration{Servers: before})},
					{Index: 2, Term: 1, Type: raft.LogCommand, Data: begun},
					{Index: 3, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(raft.Configuration{Servers: after})},
				}
				writeLog(t, c, "lb2", log[:2])
				writeLog(t, c, "lb3", log)

				left := []*testReplica{c.start("lb2"), c.start("lb3")}
				if leader, _ := c.awaitLeader(left); leader.name != "lb3" {
					t.Errorf("%s leads without the last entry", leader.name)
				}
				register(t, left[0], "w1")
				equalStates(t, left)
			})
		})
	}
}

// newID creates the data directory of a new replica and returns its ID.
func newID(t *testing.T, c *testCluster, name string) raft.ServerID {
	t.Helper()
	h, err := datadir.Open(filepath.Join(c.dir, name), time.Now())
	if err == nil {
		err = h.RecordVersion("1.0.0")
	}
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	return raft.ServerID(h.Identity().ID)
}

// writeLog stores the given entries and sets the current term to 1, for a replica that has never
// run.
func writeLog(t *testing.T, c *testCluster, name string, log []*raft.Log) {
	t.Helper()
	s := openStore(t, filepath.Join(c.dir, name))
	if err := s.SetUint64([]byte("CurrentTerm"), 1); err != nil {
		t.Fatal(err)
	}
	if err := s.StoreLogs(log); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}
