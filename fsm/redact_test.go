package fsm

import (
	"regexp"
	"slices"
	"testing"
)

func TestOnlyLiteralHeaderValuesAreSecrets(t *testing.T) {
	for h, secret := range map[Header]bool{
		{"X-Forwarded-Authority", "$host"}:   false,
		{"X-Auth-Origin", "$scheme://$host"}: false,
		{"X-Cache-Bypass", "1"}:              false,
		{"Authorization", "Bearer ${token}"}: false,
		{"Cookie", "$1; SID=$2"}:             false,
		{"X-Cache-Bypass", "hush"}:           true,
		{"Authorization", "$$host"}:          true,
		{"Authorization", "$host:hush"}:      true,
		{"Authorization", "$1hush"}:          true,
		{"Authorization", "aHVzaA=$1"}:       true,
		{"Cookie", "$1; SID=hush"}:           true,
		{"Cookie", "SID=aHVzaA=$1"}:          true,
	} {
		s := &Settings{Rules: []Rule{{RequestHeaders: HeaderChanges{Edit: []HeaderEdit{{Name: h.Name, Replacement: h.Value}}}}}}
		if masked := s.Redacted() != s; masked != secret {
			t.Errorf("%v: masked is %t", h, masked)
		}
	}
}

var queryPatterns = map[string]string{
	`(^|&)token=hush(&|$)`:            `(^|&)token=\*(&|$)`,
	`^(key|token)=(hu\.sh|other)$`:    `^(key|token)=(\*|\*)$`,
	`token=hush&id=(?P<id>\d+)&to=me`: `token=\*&id=(?P<id>\d+)&to=me`,
	`token=[^&]*hush`:                 `token=[^&]*\*`,
	`token=(?P<value>[a-f0-9]{32})`:   `token=(?P<value>[a-f0-9]{32})`,
	`key=[[:alpha:]\]]\pL\p{Lu}hush`:  `key=[[:alpha:]\]]\pL\p{Lu}\*`,
	`\bsig=hush&design=flat`:          `\bsig=\*&design=flat`,
	`a=1;%70wd=hush`:                  `a=1;%70wd=\*`,
	`page=token&auth=true`:            `page=token&auth=true`,
}

func TestQueryPatternsKeepTheirStructure(t *testing.T) {
	for pattern, want := range queryPatterns {
		if got := latestMasking.maskQueryPattern(pattern); got != want {
			t.Errorf("%s is masked as %s, want %s", pattern, got, want)
		}
	}
}

func maskOrdinaryURL(url string) string { return latestMasking.maskURL(url, true) }

func FuzzMasking(f *testing.F) {
	for pattern := range queryPatterns {
		f.Add(pattern)
	}
	f.Add("https://me:hush@sso.example/?a=1&key=hush#token=hush")
	f.Add("/a;sig=hush/b?key=$1;pw=hush;token=hush")
	f.Fuzz(func(t *testing.T, text string) {
		// A replica that fills a gap in its archive has only the earlier masks.
		s := &Settings{Rules: []Rule{{To: text, RewriteQuery: &text, When: []Condition{{Field: "query", Equals: text, Regex: text}}}}}
		if len(masking6.maskSettings(s).Redacted().ChangedKeys(s.Redacted())) > 0 {
			t.Errorf("the masks of %q depend on whether it was archived", text)
		}
		for _, mask := range []func(string) string{maskOrdinaryURL, MaskURLQuery} {
			if masked := mask(text); len(masked) > len(text) || mask(masked) != masked {
				t.Errorf("%q becomes %q, and then %q", text, masked, mask(masked))
			}
		}
		masked := latestMasking.maskQueryPattern(text)
		original, err := regexp.Compile(text)
		if err != nil {
			return
		}
		pattern, err := regexp.Compile(masked)
		if err != nil || len(masked) > len(text) || latestMasking.maskQueryPattern(masked) != masked || !slices.Equal(pattern.SubexpNames(), original.SubexpNames()) {
			t.Errorf("the pattern %q becomes %q: %v", text, masked, err)
		}
	})
}

// The leader can put the command that raises the schema version anywhere in an entry.
func TestArchivedEntriesResultInArchivedStates(t *testing.T) {
	set := func(token string) Command {
		return setRulesCommand(Rule{RequestHeaders: HeaderChanges{Set: []Header{{"X-Auth-Host", "$host"}}}},
			Rule{Action: "redirect", Status: 302, To: "/?token=" + token, PathPrefix: "/" + token})
	}
	raise := Command{Op: OpSchema, Origin: FromOperator, Version: redactionSchema}
	rejected := raise
	rejected.By = "\n"
	before, results := mustApply(t, stateWithSchema(t, 5), Entry{Schema: 5, Commands: []Command{set("old")}})
	if results[0].Code != OK {
		t.Fatal(results[0].Mess)
	}
	var r ArchiveRedactor
	for i, commands := range [][]Command{{set("new")}, {raise}, {raise, raise}, {set("new"), raise}, {raise, set("new")}, {rejected, set("new")}} {
		e := Entry{Schema: 5, Commands: commands}
		after, _ := mustApply(t, before, e)
		replayed, _ := mustApply(t, r.Redact(before, 5), e.Archived(before))
		if want := r.Redact(after, after.Schema()); replayed.Hash() != want.Hash() || want.Hash() != want.HashFromNothing() {
			t.Errorf("entry %d results in %+v, want %+v", i, replayed.Settings().Rules, want.Settings().Rules)
		}
	}
}
