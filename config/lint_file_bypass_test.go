package config

import (
	"strings"
	"testing"
)

func TestFileBypassCausesWarning(t *testing.T) {
	const (
		login  = "auth: {type: basic, file: /etc/users}"
		secret = "path_prefix: /secret, " + login
		site   = "action: files, root: /www"
		public = "path_prefix: /pub, replace_prefix: /, action: files, root: "
	)
	for _, x := range []struct {
		want  string
		rules []string
	}{
		{"shared.rules[0].path_prefix: /secret: restricts /www/secret, but shared.rules[1] serves it without a restriction as /pub/secret;", []string{secret, public + "/www", site}},
		{"as /pub;", []string{secret, public + "/www/secret/a/", site}},
		{"as /private;", []string{secret + ", replace_prefix: /, action: files, root: /www/private", site}},
		{"as /pub/a.txt;", []string{"path: /a.txt, action: reject", public + "/www", site}},
		{"as /pub/;", []string{public + "/www, auth: {type: none}", site + ", " + login}},
		{"as /secret on other hosts;", []string{"hosts: [a.example], " + secret, site}},
		{"as /secret on b.example;", []string{"hosts: [a.example], " + secret, "hosts: [a.example, b.example], " + site}},
		{"as / on b.example;", []string{"hosts: [a.example], allow_clients: [10.0.0.0/8], " + site, "hosts: [b.example], " + site}},
		{"", []string{secret, site}},
		{"", []string{secret, public + "/www2", site}},
		{"", []string{secret, public + "/www/assets", site}},
		{"", []string{secret, "path_prefix: /pub/secret, action: reject", public + "/www", site}},
		{"", []string{secret + ", action: route", public + "/www", site}},
		{"", []string{public + "/www/pub, auth: {type: none}", site + ", " + login}},
		{"", []string{"hosts: [a.example], " + secret, "hosts: [a.example], " + site}},
		{"", []string{"hosts: [a.example], " + secret, `hosts: ["*"], ` + secret, site}},
		{"", []string{"hosts: [old.example], action: reject", site}},
		{"", []string{"path_prefix: /a, methods: [POST], action: reject", public + "/www", site}},
	} {
		got := strings.Join(loadRuleLines(t, x.rules...).Warnings, "\n")
		if strings.Contains(got, "without a restriction") != (x.want != "") || !strings.Contains(got, x.want) {
			t.Errorf("%q: warnings %q, want %q", x.rules, got, x.want)
		}
	}
}
