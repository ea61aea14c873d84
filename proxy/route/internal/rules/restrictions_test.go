package rules

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func compileRule(r fsm.Rule) *Rule { return &compile(r).List[0] }

func TestRestrictionsAreTheKeysThatDenyAnAnonymousClient(t *testing.T) {
	client := netip.MustParseAddr("192.0.2.1")
	for name, c := range map[string]struct {
		rule fsm.Rule
		want string
	}{
		"retired host":         {fsm.Rule{Action: "reject", Hosts: []string{"a.example"}}, ""},
		"retired, all paths":   {fsm.Rule{Action: "reject", PathPrefix: "/*"}, ""},
		"retired by condition": {fsm.Rule{Action: "reject", When: []fsm.Condition{{Field: "host", Equals: "a"}}}, ""},
		"path":                 {fsm.Rule{Action: "reject", Path: "/a"}, "action"},
		"prefix":               {fsm.Rule{Action: "reject", PathPrefix: "/a"}, "action"},
		"regex":                {fsm.Rule{Action: "reject", PathRegex: "a"}, "action"},
		"header":               {fsm.Rule{Action: "reject", When: []fsm.Condition{{Header: "X"}}}, "action"},
		"clients":              {fsm.Rule{Action: "reject", Clients: []string{"192.0.2.0/24"}}, "action"},
		"clients and methods":  {fsm.Rule{Action: "reject", Clients: []string{"192.0.2.0/24"}, Methods: []string{"PUT"}}, "action"},
		"route":                {fsm.Rule{Action: "route", Path: "/a"}, ""},
		"allowed client":       {fsm.Rule{AllowClients: []string{"192.0.2.0/24"}}, ""},
		"no certificate":       {fsm.Rule{ClientCertificate: "none"}, ""},
		"no authentication":    {fsm.Rule{Auth: fsm.Auth{Type: "none"}}, ""},
		"several keys": {fsm.Rule{AllowClients: []string{"10.0.0.0/8"}, ClientCertificate: "required", Auth: fsm.Auth{Type: "basic"}},
			"allow_clients client_certificate auth"},
	} {
		var keys []string
		for _, x := range compileRule(c.rule).Restrictions(client) {
			keys = append(keys, x.Key)
		}
		if got := strings.Join(keys, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestStrangerIsOutsideTheAllowedNetworks(t *testing.T) {
	for allowed, want := range map[string]string{"10.0.0.0/8": "192.0.2.1", "192.0.2.0/24": "10.0.0.1", "all": "192.0.2.1"} {
		if got := compileRule(fsm.Rule{AllowClients: []string{allowed}}).Stranger(); got.String() != want {
			t.Errorf("%s: got %s, want %s", allowed, got, want)
		}
	}
}

func TestShadowedRestrictionMatchesButIsNotEnforced(t *testing.T) {
	s := compile(
		fsm.Rule{PathPrefix: "/public", AllowClients: []string{"all"}},
		fsm.Rule{AllowClients: []string{"none"}, ClientCertificate: "required"})
	for _, c := range []struct {
		path     string
		matching int
		enforced []string
	}{
		{"/public", 2, []string{"client_certificate"}},
		{"/private", 1, []string{"allow_clients", "client_certificate"}},
	} {
		f, _ := requestWithHeaders(c.path)
		if got := len(s.MatchingRules(f)); got != c.matching {
			t.Errorf("%s: %d rules match, want %d", c.path, got, c.matching)
		}
		var m Matched
		s.Match(f, &m)
		var enforced []string
		for _, x := range s.List[1].Restrictions(f.Client) {
			if m.Enforces(x) {
				enforced = append(enforced, x.Key)
			}
		}
		if !slices.Equal(enforced, c.enforced) {
			t.Errorf("%s: got %q, want %q", c.path, enforced, c.enforced)
		}
	}
}

func TestOnlyAListOfOtherHostsExcludesAHost(t *testing.T) {
	for hosts, want := range map[string]bool{"": true, "a.example": true, "b.example *": true, "b.example": false} {
		if got := compileRule(fsm.Rule{Hosts: strings.Fields(hosts)}).MayMatchHost("a.example"); got != want {
			t.Errorf("%q: got %t", hosts, got)
		}
	}
}

func TestExamplePathsStayWithinTheBaseIfTheRuleAllows(t *testing.T) {
	for _, c := range []struct {
		rule fsm.Rule
		want string
	}{
		{fsm.Rule{Path: "/a"}, "/a"},
		{fsm.Rule{}, "/shop /shop/-"},
		{fsm.Rule{PathPrefix: "/sh*"}, "/shop /shop/-"},
		{fsm.Rule{PathPrefix: "/shop/admin/"}, "/shop/admin/ /shop/admin/-"},
		{fsm.Rule{PathPrefix: "/adm*"}, "/adm /adm/-"},
		{fsm.Rule{PathRegex: "/admin"}, "/admin /shop/admin"},
		{fsm.Rule{PathRegex: "^/admin"}, "/admin"},
		{fsm.Rule{PathRegex: `\.bak$`}, "/shop/.bak"},
	} {
		if got := strings.Join(compileRule(c.rule).ExamplePaths("/shop"), " "); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
