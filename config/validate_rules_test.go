package config

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// An error page file is read with the configuration, and is equivalent to inline text.
func TestErrorPageFiles(t *testing.T) {
	chdirToFixtures(t)
	const page = "<h1>Back soon</h1>\r\n\t\"$request_id\" costs 5$$ \u2028ü\n\n"
	writeTestFile(t, "sorry.html", "\ufeff"+page, 0o644)
	writeTestFile(t, "long.html", strings.Repeat("x", maxPage+1), 0o644)
	writeTestFile(t, "latin1.html", "zur\xfcck", 0o644)
	writeTestFile(t, "script.html", "var $el", 0o644)
	const rule = "shared:\n  rules:\n    - error_page_files: "
	writeTestFile(t, "q.yaml", rule+"{502: sorry.html, 503: sorry.html}\n", 0o644)
	c := mustLoad(t, Source{File: "q.yaml"})
	if r := c.Shared.Rules[0]; !reflect.DeepEqual(r.ErrorPages, map[string]string{"502": page, "503": page}) || r.ErrorPageFiles != nil {
		t.Errorf("%+v", r)
	}
	var b bytes.Buffer
	if err := c.Effective(&b); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(b.String(), "    - error_pages: {502: ") || !strings.Contains(b.String(), "# q.yaml:3, cluster-wide") {
		t.Errorf("printed without the pages or their place:\n%s", b.String())
	}
	writeTestFile(t, "again.yaml", b.String(), 0o644)
	if again := mustLoad(t, Source{File: "again.yaml"}); !reflect.DeepEqual(again.Shared, c.Shared) {
		t.Errorf("printed and read again:\n%+v", again.Shared.Rules)
	}

	for files, want := range map[string]string{
		"{502: none.html}":   "502: none.html: file does not exist",
		"{502: .}":           "502: .: is not a regular file",
		"{502: long.html}":   "502: long.html: must be UTF-8 text of at most 64 KiB",
		"{502: latin1.html}": "502: latin1.html: must be UTF-8 text of at most 64 KiB",
		"{502: script.html}": "502: script.html: unknown variable $el: use $client_ip, $scheme, $host or $request_id, or $$ for a literal dollar sign",
		"{200: sorry.html}":  "200: sorry.html: the key must be a status from 400 to 599",
		"{502: sorry.html}\n      error_pages: {502: x}": "502: sorry.html: status 502 is also defined in error_pages",
	} {
		if got := errorsOf(t, rule+files+"\n"); !strings.Contains(got, "shared.rules[0].error_page_files."+want) {
			t.Errorf("%s: %s, want %s", files, got, want)
		}
	}
	// A configuration received from another host cannot read local files.
	_, err := LoadSent("body", []byte(rule+"{502: sorry.html}\n"))
	if want := "body:3: shared.rules[0].error_page_files.502: sorry.html: files cannot be referenced in an API request\n  send the contents in error_pages instead\nbody: 1 error"; err == nil || err.Error() != want {
		t.Errorf("%v, want %s", err, want)
	}
}

// SharedText contains the keys that were set and the contents of files, and loads to the same
// settings.
func TestSharedText(t *testing.T) {
	chdirToFixtures(t, "testdata/quorate.yaml")
	writeTestFile(t, "sorry.html", "Sorry: $$5 {\"a\", b} #\n", 0o644)
	for _, text := range []string{
		"",
		"traffic: {timeouts: {idle: 30s}}\n",
		"shared: {no_context_status: 410, limits: {workers: 5}, affinity: {cookie: SID}, use_alias: true}\n",
		string(readTestFile(t, "quorate.yaml")),
		`shared:
  rules:
    - hosts: ["*", "*.x.example"]
      path_prefix: /a
      path: /a/b
      ports: [80]
      methods: [GET]
      clients: [10.0.0.1]
      scheme: http
      action: redirect
      to: /b
      keep_path: true
      allow_clients: [all]
      client_certificate: none
      redirect_to_https: false
      replace_prefix: /
      body_bytes: 0
      response_timeout: 10m
      request_headers: {set: {X-A: "$client_ip, \"b\""}, add: {X-B: "1: 2"}, remove: [C]}
      error_pages: {404: "null", 500: "a: b"}
      error_page_files: {502: sorry.html}
`,
	} {
		c, err := LoadShared("a", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		again, err := LoadSent("b", c.SharedText())
		if err != nil {
			t.Fatalf("%v in\n%s", err, c.SharedText())
		}
		if !reflect.DeepEqual(again.Shared, c.Shared) || again.KeysSet() != c.KeysSet() {
			t.Errorf("%s\nmeans\n%+v, want\n%+v", c.SharedText(), again.Shared, c.Shared)
		}
	}
}

// A rule in the first release's format with "*" inside its path is accepted with a warning.
func TestStarInOldRule(t *testing.T) {
	c, err := LoadShared("q.yaml", []byte("shared: {rules: [{path_prefix: /shop/*/x, action: reject}]}\n"))
	if err != nil {
		t.Fatal(err)
	}
	want := "path_prefix: /shop/*/x: can contain * only at the end: use /shop to match all paths with that prefix"
	if len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], want) {
		t.Errorf("warnings %q, want %q", c.Warnings, want)
	}
}

// A "*" that would be matched literally is rejected, because the rule would leave the intended
// paths unprotected.
func TestStarsInPaths(t *testing.T) {
	for keys, want := range map[string]string{
		"path_prefix: /old*":                        "",
		"path_prefix: /old/*":                       "",
		"path_prefix: /*":                           "",
		"path_prefix: /shop/*/x":                    "path_prefix: /shop/*/x: can contain * only at the end: use /shop to match all paths with that prefix",
		"path_prefix: /shop/**":                     "path_prefix: /shop/**: can contain * only at the end: use /shop to match all paths with that prefix",
		"path_prefix: /*/x":                         "path_prefix: /*/x: can contain * only at the end: use / to match all paths with that prefix",
		"path_prefix: /a*.php":                      "path_prefix: /a*.php: can contain * only at the end: use /a* to match all paths with that prefix",
		"path: /shop/admin/*":                       "path: /shop/admin/*: must not contain *: use path_prefix: /shop/admin to match all paths with that prefix",
		"path: /old*":                               "path: /old*: must not contain *: use path_prefix: /old* to match all paths with that prefix",
		"path_prefix: /old, replace_prefix: /new/*": "replace_prefix: /new/*: must not contain *: the rest of the path after path_prefix is appended automatically",
	} {
		_, err := LoadShared("q.yaml", []byte("shared: {rules: [{allow_clients: [none], "+keys+"}]}\n"))
		if want == "" {
			if err != nil {
				t.Errorf("%s: %v", keys, err)
			}
		} else if err == nil || !strings.HasPrefix(err.Error(), "q.yaml:1: shared.rules[0]."+want+"\n") {
			t.Errorf("%s: %v, want %s", keys, err, want)
		}
	}
}

// An empty matcher list is rejected, because it would match everything.
func TestEmptyLists(t *testing.T) {
	for _, key := range []string{"hosts", "ports", "methods", "clients"} {
		_, err := LoadShared("q.yaml", []byte("shared: {rules: [{"+key+": [], allow_clients: [all]}]}\n"))
		want := "q.yaml:1: shared.rules[0]." + key + ": []: must not be empty\n  omit the setting to match everything\nq.yaml: 1 error"
		if err == nil || err.Error() != want {
			t.Errorf("%v, want %s", err, want)
		}
	}
	if _, err := LoadShared("q.yaml", []byte("shared: {workers: [{name: a, url: http://h, hosts: []}]}\n")); err == nil || !strings.Contains(err.Error(), "shared.workers[0].hosts: []: must not be empty") {
		t.Error(err)
	}
	// An empty host list causes only a warning in a rule that sets just an action. The first
	// release accepted such rules, and one of its examples had hosts: [].
	c, err := LoadShared("q.yaml", []byte("shared: {rules: [{hosts: [], action: reject}]}\n"))
	if want := []string{"q.yaml:1: shared.rules[0].hosts: []: an empty list matches all hosts; if that is intended, omit the setting"}; err != nil || !slices.Equal(c.Warnings, want) {
		t.Errorf("%v, %q, want %q", err, c.Warnings, want)
	}
	if _, err := LoadShared("q.yaml", []byte("shared: {rules: [{clients: [], action: reject}]}\n")); err == nil {
		t.Error("a blocklist without networks refuses everybody")
	}
	if c, err := LoadShared("q.yaml", []byte("shared: {rules: [], workers: []}\n")); err != nil || !c.Given("shared.rules") {
		t.Errorf("none at all: %v", err)
	}
}

// A key causes a warning if and only if an earlier rule sets the same key for all of the same
// requests.
func TestShadowedKeysCauseWarning(t *testing.T) {
	for _, x := range []struct {
		rules string
		want  []string // each warning as "RULE KEY SHADOWING_RULE", with rules given by index
	}{
		{"[{action: reject}, {path_prefix: /a, action: reject}]", []string{"1 action 0"}},
		{"[{path_prefix: /a, action: reject}, {action: reject}]", nil},
		{"[{body_bytes: 1}, {path_prefix: /a, body_bytes: 2, response_timeout: 1s}]", []string{"1 body_bytes 0"}},
		{"[{path_prefix: /a, action: reject}, {path_prefix: /a/b, action: reject}, {path_prefix: /ab, action: reject}, {path: /a, action: reject}]",
			[]string{"1 action 0", "3 action 0"}},
		{"[{path_prefix: /x/a*, action: reject}, {path_prefix: /x/a, action: reject}, {path: /x/ab, action: reject}, {path_prefix: /x/ab*, action: reject}, {path_prefix: /x, action: reject}]",
			[]string{"1 action 0", "2 action 0", "3 action 0"}},
		{"[{path_prefix: /x/a, action: reject}, {path_prefix: /x/a*, action: reject}]", nil},
		{"[{path: /a, action: reject}, {path_prefix: /a, action: reject}, {path: /a, action: reject}]", []string{"2 action 0"}},
		{"[{hosts: ['*.b.example'], action: reject}, {hosts: [a.B.example], action: reject}, {hosts: [b.example], action: reject}, {hosts: ['*.a.b.example'], action: reject}]",
			[]string{"1 action 0", "3 action 0"}},
		{"[{hosts: [a.example, b.example], action: reject}, {hosts: [b.example], action: reject}, {hosts: [b.example, c.example], action: reject}]", []string{"1 action 0"}},
		{"[{hosts: ['*'], action: reject}, {hosts: [a.example], action: reject}, {hosts: ['*'], path_prefix: /x, action: reject}, {action: reject}]", []string{"2 action 0"}},
		{"[{methods: [GET, HEAD], action: reject}, {methods: [GET], action: reject}, {methods: [POST], action: reject}, {action: reject}]", []string{"1 action 0"}},
		{"[{ports: [80], action: reject}, {ports: [80, 443], action: reject}, {ports: [443], action: reject}]", []string{"2 action 1"}},
		{"[{clients: [10.0.0.0/8], action: reject}, {clients: [10.1.0.0/16], action: reject}, {clients: [0.0.0.0/0], action: reject}]", []string{"1 action 0"}},
		{"[{scheme: http, action: reject}, {scheme: https, action: reject}, {scheme: http, path_prefix: /x, action: reject}]", []string{"2 action 0"}},
		{"[{request_headers: {set: {X-A: a}}}, {request_headers: {add: {x-a: b}, remove: [X-B, X-A]}, response_headers: {set: {X-A: a}}}]",
			[]string{"1 request_headers.add.x-a 0", "1 request_headers.remove[1] 0"}},
		{"[{error_pages: {503: a}}, {error_pages: {502: b, 503: b}}]", []string{"1 error_pages.503 0"}},
		{"[{allow_clients: [all], path_prefix: /a/health}, {allow_clients: [none], path_prefix: /a}]", nil},
	} {
		c, err := LoadShared("q.yaml", []byte("shared: {rules: "+x.rules+"}\n"))
		if err != nil {
			t.Fatalf("%s: %v", x.rules, err)
		}
		var got []string
		for _, w := range c.Warnings {
			_, w, _ = strings.Cut(w, "shared.rules[")
			key, by, found := strings.Cut(w, "has no effect: shared.rules[")
			if !found {
				t.Errorf("%s: %s", x.rules, w)
			}
			rule, key, _ := strings.Cut(key, "].")
			key, _, _ = strings.Cut(key, ": ")
			got = append(got, rule+" "+key+" "+by[:1])
		}
		if !slices.Equal(got, x.want) {
			t.Errorf("%s: %q, want %q", x.rules, got, x.want)
		}
	}
	want := "q.yaml:1: shared.rules[1].body_bytes: 2: has no effect: shared.rules[0] matches the same requests and takes precedence"
	if c, err := LoadShared("q.yaml", []byte("shared: {rules: [{body_bytes: 1}, {body_bytes: 2}]}\n")); err != nil || !slices.Equal(c.Warnings, []string{want}) {
		t.Errorf("%v, %q, want %q", err, c.Warnings, want)
	}
	many := "shared: {rules: [" + strings.Repeat("{action: reject}, ", 100) + "]}\n"
	if c, err := LoadShared("q.yaml", []byte(many)); err != nil || len(c.Warnings) != 11 || c.Warnings[10] != ("q.yaml:1: 89 more settings in shared.rules have no effect") {
		t.Errorf("%v, %q", err, c.Warnings)
	}
}

// A reject or redirect action makes the forwarding keys of the same and later rules ineffective.
func TestKeysAfterLocalResponseCauseWarning(t *testing.T) {
	for rules, want := range map[string]string{
		"[{scheme: http, redirect_to_https: true, action: reject}]":                                      "shared.rules[0].redirect_to_https: true: has no effect: the reject action of the same rule responds first",
		"[{path_prefix: /a, allow_clients: [10.0.0.0/8], action: redirect, to: /b}]":                     "shared.rules[0].allow_clients: [10.0.0.0/8]: has no effect: the redirect action of the same rule responds first",
		"[{action: reject, request_headers: {remove: [X-A]}}]":                                           "shared.rules[0].request_headers.remove[0]: X-A: has no effect: the reject action of the same rule responds first",
		"[{path_prefix: /a, action: reject}, {path_prefix: /a/b, allow_clients: [none]}]":                "shared.rules[1].allow_clients: [none]: has no effect: the reject action of shared.rules[0] responds first",
		"[{action: reject, redirect_to_https: false, error_pages: {404: a}}]":                            "",
		"[{action: reject, response_headers: {set: {X-A: a}}}]":                                          "",
		"[{action: route, allow_clients: [none]}]":                                                       "",
		"[{path_prefix: /a/b, action: route}, {path_prefix: /a, action: reject, allow_clients: [none]}]": "",
		"[{path_prefix: /a/b, action: route}, {path_prefix: /a, action: reject, body_bytes: 1}]":         "shared.rules[1].body_bytes: 1: has no effect: the reject action of the same rule responds first",
		"[{path_prefix: /b, action: route}, {path_prefix: /a, action: reject, body_bytes: 1}]":           "shared.rules[1].body_bytes: 1: has no effect: the reject action of the same rule responds first",
		// A later route action does not override an earlier reject.
		"[{hosts: [a.example], action: reject}, {hosts: [b.example], path_prefix: /x, action: route}, {hosts: [a.example], path_prefix: /y, allow_clients: [none]}]": "shared.rules[2].allow_clients: [none]: has no effect: the reject action of shared.rules[0] responds first",
	} {
		c, err := LoadShared("q.yaml", []byte("shared: {rules: "+rules+"}\n"))
		if err != nil {
			t.Fatalf("%s: %v", rules, err)
		}
		if got := strings.Join(c.Warnings, "\n"); got != strings.TrimSuffix("q.yaml:1: "+want, "q.yaml:1: ") {
			t.Errorf("%s: %q, want %q", rules, got, want)
		}
	}
}

// Invalid values outside `shared` are found without reading files or checking keys against each
// other.
func TestErrorsOutsideSharedAreFound(t *testing.T) {
	text := `colour: red
cluster: {join: ["lb2:7301"], secret_file: nowhere}
log: {level: debu}
shared: {voters: 3}
traffic: {listeners: [{address: ":8443", tls: {cert_file: nowhere}}], timeouts: {idle: soon}}
`
	c, err := LoadShared("q.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range c.WrongBeside() {
		got = append(got, e.Place+" "+e.Key)
	}
	if want := []string{"q.yaml:1 colour", "q.yaml:3 log.level", "q.yaml:5 traffic.timeouts.idle"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// A rule that needs a port or client certificate that no listener provides causes a warning.
func TestRulesWithoutListener(t *testing.T) {
	chdirToFixtures(t)
	rule := []string{"shared.rules[0].client_certificate=required", "shared.rules[0].ports=8080,8443"}
	asks := []string{"traffic.listeners=:8080,:8443", "traffic.listeners[1].tls.cert_file=cert.pem", "traffic.listeners[1].tls.key_file=key.pem",
		"traffic.listeners[1].tls.client_auth=request", "traffic.listeners[1].tls.client_ca_file=cert.pem"}
	for _, x := range []struct {
		set  []string
		want []string
	}{
		{nil, nil}, // no warning: a file with only shared keys does not describe the listeners
		{[]string{"replica.name=lb1"}, []string{
			"--set: shared.rules[0].client_certificate: required: no traffic listener requests client certificates; set tls.client_auth: request on a listener",
			"--set: shared.rules[0].ports[1]: 8443: no traffic listener has this port",
		}},
		{asks, nil},
		{append(slices.Clip(asks), "traffic.listeners[0].balancer=db"), []string{
			"--set: shared.rules[0].ports[0]: 8080: no rule applies to a TCP listener; restrict its clients with the listener's allowed_cidrs",
		}},
		{[]string{"traffic.listeners="}, nil},
	} {
		if c := mustLoad(t, Source{Set: append(x.set, rule...)}); !slices.Equal(c.Warnings, x.want) {
			t.Errorf("%q: %q, want %q", x.set, c.Warnings, x.want)
		}
	}
}

// A valid rule that is probably a mistake causes a warning.
func TestSuspiciousRulesCauseWarning(t *testing.T) {
	const circle = ": causes a redirect loop back to this rule"
	for rules, want := range map[string]string{
		"[{path: '/id/[0-9]+', action: reject}]":                                       "shared.rules[0].path: /id/[0-9]+: [0-9] is matched literally; for a pattern, use path_regex",
		"[{path_prefix: '/shop/{id}', action: reject}]":                                "shared.rules[0].path_prefix: /shop/{id}: {id} is matched literally; for a pattern, use path_regex",
		"[{path_prefix: /a%20b, action: reject}]":                                      "shared.rules[0].path_prefix: /a%20b: must be written without percent-encoding: /a b",
		"[{path_prefix: /a/../b, action: reject}]":                                     "shared.rules[0].path_prefix: /a/../b: must not contain // or dot segments, because such a path never matches a request",
		"[{path_prefix: /a%2fb, action: reject}]":                                      "",
		"[{path: /a, action: redirect, to: 'https://$host/x'}]":                        "shared.rules[0].to: https://$host/x: $host is sent to clients literally, because the rule has neither path_regex nor when; to redirect within the same host, specify only a path",
		"[{path: /a, action: redirect, to: '/b?price=5$'}]":                            "",
		"[{path: /a, action: redirect, to: '/b?c#d'}]":                                 "",
		"[{path_prefix: /shop/b/*, allow_clients: [none]}]":                            "shared.rules[0].path_prefix: /shop/b/*: does not protect /shop/b itself; use /shop/b, which also covers all paths below it",
		"[{path_prefix: /shop/b/, action: reject}]":                                    "shared.rules[0].path_prefix: /shop/b/: does not protect /shop/b itself; use /shop/b, which also covers all paths below it",
		"[{path_prefix: /b/, action: reject}, {path: /b, action: redirect, to: /}]":    "",
		"[{path_prefix: /b/, allow_clients: [all]}]":                                   "",
		"[{path_prefix: /, action: redirect, to: https://b.example, keep_path: true}]": "",

		"[{path_prefix: /shop, action: redirect, to: /shop/new, keep_path: true}]":                         "shared.rules[0].to: /shop/new" + circle,
		"[{path_prefix: /shop/new, action: route}, {path_prefix: /shop, action: redirect, to: /shop/new}]": "",
		"[{path: /shop, action: redirect, to: /shop/new}]":                                                 "",
		"[{path: /a, action: redirect, to: /b}, {path: /b, action: redirect, to: /a}]":                     "shared.rules[0].to: /b" + circle + "\nq.yaml:1: shared.rules[1].to: /a" + circle,
		"[{hosts: [a.example, www.a.example], action: redirect, to: 'http://www.a.example/'}]":             "shared.rules[0].to: http://www.a.example/" + circle,
		"[{hosts: [a.example], action: redirect, to: 'https://a.example/', keep_path: true}]":              "", // no loop: without a TLS listener, another server must handle the https URL
		"[{hosts: [a.example], action: redirect, to: 'http://a.example:9000/'}]":                           "",
		"[{methods: [POST], action: redirect, to: /}]":                                                     "",
		"[{methods: [POST], action: redirect, status: 307, to: /}]":                                        "shared.rules[0].to: /" + circle,
	} {
		c, err := LoadShared("q.yaml", []byte("shared: {rules: "+rules+"}\n"))
		if err != nil {
			t.Errorf("%s: %v", rules, err)
			continue
		}
		if got := strings.Join(c.Warnings, "\n"); got != strings.TrimSuffix("q.yaml:1: "+want, "q.yaml:1: ") {
			t.Errorf("%s: %q, want %q", rules, got, want)
		}
	}
	if _, err := LoadShared("q.yaml", []byte("shared: {rules: [{response_headers: {set: {X-A: "+strings.Repeat("x", maxHeader+1)+"}}}]}\n")); err == nil || !strings.Contains(err.Error(), "must be at most 8 KiB") {
		t.Errorf("a header of more than 8 KiB: %v", err)
	}
	// With a TLS listener, an https URL can point back at this cluster.
	chdirToFixtures(t)
	secured := []string{"traffic.listeners=:8443", "traffic.listeners[0].tls.cert_file=cert.pem", "traffic.listeners[0].tls.key_file=key.pem",
		"shared.rules[0].action=redirect", "shared.rules[0].hosts=a.example", "shared.rules[0].to=https://a.example/"}
	if c := mustLoad(t, Source{Set: secured}); !slices.Equal(c.Warnings, []string{"--set: shared.rules[0].to: https://a.example/" + circle}) {
		t.Errorf("%q", c.Warnings)
	}
	if c := mustLoad(t, Source{Set: append(secured, "shared.rules[0].scheme=http")}); len(c.Warnings) > 0 {
		t.Errorf("%q", c.Warnings)
	}
	// A path that can never match is an error, not a warning, if the rule uses keys added after the
	// first release.
	for path, want := range map[string]string{"/a%20b": "must be written without percent-encoding: /a b", "/a//b": "must not contain // or dot segments", "/a/.": "must not contain // or dot segments", "/a%00": "must not contain percent-encoding", "/a?b": "must be a path without ?"} {
		for _, key := range []string{"path", "path_prefix"} {
			if _, err := LoadShared("q.yaml", []byte("shared: {rules: [{allow_clients: [none], "+key+": '"+path+"'}]}\n")); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s %s: %v, want %s", key, path, err, want)
			}
		}
	}
}

func TestErrorsDoNotRepeatSecrets(t *testing.T) {
	for _, rule := range []string{"request_headers: {Authorization: Bearer hush}", "request_header_files: {Authorization: Bearer hush}", "request_headers: {set: {X-Api-Key: $x hush}}"} {
		if _, err := LoadShared("f", []byte("shared: {rules: [{"+rule+"}]}")); err == nil || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s: %v", rule, err)
		}
	}
}
