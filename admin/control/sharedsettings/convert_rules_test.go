package sharedsettings

import (
	"fmt"
	"net/netip"
	"reflect"
	"strings"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

// ruleKeySamples has, for each key of config.Rule, a rule that uses the key and matches
// GET http://a.example:8080/ from any client, and the text that Explain must show for it.
var ruleKeySamples = map[string]struct{ rule, explained string }{
	"hosts":              {"hosts: [a.example, www.*], action: reject", "a.example, www.*"},
	"path_regex":         {"path_regex: ^/$, action: reject", "the path matches ^/$"},
	"when":               {"when: [{cookie: beta, not: true}, {field: method, equals: GET}], action: reject", "cookie beta is absent"},
	"rewrite_path":       {"rewrite_path: /v2", "rewrite_path /v2"},
	"rewrite_query":      {"rewrite_query: ''", `rewrite_query ""`},
	"path_prefix":        {"path_prefix: /*, action: reject", "/*"},
	"path":               {"path: /, action: reject", "exact path"},
	"ports":              {"ports: [8080], action: reject", "port 8080"},
	"methods":            {"methods: [GET], action: reject", "GET"},
	"clients":            {"clients: [0.0.0.0/0], action: reject", "from 0.0.0.0/0"},
	"scheme":             {"scheme: http, action: reject", "over http"},
	"action":             {"action: reject", "reject"},
	"balancer":           {"action: route, balancer: blue", "only balancer blue"},
	"status":             {"action: reject, status: 410", "410"},
	"to":                 {"action: redirect, to: 'https://b.example/'", "redirect to https://b.example/"},
	"keep_path":          {"action: redirect, to: 'https://b.example/x', keep_path: true", "to https://b.example/x/"},
	"allow_clients":      {"allow_clients: [all]", "allow_clients all"},
	"client_certificate": {"client_certificate: none", "client_certificate none"},
	"auth":               {"auth: {type: basic, file: /etc/users, realm: A, users: [alice], user_header: X-U}", "auth basic (401 without the password of alice in /etc/users)"},
	"rate_limit":         {"rate_limit: {requests: 5, per: 1m, burst: 9, header: X-K}", "rate_limit 5 per 1m for each X-K (429 after a burst of 9)"},
	"redirect_to_https":  {"redirect_to_https: false", "redirect_to_https false"},
	"replace_prefix":     {"replace_prefix: /v2", "replace_prefix /v2"},
	"rewrite_response":   {"rewrite_response: false", "rewrite_response false"},
	"root":               {"action: files, root: /srv/www", "files from /srv/www"},
	"index":              {"action: files, root: /srv/www, index: start.html", "index start.html"},
	"fallback":           {"action: files, root: /srv/www, fallback: workers", "fallback workers"},
	"compress":           {"compress: true", "compress true"},
	"body_bytes":         {"body_bytes: 512", "body_bytes 512"},
	"response_timeout":   {"response_timeout: 5s", "response_timeout 5s"},
	"request_headers":    {"request_headers: {set: {X-A: a}, add: {X-B: b}, remove: [X-C], edit: [{name: X-D, regex: a}]}", "request_headers X-A"},
	"response_headers":   {"response_headers: {set: {X-A: a}, add: {X-B: b}, remove: [X-C], edit: [{name: X-D, regex: a, replacement: b, all: true}]}", "response_headers X-A"},
	"error_pages":        {"error_pages: {503: Back soon}", "error_pages 503"},

	"replace_worker_errors": {"replace_worker_errors: [404, 500]", "replace_worker_errors 404 500"},
	"trace":                 {"trace: false", "trace false"},
	"cache":                 {"cache: {ttl: 10s, stale_for: 0s, ignore_cookies: [_ga*, theme]}", "cache true (ttl 10s, stale_for 0s, ignore_cookies _ga* theme)"},
	"judge":                 {"judge: false", "judge false"},
	"log":                   {"log: false", "log false"},
	"body":                  {"action: respond, body: hello", "respond with 200 and text/plain"},
	"precompressed":         {"action: files, root: /srv/www, precompressed: true", "precompressed"},
	"request_header_files":  {"request_header_files: {X-Key: /etc/key}", "request_headers X-Key"},
	"ajp_attributes":        {"ajp_attributes: {app.tenant: $host}", "ajp_attributes app.tenant"},
	"encoded_slash":         {"encoded_slash: keep", "encoded_slash keep"},
	"encoded_backslash":     {"encoded_backslash: keep", "encoded_backslash keep"},
	"upgrade_protocols":     {"upgrade_protocols: [jboss-remoting]", "upgrade_protocols jboss-remoting"},
}

// Every rule key must be listed in three key tables and handled by ruleInLog and ruleInFile. If it
// is missing in package config, the rule is reported as having no effect; in fsm, the encoding
// loses the key; in proxy/route, Explain omits it.
func TestRuleKeyTablesAgree(t *testing.T) {
	reachesLog := map[string]bool{}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[config.Rule]()) {
		key := field.Tag.Get("key")
		if field.Tag.Get("into") != "" {
			continue // merged into another key when the configuration is loaded
		}
		sample, ok := ruleKeySamples[key]
		if !ok {
			t.Errorf("%s: no entry in ruleKeySamples", key)
			continue
		}
		cfg, err := config.LoadShared("q.yaml", []byte("shared: {rules: [{"+sample.rule+"}]}"))
		if err != nil {
			t.Errorf("%s: %v", key, err)
			continue
		}
		configured := cfg.Shared.Rules[0]
		state := replicateRule(t, ruleInLog(configured))
		replicated := state.Settings().Rules[0]
		if got := RuleInFile(replicated); !reflect.DeepEqual(got, configured) {
			t.Errorf("%s: after replication the rule is %+v, want %+v", key, got, configured)
		}
		for _, f := range reflect.VisibleFields(reflect.TypeFor[fsm.Rule]()) {
			reachesLog[f.Name] = reachesLog[f.Name] || !reflect.ValueOf(replicated).FieldByIndex(f.Index).IsZero()
		}

		path, _ := route.ParsePath("/", route.PathOptions{})
		request := route.NewFacts("a.example", path, nil)
		request.Method, request.Port, request.Client = "GET", 8080, netip.MustParseAddr("192.0.2.1")
		x := route.Explain(route.Compile(state, route.Options{}), &request)
		if len(x.Steps) == 0 || x.Steps[0].Step != "rule" || !strings.Contains(fmt.Sprint(x.Steps[0], x.Outcome), sample.explained) {
			t.Errorf("%s: Explain returns %v, %q; want a rule step with %q", key, x.Steps, x.Outcome, sample.explained)
		}
	}
	for name, reached := range reachesLog {
		if !reached {
			t.Errorf("no configuration key sets fsm.Rule.%s", name)
		}
	}
}

// replicateRule returns the state that results from encoding, decoding and applying a rule.
func replicateRule(t *testing.T, rule fsm.Rule) *fsm.State {
	t.Helper()
	settings := fsm.DefaultSettings()
	settings.Rules = []fsm.Rule{rule}
	encoded, err := fsm.EncodeEntry(fsm.Entry{Schema: fsm.SchemaVersion, Commands: []fsm.Command{
		{Op: fsm.OpSchema, Version: fsm.SchemaVersion},
		{Op: fsm.OpSettings, Settings: &settings},
	}})
	if err != nil {
		t.Fatal(err)
	}
	entry, err := fsm.DecodeEntry(encoded)
	if err != nil {
		t.Fatal(err)
	}
	state, results, err := fsm.Apply(fsm.New(), entry)
	if err != nil || results[1].Code != fsm.OK {
		t.Fatalf("apply %+v: %+v, %v", rule, results, err)
	}
	return state
}
