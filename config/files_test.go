package config

import (
	"strings"
	"testing"
)

func TestFileSettingsAreValidated(t *testing.T) {
	chdirToFixtures(t)
	rule := func(keys string) string { return "shared: {rules: [{" + keys + "}]}" }
	const files = "action: files, root: /srv, "
	for text, want := range map[string]string{
		rule(files + "index: start.html, fallback: /.well-known/a b.html"):   "",
		rule(files + "fallback: workers, balancer: blue"):                    "",
		rule(`action: files, root: 'C:\www'`):                                "",
		rule("action: files"):                                                "is required for action: files",
		rule("action: files, root: www"):                                     "root: www: must be an absolute path",
		rule("root: /srv, compress: true"):                                   "root: /srv: requires action: files",
		rule(files + "index: a/index.html"):                                  "must be a file name",
		rule(files + "index: .."):                                            "must be a file name",
		rule(files + "fallback: index.html"):                                 "must be workers, or the path",
		rule(files + "fallback: /../a"):                                      "must be workers, or the path",
		rule(files + "fallback: /.env"):                                      "must be workers, or the path",
		rule(files + "fallback: /app/"):                                      "must be workers, or the path",
		rule(files + "balancer: blue"):                                       "balancer: blue: requires",
		rule(files + "status: 200"):                                          "status: 200: requires",
		"traffic: {allowed_directories: [www]}":                              "allowed_directories[0]: www: must be an absolute path",
		"traffic: {compression: {media_types: [html]}}":                      "must be a lower-case media type",
		"traffic: {compression: {media_types: ['text/*', 'a/*+json', '*']}}": "",
		"traffic: {compression: {gzip_level: 10}}":                           "must be between 1 and 9",
	} {
		writeTestFile(t, "q.yaml", text, 0o644)
		if _, err := Load(Source{File: "q.yaml"}); (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}
