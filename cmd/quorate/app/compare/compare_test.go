package compare

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"fmt"
	"net/http"
	"net/textproto"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/config/migrate"
)

func logLine(request string) string {
	return `192.0.2.1 - - [10/Oct/2026:13:55:36 +0000] "` + request + `" 200 12`
}

func TestLogLinesYieldRequests(t *testing.T) {
	for _, c := range []struct{ format, line, want string }{
		{"", logLine("GET /a?b=1 HTTP/1.1"), "GET default/a?b=1"},
		{"", logLine("HEAD /a HTTP/2.0") + ` "http://r/" "agent \"x\""`, "HEAD default/a"},
		{"", "Shop.example:443 " + logLine("GET / HTTP/1.1") + ` "-" "-"`, "GET shop.example/"},
		{"", `2001:db8::1 - Jo Smith [10/Oct/2026:13:55:36 +0000] "GET /u HTTP/1.1" 200 -`, "GET default/u"},
		{"", `192.0.2.9, ` + logLine("GET /list HTTP/1.1"), "GET default/list"},
		{"", logLine(`GET /\"\xc3\xa9\r\n\x1b HTTP/1.1`), `GET default/"%C3%A9%0D%0A%1B`},
		{"", logLine("GET http://other.example:81/p HTTP/1.1"), "GET default/p"},
		{"", logLine(`\x16\x03\x01`), ""},
		{"", logLine("-"), ""},
		{"", "garbage", ""},
		{"combined", logLine("GET /c HTTP/1.1") + ` "-" "-"`, "GET default/c"},
		{`%{%F %T}t|%{X}e|%k|%{Host}i|%m|%U%q|%>s`, "2026-10-10 13:55:36|-|0|a.example:8080|GET|/a b%?q=%20|200", "GET a.example/a%20b%25?q=%20"},
		{`%v %t \"%r\" %D`, `a.example [10/Oct/2026:13:55:36 +0000] "GET /q HTTP/1.1" 7`, "GET a.example/q"},
	} {
		l, err := NewLogReader(c.format, "default")
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		if r, ok := l.parse(c.line); ok {
			got = r.Method + " " + cmp.Or(r.Host, "default") + r.Target
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.line, got, c.want)
		}
	}
	if _, err := NewLogReader("%h %t", "default"); err == nil {
		t.Error("a format without a path was accepted")
	}
}

func TestUnreadableLinesAreCounted(t *testing.T) {
	text := strings.Join([]string{logLine("GET /a HTTP/1.1"), strings.Repeat("x", 200000), "\x00", "", logLine("POST /b HTTP/1.1"),
		logLine("GET /a HTTP/1.1"), logLine("GET /c HTTP/1.1")}, "\r\n") + "\r\n"
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	w.Write([]byte(text))
	w.Close()
	for log, want := range map[string]LogCounts{text: {6, 2, 1}, zipped.String(): {6, 2, 1}, zipped.String()[:zipped.Len()-4]: {7, 3, 1}} {
		l, _ := NewLogReader("", "h")
		s := &Sample{Max: 10}
		if err := l.Read(strings.NewReader(log), s, func() {}); err != nil || l.LogCounts != want || len(s.hashes) != 2 {
			t.Errorf("%v, %+v, want %+v; requests: %v", err, l.LogCounts, want, s.hashes)
		}
	}
}

// No log line can add a header or a second request, or put a control character on the terminal.
func FuzzLogLine(f *testing.F) {
	f.Add("", logLine(`GET /a\r\nX:\x20b HTTP/1.1`))
	f.Add("vhost_combined", "a:80 "+logLine("GET http://b/ HTTP/1.1")+` "-" "-"`)
	f.Add("%{Host}i %m %U%q", "[::1]:80 HEAD /a b?c")
	safe := regexp.MustCompile(`^[!-~]+ /[!-~]*$`)
	f.Fuzz(func(t *testing.T, format, line string) {
		l, err := NewLogReader(format, "h")
		if err != nil {
			return
		}
		s := &Sample{Max: 1}
		l.Read(strings.NewReader(line), s, func() {})
		for _, r := range Merge(s, &Sample{Max: 1}) {
			if (r.Method != "GET" && r.Method != "HEAD") || !safe.MatchString(r.Host+" "+r.Target) {
				t.Errorf("%q", r)
			}
		}
	})
}

func TestSampleIsBoundedAndKeepsRarePaths(t *testing.T) {
	logged, derived := &Sample{Max: 20}, &Sample{Max: 20}
	rare := []Request{{"GET", "a", "/admin/"}, {"GET", "b", "/product/1"}, {"GET", "a", "/search/help"}}
	for _, r := range rare {
		logged.Add(r)
	}
	for i := range 20000 {
		logged.Add(Request{"GET", "a", fmt.Sprint("/product/", i)})
		logged.Add(Request{"GET", "a", fmt.Sprint("/search/?q=", i)})
		derived.Add(Request{"GET", "c", fmt.Sprint("/", i)})
		if len(logged.hashes) > 100 {
			t.Fatalf("%d requests are in memory", len(logged.hashes))
		}
	}
	all := Merge(derived, logged)
	if len(all) != 20 || !logged.Dropped || slices.ContainsFunc(rare, func(r Request) bool { return !slices.Contains(all, r) }) {
		t.Errorf("%v", all)
	}
}

func TestConfigurationYieldsRequests(t *testing.T) {
	root := t.TempDir()
	for _, name := range []string{"srv/www/private/plan 1.txt", "srv/www/lib/db.inc", "srv/www/lib/.secret.inc"} {
		os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o700)
		if err := os.WriteFile(filepath.Join(root, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var items []migrate.Item
	for i, line := range []string{
		"Directory /srv/www/private", "Files *.bak", "DocumentRoot /srv/www", `FilesMatch ^\.ht`, `DirectoryMatch /\.git/`,
		"Alias /s /opt/my files", "Directory /opt/my files/in", "VirtualHost *:80", "ServerName https://A.example:443",
		"ServerAlias *.b.example", `Location ~ ^/(adm|ops)\d+/`, "ProxyPass /app http://w/", "Redirect 301 /old /new",
		"JkMount /jk/*.jsp w", `RewriteCond %{HTTP_HOST} !^c\.example$ [NC]`, `RewriteRule ^/r/(?!no)(.*)\.php$ /x`,
		"If %{HTTP_HOST} == 'd.example'", `RedirectMatch \.old$ /`,
	} {
		name, value, _ := strings.Cut(line, " ")
		items = append(items, migrate.Item{File: "f", Line: i, Directive: name, Value: value})
	}
	s := &Sample{Max: 5000}
	AddHTTPD(s, items, root, "default")
	for want := range strings.FieldsSeq(`default/private/ default/private/plan%201.txt default/private/x.bak default/.ht default/.git/
		default/s/in/x.html a.example/adm1/ a.example/ops1/ x.b.example/app a.example/app/x.html a.example/appx a.example/old
		a.example/jk/x.jsp c.example/ d.example/ a.example/r/x.php a.example/r/nox.php a.example/x.old`) {
		host, path, _ := strings.Cut(want, "/")
		if _, ok := s.hashes[Request{"GET", host, "/" + path}]; !ok {
			t.Errorf("%s is missing", want)
		}
	}
}

func TestOnlyRealDifferencesAreFound(t *testing.T) {
	parse := func(text string) (r response) {
		status, lines, _ := strings.Cut(text, "|")
		fmt.Sscan(status, &r.status)
		h, _ := textproto.NewReader(bufio.NewReader(strings.NewReader(strings.ReplaceAll(lines, "|", "\n") + "\n\n"))).ReadMIMEHeader()
		r.header = http.Header(h)
		return r
	}
	const httpdPage, quoratePage = "|Content-Type: text/html; charset=iso-8859-1", "|Content-Type: text/plain|Cache-Control: no-store"
	o := Options{Old: Proxy{"http", "old", "81"}, New: Proxy{"http", "new", "82"}}
	for _, c := range [][3]string{
		{"403", "200", deniedNowServed},
		{"404", "206", nowServed},
		{"200", "301", otherStatus},
		{"403", "400", ""},
		{"302|Location: http://old:81/a/%c3%a9", "302|Location: %C3%A9", ""},
		{"302|Location: http://h:81/b", "302|Location: http://new:82/b", ""},
		{"302|Location: http://x:81/", "302|Location: http://x:81/", ""},
		{"302|Location: https://h/b", "302|Location: /b", redirectTarget},
		{"302|Location: /b", "302|Location: http://h:8080/b", redirectTarget},
		{"200|Content-Type: text/html; charset=utf-8", "200|Content-Type: TEXT/html", ""},
		{"200" + httpdPage, "200|Content-Type: text/plain", mediaType},
		{"404" + httpdPage, "404" + quoratePage + "|X-Frame-Options: DENY", ""},
		{"404" + httpdPage + "|X-Frame-Options: DENY", "404" + quoratePage, securityHeader},
		{"404" + httpdPage, "404|Cache-Control: max-age=60", cachingHeader},
		{"404|Content-Type: application/json", "404|Content-Type: text/html", mediaType},
		{"200|Cache-Control: public,max-age=1|Expires: 0|Vary: Accept-Encoding", "200|Cache-Control: max-age=1, public", ""},
		{"200|Expires: Fri, 01 Jan 2100 00:00:00 GMT", "200|Expires: Fri, 01 Jan 2100 00:00:01 GMT", ""},
		{"200|Expires: Fri, 01 Jan 2100 00:00:00 GMT", "200|Expires: 0", cachingHeader},
		{"200|Set-Cookie: s=1; Secure", "200|Set-Cookie: s=2; secure", ""},
		{"200|Set-Cookie: s=1; Secure", "200|Set-Cookie: s=1", securityHeader},
		{`401|WWW-Authenticate: Basic realm="a"`, `401|WWW-Authenticate: Basic realm="a", charset="UTF-8"`, ""},
	} {
		got := ""
		for _, d := range o.differences(Request{"GET", "h", "/a/b"}, parse(c[0]), parse(c[1])) {
			got += d.kind
		}
		if got != c[2] {
			t.Errorf("%s and %s: got %q, want %q", c[0], c[1], got, c[2])
		}
	}
}

func TestRepetitionFiltersOnlyWhatVaries(t *testing.T) {
	for values, want := range map[[4]string]bool{ // old, new, old again, new again
		{"a", "b", "a", "b"}:                                         true,
		{"src n-1", "src n-2", "src n-3", "src n-4"}:                 false,
		{"src n-1", "", "src n-3", ""}:                               true,
		{"/a?state=1", "/b?state=2", "/a?state=3", "/b?state=4"}:     true,
		{"/a;jsession=1", "/a;jsession=2", "/a;j=3", "/a;session=4"}: false,
	} {
		first, second := difference{"", "H", values[0], values[1]}, difference{"", "H", values[2], values[3]}
		if second.confirms(first) != want {
			t.Errorf("%q: want %v", values, want)
		}
	}
}
