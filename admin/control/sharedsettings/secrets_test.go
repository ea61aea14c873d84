package sharedsettings

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/raftnode/archive"
)

const releasedSecrets = "testdata/secrets-0.4.0"

// lastVerifiedState verifies an archive, and returns its last state and index.
func lastVerifiedState(t *testing.T, dir string) (*fsm.State, uint64) {
	t.Helper()
	r, err := archive.OpenReader(dir)
	if err != nil {
		t.Fatal(err)
	}
	verdicts, err := r.Verify()
	if err != nil || len(verdicts[0].Findings)+len(verdicts[0].Unproved) > 0 {
		t.Fatalf("%+v, %v", verdicts, err)
	}
	state, last, err := r.StateAt(verdicts[0].Last)
	if err != nil {
		t.Fatal(err)
	}
	return state, last.Index
}

// withReleasedSecrets returns the state that the replica had when it archived the given one.
func withReleasedSecrets(t *testing.T, archived *fsm.State) *fsm.State {
	t.Helper()
	text, err := os.ReadFile(releasedSecrets + "/shared.yaml")
	if err != nil {
		t.Fatal(err)
	}
	settings, _, err := new(Bodies).Merge(text, archived.Settings(), true)
	if err != nil {
		t.Fatal(err)
	}
	return archived.PreviewAll([]fsm.Command{{Op: fsm.OpSettings, Settings: settings}})
}

func settingsText(s *fsm.State) string { return string(ToConfigWithWorkers(s.Settings(), s).Text()) }

func TestReleasedArchiveContinuesAcrossFinalization(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(releasedSecrets)); err != nil {
		t.Fatal(err)
	}
	old, index := lastVerifiedState(t, dir)
	if !strings.Contains(settingsText(old), "hush") {
		t.Fatal("the released archive has no secrets")
	}
	if shown := fmt.Sprint(Describe(old, fsm.OrdinaryValues), Diff(fsm.New(), old, fsm.OrdinaryValues)); strings.Contains(shown, "hush") {
		t.Errorf("an archived secret is shown: %s", shown)
	}
	live, archived := withReleasedSecrets(t, old), old
	stopped, stop := context.WithCancel(t.Context())
	stop()
	for _, c := range []fsm.Command{{Op: fsm.OpTick}, {Op: fsm.OpSettings, Settings: live.Settings()}, {Op: fsm.OpSchema, Version: 6}, {Op: fsm.OpTick}} {
		e := fsm.Entry{Schema: live.Schema(), Time: live.Time(), Commands: []fsm.Command{c}}
		next, results, err := fsm.Apply(live, e)
		if err != nil {
			t.Fatal(err)
		}
		w := archive.New(archive.Config{Dir: dir, Replica: "lb1"})
		w.Append(archive.Record{Index: index + 1, Previous: index, Entry: e, Results: results}, live, next)
		if err := w.Run(stopped); err != nil {
			t.Fatal(err)
		}
		live = next
		archived, index = lastVerifiedState(t, dir)
		if live.Schema() == 5 && archived.Hash() != old.Hash() {
			t.Errorf("after %v, the archive differs from that of release 0.4.0", c.Op)
		}
		if diff := diffAlike(old, live) + diffAlike(old, archived); diff != "" {
			t.Errorf("after %v, masks appear as changes:\n%s", c.Op, diff)
		}
		for _, from := range []*fsm.State{old, archived} {
			var recent Recent
			recent.Note(raftnode.Applied{Index: 2, State: live}, true)
			text := revertText(t, &recent, from, 1, unchangedIf(true))
			reverted, _, err := new(Bodies).Merge(text, live.Settings(), false)
			if err != nil || len(reverted.ChangedKeys(live.Settings())) > 0 {
				t.Errorf("after %v, a revert to schema version %d loses secrets", c.Op, from.Schema())
			}
		}
	}
	if text := settingsText(archived); strings.Contains(text, "hush") || !strings.Contains(text, "NEW=$1") {
		t.Errorf("archived after finalization: %s", text)
	}
}

// Applying a printed mask would replace the secret, so every value that has one must be refused.
func TestExactlyTheMaskedValuesAreRefused(t *testing.T) {
	old, _ := lastVerifiedState(t, releasedSecrets)
	_, err := config.LoadSent("body", []byte(settingsText(withReleasedSecrets(t, old).Redacted())))
	all, _ := errors.AsType[config.Errors](err)
	want := []string{
		"rules[0].to", "rules[1].when[0].equals", "rules[2].when[0].regex", "rules[3].auth.url", "rules[3].auth.sign_in_url",
		"rules[4].rewrite_query", "rules[4].when[0].equals", "rules[5].ajp_attributes.app.token",
		"rules[5].request_headers.set.Authorization", "applications[0].health_check.path", "applications[0].health_check.headers.X-Key",
	}
	for _, key := range want {
		if len(all.List) != len(want) || !strings.Contains(all.Error(), key+": ") {
			t.Fatalf("want %d errors, including one for %s, got: %v", len(want), key, err)
		}
	}
}

// archivedRedirect returns a state with one redirect, as the archives of schema version 7 store it.
func archivedRedirect(t *testing.T, to string) *fsm.State {
	t.Helper()
	s, _ := lastVerifiedState(t, releasedSecrets)
	settings := *s.Settings()
	settings.Applications = nil
	settings.Rules = []fsm.Rule{{Action: "redirect", Status: 302, PathPrefix: "/old", To: to}}
	return new(fsm.ArchiveRedactor).Redact(s.PreviewAll([]fsm.Command{{Op: fsm.OpSettings, Settings: &settings}}), 7)
}

func TestSecretsThatArchivesStoreAreRevertedButNotShown(t *testing.T) {
	for _, to := range []string{"/?sig=hush", "/?a=1;pwd=hush", "/?t%6Fken=hush", "/a;pw=hush/b"} {
		s := archivedRedirect(t, to)
		if shown := fmt.Sprint(Describe(s, fsm.OrdinaryValues), Diff(fsm.New(), s, fsm.OrdinaryValues)); strings.Contains(shown, "hush") {
			t.Errorf("%s is shown", to)
		}
		if _, _, err := new(Bodies).Merge([]byte(settingsText(s.Redacted())), s.Settings(), false); !strings.Contains(fmt.Sprint(err), "is the mask") {
			t.Errorf("applying the mask of %s: %v", to, err)
		}
		reverted, err := loadBody(revertText(t, new(Recent), s, 1, nil))
		if err != nil || reverted.Shared.Rules[0].To != to {
			t.Errorf("a revert loses %s: %v", to, err)
		}
	}
}

func TestPrintedSettingsWithoutSecretsCanBeApplied(t *testing.T) {
	const to = "/keys;v=*?design=flat;signal=*"
	applied, err := loadBody([]byte(settingsText(archivedRedirect(t, to).Redacted())))
	if err != nil || applied.Shared.Rules[0].To != to {
		t.Errorf("the value has changed: %v", err)
	}
}

func TestRefusedRevertQuotesNoSecret(t *testing.T) {
	then := archivedRedirect(t, "/?token=t&sig=hush")
	_, err := new(Recent).RevertText(then, then.Settings(), 1, nil)
	if err == nil || strings.Contains(err.Error(), "hush") {
		t.Errorf("got %v", err)
	}
}

func diffAlike(a, b *fsm.State) string {
	a, b = history.RedactAlike(a, b)
	return Diff(a, b, fsm.OrdinaryValues)
}
