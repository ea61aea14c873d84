package admin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// A user who may not read secrets cannot verify a guess with a dry run: the response is the same
// for a right and a wrong secret.
func TestDryRunDoesNotConfirmSecrets(t *testing.T) {
	withRule := func(now *fsm.Settings, prefix, secret string) *fsm.Settings {
		next := *now
		next.Rules = []fsm.Rule{{PathPrefix: prefix}}
		next.Rules[0].RequestHeaders.Set = []fsm.Header{{Name: "Authorization", Value: secret}}
		return &next
	}
	s := startFullServer(t, func(c *Config) {
		withTokens(c)
		c.Operate.Settle = func(body []byte, now *fsm.Settings) (next *fsm.Settings, changes []SettingChange, err error) {
			prefix, secret, _ := strings.Cut(string(body), " ")
			if next = withRule(now, prefix, secret); len(now.Differences(next)) > 0 {
				changes = []SettingChange{{Key: "shared.rules"}}
			}
			return next, changes, nil
		}
	})
	s.cluster.mustApply(t, fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: withRule(s.cluster.state().Settings(), "/a", "right")})
	dryRun := func(token, body string) (changes int, response string) {
		code, got := sendChange(t, "POST", s.url+"/api/v1/settings?dry_run=true", body, "Authorization", "Bearer "+token)
		if code != 200 {
			t.Fatalf("%s, %s: %d %v", token, body, code, got)
		}
		return len(got["changes"].([]any)), fmt.Sprint(got)
	}
	for _, token := range []string{"view", "drain"} {
		changes, right := dryRun(token, "/a right")
		if _, wrong := dryRun(token, "/a wrong"); right != wrong || changes != 0 || !strings.Contains(right, "were not compared") {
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
