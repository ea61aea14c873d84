package config

import (
	"strings"
	"testing"
)

func TestHeaderPatternsAreValidated(t *testing.T) {
	wantRuleFindings(t, map[string]string{
		`{request_headers: {remove: [X-B3-*], set: {X-B3-Sampled: "0"}}}`:         "",
		`{request_headers: {remove: [X-*]}, response_headers: {remove: [Ho*]}}`:   "",
		`{request_headers: {remove: [Ho*]}}`:                                      "also matches Host, which rules cannot remove; use a longer prefix",
		`{response_headers: {remove: ["*"]}}`:                                     "which rules cannot remove",
		`{response_headers: {remove: [content_*]}}`:                               "also matches Content-Length",
		`{request_headers: {remove: [Upgrade*]}}`:                                 "also matches Upgrade",
		`{request_headers: {remove: [Q*]}}`:                                       "also matches Quorate-*",
		`{request_headers: {remove: [Quorate_P*]}}`:                               "are reserved",
		`{request_headers: {remove: [X-*-Id]}}`:                                   "* can only be the last character",
		`{request_headers: {remove: [X-**]}}`:                                     "* can only be the last character",
		`{request_headers: {set: {X-*: a}}}`:                                      "only remove accepts a pattern",
		`{response_headers: {add: {X-*: a}}}`:                                     "only remove accepts a pattern",
		`{response_headers: {edit: [{name: X-*, regex: a}]}}`:                     "only remove accepts a pattern",
		`{request_header_files: {X-*: /etc/a}}`:                                   "only remove accepts a pattern",
		`{response_headers: {remove: [X-*], edit: [{name: X-A, regex: a}]}}`:      "leaves nothing to edit",
		`{request_headers: {remove: [X-*]}}, {request_headers: {set: {X-A: b}}}`:  "has no effect: shared.rules[0] matches",
		`{request_headers: {remove: [X-*]}}, {response_headers: {set: {X-A: b}}}`: "",
		`{request_headers: {set: {X-A: b}}}, {request_headers: {remove: [X-*]}}`:  "",
	})
}

func TestForwardingKeysAreValidated(t *testing.T) {
	edit := func(item string) string { return "response_headers: {edit: [{" + item + "}]}" }
	for rule, want := range map[string]string{
		edit(`name: Set-Cookie, regex: ' ?Domain=(.*)', replacement: ' $1 $host'`): "",
		edit(`name: A, regex: '(a'`):                                      "edit[0].regex: (a: must be a regular expression",
		edit(`name: A`):                                                   "is required",
		edit(`regex: a`):                                                  "is not a valid header name",
		edit(`name: Content-Length, regex: a`):                            "hop-by-hop or framing header",
		edit(`name: A, regex: a, replacement: $1`):                        "$1 is not a group of the pattern",
		edit(`name: A, regex: a, replacement: $user`):                     "unknown variable $user",
		edit(`name: A, regex: a, replacement: "\r\nB: b"`):                "without control characters",
		"response_headers: {remove: [a], edit: [{name: A, regex: a}]}":    "leaves nothing to edit",
		"request_headers: {edit: [{name: Host, regex: a}]}":               "the Host header can be set",
		"replace_worker_errors: [404, 500]":                               "",
		"replace_worker_errors: [302]":                                    "must be all, none or a status from 400 to 599",
		"replace_worker_errors: [all, 404]":                               "all cannot be combined",
		"upgrade_protocols: []":                                           "use [none]",
		"upgrade_protocols: [none, websocket]":                            "none cannot be combined",
		"upgrade_protocols: [h2c]":                                        "never tunneled",
		"encoded_slash: on":                                               "must be reject, keep or decode",
		"ajp_attributes: {REMOTE_USER: a, app.zone: $host}":               "",
		"ajp_attributes: {$host: a}":                                      "cannot contain variables",
		"ajp_attributes: {javax.servlet.include.request_uri: /}":          "control the servlet container",
		"ajp_attributes: {jakarta.servlet.include.servlet_path: /}":       "control the servlet container",
		"ajp_attributes: {org.apache.catalina.jsp_file: /WEB-INF/a.html}": "control the servlet container",
		"ajp_attributes: {AJP_REMOTE_PORT: '1'}":                          "part of the AJP protocol",
		"ajp_attributes: {secret: a}":                                     "part of the AJP protocol",
		"ajp_attributes: {a: " + strings.Repeat("x", 5000) + "}":          "a request that does not fit gets 431",
	} {
		var got string
		if cfg, err := LoadShared("q.yaml", []byte("shared: {rules: [{"+rule+"}]}")); err != nil {
			got = err.Error()
		} else {
			got = strings.Join(cfg.Warnings, "\n")
		}
		if !strings.Contains(got, want) || (want == "" && got != "") {
			t.Errorf("%.80s: %q, want %q", rule, got, want)
		}
	}
}
