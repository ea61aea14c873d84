package migrate_test

import (
	"path"
	"strings"
	"testing"

	"github.com/quorate/quorate/config/migrate"
	"github.com/quorate/quorate/test/migratetest"
)

const workersHost = "Listen 10.1.0.5:6666\n<VirtualHost 10.1.0.5:6666>\n  EnableMCPMReceive\n  Require ip 10.1.0.0/16\n</VirtualHost>\n"

// The whole httpd configuration is found and read, also in a directory copied from another host.
func TestCopiedDirectoryIsReadCompletely(t *testing.T) {
	redhat := migratetest.FakeFiles{"conf/httpd.conf": "ServerRoot /etc/httpd\nListen 80\nInclude conf.modules.d/*.conf\nIncludeOptional conf.d/*.conf\n",
		"conf.modules.d/00.conf": "LoadModule unixd_module modules/mod_unixd.so\n", "conf.d/workers.conf": workersHost}
	debian := migratetest.FakeFiles{"apache2.conf": "IncludeOptional mods-enabled/*.load\nInclude ports.conf\nIncludeOptional conf-enabled/*.conf\nIncludeOptional sites-enabled/*.conf\nPidFile ${APACHE_PID_FILE}\n",
		"envvars": "export APACHE_PID_FILE=/var/run/apache2$SUFFIX/apache2.pid\n", "ports.conf": "Listen 80\n", "httpd.conf": "",
		"mods-enabled/unixd.load": "LoadModule unixd_module x.so\n", "sites-available/w.conf": workersHost, "sites-enabled/w.conf": "-> /etc/apache2/sites-available/w.conf"}
	windows := migratetest.FakeFiles{"conf/httpd.conf": "Define SRVROOT \"c:/Apache24\"\r\nServerRoot \"${SRVROOT}\"\r\nListen 80\r\nInclude conf/extra/a.conf\r\nInclude \"C:/Apache24/conf/extra/b.conf\"\r\n",
		"conf/extra/a.conf": "Timeout 7\r\n", "conf/extra/b.conf": workersHost}
	suse := migratetest.FakeFiles{"httpd.conf": "Include /etc/apache2/listen.conf\nIncludeOptional /etc/apache2/vhosts.d/*.conf\n", "listen.conf": "Listen 80\n", "vhosts.d/w.conf": workersHost}
	for name, c := range map[string]struct {
		files migratetest.FakeFiles
		under string // path at which the test places the configuration directory
		args  []string
		root  string
	}{
		"RHEL in place":            {redhat, "/etc/httpd", []string{"/etc/httpd"}, ""},
		"RHEL by its file":         {redhat, "/etc/httpd", []string{"/etc/httpd/conf/httpd.conf"}, ""},
		"a copy":                   {redhat, "old", []string{"old"}, ""},
		"a copy by its file":       {redhat, "old", []string{"old/conf/httpd.conf"}, ""},
		"in the folder":            {redhat, ".", []string{"conf/httpd.conf"}, ""},
		"a copy of the machine":    {redhat, "/backup/etc/httpd", []string{"/backup"}, ""},
		"file and folder":          {redhat, "/old", []string{"/old/conf/httpd.conf"}, "/old"},
		"Windows":                  {windows, "Apache24", []string{"Apache24"}, ""},
		"Windows by its file":      {windows, "Apache24", []string{"Apache24/conf/httpd.conf"}, ""},
		"SUSE in place":            {suse, "/etc/apache2", []string{"/etc/apache2"}, ""},
		"a copy of SUSE's":         {suse, "old", []string{"old"}, ""},
		"Debian in place":          {debian, "/etc/apache2", []string{"/etc/apache2"}, ""},
		"a copy of Debian's":       {debian, "/home/me/apache2", []string{"/home/me/apache2"}, ""},
		"a copy of Debian's, file": {debian, "here", []string{"here/apache2.conf"}, ""},
	} {
		m := migratetest.FakeFiles{"/etc/hostname": "x"}
		for file, text := range c.files {
			m[path.Join(c.under, file)] = text
		}
		r := m.Convert(t, migrate.Options{Root: c.root}, c.args...)
		if !strings.Contains(string(r.Document), "10.1.0.5:6666") || r.Count(migrate.Manual) > 0 {
			t.Errorf("%s:\n%s%s", name, r.Document, r.Report(true))
		}
	}
}

// If the local host also has an httpd configuration, only the copy is read.
func TestCopyIgnoresLocalHTTPDInstallation(t *testing.T) {
	m := migratetest.FakeFiles{"/etc/httpd/conf.d/mine.conf": "Listen 81\n",
		"/copy/conf/httpd.conf": "ServerRoot /etc/httpd\nListen 80\nInclude conf.d/*.conf\nInclude /etc/httpd/conf.d/other.conf\nInclude /usr/share/x.conf\n",
		"/copy/conf.d/a.conf":   "Listen 82\n", "/copy/conf.d/other.conf": "Listen 83\n", "/usr/share/x.conf": "Listen 84\n"}
	r := m.Convert(t, migrate.Options{}, "/copy/conf/httpd.conf")
	for port, want := range map[string]bool{":80": true, ":81": false, ":82": true, ":83": true, ":84": false} {
		if got := strings.Contains(string(r.Document), port+`"`); got != want {
			t.Errorf("port %s: %v in\n%s", port, got, r.Document)
		}
	}
	if !migratetest.ReportMentions(r, "Include /usr/share/x.conf", "!", "--root") {
		t.Errorf("a missing file is not told:\n%s", r.Report(true))
	}
}

func TestMissingIncludeReportsSearchedPaths(t *testing.T) {
	m := migratetest.FakeFiles{"/a/httpd.conf": "ServerRoot /srv/old\nListen 80\nIncludeOptional conf.d/*.conf\nInclude extra/a.conf\n"}
	r := m.Convert(t, migrate.Options{}, "/a/httpd.conf")
	if !migratetest.ReportMentions(r, "IncludeOptional", "!", "/a/conf.d/*.conf") || !migratetest.ReportMentions(r, "extra/a.conf", "!", "/a/extra/a.conf") {
		t.Errorf("%s", r.Report(true))
	}
	m["/a/conf.d/b.conf"] = "-> /srv/gone/b.conf"
	if r = m.Convert(t, migrate.Options{}, "/a/httpd.conf"); !migratetest.ReportMentions(r, "IncludeOptional", "!", "/a/conf.d/b.conf", "link") {
		t.Errorf("a broken link:\n%s", r.Report(true))
	}
}

// The error for a directory without an httpd configuration describes what the directory contains.
func TestDirectoryWithoutHTTPDConfigIsExplained(t *testing.T) {
	m := migratetest.FakeFiles{"/wf/standalone/configuration/standalone-lb.xml": "<server><mod-cluster name='lb'/></server>", "/wf/standalone/configuration/standalone.xml": "<server/>",
		"/worker/standalone.xml": "<server/>", "/home/x.txt": ""}
	for folder, want := range map[string]string{"/wf": "is started with: /wf/standalone/configuration/standalone-lb.xml", "/worker": "none of its files", "/home": "is a directory that contains neither httpd.conf nor apache2.conf"} {
		if _, err := migrate.Convert(m, []string{folder}, migrate.Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", folder, err)
		}
	}
}
