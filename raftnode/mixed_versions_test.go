package raftnode

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

// Divergence is also detected during a rolling upgrade from the previous release.
func TestHashesAreComparedWithThePreviousRelease(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		r := c.start("lb1", func(c *Config) { c.BootstrapExpect, c.Join = 1, nil })
		c.awaitReady(r)
		register(t, r, "w1")
		now, index := time.Now(), r.State().Index

		own, _ := r.fsm.HashAt(index)
		if got := r.hashAt(hashRequest{Index: index, Schema: fsm.AutomaticSchema}); got.Hash != own.String() {
			t.Errorf("an older binary gets the hash %q, want %s", got.Hash, own)
		}

		if err := r.raft.AddNonvoter("two", "two", 0, time.Second).Error(); err != nil {
			t.Fatal(err)
		}
		r.peers.recordReport(Report{ID: "two", Name: "lb2", Schema: fsm.AutomaticSchema, AppliedIndex: index, StateHash: "00000000000000000000000000000000"}, now, now)
		peer, _ := r.peers.snapshotOf("two")
		(&peerMonitor{r: r.Replica}).compareHash(peer, now)
		if peer, _ = r.peers.snapshotOf("two"); peer.differs.IsZero() {
			t.Error("the different hash of an older binary was not noticed")
		}
	})
}

func TestStoredSchemaIsRaisedOnceAllMembersSupportIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t, nil)
		r := c.start("lb1", func(c *Config) { c.BootstrapExpect, c.Join = 1, nil })
		c.awaitReady(r)
		if err := r.raft.AddNonvoter("two", "two", 0, time.Second).Error(); err != nil {
			t.Fatal(err)
		}
		const previous = fsm.AutomaticSchema
		for name, c := range map[string]struct {
			stored uint16
			peer   Report
			err    string // of the last exchange
			want   uint16 // 0 for no raise
		}{
			"all are upgraded":     {stored: 5, peer: Report{Schema: fsm.SchemaVersion}, want: previous},
			"the previous release": {stored: previous - 1, peer: Report{Schema: previous}, want: previous},
			"an older release":     {stored: 5, peer: Report{Schema: previous - 1}},
			"a stopping member":    {stored: 5, peer: Report{Schema: fsm.SchemaVersion, Stopping: true}},
			"a silent member":      {stored: 5, peer: Report{Schema: fsm.SchemaVersion}, err: "timeout"},
			"only finalization":    {stored: previous, peer: Report{Schema: fsm.SchemaVersion}},
		} {
			time.Sleep(time.Millisecond) // so that the report replaces the last one
			state := fsm.New().PreviewAll([]fsm.Command{{Op: fsm.OpForm, ClusterID: "c"}, {Op: fsm.OpSchema, Version: c.stored}})
			now := time.Now()
			c.peer.ID, c.peer.Name, c.peer.Clock = "two", "lb2", now.UnixMilli()
			r.peers.recordReport(c.peer, now, now)
			r.peers.update("two", func(p *peerState) { p.lastSuccess, p.err = now.Add(-time.Minute), c.err })
			if cmd, isDue := r.schemaRaise(state, now); cmd.Version != c.want || isDue != (c.want != 0) {
				t.Errorf("%s: got version %d (due: %t), want %d", name, cmd.Version, isDue, c.want)
			}
		}
	})
}
