package server

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/testenv"
)

func TestChangeOfOutdatedSettingsIsRefused(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	s := startBlockingServer(t, "replica.drain_timeout=0s")
	testenv.Eventually(t, "the schema is final", func() bool { return s.replica.State().State.Schema() == fsm.SchemaVersion })
	change := func(base *fsm.State, status int) error {
		settings := *base.Settings()
		settings.NoContextStatus = status
		commands := []fsm.Command{{Op: fsm.OpSettings, Settings: &settings}}
		base.Guard(&commands[0])
		call, err := s.control.Begin(t.Context(), control.Caller{Name: "ops"}, api.ChangeSettings.Describe().Spec)
		must(t, err)
		_, err = call.Commit("", commands...)
		return err
	}
	base := s.replica.State().State
	if err := change(base, 410); err != nil {
		t.Fatal(err)
	}
	// Package control retries after exactly this refusal.
	err := change(base, 421)
	if refusal, ok := errors.AsType[*api.Refused](err); !ok || refusal.Detail != fsm.GuardFailed {
		t.Errorf("the second change of the same settings: %v", err)
	}
	if got := s.replica.State().State.Settings().NoContextStatus; got != 410 {
		t.Errorf("the setting is %d, want 410", got)
	}
}

// The leader does not preview guarded settings that differ from the current ones.
func TestGuardedSettingsGetAnEntryUnlessTheyAreANoOp(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		for name, change := range map[string]func(*fsm.Settings){
			"nothing":  func(*fsm.Settings) {},
			"a copy":   func(s *fsm.Settings) { s.Sites = slices.Clone(s.Sites) },
			"a number": func(s *fsm.Settings) { s.MaxWorkers++ },
			"a site": func(s *fsm.Settings) {
				s.Sites = []fsm.Site{{Hosts: []string{"a.example"}, Path: "/", Balancer: "shop"}}
			},
			"a timeout": func(s *fsm.Settings) { s.Applications = []fsm.Application{{Context: "/shop", SessionTimeout: 60_000}} },
		} {
			for range 2 { // most changes are a no-op the second time
				before := f.replica.State()
				settings := *before.State.Settings()
				change(&settings)
				c := fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings}
				_, isNoOp := fsm.Idle(before.State, c)
				before.State.Guard(&c)
				result, index, err := f.replica.Propose(t.Context(), c)
				must(t, err)
				synctest.Wait()
				wantEqual(t, name+": rejection", result.Mess, "")
				wantEqual(t, name+": has no entry", index == before.Index, isNoOp)
			}
		}
	})
}
