package config

import (
	"strings"
	"testing"
)

// errorsOf loads text and returns its errors, without the file name and the error count.
func errorsOf(t *testing.T, text string) string {
	t.Helper()
	writeTestFile(t, "q.yaml", text, 0o644)
	_, err := Load(Source{File: "q.yaml"})
	if err == nil {
		return ""
	}
	lines := strings.Split(err.Error(), "\n")
	return strings.ReplaceAll(strings.Join(lines[:len(lines)-1], "\n"), "q.yaml:", "")
}

// Common YAML mistakes are described and located.
func TestYAMLMistakesAreDescribed(t *testing.T) {
	chdirToFixtures(t)
	const (
		tab   = "invalid YAML: the line is indented with a tab: YAML requires spaces"
		slash = "1: invalid YAML: a backslash starts an escape sequence in double quotes, so use single quotes: "
		utf16 = "1: invalid YAML: must be UTF-8, or UTF-16 with a byte order mark, without control characters"
		blank = "\n  contains the whitespace character U+00A0: replace it with a regular space"
	)
	for text, want := range map[string]string{
		// Tabs where YAML requires spaces.
		"traffic:\n\tready_path: /x\n":            "2: " + tab,
		"traffic:\r\n\tready_path: /x\r\n":        "2: " + tab,
		"traffic:\n  \tready_path: /x\n":          "2: " + tab,
		"log:\n  level: info\n\tformat: text\n":   "3: " + tab,
		"traffic:\n  listeners:\n  -\t:80\n":      "3: invalid YAML: the line contains a tab where YAML requires a space",
		"traffic:\n  ready_path:\t/x\n":           "",
		"log: {\n\tlevel: info}\n":                "",
		"log: {\n\tlevel: info}\nmetrics: a: b\n": "3: invalid YAML: mapping values are not allowed in this context",
		"log:\n  output: 'a\n\tb'\n":              "",

		// Values that need quotes.
		"mcmp:\n  allowed_cidrs: [127.0.0.1, ::1/128]\n":       `2: invalid YAML: the value must be quoted: "::1/128"`,
		"mcmp:\n  allowed_cidrs: [::1/128, ::/0]\n":            `2: invalid YAML: the value must be quoted: "::1/128"`,
		"mcmp:\n  allowed_cidrs: [\n    10.0.0.0/8,\n    ::1]": `4: invalid YAML: the value must be quoted: "::1"`,
		"mcmp:\n  allowed_cidrs:\n  - ::1/128\n":               "",
		"traffic:\n  listeners: [:80]\n":                       `2: invalid YAML: the value must be quoted: ":80"`,
		"traffic:\n  listeners: [[::]:80]\n":                   `2: invalid YAML: the value must be quoted: "[::]:80"`,
		"traffic:\n  listeners:\n  - [::]:80\n":                `3: invalid YAML: the value must be quoted: "[::]:80"`,
		"admin:\n  address: [::1]:80\nlog: {}\n":               `2: invalid YAML: the value must be quoted: "[::1]:80"`,
		"shared:\n  rules:\n  - hosts: [*.example.org]\n":      `3: invalid YAML: the value must be quoted: "*.example.org"`,
		"upstream:\n  health: {path: *}\n":                     `2: invalid YAML: the value must be quoted: "*"`,
		"upstream:\n  health:\n    path: *health\n":            "3: invalid YAML: unknown anchor 'health' referenced; a value that starts with * must be quoted",
		"shared:\n  default_balancer: @x\n":                    `2: invalid YAML: the value must be quoted: "@x"`,
		"shared:\n  default_balancer: %x\n":                    `2: invalid YAML: the value must be quoted: "%x"`,
		"shared:\n  default_balancer: `x\n":                    "2: invalid YAML: the value must be quoted: \"`x\"",

		// Backslashes in double quotes.
		`replica: {data_dir: "C:\Users\x"}`:         slash + `'C:\Users\x'`,
		`log: {level: "info", output: "D:\logs\q"}`: slash + `'D:\logs\q'`,
		`replica: {data_dir: "C:\temp\"}`:           slash + `'C:\temp\'`,
		`shared: {rules: [{path_regex: "\.jsp$"}]}`: slash + `'\.jsp$'`,

		// Strings that contain YAML indicators.
		"shared:\n  rules: [{action: redirect, to: https://a.example/b?c=d}]\n": `2: invalid YAML: the value must be quoted: "https://a.example/b?c=d"`,
		"shared:\n  rules:\n  - error_pages:\n      503: Sorry: back soon\n":    `4: invalid YAML: the value must be quoted: "Sorry: back soon"`,
		"shared:\n  rules:\n  - error_pages: {503: Sorry: back soon, 502: x}\n": `3: invalid YAML: the value must be quoted: "Sorry: back soon"`,
		"log: level: info\n": "1: invalid YAML: mapping values are not allowed in this context",
		"shared: {rules: [{response_headers: {set: {<<: {A: b}}}}]}\n":         "1: shared.rules[0].response_headers.set.<<: {...}: " + noMergeKeys,
		"```yaml\nlog: {level: info}\n```\n":                                   "1: invalid YAML: the line is a Markdown code fence: remove it",
		"log: &a {level: info}\nshared: {rules: [{<<: *a, action: reject}]}\n": "2: shared.rules[0].<<: {...}: YAML merge keys are not supported: write the keys out, or use an alias for the whole value",

		// Missing colons, and missing spaces after colons.
		"log:\n  level:info\n":                        "2: log: level:info: missing space after the colon: level: info",
		"log:\n  level:info\n  format: text\n":        "2: invalid YAML: missing space after the colon: level: info",
		"log:\n  format: text\n  level:info\n":        "3: invalid YAML: missing space after the colon: level: info",
		"log: {level:info}\n":                         `1: log.level:info: "": missing space after the colon: level: info`,
		"log\n  level: info\n":                        "1: invalid YAML: missing colon: log:",
		"traffic:\n  listeners: ['a:1', localhost:2]": "",

		// Wrong encodings, and characters that resemble ASCII characters.
		"\ufefflog:\r\n  level: info\r\n":            "",
		"l\x00o\x00g\x00:\x00 \x00{\x00}\x00":        utf16,
		"\xff\xfel\x00o\x00g\x00:\x00":               "",
		"\xfe\xff\x00l\x00o\x00g\x00:":               "",
		"log:\n  # B\xfcro\n":                        "2: invalid YAML: must be UTF-8, or UTF-16 with a byte order mark, without control characters",
		"log:\n\u00a0\u00a0level: info\n":            `2: "\u00a0\u00a0level": info: unknown setting` + blank,
		"log:\n  level:\u00a0info\n":                 `2: log: "level:\u00a0info": must be a section (a YAML mapping)` + blank,
		"log:\n  level: info\u00a0\n":                `2: log.level: "info\u00a0": must be debug, info, warn or error` + blank,
		"log:\n  level:\u00a0info\n  format: text\n": "2: invalid YAML: contains the whitespace character U+00A0: replace it with a regular space",
		"log:\n  level: info\u200b\n":                `2: log.level: "info\u200b": must be debug, info, warn or error` + "\n  contains the invisible character U+200B: remove it",
		"log：\n  level: info\n":                      "1: invalid YAML: contains the character ： (U+FF1A): replace it with :",
		"traffic:\n  listeners: ['：80']\n":           "2: traffic.listeners[0].address: ：80: must be HOST:PORT or :PORT\n  contains the character ： (U+FF1A): replace it with :",
		"traffic:\n  body_min_rate: 500B／s\n":        "2: traffic.body_min_rate: 500B／s: must be a rate such as 500B/s or 64KiB/s\n  contains the character ／ (U+FF0F): replace it with /",
		"log:\n  level: “info”\n":                    "2: log.level: “info”: must be debug, info, warn or error\n  “ is not a quotation mark in YAML: use \" or '",
	} {
		if got := errorsOf(t, text); got != want {
			t.Errorf("%q:\n%s\nwant\n%s", text, got, want)
		}
	}
}

// The error for an unknown key suggests a similar key, or else the command that lists all keys.
func TestUnknownKeyGetsSuggestion(t *testing.T) {
	chdirToFixtures(t)
	for text, want := range map[string]string{
		"server: {port: 80}":                 "",
		"port: 80":                           "",
		"workers: [a]":                       "shared.workers",
		"tls: {}":                            "",
		"traffic: {workers: 3}":              "shared.workers",
		"shared: {colour: x}":                "",
		"traffic: {port: 80}":                "listeners",
		"traffic: {listeners: [{port: 80}]}": "address",
		"admin: {port: 80}":                  "address",
		"log: {file: x}":                     "output",
		"traffic: {timeout: 30s}":            "timeouts",
		"traffic: {readyPath: /x}":           "ready_path",
		"traffic: {idle-timeout: 3s}":        "traffic.timeouts.idle",
		"traffic: {tls: {}}":                 "traffic.listeners[].tls",
		"traffic: {connect_timeout: 3s}":     "upstream.connect_timeout",
		"upstream: {timeout: 3s}":            "connect_timeout or response_timeout",
		"upstream: {idle_timeout: 3s}":       "upstream.pool.idle_timeout or upstream.upgrade.idle_timeout",
		"listeners: [a]":                     "mcmp.listeners or traffic.listeners",
		"log_level: debug":                   "log.level",
		"data_dir: /x":                       "replica.data_dir",
		"health: {}":                         "upstream.health",
	} {
		end := "unknown setting; `quorate config print` lists all settings"
		if want != "" {
			end = "unknown setting; did you mean " + want + "?"
		}
		if got := errorsOf(t, text); !strings.HasSuffix(got, ": "+end) || strings.Contains(got, "\n") {
			t.Errorf("%s:\n%s\nwant\n%s", text, got, end)
		}
	}
}

// The error message abbreviates a list that contains itself as [...], instead of recursing
// indefinitely.
func TestDottedCycle(t *testing.T) {
	chdirToFixtures(t)
	if got := errorsOf(t, "log.level: &x [*x]"); !strings.HasSuffix(got, "\n  log:\n    level: [...]") {
		t.Error(got)
	}
}

// The error for a dotted key shows the nested form.
func TestDottedKeys(t *testing.T) {
	chdirToFixtures(t)
	const idle = "timeouts:\n  idle: 30s\n"
	for text, want := range map[string]string{
		"traffic.timeouts.idle: 30s":               "traffic:\n  timeouts:\n    idle: 30s\n",
		"traffic.timeouts.idel: 30s":               "traffic:\n  timeouts:\n    idle: 30s\n",
		"timeouts.idle: 30s":                       "traffic:\n  timeouts:\n    idle: 30s\n",
		"traffic:\n  timeouts.idle: 30s":           idle,
		"traffic.listeners: [':80', \"[::1]:81\"]": "traffic:\n  listeners: [\":80\", \"[::1]:81\"]\n",
		"traffic.listeners[0].address: ':80'":      "traffic:\n  listeners:\n    - address: \":80\"\n",
	} {
		_, shown, _ := strings.Cut(errorsOf(t, text), ": unknown setting; nest it instead of using dots:\n")
		got := strings.ReplaceAll("\n"+shown, "\n  ", "\n")[1:] + "\n"
		if got != want {
			t.Errorf("%s:\n%s\nwant\n%s", text, got, want)
		}
		if strings.HasPrefix(text, "traffic:") {
			got = "traffic:\n  " + strings.ReplaceAll(strings.TrimSpace(got), "\n", "\n  ")
		}
		if left := errorsOf(t, got); left != "" {
			t.Errorf("%s: what it shows is wrong: %s", text, left)
		}
	}
}
