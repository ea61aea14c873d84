package rollout

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/errorrate"
)

func TestLossOfSeveralWorkersNamesTheFirstAndIsForgotten(t *testing.T) {
	var log lossLog
	now := time.Unix(1000, 0)
	log.observe([]member{{"b", fsm.NewVersion, working}, {"a", fsm.NewVersion, working}, {"c", fsm.NewVersion, working}}, now)
	log.observe(nil, now)
	if got, want := log.doubt(now), "the new version lost a 0s ago, which may happen again"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	log.observe(nil, now.Add(lossMemory))
	if len(log.losses) > 0 {
		t.Errorf("still remembered: %v", log.losses)
	}
}

func TestRollLosesOnlyAnUpdatedWorkerThatWasInService(t *testing.T) {
	const lost = "the new version lost green 0s ago, which may happen again"
	for name, c := range map[string]struct {
		stage fsm.RollStage
		op    fsm.Op
		want  string
	}{
		"stopped":         {fsm.RollUpdated, fsm.OpStop, lost},
		"disabled":        {fsm.RollUpdated, fsm.OpDisable, ""},
		"not updated yet": {fsm.RollPending, fsm.OpStop, ""},
	} {
		s := newSimulation(t, 1)
		r := &fsm.Roll{Path: "/shop", Workers: []fsm.RollWorker{{Route: "green", Stage: c.stage}}}
		current, o := new(trial), s.Observe()
		current.evaluateRoll(s.state, r, &o, s.now())
		s.apply(fsm.Command{Op: c.op, Route: "green", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}})
		current.evaluateRoll(s.state, r, &o, s.now())
		if got := current.progress.Doubt; got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestRestartedReplicaLearnsEarlierLossesFromAPeer(t *testing.T) {
	s := newSimulation(t, 1)
	s.run(time.Minute)
	crash := func() {
		s.failed = []fsm.JVMRoute{"green"}
		s.run(time.Second)
		s.failed = nil
		s.run(30 * time.Second)
	}
	crash()
	crash()
	peer := s.WithLosses([]errorrate.Step{{Context: "/shop", Rollout: s.rollout().ID}})
	observe := s.Observe
	s.Observe = func() Observation {
		o := observe()
		o.Outcomes["lb2"] = peer
		o.Outcomes["lb3"] = peer
		return o
	}
	s.run(time.Second)
	for _, when := range []string{"before", "after"} {
		if got := s.Progress(s.rollout()).Doubt; !strings.Contains(got, "lost a worker 2 times") {
			t.Fatalf("%s the restart: %q", when, got)
		}
		s.trials = nil
		s.run(5 * time.Second)
	}
	crash()
	if r := s.rollout(); r.State != fsm.RolloutRolledBack || !strings.Contains(r.Reason, "3 times") {
		t.Errorf("%s: %s", r, r.Reason)
	}
}

func TestSoleReplicaRemembersLossesAcrossARestart(t *testing.T) {
	s := newSimulation(t, 1)
	s.DataDir = t.TempDir()
	file := s.loadLosses()
	s.run(time.Minute)
	file.save(s.currentLosses())
	if files, _ := os.ReadDir(s.DataDir); len(files) > 0 {
		t.Errorf("without a loss, the data directory has %v", files)
	}
	for range 3 {
		if r := s.rollout(); r.State != fsm.RolloutRunning {
			t.Fatalf("before the third crash: %s: %s", r, r.Reason)
		}
		s.failed = []fsm.JVMRoute{"green"}
		s.run(time.Second)
		s.failed = nil
		file.save(s.currentLosses())
		s.trials = nil
		file = s.loadLosses()
		s.run(30 * time.Second)
	}
	if r := s.rollout(); r.State != fsm.RolloutRolledBack || !strings.Contains(r.Reason, "3 times") {
		t.Errorf("%s: %s", r, r.Reason)
	}
}

func TestRunKeepsLossesForTheNextRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulation(t, 1)
		s.DataDir = t.TempDir()
		s.Propose = func(_ context.Context, c fsm.Command) error {
			s.apply(c)
			return nil
		}
		runBriefly := func() {
			ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
			defer cancel()
			if err := s.Controller.Run(ctx); err != nil {
				t.Fatal(err)
			}
		}
		runBriefly()
		s.failed = []fsm.JVMRoute{"green"}
		runBriefly()
		s.failed, s.trials = nil, nil
		runBriefly()
		if got := s.currentLosses(); len(got) != 1 || len(got[0].Losses) != 1 || got[0].Losses[0].Worker != "green" {
			t.Errorf("got %+v, want one loss of green", got)
		}
	})
}

func TestDamagedLossFileIsReportedAndReplaced(t *testing.T) {
	var output strings.Builder
	file := &lossFile{path: filepath.Join(t.TempDir(), "losses"), log: slog.New(slog.NewTextHandler(&output, nil))}
	if err := os.WriteFile(file.path, []byte("[{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if losses := file.load(); len(losses) > 0 {
		t.Errorf("got %v", losses)
	}
	file.save(nil)
	file.load()
	if count := strings.Count(output.String(), "cannot read"); count != 1 {
		t.Errorf("got %d warnings, want one: %s", count, &output)
	}
}

func TestStoredLossAndAPeersCopyCountOnce(t *testing.T) {
	at := time.Unix(1000, 0)
	log := lossLog{began: at.Add(2500 * time.Millisecond), losses: []errorrate.Loss{{Worker: "a", At: at}}}
	log.inherit([]errorrate.Loss{{Worker: "a", At: at.Add(-800 * time.Millisecond)}})
	if len(log.losses) != 1 {
		t.Errorf("got %v", log.losses)
	}
}

func TestOnlyLossesBeforeTheFirstObservationAreInherited(t *testing.T) {
	now := time.Unix(1000, 0)
	log := lossLog{began: now}
	log.observe([]member{{"a", fsm.NewVersion, working}}, now)
	log.observe(nil, now.Add(time.Second))
	log.inherit([]errorrate.Loss{{Worker: "a", At: now.Add(-time.Second)}, {Worker: "b", At: now.Add(time.Minute)}})
	if len(log.losses) != 1 {
		t.Errorf("got %v, want only its own loss", log.losses)
	}
}
