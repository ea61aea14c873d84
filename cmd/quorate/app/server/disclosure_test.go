package server_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/test/servertest"
)

// settingsWithSecrets has the word hush in every secret, under names that suggest none.
const settingsWithSecrets = `shared:
  rules:
    - {path_prefix: /blog, when: [{header: X-Origin-Verify, equals: hush1, not: true}], action: reject}
    - {path_prefix: /old, action: redirect, to: "https://a.example/?code=hush2"}
    - {path_prefix: /shop, request_headers: {set: {X-Gateway-Code: hush3}}, rewrite_query: "code=hush4"}
    - {path_prefix: /edit, request_headers: {edit: [{name: X-Id, regex: hush5, replacement: hush6}]}}
    - {path_prefix: /staff, when: [{query: id, regex: "^(?P<id>hush7)$"}], allow_clients: [10.0.0.0/8]}
  applications:
    - {context: /shop, health_check: {path: "/shop/health?code=hush8", headers: {X-Code: hush9}}}
`

const yamlBody = "Content-Type: application/yaml"

// startWithSecrets returns a replica with settingsWithSecrets, the log index before them, and the
// Authorization line of a token for each role below admin.
func startWithSecrets(t *testing.T) (s *servertest.Server, before uint64, tokens map[string]string) {
	s = servertest.Start(t, servertest.RequireTokens(t))
	tokens = map[string]string{}
	for role, balancer := range map[string]string{"view": "", "drain": "", "deploy": "shop"} {
		var added struct{ Token string }
		s.Call(t, "POST /api/v1/tokens", fmt.Sprintf(`{"name": %q, "role": %[1]q, "balancer": %q}`, role, balancer)).Decode(t, 200, &added)
		tokens[role] = "Authorization: Bearer " + added.Token
	}
	var applied api.Settings
	s.Call(t, "POST /api/v1/settings?force=true", settingsWithSecrets, yamlBody).Decode(t, 200, &applied)
	return s, applied.BaseIndex, tokens
}

func TestOnlyTheAdminRoleReadsValues(t *testing.T) {
	s, before, tokens := startWithSecrets(t)
	s.EditConfig("shared.rules[0].request_headers.set.X-Local=hush10") // causes config_differs
	s.Call(t, "POST /api/v1/reload", "")
	var current api.SharedKeys
	s.Call(t, "GET /api/v1/settings", "").Decode(t, 200, &current)
	now := current.Index
	for request, showsAdmin := range map[string]bool{
		"GET /api/v1/settings":                                   true,
		fmt.Sprint("GET /api/v1/settings?at=", now):              true,
		"GET /api/v1/settings/history?diff=true":                 true,
		fmt.Sprint("GET /api/v1/changes?from=", before):          true,
		"GET /api/v1/why?url=http://a/blog":                      true,
		"GET /api/v1/why?url=http://a/old":                       true,
		"GET /api/v1/why?url=http://a/shop":                      true,
		"GET /api/v1/why?url=http://a/staff":                     true,
		fmt.Sprint("GET /api/v1/why?url=http://a/shop&at=", now): true,
		"GET /settings":                          true,
		"GET /why?url=http://a/blog":             true,
		fmt.Sprint("GET /compare?from=", before): true,
		"GET /rules":                             false,
		"GET /api/v1/status":                     false,
		"GET /api/v1/doctor":                     false,
		"GET /api/v1/history":                    false,
		"GET /metrics":                           false,
	} {
		if got := s.Call(t, request, ""); got.Status != 200 || strings.Contains(got.Body, "hush") != showsAdmin {
			t.Errorf("admin: %s: status %d, want values=%t: %s", request, got.Status, showsAdmin, got.Body)
		}
		for role, token := range tokens {
			if got := s.Call(t, request, "", token); got.Status != 200 || strings.Contains(got.Body, "hush") {
				t.Errorf("%s: %s: status %d: %s", role, request, got.Status, got.Body)
			}
		}
	}
	for query, body := range map[string]string{
		"":                               "shared: {rules: [{path_prefix: /blog, action: reject}], applications: []}",
		"&prune=true":                    "shared: {use_alias: true}",
		fmt.Sprint("&if_index=", before): "shared: {use_alias: true}",
		fmt.Sprint("&revert_to=", now):   "",
	} {
		for role, token := range tokens {
			if got := s.Call(t, "POST /api/v1/settings?dry_run=true"+query, body, yamlBody, token); strings.Contains(got.Body, "hush") {
				t.Errorf("%s: dry run with %q: %s", role, query, got.Body)
			}
		}
	}
}

func TestDryRunBelowAdminShowsChangesButConfirmsNoGuess(t *testing.T) {
	s, _, tokens := startWithSecrets(t)
	dryRun := func(text string) (out api.Settings) {
		s.Call(t, "POST /api/v1/settings?dry_run=true", text, yamlBody, tokens["view"]).Decode(t, 200, &out)
		return out
	}
	right := dryRun(settingsWithSecrets)
	wrong := dryRun(strings.ReplaceAll(settingsWithSecrets, "hush", "guess"))
	if len(right.Changes) > 0 || fmt.Sprint(right) != fmt.Sprint(wrong) {
		t.Errorf("the right values give %+v, and wrong ones %+v", right, wrong)
	}
	moved := dryRun(strings.Replace(settingsWithSecrets, "/old", "/older", 1))
	if len(moved.Changes) != 1 || strings.Count(moved.Diff, "\n+ ") != 1 || !strings.Contains(moved.Diff, "/older") {
		t.Errorf("a changed path gives %+v", moved)
	}
}

func TestSettingsPrintedBelowAdminCannotReplaceValuesWithMasks(t *testing.T) {
	s, _, tokens := startWithSecrets(t)
	var printed api.SharedKeys
	s.Call(t, "GET /api/v1/settings", "", tokens["view"]).Decode(t, 200, &printed)
	for _, key := range printed.Keys {
		if !key.Secrets {
			continue
		}
		for item := range strings.Lines(key.Value) {
			text := fmt.Sprintf("shared:\n  %s:\n    %s", strings.TrimPrefix(key.Key, "shared."), item)
			if got := s.Call(t, "POST /api/v1/settings?force=true", text, yamlBody); !strings.Contains(got.Body, "masked_secret") {
				t.Fatalf("%s: status %d: %s", item, got.Status, got.Body)
			}
		}
	}
}
