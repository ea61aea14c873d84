package config

import (
	"strings"
	"testing"
)

// Common mistakes in a worker definition produce the expected errors.
func TestLoadWorker(t *testing.T) {
	for _, x := range []struct{ item, key, rule string }{
		{`{"name": "api-1", "url": "http://10.0.0.5:9000"}`, "", ""},
		{`{"name": "api-1", "url": "https://backend"}`, "", ""},
		{"{\n\t\"name\": \"api-1\",\n\t\"url\": \"ajp://[::1]\"}", "", ""},
		{`{"name": "api-1"}`, "url", "must be http://HOST:PORT"},
		{`{"name": "api-1", "url": "10.0.0.5:9000"}`, "url", "must be http://HOST:PORT"},
		{`{"name": "api-1", "url": "ftp://10.0.0.5"}`, "url", "must be http://HOST:PORT"},
		{`{"name": "api-1", "url": "http://10.0.0.5:90000"}`, "url", "must be http://HOST:PORT"},
		{`{"name": "api-1", "url": "http://0.0.0.0:9000"}`, "url", "must be http://HOST:PORT"},
		{`{"name": "api-1", "url": "http://me:secret@10.0.0.5"}`, "url", "must not contain credentials"},
		{`{"name": "api-1", "url": "http://10.0.0.5/api"}`, "url", "must end after the port"},
		{`{"name": "api 1", "url": "http://10.0.0.5"}`, "name", "must be 1 to 64 letters"},
		{`{"name": "a", "url": "http://10.0.0.5", "contexts": ["api"]}`, "contexts[0]", "must be a path"},
		{`{"name": "a", "url": "http://10.0.0.5", "contexts": ["/", "/api/*"]}`, "contexts[1]", "must not contain *: /api already includes all paths below it"},
		{`{"name": "a", "url": "http://10.0.0.5", "contexts": ["/api*"]}`, "contexts[0]", "must not contain *: /api already includes all paths below it"},
		{`{"name": "a", "url": "http://10.0.0.5", "contexts": ["/*"]}`, "contexts[0]", "must not contain *: / already includes all paths below it"},
		{`{"name": "a", "url": "http://10.0.0.5", "contexts": []}`, "contexts", "must list at least one path"},
		{`{"name": "a", "url": "http://10.0.0.5", "load": 101}`, "load", "must be at most 100"},
		{`{"name": "a", "url": "http://10.0.0.5", "affinity_cookie": "a b"}`, "affinity_cookie", "must be a cookie name"},
		{`{"name": "a", "url": "http://10.0.0.5", "affinity_cookie": "JSESSIONID"}`, "affinity_cookie", "is the applications' session cookie"},
		{`{"name": "a", "url": "http://10.0.0.5", "weight": 1}`, "weight", ""},
		{`{"name": "a", "url": "http://10.0.0.5", "contexts": ["/tcp:mqtt"]}`, "contexts[0]", "is the name of TCP workers"},
		{`{"name": "a", "url": "tcp://10.0.0.5:1883", "balancer": "mqtt", "domain": "blue", "load": 0}`, "", ""},
		{`{"name": "a", "url": "tcp://10.0.0.5:1883", "balancer": "mqtt", "contexts": ["/"], "response_timeout": "0s"}`, "", ""},
		{`{"name": "a", "url": "tcp://10.0.0.5", "balancer": "mqtt"}`, "url", "must end with the worker's port"},
		{`{"name": "a", "url": "tcp://10.0.0.5:1883/x", "balancer": "mqtt"}`, "url", "must end with the worker's port"},
		{`{"name": "a", "url": "tcp://10.0.0.5:1883"}`, "balancer", "is required for a TCP worker"},
		{`{"name": "a", "url": "tcp://10.0.0.5:1883", "balancer": "mqtt", "contexts": ["/x"]}`, "contexts", "applies only to HTTP"},
		{`{"name": "a", "url": "tcp://10.0.0.5:1883", "balancer": "mqtt", "hosts": ["a.example"]}`, "hosts", "applies only to HTTP"},
		{`{"name": "a", "url": "tcp://10.0.0.5:1883", "balancer": "mqtt", "affinity_cookie": "A"}`, "affinity_cookie", "applies only to HTTP"},
		{`{"name": "a", "url": "tcp://10.0.0.5:1883", "balancer": "mqtt", "response_timeout": "1s"}`, "response_timeout", "applies only to HTTP"},
		{`{"name": "a"`, "", "invalid JSON"},
		{`[]`, "", ""},
		{`null`, "", ""},
		{`{}]}, "x": [{}`, "", "invalid JSON"},
	} {
		_, err := LoadWorker([]byte(x.item))
		if err == nil {
			if x.key != "" || x.rule != "" || len(x.item) < 5 {
				t.Errorf("%s is taken", x.item)
			}
			continue
		}
		first := err.(Errors).List[0]
		if len(x.item) > 4 && (first.Key != x.key || !strings.Contains(first.Rule, x.rule) || x.key+x.rule == "") {
			t.Errorf("%s: %+v, want %s: %s", x.item, first, x.key, x.rule)
		}
	}
}

// Two workers with one address cause a warning, unless they serve different applications.
func TestWorkersWithOneAddress(t *testing.T) {
	for second, warns := range map[string]bool{
		"url: http://H1:80/":                                    true,
		"url: http://h1, contexts: [/b, /a/]":                   true,
		"url: http://h1, contexts: [/b]":                        false,
		"url: http://h1, contexts: [/a], hosts: [x.example]":    false,
		"url: http://h1, contexts: [/a], hosts: [SHOP.example]": true,
		"url: http://h1:81, contexts: [/a]":                     false,
	} {
		contexts := map[bool]string{true: ", contexts: [/a]", false: ""}[strings.Contains(second, "contexts")]
		c, err := LoadShared("q.yaml", []byte("shared: {workers: [{name: a, url: http://h1, hosts: [shop.example]"+contexts+"}, {name: b, "+second+"}]}"))
		if err != nil {
			t.Fatal(err)
		}
		if warned := len(c.Warnings) == 1 && strings.HasSuffix(c.Warnings[0], ": is also the address of a, so this backend receives the requests of both workers"); warned != warns || (!warns && len(c.Warnings) > 0) {
			t.Errorf("%s: %q", second, c.Warnings)
		}
	}
}

// Worker names must be unique, and the workers of a balancer must use the same cookie.
func TestWorkersAreValidatedTogether(t *testing.T) {
	for _, x := range []struct{ workers, want string }{
		{"{name: a, url: http://h1}, {name: b, url: http://h1}", ""},
		{"{name: a, url: http://h1}, {name: a, url: http://h2}", "shared.workers[1].name: a: is already the name of shared.workers[0]"},
		{"{name: a, url: http://h1, affinity_cookie: A}, {name: b, url: http://h2, affinity_cookie: B}", "shared.workers[1].affinity_cookie: B: must be the same"},
		{"{name: a, url: http://h1, affinity_cookie: A}, {name: b, url: http://h2, affinity_cookie: B, balancer: b}", ""},
	} {
		_, err := LoadShared("q.yaml", []byte("shared: {workers: ["+x.workers+"]}"))
		if got := ""; err != nil {
			got = err.Error()
			if x.want == "" || !strings.Contains(got, x.want) {
				t.Errorf("%s: %s, want %q", x.workers, got, x.want)
			}
		} else if x.want != "" {
			t.Errorf("%s is taken, want %q", x.workers, x.want)
		}
	}
}
