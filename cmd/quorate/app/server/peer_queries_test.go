package server

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/testenv"
)

func TestPeerThatFailsQueriesIsNotIgnored(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.addWorker("w1", "a")
		peer := f.addPeer(raftnode.Report{})
		time.Sleep(5 * time.Second)
		if idle := f.workerIdle(t.Context(), "w1"); idle > 2*time.Second {
			t.Errorf("idle for %v, although lb2 may have sent a request since", idle)
		}
		missing, err := f.fetchObservations(t.Context(), true)
		must(t, err)
		wantEqual(t, "missing observations", missing, []requestlog.Missing{{Replica: "lb2", Error: "busy"}})

		o := f.operator()
		o.read = func(context.Context) (*fsm.State, time.Duration, error) {
			return stateWithSchema(fsm.MinSchema), 0, nil
		}
		peer.stop()
		testenv.Eventually(t, "lb2 is unreachable", func() bool { return !f.replica.Peers()[0].Reachable })
		_, err = o.finalizeUpgrade(t.Context(), "ops", "cli:ops", api.FinalizeRequest{DryRun: true})
		wantError(t, err, "lb2 is not running or not reachable")
	})
}

func TestFetchOfObservationsEndsOnAnErrorOrCancellation(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.addPeer(raftnode.Report{})
		f.observations.store = observation.NewStore(filepath.Join(t.TempDir(), "missing"), "lb1", observation.Retention{}, f.log)
		_, err := f.fetchObservations(t.Context(), false)
		wantError(t, err, "missing")

		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		missing, err := f.fetchObservations(ctx, false)
		must(t, err)
		wantEqual(t, "missing after the cancellation", missing, nil)
	})
}
