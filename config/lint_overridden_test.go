package config

import (
	"slices"
	"strings"
	"testing"
)

func loadRules(t *testing.T, rules string) *Config {
	t.Helper()
	c, err := LoadShared("q.yaml", []byte("shared: {rules: ["+rules+"]}\n"))
	if err != nil {
		t.Fatalf("%s: %v", rules, err)
	}
	return c
}

func TestSettingsOfAPassedOverRuleAreShadowed(t *testing.T) {
	const api = "{path_prefix: /api, action: route, balancer: api}"
	for rules, want := range map[string]string{
		"{action: route}, {path_prefix: /a, action: route, compress: true}":                              "action compress",
		"{action: route}, {path_prefix: /a, action: route, request_headers: {set: {A: b}}}":              "action request_headers.set.A",
		"{action: route}, {path_prefix: /a, action: route, request_headers: {remove: [A]}}":              "action",
		"{action: route}, {path_prefix: /a, action: route, allow_clients: [10.0.0.0/8]}":                 "action",
		"{action: route}, {path_prefix: /a, compress: true}":                                             "",
		"{action: route, compress: true}, {compress: false}":                                             "compress",
		api + ", {action: route, compress: true}, {compress: false}":                                     "",
		api + ", {action: route, redirect_to_https: true}, {redirect_to_https: false}":                   "redirect_to_https",
		api + ", {action: route, compress: true}, {path_prefix: /a/, compress: false}":                   "compress",
		api + ", {path_prefix: /api, when: [{field: registered_balancer, equals: api}], action: reject}": "",
	} {
		var keys []string
		for _, warning := range loadRules(t, rules).Warnings {
			_, rest, _ := strings.Cut(warning, "].")
			key, _, _ := strings.Cut(rest, ":")
			keys = append(keys, strings.Split(key, "[")[0])
		}
		if got := strings.Join(keys, " "); got != want {
			t.Errorf("%s: got warnings for %q, want %q", rules, got, want)
		}
	}
}

func TestRouteHidesARejectionUnlessBothNameABalancer(t *testing.T) {
	const named, negated = "{field: registered_balancer, equals: api}", "{field: registered_balancer, equals: api, not: true}"
	for _, c := range []struct {
		route, condition       string
		inTransition, isHidden bool
	}{
		{"{action: route, balancer: api}", named, false, false},
		{"{action: route, balancer: api}", named, true, true},
		{"{action: route, balancer: api}", negated, false, true},
		{"{action: route}", named, false, true},
	} {
		cfg := loadRules(t, c.route+", {when: ["+c.condition+"], action: reject}")
		got := OverriddenRestrictions(cfg.Shared.Rules, c.inTransition)
		if slices.Equal(got, []OverriddenRestriction{{Rule: 1, By: 0, Key: "action"}}) != c.isHidden {
			t.Errorf("%+v: got %v", c, got)
		}
		if len(cfg.Warnings) > 0 {
			t.Errorf("%+v: also reported as %q", c, cfg.Warnings)
		}
	}
}

func TestEarlierAllowlistOverridesOnlyIfItAdmitsMoreClients(t *testing.T) {
	for earlier, isOverridden := range map[string]bool{
		"10.0.0.0/8": true, "10.1.0.0/16": true, "all": true, "10.0.0.0/16": false, "10.0.0.0/24": false, "10.0.0.1": false,
	} {
		cfg := loadRules(t, "{allow_clients: ["+earlier+"]}, {path_prefix: /admin, allow_clients: [10.0.0.0/16]}")
		if got := OverriddenRestrictions(cfg.Shared.Rules, false); (len(got) > 0) != isOverridden {
			t.Errorf("%s: got %v", earlier, got)
		}
	}
}
