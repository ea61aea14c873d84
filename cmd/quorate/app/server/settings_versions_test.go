package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/fsm"
)

func TestSettingsBaseDetectsChangesSinceTheDryRun(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		since := func(index uint64) error {
			_, _, err := f.queries.SettingsBase(fmt.Sprint(index), fsm.OrdinaryValues)
			return err
		}
		setSecret := func(secret string) uint64 {
			text := "shared: {rules: [{request_headers: {set: {Authorization: " + secret + "}}}]}"
			next, _, err := new(sharedsettings.Bodies).Merge([]byte(text), f.state().Settings(), false)
			must(t, err)
			return f.changeSettings(func(s *fsm.Settings) { *s = *next })
		}
		initial := f.replica.State().Index
		first, second, third := setSecret("one"), setSecret("two"), setSecret("one")
		f.addWorker("w1")
		wantError(t, since(0), "must be the index from a dry run")
		wantError(t, since(initial), "Authorization")
		wantError(t, since(second), "Only secrets can differ.")
		must(t, since(first))

		// After a restart, only the history is left, which has no secrets.
		f.recentSettings.Note(f.replica.State(), true)
		wantError(t, since(first), "Only secrets can differ.")
		must(t, since(third))

		f.changeSettings(func(s *fsm.Settings) { s.Rules = nil })
		must(t, since(initial))
	})
}

func TestEarlierSettingsCanBeListedComparedAndRestored(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		first := fmt.Sprint(f.changeSettings(func(s *fsm.Settings) { s.NoContextStatus = 410 }))
		second := fmt.Sprint(f.changeSettings(func(s *fsm.Settings) { s.NoContextStatus, s.Voters = 421, 3 }))
		changes, err := f.queries.Changes(first, second, false, fsm.OrdinaryValues)
		if err != nil || !strings.Contains(changes.SettingsDiff, "no_context_status: 421") {
			t.Errorf("the changes are %+v, %v", changes, err)
		}
		if all := f.queries.SettingsHistory(10, true, fsm.OrdinaryValues); !all.Complete || len(all.Changes) != 3 || all.Changes[0].Diff != changes.SettingsDiff || all.Changes[2].Diff != "" {
			t.Errorf("the history is %+v", all)
		}
		if latest := f.queries.SettingsHistory(1, false, fsm.OrdinaryValues); latest.Complete || len(latest.Changes) != 1 || latest.Changes[0].Diff != "" {
			t.Errorf("the latest change is %+v", latest)
		}
		wantEqual(t, "the recent history", f.queries.RecentSettingsHistory(10, true, fsm.OrdinaryValues), f.queries.SettingsHistory(10, true, fsm.OrdinaryValues))
		for moment, want := range map[string]string{first: "a revert does not change shared.voters, which was 1 and stays 3", second: ""} {
			_, warnings, err := f.queries.SettingsTextAt(moment)
			must(t, err)
			wantEqual(t, "warnings", strings.Join(warnings, "\n"), want)
		}

		workers, err := f.queries.WorkersAt(first)
		must(t, err)
		wantEqual(t, "notes on earlier workers", len(workers.Notes), 1)
		_, err = f.queries.StatusAt("never")
		wantError(t, err, "never")
	})
}
