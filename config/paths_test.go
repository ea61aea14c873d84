package config

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestStreamNamesIgnoreCase(t *testing.T) {
	chdirToFixtures(t)
	c := mustLoad(t, Source{Set: []string{"log.output=STDOUT", "access_log.output=StdErr"}})
	if c.Log.Output != "stdout" || c.AccessLog.Output != "stderr" {
		t.Errorf("outputs %q and %q", c.Log.Output, c.AccessLog.Output)
	}
	for _, name := range []string{"off", "-", "stdout.", "std_err", "ｓｔｄｏｕｔ", "syslog:local0", "|/usr/bin/rotatelogs access.log 86400"} {
		if c := mustLoad(t, Source{Set: []string{"access_log.output=" + name}}); len(c.Warnings) != 1 || !strings.Contains(c.Warnings[0], "used as a file name") {
			t.Errorf("%s: warnings %q", name, c.Warnings)
		}
	}
}

func TestPathsAreNotExpanded(t *testing.T) {
	chdirToFixtures(t)
	for _, key := range []string{"replica.data_dir", "log.output", "access_log.output", "cluster.secret_file", "upstream.tls.ca_file", "shared.rules[0].error_page_files.503"} {
		for _, name := range []string{"~", "~/quorate", "~ops/quorate", "$HOME/quorate", "/srv/$USER/quorate", "/srv/lb-${N}/quorate"} {
			_, err := Load(Source{Set: []string{key + "=" + name}})
			if want := key + ": " + name + ": " + notExpanded; !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%v, want %s", err, want)
			}
		}
	}
	for _, name := range []string{"./~", "data~", "/mnt/c$/quorate", "a$b"} {
		if c := mustLoad(t, Source{Set: []string{"replica.data_dir=" + name}}); len(c.Warnings) > 0 {
			t.Errorf("%s: %q", name, c.Warnings)
		}
	}
	// A replica that already has its data in a directory named ~ must find it again.
	if err := os.MkdirAll("~/quorate", 0o700); err != nil {
		t.Fatal(err)
	}
	if c := mustLoad(t, Source{Set: []string{"replica.data_dir=~/quorate"}}); c.Replica.DataDir != "~/quorate" || len(c.Warnings) != 1 {
		t.Errorf("data directory %q, warnings %q", c.Replica.DataDir, c.Warnings)
	}
}

func TestIPv6AddressNeedsBrackets(t *testing.T) {
	chdirToFixtures(t)
	for set, want := range map[string]string{
		"traffic.listeners=::1:8080":                            `"[::1]:8080"`,
		"admin.address=:::7302":                                 `"[::]:7302"`,
		"cluster.address=2001:db8::1":                           `"[2001:db8::1]:PORT"`,
		"cluster.join=2001:db8::1:7301":                         `"[2001:db8::1]:7301"`,
		"mcmp.advertise.address=2001:db8::1:16666":              `"[2001:db8::1]:16666"`,
		"shared.workers[0].url=http://2001:db8::1:8080":         `"http://[2001:db8::1]:8080"`,
		"upstream.upgrade.connectors.a=http://2001:db8::1:8080": `"http://[2001:db8::1]:8080"`,
	} {
		if _, err := Load(Source{Set: []string{set}}); !strings.Contains(fmt.Sprint(err), "needs brackets: "+want) {
			t.Errorf("%s: %v", set, err)
		}
	}
	if c := mustLoad(t, Source{Set: []string{"mcmp.advertise.address=2001:db8::1:6666"}}); !strings.Contains(fmt.Sprint(c.Warnings), "[2001:db8::1]:6666") {
		t.Errorf("ambiguous address: warnings %q", c.Warnings)
	}
}
