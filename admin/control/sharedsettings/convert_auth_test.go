package sharedsettings

import (
	"reflect"
	"testing"

	"github.com/quorate/quorate/config"
)

func TestAuthAndRateLimitSurviveReplication(t *testing.T) {
	for _, rule := range []string{
		"auth: {type: none}, rate_limit: {requests: 0}",
		"auth: {type: forward, url: 'https://a/', identity_headers: [A], user_header: B, sign_in_url: /in, ca_file: /ca.pem, timeout: 2s}",
	} {
		cfg, err := config.LoadShared("q.yaml", []byte("shared: {rules: [{"+rule+"}]}"))
		if err != nil {
			t.Fatal(err)
		}
		want := cfg.Shared.Rules[0]
		if got := RuleInFile(replicateRule(t, ruleInLog(want)).Settings().Rules[0]); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: after replication the rule is %+v", rule, got)
		}
	}
}
