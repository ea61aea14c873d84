package server

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

func stateWithSchema(version uint16) *fsm.State {
	return fsm.New().PreviewAll([]fsm.Command{{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: version}})
}

// A new cluster starts with the newest schema, so the test supplies the state of an older one.
func TestFinalizationProposesTheNewestSchema(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	s := startBlockingServer(t, "replica.drain_timeout=0s")
	finalize := func(state *fsm.State, readErr error, dry bool) (api.Finalized, error) {
		read := func(context.Context) (*fsm.State, time.Duration, error) { return state, 0, readErr }
		return operator{replica: s.replica, name: "lb1", read: read}.finalizeUpgrade(t.Context(), "ops", "cli:ops", api.FinalizeRequest{DryRun: dry})
	}
	for _, c := range []struct {
		from          uint16
		dry, proposes bool
	}{
		{fsm.MinSchema, true, false},
		{fsm.MinSchema, false, true},
		{fsm.SchemaVersion, false, false},
	} {
		got, err := finalize(stateWithSchema(c.from), nil, c.dry)
		if err != nil || got.From != c.from || got.To != fsm.SchemaVersion || (got.Index > 0) != c.proposes {
			t.Errorf("%+v: %+v, %v", c, got, err)
		}
	}
	settings := fsm.DefaultSettings()
	settings.Sites = []fsm.Site{{Hosts: []string{"shop.example"}, Path: "/", Balancer: "shop"}}
	withSite := stateWithSchema(fsm.MinSchema).PreviewAll([]fsm.Command{{Op: fsm.OpSettings, Settings: &settings}})
	withStockWorker := withSite.PreviewAll([]fsm.Command{{Op: fsm.OpConfig, Route: "w1", Config: &fsm.NodeConfig{Type: "http", Host: "10.0.0.1", Port: 80}}})
	for state, want := range map[*fsm.State]bool{withSite: false, withStockWorker: true} {
		if got, err := finalize(state, nil, true); err != nil || got.ServeWithoutSite != want {
			t.Errorf("with %d workers: %+v, %v", len(state.Nodes()), got, err)
		}
	}
	unreadable := errors.New("no state")
	if _, err := finalize(nil, unreadable, false); err != unreadable {
		t.Errorf("without a state: %v", err)
	}
}

// A new cluster moves from the first schema straight to the newest.
func TestWaitForTheRaiseEndsAtALaterSchema(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	s := startBlockingServer(t, "replica.drain_timeout=0s")
	testenv.Eventually(t, "the newest schema", func() bool { return s.replica.State().State.Schema() == fsm.SchemaVersion })
	state, err := operator{replica: s.replica}.awaitRaise(t.Context())
	if err != nil || state.Schema() != fsm.SchemaVersion {
		t.Errorf("got the error %v, want the state with schema %d", err, fsm.SchemaVersion)
	}
}
