package sharedsettings

import (
	"reflect"
	"strings"
	"testing"

	"github.com/quorate/quorate/config"
)

func TestSchema4KeysReachTheLog(t *testing.T) {
	c, err := config.LoadShared("q.yaml", []byte("shared: {affinity: {same_site: lax, secure: true}, rules: [{path_prefix: /a, rewrite_response: false}]}"))
	if err != nil {
		t.Fatal(err)
	}
	s := FromConfig(c.Shared, 1)
	if a, r := s.Affinity, s.Rules[0]; a.SameSite != "lax" || a.Secure == nil || !*a.Secure || r.RewriteResponse == nil || *r.RewriteResponse {
		t.Errorf("settings in the log: %+v", s)
	}
	if back := ToConfig(s); back.Affinity != c.Shared.Affinity || !reflect.DeepEqual(back.Rules, c.Shared.Rules) {
		t.Errorf("converted back to %+v, want %+v", back, c.Shared)
	}
	for affinity, want := range map[string]string{
		"same_site: none, secure: false": "shared.affinity.secure: false: must be true or auto with same_site: none",
		"same_site: relaxed":             "shared.affinity.same_site: relaxed",
	} {
		if _, err := config.LoadShared("q.yaml", []byte("shared: {affinity: {"+affinity+"}}")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", affinity, err, want)
		}
	}
}
