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
		route, condition string
		isHidden         bool
	}{
		{"{action: route, balancer: api}", named, false},
		{"{action: route, balancer: api}", negated, true},
		{"{action: route}", named, true},
	} {
		cfg := loadRules(t, c.route+", {when: ["+c.condition+"], action: reject}")
		got := OverriddenRestrictions(cfg.Shared.Rules)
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
		if got := OverriddenRestrictions(cfg.Shared.Rules); (len(got) > 0) != isOverridden {
			t.Errorf("%s: got %v", earlier, got)
		}
	}
}

func TestRestrictionThatIsLostForSomeHostsCausesAWarning(t *testing.T) {
	const (
		shop   = "{hosts: [shop.example], action: route, balancer: shop}, "
		reject = "{path_prefix: /manager, action: reject}"
		office = "{path_prefix: /manager, allow_clients: [10.0.0.0/8]}"
		lost   = "[1].action: reject: does not apply to shop.example, because shared.rules[0] takes precedence and admits more requests; move this rule before shared.rules[0]"
	)
	for rules, want := range map[string]string{
		shop + reject: lost,
		shop + "{hosts: [a.example, shop.example], path: /manager, action: reject}":                          lost,
		shop + "{hosts: ['*.example'], path_prefix: /manager, action: reject}":                               lost,
		shop + "{path_regex: '[.]git', action: reject}":                                                      lost,
		"{hosts: [Shop.Example], path_prefix: /a, action: route}, {path_prefix: /a/b, action: reject}":       lost,
		"{hosts: [a.example], allow_clients: [10.0.0.0/8]}, {hosts: ['*'], allow_clients: [all]}, " + office: "[2].allow_clients: [10.0.0.0/8]: does not apply to the hosts that no rule lists, because shared.rules[1]",
		"{hosts: [a.example], client_certificate: none}, {path_prefix: /a, client_certificate: required}":    "[1].client_certificate: required: does not apply to a.example",

		"{hosts: [shop.example], allow_clients: [all], action: route, balancer: shop}, " + reject: lost,
		"{hosts: [shop.example], allow_clients: [all]}, " + office:                                "does not apply to shop.example",
		"{hosts: ['*'], allow_clients: [all], action: route}, " + office:                          "does not apply to the hosts that no rule lists",

		"{hosts: [shop.example], allow_clients: [all], action: route}, " + reject + ", " + office: "",
		reject + ", " + shop + "{compress: true}":                                                 "",
		shop + office:                             "",
		shop + "{action: reject}":                 "",
		shop + "{path_prefix: /, action: reject}": "",
		shop + "{hosts: ['*'], path_prefix: /manager, action: reject}":                                 "",
		shop + "{hosts: [a.example, '*.b.example'], path_prefix: /manager, action: reject}":            "",
		shop + "{hosts: [shop.example], path_prefix: /manager, action: reject}":                        "", // see OverriddenRestrictions
		"{hosts: [shop.example], path_prefix: /manager, action: reject}, " + shop + reject:             "",
		"{hosts: [shop.example], path_prefix: /manager, action: route}, " + shop + reject:              "",
		"{hosts: [shop.example], path_prefix: /manager*, action: route}, " + reject:                    "",
		"{hosts: [shop.example], path_prefix: /manager/status, action: route}, " + reject:              "",
		"{hosts: [shop.example], clients: [10.0.0.0/8], action: route}, " + reject:                     "",
		"{hosts: [shop.example], when: [{cookie: a}], action: route}, " + reject:                       "",
		"{hosts: [old.example], action: redirect, to: 'https://new.example/'}, " + reject:              "",
		"{hosts: [shop.example], allow_clients: [10.1.0.0/16]}, " + office:                             "",
		"{hosts: ['*'], action: route}, {hosts: [a.example, b.example], path: /admin, action: reject}": "",
	} {
		got := slices.DeleteFunc(loadRules(t, rules).Warnings, func(w string) bool { return !strings.Contains(w, "does not apply to") })
		if (len(got) == 0) != (want == "") || len(got) > 1 || !strings.Contains(strings.Join(got, ""), want) {
			t.Errorf("%s: got %q, want %q", rules, got, want)
		}
	}
}
