package console

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

// The page shows each shared setting with its description. Long lists are abbreviated.
func TestSettingsPage(t *testing.T) {
	rules := api.SharedKey{Key: "shared.rules", List: true, Value: strings.Repeat("- {action: reject}\n", 9000), Meaning: "What happens"}
	keys := []api.SharedKey{
		{Key: "shared.no_context_status", Value: "410", Default: "404", Takes: "400 to 599", Meaning: "Status of <b>", Files: map[string]string{"lb2": "404 in its file, 410 in the log"}},
		{Key: "shared.failover", Value: "deterministic", Default: "deterministic", Words: []string{"deterministic", "load_balanced"}},
		rules,
	}
	base := startConsole(t, func(c *Config) {
		c.Settings = func(at string, _ fsm.Disclosure) (api.SharedKeys, error) {
			return api.SharedKeys{Index: 7, Keys: keys}, nil
		}
	}).URL
	assertPageContains(t, base+"/settings", "The configuration file on <bdi>lb2</bdi>", "<code>410</code> <span class=\"quiet\">default: 404</span>", "Status of &lt;b&gt;", "9,000 items", "Showing the first 20 of 9,000 items.",
		`<a href="/settings/change?key=shared.failover" data-dialog`)
	if _, body := get(t, base+"/settings"); len(body) > 20_000 {
		t.Errorf("%d bytes", len(body))
	}
	assertPageContains(t, base+"/settings/change?key=shared.no_context_status", `data-setting="shared.no_context_status"`, `name="value" value="410"`, "400 to 599")
	assertPageContains(t, base+"/settings/change?key=shared.failover", "<option selected>deterministic</option><option>load_balanced</option>")
	assertPageContains(t, base+"/settings/change?key=shared.rules", "This value is too long to edit in the console.")
	rules.Value, rules.Secrets = "- {to: \"http://*@a/\"}\n", true
	keys[2] = rules
	assertPageContains(t, base+"/settings/change?key=shared.rules", "data-secrets", "<textarea")
	if code, _ := get(t, base+"/settings/change?key=shared.nothing"); code != 400 {
		t.Errorf("an unknown key: %d", code)
	}
}

func TestOnlyTheLatestChangeOfTheSettingsCanBeUndone(t *testing.T) {
	past := api.SettingsHistory{Changes: []api.SettingsEntry{{Index: 7, Source: "console:<ann>", Summary: "rules 0 -> 1"}}}
	base := startConsole(t, func(c *Config) {
		c.Settings = func(string, fsm.Disclosure) (api.SharedKeys, error) { return api.SharedKeys{}, nil }
		c.SettingsHistory = func(int, bool, fsm.Disclosure) api.SettingsHistory { return past }
	}).URL
	assertPageContains(t, base+"/settings", "/settings/undo?index=7", "console:&lt;ann&gt;")
	assertPageContains(t, base+"/settings/undo?index=7", `data-index="7" data-revert="6"`)
	if _, body := get(t, base+"/settings/undo?index=5"); strings.Contains(body, "<form") || !strings.Contains(body, "Only the latest change") {
		t.Errorf("an earlier change: %s", body)
	}
	past.Complete = true
	if _, body := get(t, base+"/settings"); strings.Contains(body, "Undo") {
		t.Error("the formation of the cluster can be undone")
	}
}
