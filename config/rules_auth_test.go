package config

import (
	"strings"
	"testing"
)

func TestAuthAndRateLimitValidation(t *testing.T) {
	const basic, forward = "auth: {type: basic, file: /etc/users", "auth: {type: forward, url: 'http://a/'"
	for rule, want := range map[string]string{
		"auth: {type: none}": "",
		basic + ", realm: A, users: [a], user_header: Remote_User}":                                    "",
		forward + ", identity_headers: [Authorization], sign_in_url: '/a?b=$uri&c=$url', timeout: 1s}": "",
		"rate_limit: {requests: 0}":                                  "",
		"rate_limit: {requests: 1, per: 24h, burst: 5, header: X-A}": "",

		"auth: {}":                                        "requires a type",
		"auth: , allow_clients: [all]":                    "requires a type",
		"auth: {file: /etc/users}":                        "requires a type",
		"auth: {type: digest}":                            "auth.type",
		"auth: {type: basic}":                             "is required for type: basic",
		"auth: {type: forward}":                           "is required for type: forward",
		"auth: {type: basic, file: users}":                "absolute path",
		"auth: {type: none, user_header: A}":              "requires type: basic or forward",
		"auth: {type: forward, url: 'http://a:99999/'}":   "port from 1 to 65535",
		"auth: {type: forward, url: /auth}":               "http or https URL",
		"auth: {type: forward, url: 'http://u:p@a/'}":     "without a user name",
		basic + ", users: []}":                            "must not be empty",
		basic + `, realm: "a\nb"}`:                        "control characters",
		basic + ", user_header: Authorization}":           "credentials",
		basic + ", user_header: 'A B'}":                   "not a valid header name",
		forward + ", users: [a]}":                         "requires type: basic",
		forward + ", ca_file: /ca.pem}":                   "requires an https url",
		forward + ", sign_in_url: '/a?b=$host'}":          "unknown variable $host",
		forward + ", sign_in_url: 'login?b=$uri'}":        "must be a URL or a path",
		forward + ", sign_in_url: '/log in?b=$uri'}":      "write /log%20in?b=$uri",
		"auth: {type: forward, url: 'http://$host/auth'}": "must have a fixed host",
		"auth: {type: forward, url: 'http://a/prüfen'}":   "write http://a/pr%C3%BCfen",
		forward + ", identity_headers: [cookie]}":         "cannot be an identity header",
		forward + ", identity_headers: [Content_Length]}": "framing header",
		forward + ", identity_headers: ['X-Auth-*']}":     "patterns are not supported",
		"rate_limit: {per: 1s}":                           "requires a number of requests",
		"rate_limit: {requests: -1}":                      "rate_limit.requests",
		"rate_limit: {requests: 1, per: 0s}":              "rate_limit.per",
		"rate_limit: {requests: 1, per: 24h, burst: 999}": "one year",
		"rate_limit: {requests: 1, header: 'A B'}":        "must be a header name",
	} {
		_, err := LoadShared("q.yaml", []byte("shared: {rules: [{"+rule+"}]}"))
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: error %v, want %q", rule, err, want)
		}
	}
}
