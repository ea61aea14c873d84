package config

import (
	"fmt"
	"testing"
)

func TestFileBypassIsFound(t *testing.T) {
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
		{"0.auth /www/secret: 1 /pub/secret", []string{secret, public + "/www", site}},
		{"0.auth /www/secret: 1 /pub/secret", []string{secret, public + "/www, allow_clients: [all]", site}},
		{"0.auth /www/secret/a: 1 /pub", []string{secret, public + "/www/secret/a/", site}},
		{"0.auth /www/private: 1 /private", []string{secret + ", replace_prefix: /, action: files, root: /www/private", site}},
		{"0.action /www/a.txt: 1 /pub/a.txt", []string{"path: /a.txt, action: reject", public + "/www", site}},
		{"1.auth /www/: 0 /pub/", []string{public + "/www, auth: {type: none}", site + ", " + login}},
		{"0.auth /www/secret: 1 */secret", []string{"hosts: [a.example], " + secret, site}},
		{"0.auth /www/secret: 1 b.example/secret", []string{"hosts: [a.example], " + secret, "hosts: [a.example, b.example], " + site}},
		{"0.allow_clients /www/: 1 b.example/", []string{"hosts: [a.example], allow_clients: [10.0.0.0/8], " + site, "hosts: [b.example], " + site}},
		{"", []string{secret, site}},
		{"", []string{secret, public + "/www", site, "path_prefix: /pub/secret, allow_clients: [all]"}},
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
		var got string
		for _, b := range FileBypasses(loadRuleLines(t, x.rules...).Shared.Rules) {
			got += fmt.Sprintf("%d.%s %s: %d %s%s", b.Rule, b.Key, b.File, b.ServedBy, b.Host, b.Path)
		}
		if got != x.want {
			t.Errorf("%q: got %q, want %q", x.rules, got, x.want)
		}
	}
}
