package sharedsettings

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/raftnode"
)

func revertText(t *testing.T, r *Recent, then *fsm.State, index uint64, settingsAfter SettingsAfter) []byte {
	t.Helper()
	text, err := r.RevertText(then, then.Settings(), index, settingsAfter)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// unchangedIf returns a history without changes, or one with a gap.
func unchangedIf(isWhole bool) SettingsAfter {
	return func(*fsm.State, uint64, uint64) ([]*fsm.Settings, bool) { return nil, isWhole }
}

// The history has masks instead of secrets. A revert must never apply a mask, or any other secret
// than the one that the version had.
func TestRevertIsExactOrRefused(t *testing.T) {
	rule := func(host, secret string) string {
		return fmt.Sprintf(`{hosts: [%s], request_headers: {set: {Authorization: %s}}}`, host, secret)
	}
	settings := func(rules ...string) *fsm.State {
		return replaceSettings(t, emptyNewestState(), "shared: {rules: ["+strings.Join(rules, ", ")+"]}")
	}
	const index = 10
	old := settings(rule("a.example", "old"))
	for _, c := range []struct {
		name      string
		started   *fsm.State // the state when the replica started
		startedAt uint64
		unchanged bool // the archive has no change between index and startedAt
		exact     bool
	}{
		{"remembered", old, index, false, true},
		{"unchanged until the start", old, index + 5, true, true},
		{"rotated before the start", settings(rule("a.example", "rotated")), index + 5, false, false},
		{"a rule that looks equal", settings(rule("a.example", "added"), rule("a.example", "old")), index + 5, false, false},
		{"another rule", settings(rule("b.example", "other")), index + 5, false, false},
	} {
		now := settings(rule("a.example", "typo"))
		var recent Recent
		recent.Note(raftnode.Applied{Index: c.startedAt, State: c.started}, true)
		recent.Note(raftnode.Applied{Index: 20, State: now}, false)
		text, err := recent.RevertText(old.Redacted(), now.Settings(), index, func(_ *fsm.State, after, to uint64) ([]*fsm.Settings, bool) {
			return nil, c.unchanged && after == index && to == c.startedAt
		})
		var reverted *fsm.Settings
		if err == nil {
			reverted, _, err = new(Bodies).Merge(text, now.Settings(), false)
		}
		if (c.exact && (err != nil || len(reverted.Differences(old.Settings())) > 0)) || (!c.exact && endpoint.CodeOf(err) != endpoint.MaskedSecret) {
			t.Errorf("%s: %v for\n%s", c.name, err, text)
		}
	}
}

func TestRevertKeepsTheVoters(t *testing.T) {
	withVoters := func(voters, status int) *fsm.State {
		state := emptyNewestState()
		settings, _, err := new(Bodies).Merge(fmt.Appendf(nil, "shared: {voters: %d, no_context_status: %d}", voters, status), state.Settings(), false)
		if err != nil {
			t.Fatal(err)
		}
		return state.PreviewAll([]fsm.Command{{Op: fsm.OpSettings, Settings: settings}})
	}
	old, now := withVoters(1, 410), withVoters(5, 500)
	text := revertText(t, new(Recent), old, 1, nil)
	reverted, changes, err := new(Bodies).Merge(text, now.Settings(), false)
	if err != nil || reverted.Voters != 5 || len(changes) != 1 {
		t.Errorf("changes %v, error %v", changes, err)
	}
}

// A state is published before it is noted, and can have other settings than the last noted one.
func TestRecentDoesNotKnowLaterIndexes(t *testing.T) {
	var recent Recent
	recent.Note(raftnode.Applied{Index: 5, State: fsm.New()}, true)
	if recent.At(5) == nil || recent.At(6) != nil {
		t.Error("only index 5 must be known")
	}
}

func TestRevertTakesNoSecretFromAnEarlierVersion(t *testing.T) {
	state := replaceSettings(t, emptyNewestState(), "shared: {rules: [{request_headers: {set: {Authorization: hunter2}}}]}")
	var recent Recent
	recent.Note(raftnode.Applied{Index: 5, State: state}, true)
	text, err := recent.RevertText(state.Redacted(), state.Settings(), 6, unchangedIf(true))
	if endpoint.CodeOf(err) != endpoint.MaskedSecret {
		t.Errorf("got %v for\n%s", err, text)
	}
}

func TestRevertToBeforeTheFinalizationKeepsItsSetting(t *testing.T) {
	unfinalized := fsm.New().PreviewAll([]fsm.Command{{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: 10}})
	now := fsm.DefaultSettings()
	now.ServeWithoutSite = true
	for then, want := range map[*fsm.State]bool{unfinalized: true, emptyNewestState(): false} {
		text, err := new(Recent).RevertText(then, &now, 1, nil)
		if err != nil {
			t.Fatal(err)
		}
		if reverted, _, err := new(Bodies).Merge(text, &now, false); err != nil || reverted.ServeWithoutSite != want {
			t.Errorf("schema %d: error %v, or the setting is not %t", then.Schema(), err, want)
		}
	}
}

// The replica has started after the last of the versions, and reverts to the first.
func TestRevertAfterARestartKeepsOnlyUnchangedSecrets(t *testing.T) {
	const (
		one   = "{hosts: [a.example], request_headers: {set: {Authorization: one}}}"
		two   = "{hosts: [a.example], request_headers: {set: {Authorization: two}}}"
		other = "{hosts: [b.example], request_headers: {set: {Authorization: other}}}"
		plain = "{path_prefix: /a, action: reject}"
		check = "applications: [{context: /a, health_check: {path: /, headers: {Authorization: one}}}]"
	)
	rules := func(list ...string) string { return "rules: [" + strings.Join(list, ", ") + "]" }
	for name, c := range map[string]struct {
		versions []string
		isExact  bool
	}{
		"another setting":           {[]string{rules(one) + ", " + check, rules(one) + ", " + check + ", no_context_status: 410"}, true},
		"a rule in between":         {[]string{rules(one, other), rules(one, plain, other)}, true},
		"several changes":           {[]string{rules(plain, one), rules(one), rules(one, other), rules(plain, one, other)}, true},
		"removed and added again":   {[]string{rules(one), rules(), rules(two)}, false},
		"between two changed rules": {[]string{rules(plain, one, plain), rules(other, two, other)}, false},
	} {
		var states []*fsm.State
		var masked []*fsm.Settings
		for _, text := range c.versions {
			s := replaceSettings(t, emptyNewestState(), "shared: {"+text+"}")
			states = append(states, s)
			masked = append(masked, s.Settings().Redacted())
		}
		now := states[len(states)-1]
		var recent Recent
		recent.Note(raftnode.Applied{Index: 20, State: now}, true)
		text, err := recent.RevertText(states[0].Redacted(), now.Settings(), 10, func(*fsm.State, uint64, uint64) ([]*fsm.Settings, bool) { return masked[1:], true })
		if !c.isExact {
			if endpoint.CodeOf(err) != endpoint.MaskedSecret || !strings.Contains(err.Error(), "enter the secret") {
				t.Errorf("%s: got %v for\n%s", name, err, text)
			}
			continue
		}
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if reverted, _, err := new(Bodies).Merge(text, now.Settings(), false); err != nil || len(reverted.Differences(states[0].Settings())) > 0 {
			t.Errorf("%s: got %v for\n%s", name, err, text)
		}
	}
}

func TestRecentKnowsSinceWhenASettingIsUnchanged(t *testing.T) {
	state := func(index uint64, secret string, status int) raftnode.Applied {
		text := fmt.Sprintf("shared: {no_context_status: %d, rules: [{request_headers: {set: {Authorization: %s}}}]}", status, secret)
		return raftnode.Applied{Index: index, State: replaceSettings(t, emptyNewestState(), text)}
	}
	var recent Recent
	check := func(now raftnode.Applied, want uint64) {
		t.Helper()
		if got := recent.UnchangedSince("shared.rules", now); got != want {
			t.Errorf("at index %d: got %d, want %d", now.Index, got, want)
		}
	}
	recent.Note(state(5, "one", 404), true)
	recent.Note(state(6, "one", 410), false)
	check(state(7, "one", 410), 5)
	rotated := state(8, "two", 410)
	check(rotated, 8) // a state is published before it is noted
	recent.Note(rotated, false)
	check(state(9, "two", 421), 8)
	recent.Note(state(12, "two", 421), true)
	check(state(13, "two", 421), 12)
}
