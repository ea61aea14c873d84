package sharedsettings

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/raftnode"
)

func TestPrintedMaskNeverReplacesItsSecret(t *testing.T) {
	for _, section := range []string{
		`rules: [{when: [{query: sig, equals: hush}], action: reject}]`,
		`rules: [{when: [{header: X-Sig, regex: hush}], action: reject}]`,
		`rules: [{when: [{field: query, equals: "pwd=hush"}], action: reject}]`,
		`rules: [{when: [{field: query, regex: 'sig=[^&]*hush'}], action: reject}]`,
		`rules: [{request_headers: {add: {X-Pwd: hush}}}]`,
		`rules: [{request_headers: {edit: [{name: X-Sig, regex: a, replacement: hush}]}}]`,
		`rules: [{path_regex: '^/(.+)', rewrite_path: '/shop/$1;pwd=hush'}]`,
		`rules: [{ajp_attributes: {jwt: hush}}]`,
		`rules: [{rewrite_query: "a=&sig=/hush"}]`,
		`rules: [{auth: {type: forward, url: "http://a/b;token=hush/c"}}]`,
		`applications: [{context: /a, health_check: {path: "/a?sig=hush"}}]`,
		`applications: [{context: /a, health_check: {path: /a, headers: {X-Sig: hush}}}]`,
	} {
		s := replaceSettings(t, emptyNewestState(), "shared: {"+section+"}")
		printed := ToConfigWithWorkers(s.Settings().Redacted(), s).Text()
		_, _, err := new(Bodies).Merge(printed, s.Settings(), false)
		if endpoint.CodeOf(err) != endpoint.MaskedSecret || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s: got %v", section, err)
		}
		_, _, err = new(Bodies).Merge(printed, emptyNewestState().Settings(), false)
		if err != nil {
			t.Errorf("%s: a literal asterisk is refused: %v", section, err)
		}

		var recent Recent
		recent.Note(raftnode.Applied{Index: 5, State: s}, true)
		for _, isKnown := range []bool{false, true} {
			text, err := recent.RevertText(s.Redacted(), s.Settings(), 1, unchangedIf(isKnown))
			isRefused := endpoint.CodeOf(err) == endpoint.MaskedSecret
			if isRefused == isKnown || strings.Contains(string(text), "hush") != isKnown {
				t.Errorf("%s: known secret %t: the revert returns %v", section, isKnown, err)
			}
		}
	}
}

func TestAsteriskIsRefusedOnlyInPlaceOfASecret(t *testing.T) {
	settings := func(items string) string { // each item is PATH:NAME:VALUE
		var rules []string
		for item := range strings.FieldsSeq(items) {
			parts := strings.Split(item, ":")
			rules = append(rules, fmt.Sprintf("{path_prefix: %s, when: [{query: %s, equals: %q}], action: reject}", parts[0], parts[1], parts[2]))
		}
		return "shared: {rules: [" + strings.Join(rules, ", ") + "]}"
	}
	now := replaceSettings(t, emptyNewestState(), settings("/a:sig:* /b:sig:hush")).Settings()
	for items, isRefused := range map[string]bool{
		"/a:sig:* /b:sig:hush":    false,
		"/b:sig:rotated /a:sig:*": false,
		"/a:sig:*":                false,
		"/c:sig:* /d:sig:hush":    false,
		"/b:pwd:*":                false,
		"/a:sig:* /b:sig:*":       true,
		"/b:sig:*":                true,
		"/moved:sig:* /a:sig:*":   true,
	} {
		_, _, err := new(Bodies).Merge([]byte(settings(items)), now, false)
		if (err != nil) != isRefused {
			t.Errorf("%s: got %v", items, err)
		}
	}
}

func TestOneOfSeveralLiteralAsterisksCanBeRemoved(t *testing.T) {
	rule := func(path string) string {
		return "{path_prefix: " + path + `, when: [{query: sig, equals: "*"}], action: reject}`
	}
	now := replaceSettings(t, emptyNewestState(), "shared: {rules: ["+rule("/a")+", "+rule("/b")+"]}").Settings()
	if _, _, err := new(Bodies).Merge([]byte("shared: {rules: ["+rule("/c")+"]}"), now, false); err != nil {
		t.Error(err)
	}
}

func TestPrintedMaskInAPrefixIsRefused(t *testing.T) {
	s := replaceSettings(t, emptyNewestState(), `shared: {rules: [{path_prefix: /a, replace_prefix: "/b;pwd=hush"}]}`)
	_, _, err := new(Bodies).Merge(ToConfigWithWorkers(s.Settings().Redacted(), s).Text(), s.Settings(), false)
	if endpoint.CodeOf(err) != endpoint.MaskedSecret {
		t.Fatalf("got %v", err)
	}
	if strings.Contains(err.Error(), "`quorate") {
		t.Errorf("the description looks like a suggested command: %v", err)
	}
}
