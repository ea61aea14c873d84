package mcmp

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/resyncfile"
)

// restart replaces the server as after a crash: the overrides are lost, and nothing more is saved.
func (m *minority) restart() {
	synctest.Wait()
	cfg := m.cfg
	cfg.DataDir = m.t.TempDir()
	if err := os.CopyFS(cfg.DataDir, os.DirFS(m.cfg.DataDir)); err != nil {
		m.t.Fatal(err)
	}
	cfg.Agreed("w1")
	m.conn = nil
	var err error
	if m.Server, err = New(cfg); err != nil {
		m.t.Fatal(err)
	}
	m.start()
}

func TestChangeWithoutQuorumIsRequestedAgainAfterRestart(t *testing.T) {
	for _, alone := range []bool{true, false} {
		runMinority(t, func(m *minority) {
			m.reset("/blog")
			if !m.reset("/blog") {
				m.t.Fatal("the worker got an error although INFO showed its change")
			}
			m.restart()
			m.restart() // the second start must not lose the list either
			m.setAlone(alone)
			if m.status() {
				m.t.Errorf("without quorum=%t: the worker was not asked for its contexts", alone)
			}
			m.reset("/blog")
			if !m.reset("/blog") {
				m.t.Errorf("without quorum=%t: the worker still gets errors", alone)
			}
			m.wantServed("/blog")
		})
	}
}

// The worker may not have received the error.
func TestRequestForContextsSurvivesRestart(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.reset("/blog")
		m.reset("/blog")
		m.setAlone(false)
		m.status()
		time.Sleep(2 * time.Second)
		m.restart()
		if m.status() {
			m.t.Error("the worker was not asked for its contexts again")
		}
	})
}

func TestRestartDoesNotDisturbConfirmedWorker(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.reset("/blog", "/shop")
		m.setAlone(false)
		m.status()
		time.Sleep(2 * time.Second)
		m.restart()
		if !m.status() {
			m.t.Error("the worker was asked for contexts that a quorum had confirmed")
		}
	})
}

func TestUnreadableResyncFileMeansAllWorkers(t *testing.T) {
	runMinority(t, func(m *minority) {
		if err := os.WriteFile(filepath.Join(m.cfg.DataDir, resyncfile.Name), []byte("{"), 0o600); err != nil {
			m.t.Fatal(err)
		}
		m.restart()
		if m.status() {
			m.t.Error("the worker was not asked for its contexts")
		}
	})
}

func TestShutdownSavesTheWorkersToResynchronize(t *testing.T) {
	runMinority(t, func(m *minority) {
		cfg := m.cfg
		cfg.DataDir = m.t.TempDir()
		s, err := New(cfg)
		if err != nil {
			m.t.Fatal(err)
		}
		ctx, shutDown := context.WithCancel(m.t.Context())
		go s.Run(ctx)
		synctest.Wait()
		s.registrations.setRequested("w1", true)
		shutDown() // before the next periodic save
		synctest.Wait()
		if saved, err := resyncfile.Read(cfg.DataDir); len(saved.Workers) != 1 || saved.Workers[0] != "w1" {
			m.t.Errorf("saved %v, %v; want w1", saved, err)
		}
	})
}

func TestFailedSaveIsLoggedOnceAndRepeated(t *testing.T) {
	r, logged, dir := newStubReplica(t), new(logs), t.TempDir()
	r.log, r.cfg.DataDir = slog.New(slog.NewTextHandler(logged, nil)), filepath.Join(dir, "missing")
	r.registrations.setRequested("w1", true)
	r.saveResyncs()
	r.saveResyncs()
	if got := logged.count("cannot save the workers to resynchronize"); got != 1 {
		t.Errorf("%d warnings, want 1", got)
	}
	r.cfg.DataDir = dir
	r.saveResyncs()
	if saved, err := resyncfile.Read(dir); len(saved.Workers) != 1 || saved.Workers[0] != "w1" {
		t.Errorf("saved %v, %v; want w1", saved, err)
	}
}

func TestRestartedReplicaLacksRegistrationsUntilTheirWorkerIsBack(t *testing.T) {
	runMinority(t, func(m *minority) {
		want := func(when string, lacks bool) {
			if got := m.LacksRegistrations(); got != lacks {
				m.t.Errorf("%s: %t", when, got)
			}
		}
		m.restart()
		want("after a restart that has lost nothing", false)
		m.registerProvisionally()
		want("with a provisional worker", false)
		m.restart()
		want("after the restart", true)
		m.registrations.prune(func(fsm.JVMRoute) *fsm.Node { return nil }, 0)
		want("after the unknown worker's request was pruned", true)
		m.send("INFO", "/", "")
		m.send("CONFIG", "/", "&Host=127.0.0.1&Port=8080&Type=http")
		want("before its contexts", true)
		m.reset("/blog", "/shop")
		want("after its registration", false)
		m.restart()
		time.Sleep(time.Minute - time.Second)
		want("while it may still return", true)
		time.Sleep(time.Second)
		want("after it has stayed away", false)
	})
}

func TestRestartedReplicaLacksWhatAStoredWorkerHasDeployedWithoutQuorum(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.reset("/blog")
		m.restart()
		if !m.LacksRegistrations() {
			m.t.Error("nothing is missing after the restart")
		}
		m.reset("/blog")
		if m.LacksRegistrations() {
			m.t.Error("something is missing after the registration")
		}
	})
}

func TestRestartedReplicaKnowsThePathsThatItHasForgotten(t *testing.T) {
	runMinority(t, func(m *minority) {
		want := func(when string, paths ...fsm.Path) {
			if got := m.ForgottenPaths(); !slices.Equal(got, paths) {
				m.t.Errorf("%s: got %q, want %q", when, got, paths)
			}
		}
		m.reset("/blog", "/shop")
		m.send("ENABLE-APP", "/", "&Alias=localhost&Context=/news")
		want("before the restart")
		m.restart()
		want("after the restart", "/news")
		m.restart()
		want("after a second restart", "/news")
		m.reset("/blog", "/shop")
		want("after the registration")
	})
}
