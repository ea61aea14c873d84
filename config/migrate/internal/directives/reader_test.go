package directives_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/test/migratetest"
)

// listenedPorts returns the ports from 81 to 89 that the new configuration listens on. Tests use
// them to see which Listen directives took effect.
func listenedPorts(r *migrate.Result) string {
	var b strings.Builder
	for p := 81; p < 90; p++ {
		if strings.Contains(string(r.Document), fmt.Sprintf(":%d\"", p)) {
			fmt.Fprintf(&b, "%d ", p)
		}
	}
	return strings.TrimSpace(b.String())
}

func TestConditionalSectionsAreEvaluated(t *testing.T) {
	const whole = "LoadModule unixd_module x\nLoadModule mpm_event_module x\n"
	for name, c := range map[string]struct {
		text string
		o    migrate.Options
		want string // expected ports
		ask  string // expected text in the report
	}{
		"a module":              {whole + "LoadModule ssl_module x\n<IfModule mod_ssl.c>\nListen 81\n</IfModule>\n<IfModule !mod_ssl.c>\nListen 82\n</IfModule>\n", migrate.Options{}, "81", ""},
		"no such module":        {whole + "<IfModule mod_ssl.c>\nListen 81\n</IfModule>\n<IfModule !ssl_module>\nListen 82\n</IfModule>\n", migrate.Options{}, "82", ""},
		"loaded later":          {whole + "<IfModule mod_ssl.c>\nListen 81\n</IfModule>\nLoadModule ssl_module x\n", migrate.Options{}, "81", ""},
		"loaded elsewhere":      {"LoadModule manager_module x\n<IfModule mod_ssl.c>\nListen 81\n</IfModule>\n", migrate.Options{}, "81", "no LoadModule was found for ssl"},
		"loaded by --module":    {whole + "<IfModule mod_ssl.c>\nListen 81\n</IfModule>\n", migrate.Options{Modules: []string{"ssl"}}, "81", ""},
		"built in":              {whole + "<IfModule mod_log_config.c>\nListen 81\n</IfModule>\n", migrate.Options{}, "81", ""},
		"its old name":          {whole + "<IfModule prefork.c>\nListen 81\n</IfModule>\n<IfModule event.c>\nListen 82\n</IfModule>\n", migrate.Options{}, "82", ""},
		"a name":                {"<IfDefine TLS>\nListen 81\n</IfDefine>\n<IfDefine !TLS>\nListen 82\n</IfDefine>\n", migrate.Options{Defines: []string{"TLS"}}, "81", ""},
		"maybe a name":          {"Listen 80\n<IfDefine TLS>\nListen 81\n</IfDefine>\n", migrate.Options{}, "", "pass each -D option"},
		"another name":          {"<IfDefine !TLS>\nListen 81\n</IfDefine>\n<IfDefine TLS>\nListen 82\n</IfDefine>\n", migrate.Options{Defines: []string{"X"}}, "81", ""},
		"a name of the file":    {"Define TLS\n<IfDefine TLS>\nListen 81\n</IfDefine>\nUnDefine TLS\n<IfDefine !TLS>\nListen 82\n</IfDefine>\n", migrate.Options{}, "81 82", ""},
		"a name without module": {whole + "<IfModule mod_cgi.c>\nDefine CGI\n</IfModule>\n<IfDefine CGI>\nListen 81\n</IfDefine>\nListen 82\n", migrate.Options{}, "82", ""},
		"versions": {"<IfVersion >= 2.4>\nListen 81\n</IfVersion>\n<IfVersion < 2.4>\nListen 82\n</IfVersion>\n<IfVersion !> 2.2.31>\nListen 83\n</IfVersion>\n" +
			"<IfVersion 2.4>\nListen 84\n</IfVersion>\n", migrate.Options{}, "81 84", ""},
		"a pattern of versions": {"<IfVersion ~ ^2>\nListen 81\n</IfVersion>\n", migrate.Options{}, "81", "was assumed to be true"},
		"within each other":     {whole + "<IfModule mod_ssl.c>\n<IfModule mod_so.c>\nListen 81\n</IfModule>\nListen 82\n</IfModule>\nListen 83\n", migrate.Options{}, "83", ""},
	} {
		r := migratetest.FakeFiles{"h": c.text}.Convert(t, c.o, "h")
		if got := listenedPorts(r); got != c.want {
			t.Errorf("%s: ports %s, want %s\n%s", name, got, c.want, r.Report(true))
		}
		if (c.ask == "" && r.Count(migrate.Manual) > 0) || !strings.Contains(migratetest.UnwrappedReport(r, true), c.ask) {
			t.Errorf("%s: want %q in\n%s", name, c.ask, r.Report(true))
		}
	}
}

func TestVariablesAreSubstituted(t *testing.T) {
	const text = "Define OWN 81\nListen ${OWN}\nListen ${GIVEN}\nListen ${FILE}\nPidFile ${NOBODY}\nTimeout ${SECONDS}\n"
	m := migratetest.FakeFiles{"h": text, "env": "#!/bin/sh\nBASE=8\nexport FILE=\"${BASE}3\"\nFILE2=`date`\nif [ \"$A\" != \"$B\" ]; then\n  BASE=9\nfi\nOPTIONS=\"-D TLS -DCGI\"\n"}
	r := m.Convert(t, migrate.Options{Env: map[string]string{"GIVEN": "82"}, EnvFiles: []string{"env"}}, "h")
	if got := listenedPorts(r); got != "81 82 83" || r.Count(migrate.Manual) != 1 || !migratetest.ReportMentions(r, "Timeout", "!", "--env SECONDS=VALUE") {
		t.Errorf("ports %s\n%s", got, r.Report(true))
	}
	if strings.Contains(string(r.Document), "${") {
		t.Errorf("%s", r.Document)
	}
	m["h"] = "<IfDefine TLS>\nListen 81\n</IfDefine>\n<IfDefine CGI>\nListen 82\n</IfDefine>\n<IfDefine X>\nListen 83\n</IfDefine>\n"
	if r := m.Convert(t, migrate.Options{EnvFiles: []string{"env"}}, "h"); listenedPorts(r) != "81 82" || r.Count(migrate.Manual) > 0 {
		t.Errorf("names of a service: %s\n%s", listenedPorts(r), r.Report(true))
	}
}

func TestMacrosAreExpanded(t *testing.T) {
	m := migratetest.FakeFiles{"h": "<Macro Host $name $n>\n  Listen $n\n  <VirtualHost *:$n>\n    ServerName $name.example\n  </VirtualHost>\n</Macro>\nUse host shop 81\nUse Host api 82\nUse Nobody\n"}
	r := m.Convert(t, migrate.Options{}, "h")
	if listenedPorts(r) != "81 82" || !migratetest.ReportMentions(r, "ServerName api.example") || !migratetest.ReportMentions(r, "Use Nobody", "!") {
		t.Errorf("ports %s\n%s", listenedPorts(r), r.Report(true))
	}
	for text, want := range map[string]string{
		"<Macro A>\nListen 1\n":                         "h: <Macro> is not closed",
		"<Macro A $x>\nListen $x\n</Macro>\nUse A\n":    "h:4: Use A: got 0 arguments, want 1",
		"<Macro A>\nListen 1\nUse A\n</Macro>\nUse A\n": "h:3: macros form a loop or are nested too deeply",
	} {
		if _, err := migrate.Convert(migratetest.FakeFiles{"h": text}, []string{"h"}, migrate.Options{}); err == nil || err.Error() != want {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

// An unresolved variable in the path of a restricted <Location> is a manual step. An unresolved
// variable in the path of a log file or <Directory> is ignored.
func TestUnresolvedLocationPathIsReported(t *testing.T) {
	m := migratetest.FakeFiles{"h": "Listen 80\n<VirtualHost *:80>\n  ErrorLog ${LOGS}/e\n  <Directory ${ROOT}/x>\n    Require all denied\n  </Directory>\n" +
		"  <Location /${HIDDEN}>\n    Require all denied\n  </Location>\n</VirtualHost>\n"}
	if r := m.Convert(t, migrate.Options{}, "h"); r.Count(migrate.Manual) != 1 || !migratetest.ReportMentions(r, "Location", "!", "--env HIDDEN=VALUE") {
		t.Errorf("%s", r.Report(true))
	}
}

// Input that exceeds the limits is rejected before it can exhaust memory.
func TestOversizedConfigurationIsRejected(t *testing.T) {
	long := strings.Repeat("x", source.MaxLine-100)
	for want, text := range map[string]string{
		"the configuration has too many lines": strings.Repeat("Listen 1\n", source.MaxLines+1),
		"the configuration is too large":       "Define A " + long + "\n" + strings.Repeat("ServerAdmin ${A}\n", 2000),
	} {
		if _, err := migrate.Convert(migratetest.FakeFiles{"h": text}, []string{"h"}, migrate.Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestConditionThatHoldsNeedsNoEndTag(t *testing.T) {
	r := migratetest.ConvertText(t, "Listen 80\nDefine A\n<IfDefine A>\nRedirect 404 /private\n")
	if rules := migratetest.ListItems(t, r, "shared.rules"); !strings.Contains(rules, "/private") {
		t.Error(rules)
	}
}
