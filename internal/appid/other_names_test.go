package appid

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestUnlistedNamesAreNotOwnIfARuleSeparatesEnvironments(t *testing.T) {
	staging := fsm.Rule{Hosts: []string{"staging.example"}, Action: "route", Balancer: "staging"}
	for name, c := range map[string]struct {
		rules []fsm.Rule
		want  []string
	}{
		"no rule":            {nil, []string{fsm.AnyName, "www.shop.example"}},
		"a rule for staging": {[]fsm.Rule{staging}, []string{"www.shop.example"}},
	} {
		s := stateWith(t, func(s *fsm.Settings) { s.Rules = c.rules })
		s = withWorker(t, s, "p1", "production", "shop.example www.shop.example", "/")
		s = withWorker(t, s, "s1", "staging", "shop.example www.shop.example", "/")
		if own, foreign := OtherNames(s, ID{"shop.example", "/"}); !slices.Equal(own, c.want) || foreign != nil {
			t.Errorf("%s: got %q and the foreign names %q, want %q", name, own, foreign, c.want)
		}
	}
}
