package httpd_test

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/test/migratetest"
)

func TestPatternsForOneHeaderShareARule(t *testing.T) {
	const deny = "<Location />\nOrder allow,deny\nAllow from all\nDeny from env=bot\n</Location>\n"
	long := strings.Repeat("x", 1000)
	for name, c := range map[string]struct {
		setters string
		want    []string // the conditions of each rule
	}{
		"one header": {
			"BrowserMatch a bot\nBrowserMatchNoCase b bot",
			[]string{"{header: User-Agent, regex: (?:a)|(?:(?i)b)}"},
		},
		"two headers": {
			"BrowserMatch a bot\nSetEnvIf Referer b bot",
			[]string{"{header: User-Agent, regex: a}", "{header: Referer, regex: b}"},
		},
		"two methods": {
			"SetEnvIf Request_Method A.+ bot\nSetEnvIf Request_Method B.+ bot",
			[]string{"{field: method, regex: A.+}", "{field: method, regex: B.+}"},
		},
		"a pattern would be too long": {
			"BrowserMatch a bot\nBrowserMatch " + long + " bot",
			[]string{"{header: User-Agent, regex: a}", "{header: User-Agent, regex: " + long + "}"},
		},
		"the first is negated": {
			"SetEnvIfExpr \"%{HTTP_USER_AGENT} !~ /a/\" bot\nBrowserMatch b bot",
			[]string{"{header: User-Agent, regex: a, not: true}", "{header: User-Agent, regex: b}"},
		},
		"the second is negated": {
			"BrowserMatch a bot\nSetEnvIfExpr \"%{HTTP_USER_AGENT} !~ /b/\" bot",
			[]string{"{header: User-Agent, regex: a}", "{header: User-Agent, regex: b, not: true}"},
		},
	} {
		r := migratetest.ConvertText(t, "Listen 80\n"+c.setters+"\n"+deny+"ProxyPass / balancer://one/\n")
		want := "{action: route, balancer: one}"
		for _, condition := range c.want {
			want += "\n{when: [" + condition + "], allow_clients: [none]}"
		}
		if got := migratetest.ListItems(t, r, "shared.rules"); got != want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, want)
		}
	}
}

func TestVariablesBecomeAJPAttributes(t *testing.T) {
	for directive, want := range map[string]string{
		"SetEnv AJP_stage prod":           "ajp_attributes: {stage: prod}}",
		"BrowserMatch a AJP_kind=crawler": "{when: [{header: User-Agent, regex: a}], ajp_attributes: {kind: crawler}}",
		"BrowserMatch a AJP_crawler":      "{when: [{header: User-Agent, regex: a}], ajp_attributes: {crawler: 1}}",
	} {
		r := migratetest.ConvertText(t, "Listen 80\n"+directive+"\nProxyPass /a ajp://w/a\n")
		if got := migratetest.ListItems(t, r, "shared.rules"); !strings.Contains(got, want) {
			t.Errorf("%s: got\n%s\nwant %s", directive, got, want)
		}
		migratetest.WantEntry(t, r, "sent to AJP workers as a request attribute")
	}
}
