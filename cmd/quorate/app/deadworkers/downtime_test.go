package deadworkers

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/restartgate"
	"github.com/quorate/quorate/mcmp"
	"github.com/quorate/quorate/raftnode"
)

// stoppedAgo returns the data directory of a replica that has known the cadence of w1.
func stoppedAgo(t *testing.T, downtime time.Duration, cadence restartgate.Cadence) string {
	dir, r := usedDataDir(t), newReplica(t, 8009)
	r.heard.Cadence = cadence
	r.restoreAndSave(t, dir)
	at := time.Now().Add(-downtime)
	if err := os.Chtimes(filepath.Join(dir, fileName), at, at); err != nil {
		t.Fatal(err)
	}
	return dir
}

// startFrom returns a replica that has received no message yet.
func startFrom(t *testing.T, dir string) (*replica, *File) {
	r := newReplica(t, 8009)
	r.Started = time.Now()
	r.HeardFrom = func(fsm.JVMRoute) (mcmp.Heard, bool) { return mcmp.Heard{}, false }
	return r, r.Restore(dir, slog.New(slog.DiscardHandler))
}

func (f *File) mustSave(t *testing.T) {
	t.Helper()
	if err := f.save(); err != nil {
		t.Fatal(err)
	}
}

func TestOnlyALongDowntimeMakesARegularWorkerWait(t *testing.T) {
	for name, c := range map[string]struct {
		downtime time.Duration
		cadence  restartgate.Cadence
		waits    bool
	}{
		"brief":           {0, restartgate.Periodic, false},
		"long":            {time.Minute, restartgate.Periodic, true},
		"clock was reset": {-time.Hour, restartgate.Periodic, true},
		"script":          {time.Minute, restartgate.Once, false},
		"unknown cadence": {time.Minute, restartgate.Unknown, false},
	} {
		r, _ := startFrom(t, stoppedAgo(t, c.downtime, c.cadence))
		r.Update()
		r.wantWait(t, name, c.waits)
		if len(r.Proxy.Unreachable()) > 0 || len(Deaths(r.Proxy)) > 0 || r.IsAwaited(r.Proxy.Table().Node("w1")) {
			t.Errorf("%s: the replica reports a failure", name)
		}
	}
}

func TestPeerEndsTheWaitAfterADowntimeUnlessItHasSeenADeath(t *testing.T) {
	for name, c := range map[string]struct {
		died    time.Duration // ago; the last STATUS is 30 s old
		returns bool
	}{"no death": {0, true}, "death": {20 * time.Second, false}} {
		r, f := startFrom(t, stoppedAgo(t, time.Minute, restartgate.Periodic))
		n := r.Proxy.Table().Node("w1")
		r.peer.Heard = []raftnode.Heard{{Route: "w1", Age: 30_000, Cadence: restartgate.Periodic}}
		if c.died > 0 {
			r.peer.Clock = c.died.Milliseconds()
			r.peer.Deaths = []restartgate.Death{{Registration: registrationOf(n)}}
		}
		f.mustSave(t)
		r.wantWait(t, name+", before the update", true)
		r.Update()
		if n.Suspect() == c.returns {
			t.Errorf("%s: the worker is in service: %t", name, !c.returns)
		}
	}
}

func TestWaitAfterADowntimeOutlastsABriefRestart(t *testing.T) {
	dir := stoppedAgo(t, time.Minute, restartgate.Periodic)
	_, f := startFrom(t, dir)
	f.mustSave(t)
	r, f := startFrom(t, dir)
	r.wantWait(t, "without proof", true)
	r.peer.Heard = []raftnode.Heard{{Route: "w1", Cadence: restartgate.Periodic}}
	r.Update()
	f.mustSave(t)
	r, _ = startFrom(t, dir)
	r.wantWait(t, "after proof", false)
}

func TestRunningReplicaKeepsAnUnchangedFileFresh(t *testing.T) {
	_, f := startFrom(t, stoppedAgo(t, time.Minute, restartgate.Once))
	if f.mustSave(t); f.isStale() {
		t.Error("the file is stale")
	}
}
