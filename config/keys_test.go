package config

import (
	"strings"
	"testing"
)

// Every displayed value can be loaded again: a list as it is, and any other value as a quoted
// string.
func TestDisplayedValuesCanBeReloaded(t *testing.T) {
	chdirToFixtures(t, "testdata/quorate.yaml")
	c, err := LoadShared("a", []byte(`shared:
  voters: 5
  no_context_status: 410
  remove_delay: 1m30s
  affinity: {delimiter: ":", cookie: SID, sticky: false}
  rules: [{path_prefix: /a, action: redirect, to: "/b?c={d}"}, {hosts: [x.example], allow_clients: [none]}]
  workers: [{name: api-1, url: "http://10.0.0.5:9000"}]
`))
	if err != nil {
		t.Fatal(err)
	}
	all := c.Shared.Keys()
	if len(all) < 20 {
		t.Fatalf("only %d keys: %+v", len(all), all)
	}
	for i, k := range all {
		value := `"` + k.Value + `"`
		if k.List {
			value = "\n    " + strings.ReplaceAll(k.Value, "\n", "\n    ")
			if k.Value == "" {
				value = "[]"
			}
		}
		again, err := LoadSent("b", []byte(formatNested(k.Name, value)))
		if err != nil {
			t.Errorf("%s: %v", k.Name, err)
			continue
		}
		if got := again.Shared.Keys()[i]; got.Name != k.Name || got.Value != k.Value {
			t.Errorf("%s is %q, and read again %q", k.Name, k.Value, got.Value)
		}
		if k.Doc == "" || k.Takes == "" || strings.ContainsAny(k.Takes, "`#") {
			t.Errorf("not explained: %+v", k)
		}
	}
	for name, want := range map[string]string{
		"shared.voters":          "auto 1 3 5 7",
		"shared.use_alias":       "auto true false",
		"shared.failover":        "deterministic load_balanced",
		"shared.remove_delay":    "",
		"shared.affinity.sticky": "auto true false",
	} {
		for _, k := range all {
			if k.Name == name && strings.Join(k.Words, " ") != want {
				t.Errorf("%s: %q, want %q", name, k.Words, want)
			}
		}
	}
}
