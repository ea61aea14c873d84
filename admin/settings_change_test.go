package admin

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

// settingsAPI is a server that changes the settings. The body of a request is the new value of
// shared.no_context_status.
type settingsAPI struct {
	*testAPI
	attempts     int    // calls of Fixed.Together
	beforeCommit func() // runs between reading the settings and storing the new ones; can be nil
}

func newSettingsAPI(t *testing.T) *settingsAPI {
	a := &settingsAPI{}
	a.testAPI = newTestAPI(t, func(c *Config) {
		c.Operate.Settle = settleStatus
		c.Operate.Fixed.Together = a.commit
		c.Operate.Unmet = func(*fsm.Settings) []string { return []string{"port 8443"} }
		c.Operate.Doubts = func(_, _ *fsm.State, _ []fsm.Command) []string { return []string{"a doubt"} }
		c.Versions.Base = func(string, fsm.Disclosure) (*fsm.State, uint64, error) { return a.cluster.state(), 5, nil }
		c.Versions.Diff = func(before, after *fsm.State, _ fsm.Disclosure) string {
			return fmt.Sprint(before.Settings().NoContextStatus, " -> ", after.Settings().NoContextStatus)
		}
	})
	return a
}

func settleStatus(text []byte, now *fsm.Settings) (*fsm.Settings, []api.SettingChange, error) {
	status, err := strconv.Atoi(string(text))
	if err != nil {
		return nil, nil, api.InvalidRequestError{Field: "shared", Err: err}
	}
	if status == now.NoContextStatus {
		return now, nil, nil
	}
	next := *now
	next.NoContextStatus = status
	return &next, []api.SettingChange{{Key: "shared.no_context_status", To: string(text)}}, nil
}

// commit implements Fixed.Together. Like a leader, it checks the guard of the first command.
func (a *settingsAPI) commit(_ context.Context, commands []fsm.Command, dry bool) (uint64, error) {
	a.attempts++
	if dry {
		return 0, nil
	}
	if a.beforeCommit != nil {
		a.beforeCommit()
	}
	for _, c := range commands {
		if c.IsGuarded() && !a.cluster.state().Satisfies(&c) {
			return 0, &api.Refused{Detail: fsm.GuardFailed}
		}
		c.Unguard()
		a.cluster.mustApply(a.t, c)
	}
	return 7, nil
}

func (a *settingsAPI) storedStatus() int { return a.cluster.state().Settings().NoContextStatus }

func TestSettingsChangeKeepsAConcurrentChange(t *testing.T) {
	a := newSettingsAPI(t)
	a.beforeCommit = func() {
		a.beforeCommit = nil
		a.cluster.editSettings(t, func(s *fsm.Settings) { s.MaxWorkers = 77 })
	}
	a.call("POST /api/v1/settings", "410").wantStatus(200)
	wantEqual(t, "the requested setting", a.storedStatus(), 410)
	wantEqual(t, "the setting that was changed concurrently", a.cluster.state().Settings().MaxWorkers, 77)
	wantEqual(t, "attempts", a.attempts, 2)
}

func TestSettingsChangeGivesUpAfterTenConflicts(t *testing.T) {
	a := newSettingsAPI(t)
	a.beforeCommit = func() {
		if a.attempts > 20 {
			t.Fatal("the change is retried forever")
		}
		a.cluster.editSettings(t, func(s *fsm.Settings) { s.MaxWorkers = 100 + a.attempts })
	}
	wantEqual(t, "the detail", a.call("POST /api/v1/settings", "410").wantError(409, "").Detail, fsm.GuardFailed)
	wantEqual(t, "attempts", a.attempts, 10)
	wantEqual(t, "the setting", a.storedStatus(), 404)
}

func TestSettingsChangeIsNotRetriedAfterOtherErrors(t *testing.T) {
	for status, cause := range map[int]error{409: &api.Refused{Detail: "too large"}, 503: errors.New("no leader")} {
		a := newSettingsAPI(t)
		a.cfg.Operate.Fixed.Together = func(context.Context, []fsm.Command, bool) (uint64, error) {
			a.attempts++
			return 0, cause
		}
		a.call("POST /api/v1/settings", "410").wantRejected(status, "")
		wantEqual(t, "attempts", a.attempts, 1)
	}
}

func TestSettingsThatTheStateRejectsAreNotProposed(t *testing.T) {
	a := newSettingsAPI(t)
	a.call("POST /api/v1/settings", "7").wantRejected(409, "")
	wantEqual(t, "attempts", a.attempts, 0)
}

func TestSettingsResponseDescribesTheChange(t *testing.T) {
	none, doubts := []string{}, []string{"a doubt"}
	changes := []api.SettingChange{{Key: "shared.no_context_status", To: "410"}}
	for _, c := range []struct {
		query, body string
		want        api.Settings
		stored      int
	}{
		{"", "410", api.Settings{Index: 7, Changes: changes, Diff: "404 -> 410", Doubts: doubts, Unconfirmed: unconfirmed}, 410},
		{"?dry_run=true", "410", api.Settings{Changes: changes, Diff: "404 -> 410", Doubts: doubts, Unconfirmed: none}, 404},
		{"", "404", api.Settings{Changes: []api.SettingChange{}, Doubts: none, Unconfirmed: none}, 404},
		{"?dry_run=true", "404", api.Settings{Changes: []api.SettingChange{}, Doubts: doubts, Unconfirmed: none}, 404},
	} {
		a := newSettingsAPI(t)
		c.want.BaseIndex, c.want.Unmet = 5, none
		wantBody(a.call("POST /api/v1/settings"+c.query, c.body), c.want)
		wantEqual(t, "the stored setting", a.storedStatus(), c.stored)
	}
}

func TestChangedRulesReportUnmetRequirements(t *testing.T) {
	a := newSettingsAPI(t)
	a.cfg.Operate.Settle = func(_ []byte, now *fsm.Settings) (*fsm.Settings, []api.SettingChange, error) {
		return now, []api.SettingChange{{Key: "shared.rules[0].port"}}, nil
	}
	wantEqual(t, "unmet", decodeReply[api.Settings](a.call("POST /api/v1/settings", "x"), 200).Unmet, []string{"port 8443"})
}

func TestStaticWorkersChangeTogetherWithTheSettings(t *testing.T) {
	for _, c := range []struct{ query, body, want string }{
		{"?reason=sold", "410", "SETTINGS (sold) DROP (not listed) "},
		{"?reason=sold", "404", "DROP (sold) "},
		{"", "404", "DROP (not listed) "},
	} {
		a := newSettingsAPI(t)
		a.cfg.Operate.Fixed.Arrange = func([]byte, *fsm.State, *fsm.Settings) ([]fsm.Command, []api.SettingChange, error) {
			return []fsm.Command{{Op: fsm.OpDrop, Route: "app-3", Reason: "not listed"}}, []api.SettingChange{{Key: "shared.workers"}}, nil
		}
		r := a.call("POST /api/v1/settings"+c.query, c.body)
		changes := decodeReply[api.Settings](r, 200).Changes
		wantEqual(t, "the last change", changes[len(changes)-1].Key, "shared.workers")
		got := ""
		for _, command := range r.commands {
			got += fmt.Sprintf("%s (%s) ", command.Op, command.Reason)
		}
		wantEqual(t, r.request, got, c.want)
	}
}

func TestInvalidSettingsRequestChangesNothing(t *testing.T) {
	a := newSettingsAPI(t)
	a.call("POST /api/v1/settings?reason=a%0Ab", "410").wantRejected(400, "reason")
	a.call("POST /api/v1/settings?if_index=", "410").wantRejected(400, "if_index")
	a.call("POST /api/v1/settings?revert_to=", "").wantRejected(400, "revert_to")
	a.call("POST /api/v1/settings?revert_to=3", "410").wantRejected(400, "revert_to")
	a.call("POST /api/v1/settings", "gone").wantRejected(400, "shared")
	a.cfg.Operate.Fixed.Arrange = func([]byte, *fsm.State, *fsm.Settings) ([]fsm.Command, []api.SettingChange, error) {
		return nil, nil, api.InvalidField("shared.workers", "too many")
	}
	a.call("POST /api/v1/settings", "410").wantRejected(400, "shared.workers")
}

func TestIfIndexRefusesAChangeOfOutdatedSettings(t *testing.T) {
	a := newSettingsAPI(t)
	a.cfg.Versions.Base = func(ifIndex string, _ fsm.Disclosure) (*fsm.State, uint64, error) {
		if ifIndex != "5" {
			return nil, 0, &api.Refused{Detail: "changed since " + ifIndex}
		}
		return a.cluster.state(), 5, nil
	}
	a.call("POST /api/v1/settings?if_index=4", "410").wantRejected(409, "")
	a.call("POST /api/v1/settings?if_index=5", "410").wantStatus(200)
}

func TestKeepSecretsAppliesTheRestoredBody(t *testing.T) {
	a := newSettingsAPI(t)
	a.cfg.Versions.KeepSecrets = func([]byte, *fsm.State) []byte { return []byte("421") }
	a.call("POST /api/v1/settings?keep_secrets=true", "*").wantRejected(400, "keep_secrets")
	viewer := &call{user: caller{role: api.RoleView}}
	if err := a.restoreSecrets(viewer, &api.SettingsRequest{IfIndex: new("5")}); err == nil {
		t.Error("the view role has restored secrets, which errors can quote")
	}
	a.call("POST /api/v1/settings?keep_secrets=true&if_index=5", "*").wantStatus(200)
	if got := a.cluster.state().Settings().NoContextStatus; got != 421 {
		t.Errorf("the setting is %d, want 421", got)
	}
}

func TestPruneAppliesTheCompletedSettings(t *testing.T) {
	a := newSettingsAPI(t)
	a.cfg.Versions.Complete = func([]byte) ([]byte, error) { return []byte("421"), nil }
	a.cfg.Versions.Check = func(text []byte, prune bool) error {
		if prune && string(text) == "411" {
			return api.InvalidField("shared", "incomplete")
		}
		return nil
	}
	a.call("POST /api/v1/settings?prune=true", "411").wantRejected(400, "shared")
	a.call("POST /api/v1/settings?prune=false", "\ufeff411").wantStatus(200)
	wantEqual(t, "without prune", a.storedStatus(), 411)
	a.call("POST /api/v1/settings?prune=true", "410").wantStatus(200)
	wantEqual(t, "with prune", a.storedStatus(), 421)
}

func TestRevertAppliesEarlierSettingsWithTheirWarnings(t *testing.T) {
	a := newSettingsAPI(t)
	a.cfg.Versions.TextAt = func(moment string) ([]byte, []string, error) {
		if moment != "3" {
			return nil, nil, errors.New("no archive")
		}
		return []byte("410"), []string{"secrets are kept"}, nil
	}
	a.call("POST /api/v1/settings?revert_to=2", "").wantRejected(503, "")
	result := decodeReply[api.Settings](a.call("POST /api/v1/settings?revert_to=3", ""), 200)
	wantEqual(t, "doubts", result.Doubts, []string{"a doubt", "secrets are kept"})
	wantEqual(t, "the setting", a.storedStatus(), 410)
}

func TestSettingsHistoryLimitIsValidated(t *testing.T) {
	a := newSettingsAPI(t)
	a.cfg.Versions.History = func(limit int, withDiff bool, _ fsm.Disclosure) api.SettingsHistory {
		return api.SettingsHistory{Changes: []api.SettingsEntry{{Summary: fmt.Sprint(limit, withDiff)}}}
	}
	for query, want := range map[string]string{"": "20 false", "limit=1&diff=true": "1 true", "limit=1000&diff=false": "1000 false"} {
		wantBody(a.call("GET /api/v1/settings/history?"+query, ""), api.SettingsHistory{Changes: []api.SettingsEntry{{Summary: want}}})
	}
	for _, limit := range []string{"0", "1001", "all"} {
		a.call("GET /api/v1/settings/history?limit="+limit, "").wantError(400, "limit")
	}
}

func TestSettingsChangeIsNotRetriedWithoutAQuorum(t *testing.T) {
	a := newSettingsAPI(t)
	a.beforeCommit = func() {
		a.cluster.editSettings(t, func(s *fsm.Settings) { s.MaxWorkers = 77 })
		a.cfg.Operate.ReadConfirmed = func(context.Context) (*fsm.State, error) { return nil, errors.New("no leader") }
	}
	a.call("POST /api/v1/settings", "410").wantError(503, "")
	wantEqual(t, "attempts", a.attempts, 1)
}

func TestMalformedJSONIsNotCompleted(t *testing.T) {
	a := newSettingsAPI(t)
	a.cfg.Versions.Complete = func([]byte) ([]byte, error) { return []byte("421"), nil }
	a.call("POST /api/v1/settings?prune=true", "{", "Content-Type", "application/json").wantRejected(400, "")
}

// The CLI prints the doubts, and finds the warnings itself, so they must stay apart.
func TestSettingsResponseHasTheWarningsAboutItsBody(t *testing.T) {
	a := newSettingsAPI(t)
	a.cfg.Versions.Warnings = func(text []byte) []string { return []string{"about " + string(text)} }
	a.cfg.Versions.TextAt = func(string) ([]byte, []string, error) { return []byte("404"), nil, nil }
	got := decodeReply[api.Settings](a.call("POST /api/v1/settings", "410"), 200)
	wantEqual(t, "the warnings", got.Warnings, []string{"about 410"})
	wantEqual(t, "the doubts", got.Doubts, []string{"a doubt"})
	got = decodeReply[api.Settings](a.call("POST /api/v1/settings?revert_to=1", ""), 200)
	wantEqual(t, "the warnings of a revert", len(got.Warnings), 0)
}
