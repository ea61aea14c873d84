package raftnode

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/internal/datadir"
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
		if got := r.hashAt(hashRequest{Index: index}); got.Hash != own.String() {
			t.Errorf("an older binary gets the hash %q, want %s", got.Hash, own)
		}

		if err := r.raft.AddNonvoter("two", "two", 0, time.Second).Error(); err != nil {
			t.Fatal(err)
		}
		r.peers.recordReport(Report{ID: "two", Name: "lb2", Schema: fsm.MinSchema, AppliedIndex: index, StateHash: "00000000000000000000000000000000"}, now, now)
		peer, _ := r.peers.snapshotOf("two")
		(&peerMonitor{r: r.Replica}).compareHash(peer, now)
		if peer, _ = r.peers.snapshotOf("two"); peer.differs.IsZero() {
			t.Error("the different hash of an older binary was not noticed")
		}
	})
}

func TestStoredSchemaIsRaisedOnlyOnRequest(t *testing.T) {
	t.Parallel()
	for _, finalize := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := newTestCluster(t, nil)
			r := c.start("lb1", func(c *Config) { c.BootstrapExpect, c.Join, c.Finalize = 1, nil, finalize })
			c.awaitReady(r)
			if err := r.raft.AddNonvoter("two", "two", 0, time.Second).Error(); err != nil {
				t.Fatal(err)
			}
			upgraded := Report{Schema: fsm.SchemaVersion}
			for name, c := range map[string]struct {
				stored  uint16
				peer    Report
				err     string // of the last exchange
				isReady bool
			}{
				"all are upgraded":     {stored: 9, peer: upgraded, isReady: true},
				"much older data":      {stored: 5, peer: upgraded, isReady: true},
				"the previous release": {stored: 9, peer: Report{Schema: fsm.MinSchema}},
				"a stopping member":    {stored: 9, peer: Report{Schema: fsm.SchemaVersion, Stopping: true}},
				"a silent member":      {stored: 9, peer: upgraded, err: "timeout"},
				"a forgotten flag":     {stored: 10, peer: upgraded},
			} {
				time.Sleep(time.Millisecond) // so that the report replaces the last one
				state := fsm.New().PreviewAll([]fsm.Command{{Op: fsm.OpForm, ClusterID: "c"}, {Op: fsm.OpSchema, Version: c.stored}})
				now := time.Now()
				c.peer.ID, c.peer.Name, c.peer.Clock = "two", "lb2", now.UnixMilli()
				r.peers.recordReport(c.peer, now, now)
				r.peers.update("two", func(p *peerState) { p.lastSuccess, p.err = now.Add(-time.Minute), c.err })
				cmd, isDue := r.schemaRaise(state, now)
				if isDue != (finalize && c.isReady) {
					t.Errorf("%s, Finalize %t: the raise is due: %t", name, finalize, isDue)
				}
				// The flag can remain in a unit file, so a later release must not give it more effect.
				if isDue && cmd.Version != 10 {
					t.Errorf("%s: --finalize raises to version %d; see \"Recording a release\" in CONTRIBUTING.md", name, cmd.Version)
				}
			}
		})
	}
}

func TestOnlyAnExistingClusterMustBeFinalized(t *testing.T) {
	form := fsm.Command{Op: fsm.OpForm, ClusterID: "c"}
	formedAt := func(version uint16) *fsm.State {
		return fsm.New().PreviewAll([]fsm.Command{form, {Op: fsm.OpSchema, Version: version}})
	}
	for name, c := range map[string]struct {
		state                *fsm.State
		formedWith           uint16
		finalize, isReadOnly bool
		want                 string // a part of the error
	}{
		"an empty directory":           {state: fsm.New()},
		"a new cluster":                {state: formedAt(1), formedWith: fsm.SchemaVersion},
		"a new cluster of 0.9.0":       {state: formedAt(1), formedWith: 10},
		"a finalized cluster":          {state: formedAt(10), formedWith: 9},
		"a cluster of 0.1.0":           {state: formedAt(1), want: "serve --finalize"},
		"a cluster of 0.8.0":           {state: formedAt(9), formedWith: 9, want: "upgrade finalize"},
		"formed beside 0.8.0":          {state: formedAt(9), formedWith: 10, want: "log schema 9"},
		"the flag":                     {state: formedAt(9), finalize: true},
		"the flag on a read-only disk": {state: formedAt(9), finalize: true, isReadOnly: true, want: "writable"},
	} {
		r := &Replica{cfg: Config{Finalize: c.finalize}, dataDir: &datadir.Dir{ReadOnly: c.isReadOnly}}
		r.noteFormation(c.formedWith)
		err := r.checkFinalized(c.state)
		if errors.Is(err, ErrNotFinalized) != (c.want != "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}
