package server

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/raftnode"
)

func TestPeerThatFailsQueriesIsNotIgnored(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.addWorker("w1", "a")
		f.addPeer(raftnode.Report{})
		time.Sleep(5 * time.Second)
		if idle := f.workerIdle(t.Context(), "w1"); idle > 2*time.Second {
			t.Errorf("idle for %v, although lb2 may have sent a request since", idle)
		}
		missing, err := f.fetchObservations(t.Context(), true)
		must(t, err)
		wantEqual(t, "missing observations", missing, []requestlog.Missing{{Replica: "lb2", Error: "busy"}})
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
