package admin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
)

// A user who may not read secrets cannot verify a guess with a dry run: the response is the same
// for a right and a wrong secret.
func TestDryRunDoesNotConfirmSecrets(t *testing.T) {
	for _, key := range []string{"shared.rules", "shared.applications"} {
		t.Run(key, func(t *testing.T) { checkDryRunOfSecret(t, key) })
	}
}

func checkDryRunOfSecret(t *testing.T, key string) {
	withSecret := func(now *fsm.Settings, prefix, secret string) *fsm.Settings {
		next, headers := *now, []fsm.Header{{Name: "Authorization", Value: secret}}
		if key == "shared.rules" {
			next.Rules = []fsm.Rule{{PathPrefix: prefix, RequestHeaders: fsm.HeaderChanges{Set: headers}}}
		} else {
			next.Applications = []fsm.Application{{Context: prefix, HealthCheck: fsm.HealthCheck{Headers: headers}}}
		}
		return &next
	}
	s := startFullServer(t, func(c *Config) {
		withTokens(c)
		c.Operate.Settle = func(body []byte, now *fsm.Settings) (next *fsm.Settings, changes []api.SettingChange, err error) {
			prefix, secret, _ := strings.Cut(string(body), " ")
			if next = withSecret(now, prefix, secret); len(now.Differences(next)) > 0 {
				changes = []api.SettingChange{{Key: key}}
			}
			return next, changes, nil
		}
	})
	s.cluster.mustApply(t, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: withSecret(s.cluster.state().Settings(), "/a", "right")})
	dryRun := func(token, body string) (changes int, response string) {
		code, got := sendChange(t, "POST", s.url+"/api/v1/settings?dry_run=true", body, "Authorization", "Bearer "+token)
		if code != 200 {
			t.Fatalf("%s, %s: %d %v", token, body, code, got)
		}
		return len(got["changes"].([]any)), fmt.Sprint(got)
	}
	for _, token := range []string{"view", "drain"} {
		changes, right := dryRun(token, "/a right")
		if _, wrong := dryRun(token, "/a wrong"); right != wrong || changes != 0 || !strings.Contains(right, key+" were not compared") {
			t.Errorf("%s: right guess %s, wrong guess %s", token, right, wrong)
		}
		if changes, _ := dryRun(token, "/b right"); changes != 1 {
			t.Errorf("%s: %d changes for another path, want 1", token, changes)
		}
	}
	for body, want := range map[string]int{"/a right": 0, "/a wrong": 1} {
		if changes, _ := dryRun("admin", body); changes != want {
			t.Errorf("admin, %s: %d changes, want %d", body, changes, want)
		}
	}
}
