package server

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/statetest"
)

func TestDriftFollowsTheFileWithoutReload(t *testing.T) {
	path := filepath.Join(t.TempDir(), "quorate.yaml")
	loads := 0
	load := func() (*config.Config, error) { loads++; return config.Load(config.Source{File: path}) }
	var s Server
	cluster := fsm.DefaultSettings()
	cluster.NoContextStatus = 410
	state := statetest.MustApply(t, statetest.Newest(t), fsm.Command{Op: fsm.OpSettings, Settings: &cluster})
	driftAfter := func(text string) map[string]string {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		for range 3 {
			s.configFile.refresh(path, load, &cluster, false)
		}
		return s.drift.Keys(s.configFile.current.Load(), state)
	}
	if got := driftAfter("shared: {no_context_status: 404}"); got["shared.no_context_status"] != "404 in its file, 410 in the cluster" {
		t.Errorf("before the edit: %v", got)
	}
	if got := driftAfter("shared: {no_context_status: 410} # edited"); len(got) > 0 {
		t.Errorf("after the edit: %v", got)
	}
	if got := driftAfter("shared: {"); len(got) > 0 || loads != 3 {
		t.Errorf("with an invalid file: %v, after %d loads", got, loads)
	}
	for range 2 {
		s.configFile.refresh(path, load, new(cluster), false)
	}
	if s.configFile.refresh(path, load, &cluster, true); loads != 4 {
		t.Errorf("%d loads, want one more after settings were applied that differ from the file", loads)
	}
}

func TestDriftOfAllReplicasIsCountedAndOwnDriftLogged(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.addPeer(raftnode.Report{Shared: map[string]string{"shared.rules": "differs", "shared.zones": "differs"}})
		wantEqual(t, "differences", f.countDrift(), 3)
		f.wantLogged(`msg="shared keys of the file have no effect" keys=[shared.no_context_status]`, 1)
	}, "shared.no_context_status=410")
}

func TestDriftKeepsTheTimeOfItsFirstReport(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		since := func() time.Time {
			for _, p := range f.currentStatus().Problems {
				if p.Code == problem.ConfigDiffers {
					return p.Since
				}
			}
			t.Fatal("the drift is not reported")
			return time.Time{}
		}
		first := since()
		time.Sleep(2 * time.Second)
		wantEqual(t, "since", since(), first)
	}, "shared.no_context_status=410")
}
