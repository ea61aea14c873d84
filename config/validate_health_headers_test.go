package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestHealthCheckHeadersAreValidated(t *testing.T) {
	chdirToFixtures(t)
	for headers, want := range map[string]string{
		"X-Forwarded-Proto: https, User-Agent: a b, X-Key: a$b": "",

		"host: a":                         "host: *: has its own setting",
		"Content-Length: 1":               "framing header",
		"Quorate-Check: a":                "reserved",
		"'A B': c":                        "not a valid header name",
		"A: b, a: c":                      "is set twice",
		`A: "b\r\nC: d"`:                  "control characters",
		"A: " + strings.Repeat("x", 5000): "at most 4 KiB",
		"A: $host":                        "$host is sent literally",
	} {
		for _, format := range []string{"upstream: {health_headers: {%s}}", "shared: {applications: [{context: /, health_check: {path: /, headers: {%s}}}]}"} {
			writeTestFile(t, "q.yaml", fmt.Sprintf(format, headers), 0o644)
			c, err := Load(Source{File: "q.yaml"})
			got := fmt.Sprint(err)
			if err == nil {
				got = strings.Join(c.Warnings, "\n")
			}
			if strings.Contains(got, "headers") != (want != "") || !strings.Contains(got, want) {
				t.Errorf("%.80s: got %.200q, want %q", fmt.Sprintf(format, headers), got, want)
			}
		}
	}
	masked := "shared: {applications: [{context: /, health_check: {path: /, headers: {Authorization: '*'}}}]}"
	if _, err := LoadSent("body", []byte(masked)); err == nil || !strings.Contains(err.Error(), "restore the secret") {
		t.Errorf("a masked secret: %v", err)
	}
}
