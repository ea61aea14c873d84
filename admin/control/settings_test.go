package control_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/apitest"
)

// A user who may not read secrets cannot verify a guess with a dry run: the response is the same
// for a right and a wrong secret.
func TestDryRunDoesNotConfirmSecrets(t *testing.T) {
	for key, format := range map[string]string{
		"shared.rules":        "shared: {rules: [{path_prefix: %s, request_headers: {set: {Authorization: %s}}}]}",
		"shared.applications": "shared: {applications: [{context: %s, health_check: {path: /health, headers: {Authorization: %s}}}]}",
	} {
		a := newTestAPI(t, withTokens)
		a.CallAs("admin", postSettings, fmt.Sprintf(format, "/a", "right")).WantStatus(200)
		dryRun := func(token, path, secret string) api.Settings {
			return apitest.Decode[api.Settings](a.CallAs(token, postSettings+"?dry_run=true", fmt.Sprintf(format, path, secret)), 200)
		}
		for _, token := range []string{"view", "drain"} {
			right := dryRun(token, "/a", "right")
			apitest.WantEqual(t, "a wrong guess", dryRun(token, "/a", "wrong"), right)
			apitest.WantEqual(t, "the changes", len(right.Changes), 0)
			apitest.WantContains(t, right.Doubts[0], key+" were not compared")
			apitest.WantEqual(t, "another path is a change", len(dryRun(token, "/b", "right").Changes) > 0, true)
		}
		for secret, want := range map[string]int{"right": 0, "wrong": 1} {
			apitest.WantEqual(t, "the admin's changes with "+secret, len(dryRun("admin", "/a", secret).Changes), want)
		}
	}
}

func TestKeepSecretsRestoresTheMasksForTheAdmin(t *testing.T) {
	a := newTestAPI(t, withTokens)
	a.CallAs("admin", postSettings, "shared: {rules: [{request_headers: {set: {Authorization: hunter}}}]}").WantStatus(200)
	keys := sharedsettings.Describe(a.Cluster.Current(), fsm.OrdinaryValues)
	masked := keys[slices.IndexFunc(keys, func(k api.SharedKey) bool { return k.Key == "shared.rules" })].Value
	body := "shared:\n  no_context_status: 410\n  rules:\n    " + masked
	a.CallAs("admin", postSettings+"?keep_secrets=true", body).WantRejected(400, "keep_secrets")
	a.CallAs("view", postSettings+"?keep_secrets=true&if_index=7&dry_run=true", body).WantRejected(400, "keep_secrets")
	a.CallAs("admin", postSettings+"?keep_secrets=true&if_index=7", body).WantStatus(200)
	apitest.WantEqual(t, "the setting", a.storedStatus(), 410)
	apitest.WantEqual(t, "the secret", a.Cluster.Current().Settings().Rules[0].RequestHeaders.Set[0].Value, "hunter")
}
