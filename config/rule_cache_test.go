package config

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

func loadCacheRule(rule string) (*Config, error) {
	return LoadShared("q.yaml", []byte("shared: {rules: [{"+rule+"}]}"))
}

func TestCacheFormsSurvivePrinting(t *testing.T) {
	const staleFor = 10 * time.Minute
	for form, want := range map[string]RuleCache{
		"true":            {Enabled: true, StaleFor: staleFor},
		"false":           {StaleFor: staleFor},
		"{stale_for: 0s}": {Enabled: true},
		`{ttl: 10s, ignore_cookies: ["_ga*", theme, "*"]}`: {true, 10 * time.Second, staleFor, []string{"_ga*", "theme", "*"}},
	} {
		cfg, err := loadCacheRule("cache: " + form)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(cfg.SharedText()), "{cache: "+form+"}") {
			t.Errorf("%s is printed as %s", form, cfg.SharedText())
		}
		var effective strings.Builder
		err = cfg.Effective(&effective)
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range []string{string(cfg.SharedText()), effective.String()} {
			again, err := LoadShared("q.yaml", []byte(text[strings.Index("\n"+text, "\nshared:"):]))
			if err != nil {
				t.Fatal(err)
			}
			if !reflect.DeepEqual(again.Shared.Rules[0].Cache, &want) {
				t.Errorf("%s: got %+v", form, again.Shared.Rules[0].Cache)
			}
		}
	}
}

func TestCacheCanBeSetByAFlag(t *testing.T) {
	var r Rule
	err := assignText(reflect.ValueOf(&r.Cache).Elem(), "false")
	if err != nil || !reflect.DeepEqual(r.Cache, &RuleCache{StaleFor: 10 * time.Minute}) {
		t.Errorf("got %+v, %v", r.Cache, err)
	}
}

func TestCacheValidation(t *testing.T) {
	for rule, want := range map[string]string{
		"cache: {}":                  "",
		"cache: true, action: route": "",
		"cache: true, action: files, root: /srv, fallback: workers": "",
		"cache: true, action: files, root: /srv":                    "action: files uses no worker",
		"cache: true, action: reject":                               "action: reject uses no worker",
		"cache: true, action: redirect, to: /a, path: /b":           "action: redirect uses no worker",
		"cache: true, action: respond":                              "action: respond uses no worker",
		"cache: ":                                                   "requires a value",
		"cache: 10s":                                                "must be true or false",
		"cache: {ttl: -1s}":                                         "cache.ttl: -1s: must be a duration",
		"cache: {stale_for: -1s}":                                   "cache.stale_for: -1s: must be a duration",
		"cache: {ttl: 366d}":                                        "365d",
		"cache: {ttl: 10us}":                                        "milliseconds",
		"cache: {enabled: false, ttl: 1s}":                          "is not enabled",
		"cache: {ignore_cookies: [a=b]}":                            "must be a cookie name",
		"cache: {ignore_cookies: ['']}":                             "must be a cookie name",
		"cache: {ignore_cookies: [a*b]}":                            "only at its end",
	} {
		_, err := loadCacheRule(rule)
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", rule, err, want)
		}
	}
}
