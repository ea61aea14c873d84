package config

import (
	"strings"
	"testing"
)

// wantRuleFindings checks that the errors or warnings for each list of rules contain a text, or that there are none.
func wantRuleFindings(t *testing.T, cases map[string]string) {
	t.Helper()
	for rules, want := range cases {
		var got string
		cfg, err := LoadShared("q.yaml", []byte("shared: {rules: ["+rules+"]}"))
		if err != nil {
			got = err.Error()
		} else {
			got = strings.Join(cfg.Warnings, "\n")
		}
		if !strings.Contains(got, want) || (want == "" && got != "") {
			t.Errorf("%.200s: got %q, want %q", rules, got, want)
		}
	}
}

func TestRespondActionIsValidated(t *testing.T) {
	wantRuleFindings(t, map[string]string{
		`{action: respond}`: "",
		`{action: respond, status: 503, body: " Back soon\n"}`:                                "",
		`{action: respond, allow_clients: [10.0.0.0/8], body_bytes: 1}`:                       "",
		`{action: respond, status: 101}`:                                                      "between 200 and 599",
		`{action: respond, status: 302}`:                                                      "use action: redirect",
		`{action: respond, status: 204, body: a}`:                                             "remove the body",
		`{action: reject, body: a}`:                                                           "use error_pages",
		`{action: respond, body: ` + strings.Repeat("a", maxPage+1) + `}`:                     "action: files",
		`{action: respond, body: "*"}`:                                                        "restore the secret",
		`{action: respond, body: "5$"}`:                                                       "$$ for a literal dollar sign",
		`{action: respond, body: "<p>$request_uri"}`:                                          "set Content-Type to text/plain",
		`{action: respond, response_headers: {add: {content-type: a/b}}}`:                     "list it under set",
		`{action: respond, response_headers: {set: {Content-Type: $query}}}`:                  "one rule for each type",
		`{action: respond, compress: true}`:                                                   "uses no worker",
		`{action: respond, request_headers: {set: {X-A: a}}}`:                                 "uses no worker",
		`{action: respond}, {path: /a, action: respond}`:                                      "takes precedence",
		`{action: respond}, {path: /a, allow_clients: [none]}`:                                "",
		`{path: /a, action: reject}, {path: /a, action: respond}`:                             "takes precedence",
		`{action: respond, status: 404, log: false}`:                                          "always logged",
		`{action: redirect, to: "https://a.example/", log: false}`:                            "",
		`{action: route, precompressed: true}`:                                                "use compress: true",
		`{action: respond, body: $query, response_headers: {set: {content-type: text/html}}}`: "could add a script",
	})
}

func TestValuesOfHeadersAreValidated(t *testing.T) {
	const forward = `type: forward, url: "http://a.example/"`
	wantRuleFindings(t, map[string]string{
		`{path_regex: "(a)", request_headers: {set: {X-A: $1, X-B: $request_uri, X-C: $client_subject}}}`: "",
		`{when: [{header: Origin, regex: "(?P<o>a)"}], response_headers: {add: {X-A: "${o}"}}}`:           "",
		`{request_headers: {set: {X-A: $1}}}`:                                                             "requires path_regex in the same rule",
		`{response_headers: {add: {X-A: "a\nb"}}}`:                                                        "single line",
		`{ajp_attributes: {a: $me}}`:                                                                      "unknown variable $me",
		`{request_headers: {set: {Cookie: a=$client_subject}}}`:                                           "use a header of its own",
		`{request_headers: {add: {Authorization: $client_subject}}}`:                                      "use a header of its own",
		`{request_headers: {set: {Cookie: a=$$client_subject}}}`:                                          "",
		`{auth: {` + forward + `, request_headers: {X-A: $request_uri}}}`:                                 "",
		`{auth: {` + forward + `, request_headers: {X-A: $2}}}`:                                           "requires path_regex",
		`{auth: {` + forward + `, request_headers: {Host: a}}}`:                                           "comes from auth.url",
		`{auth: {` + forward + `, request_headers: {X-A: a, x-a: b}}}`:                                    "set twice",
		`{auth: {` + forward + `, request_headers: {X-Key: "*"}}}`:                                        "restore the secret",
		`{auth: {type: none, request_headers: {X-A: a}}}`:                                                 "requires type: forward",
	})
}

// 404 is the default status of the other actions, which a printed configuration omits.
func TestStatusOfRespondSurvivesPrinting(t *testing.T) {
	cfg, err := LoadShared("q.yaml", []byte("shared: {rules: [{path: /a, action: respond, status: 404}, {action: respond, body: \"a\\n\"}]}"))
	if err != nil {
		t.Fatal(err)
	}
	again, err := LoadShared("q.yaml", cfg.SharedText())
	if err != nil {
		t.Fatal(err)
	}
	if rules := again.Shared.Rules; rules[0].Status != 404 || rules[1].Status != 200 || rules[1].Body != "a\n" {
		t.Errorf("%s has the statuses %d and %d", cfg.SharedText(), rules[0].Status, rules[1].Status)
	}
}

func TestTeamCanRespondButNotClaimAHeaderOfAllSites(t *testing.T) {
	for keys, want := range map[string]string{
		"action: respond, body: hello":                          "",
		"response_headers: {set: {X-Subject: $client_subject}}": "",
		"request_headers: {set: {X-Api-Key: $client_subject}}":  "cannot contain $client_subject in a team's file",
	} {
		wantTeamItem(t, "shop", "rules:\n- {hosts: [shop.example], path: /a, "+keys+"}", want)
	}
}
