package sharedsettings

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/raftnode"
)

func revertText(t *testing.T, r *Recent, then *fsm.State, index uint64, keepsSettings func(after, to uint64) bool) []byte {
	t.Helper()
	text, err := r.RevertText(then, then.Settings(), index, keepsSettings)
	if err != nil {
		t.Fatal(err)
	}
	return text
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
		text := revertText(t, &recent, old.Redacted(), index, func(after, to uint64) bool { return c.unchanged && after == index && to == c.startedAt })
		reverted, _, err := new(Bodies).Merge(text, now.Settings(), false)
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
	text := revertText(t, &recent, state.Redacted(), 6, func(uint64, uint64) bool { return true })
	if err := new(Bodies).Check(text, true); endpoint.CodeOf(err) != endpoint.MaskedSecret {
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
