package appid

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestSitePathNamesAContextThatEnclosesTheSite(t *testing.T) {
	paths := SitePathsOf(stateWith(t, func(s *fsm.Settings) {
		s.Sites = []fsm.Site{
			{Hosts: []string{"a.example"}, Path: "/", Balancer: "home"},
			{Hosts: []string{"a.example"}, Path: "/api/v1", Balancer: "api"},
			{Hosts: []string{"a.example"}, Path: "/api/v2", Balancer: "api"},
			{Hosts: []string{"b.example"}, Path: "/api", Balancer: "api"},
			{Hosts: []string{"b.example"}, Path: "/api/v3", Balancer: "api"},
			{Hosts: []string{"c.example"}, Path: "/api", Balancer: "api"},
			{Hosts: []string{"c.example", "d.example"}, Path: "/api/v4", Balancer: "api"},
		}
	}))
	for _, c := range []struct {
		balancer, hosts string
		context, want   fsm.Path
	}{
		{"api", "a.example", "/api", "/api/v1"},
		{"api", "a.example", "/api/v2", ""},
		{"api", "a.example", "/ap", ""},
		{"api", "a.example", "/", ""},
		{"api", "b.example", "/api", ""}, // a site of its own names the context
		{"api", "c.example d.example", "/api", "/api/v4"},
		{"api", "a.example d.example", "/api", ""},
		{"api", "", "/api", ""},
		{"home", "a.example", "/api", ""},
		{"home", "a.example", "/api/v1", ""},
		{"other", "a.example", "/api", ""},
	} {
		if got := paths.Of(c.balancer, strings.Fields(c.hosts), c.context); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestSitePathNamesTheTargetOfARewrite(t *testing.T) {
	for name, c := range map[string]struct {
		rule fsm.Rule
		want fsm.Path
	}{
		"whole site":         {fsm.Rule{PathPrefix: "/billing", ReplacePrefix: "/v2"}, "/billing"},
		"part of the site":   {fsm.Rule{PathPrefix: "/billing/new", ReplacePrefix: "/v2/new"}, "/billing"},
		"more than the site": {fsm.Rule{PathPrefix: "/", ReplacePrefix: "/v2"}, "/billing"},
		"exact path":         {fsm.Rule{Path: "/billing/a", RewritePath: "/v2/a"}, "/billing"},
		"capture":            {fsm.Rule{PathPrefix: "/billing*", PathRegex: "^/billing(.*)$", RewritePath: "/v2$1"}, "/billing"},
		"another source":     {fsm.Rule{PathPrefix: "/billing2", ReplacePrefix: "/v2"}, ""},
		"another target":     {fsm.Rule{PathPrefix: "/billing", ReplacePrefix: "/v22"}, ""},
		"no rewrite":         {fsm.Rule{PathPrefix: "/billing", Action: "route"}, ""},
	} {
		s := stateWith(t, func(s *fsm.Settings) {
			s.Sites = []fsm.Site{{Hosts: []string{"a.example"}, Path: "/billing", Balancer: "billing"}}
			s.Rules = []fsm.Rule{c.rule}
		})
		if got := SitePathsOf(s).Of("billing", []string{"a.example"}, "/v2"); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
