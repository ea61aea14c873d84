package sharedsettings

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestKeepSecretsRestoresOnlyUnchangedItems(t *testing.T) {
	s := replaceSettings(t, emptyNewestState(), `shared: {rules: [
		{path_prefix: /a, request_headers: {set: {X-Key: one}}},
		{path_prefix: /b, when: [{header: X-Key, equals: two}], action: reject},
		{path_prefix: /b, when: [{header: X-Key, equals: three}], action: reject}]}`)
	var masked []string
	for _, k := range Describe(s, fsm.OrdinaryValues) {
		if k.Key == "shared.rules" {
			masked = strings.Split(k.Value, "\n")
		}
	}
	a, b := masked[0], masked[1]
	for _, c := range []struct {
		name  string
		lines []string
		want  string
	}{
		{"unchanged", []string{a, b, b}, "one two three"},
		{"moved and indented", []string{b, "- {action: reject}", "    " + a, b}, "two one three"},
		{"edited", []string{strings.Replace(a, "/a", "/c", 1), b, b}, "two three"},
		{"one of two that look alike is removed", []string{a, b}, "one"},
		{"copied", []string{a, a}, ""},
	} {
		var restored []string
		for line := range strings.Lines(string(KeepSecrets([]byte(strings.Join(c.lines, "\n")), s))) {
			for _, secret := range []string{"one", "two", "three"} {
				if strings.Contains(line, secret) {
					restored = append(restored, secret)
				}
			}
		}
		if got := strings.Join(restored, " "); got != c.want {
			t.Errorf("%s: restored %q, want %q", c.name, got, c.want)
		}
	}
}
