package accesslog

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"testing"

	"go.uber.org/goleak"

	"github.com/quorate/quorate/test/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func openLog(t testing.TB, c Config) *Log {
	t.Helper()
	l, err := Open(c)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestSamplingKeepsFailures(t *testing.T) {
	ok, gone, broken, told := typicalRecord(), typicalRecord(), typicalRecord(), typicalRecord()
	gone.Status, broken.Status, told.Error = 499, 500, "x"
	for _, c := range []struct {
		sample   float64
		low, top int // the minimum and maximum number of lines logged for 2000 successful requests
	}{{0, 0, 0}, {0.1, 120, 280}, {1, 2000, 2000}} {
		lines := func(r *Record) int {
			var out bytes.Buffer
			l := openLog(t, Config{Writer: &out, Sample: c.sample, Format: "json"})
			for range 2000 {
				l.Write(r)
			}
			ctx, cancel := context.WithCancel(t.Context())
			cancel()
			if err := l.Run(ctx); err != nil || l.Dropped() != 0 {
				t.Errorf("sample %v: %v, %d dropped", c.sample, err, l.Dropped())
			}
			return bytes.Count(out.Bytes(), []byte{'\n'})
		}
		for _, r := range []*Record{&ok, &gone} {
			if n := lines(r); n < c.low || n > c.top {
				t.Errorf("sample %v: %d lines of 2000 with status %d", c.sample, n, r.Status)
			}
		}
		for _, r := range []*Record{&broken, &told} {
			if n := lines(r); n != 2000 {
				t.Errorf("sample %v: %d lines of 2000 failures (%d, %s)", c.sample, n, r.Status, r.Error)
			}
		}
	}
}

func TestOpenErrors(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "missing", "access.log")
	for _, c := range []struct {
		c    Config
		want string
	}{
		{Config{Output: "stdout", Sample: 1, Fields: []string{"user_agent", "cookie"}}, "access_log.fields: cookie: must be one of user_agent, referer, user, forwarded_for, server_name, tls_version, tls_cipher"},
		{Config{Output: "stdout", Sample: 1.5}, "access_log.sample: 1.5: must be between 0 and 1"},
		{Config{Output: "stdout", Format: "httpd"}, "access_log.format: httpd: must be auto, text, json, common, combined, vhost_combined or a format with httpd's % directives"},
		{Config{Output: "stdout", Format: "combined", Fields: []string{"referer"}}, "access_log.fields: cannot be used with the format combined, which has fixed fields"},
		{Config{Output: missing}, "access_log.output: open " + missing + ": no such file or directory"},
	} {
		if _, err := Open(c.c); err == nil || testenv.WithUnixErrors(err.Error()) != c.want {
			t.Errorf("%v, want %s", err, c.want)
		}
	}
}

func TestFormatAuto(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	if l := openLog(t, Config{Writer: w, Format: "auto"}); l.format == "text" {
		t.Error("text into a pipe")
	}
	if l := openLog(t, Config{Writer: w, Format: "text"}); l.format != "text" {
		t.Error("json where text was asked for")
	}
	testenv.SkipOnWindows(t, "/dev/ptmx")
	terminal, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Skip("this machine has no pseudo-terminals:", err)
	}
	defer terminal.Close()
	for format, text := range map[string]bool{"": true, "auto": true, "text": true, "json": false} {
		if l := openLog(t, Config{Writer: terminal, Format: format}); (l.format == "text") != text {
			t.Errorf("format %q on a terminal: text is %v", format, l.format == "text")
		}
	}
}
