package config

import (
	"strings"
	"testing"
)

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
