package proxy

import (
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/allowdir"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/test/testenv"
)

// A fileRig is a proxy that can serve files under the subdirectory www of a temporary directory.
type fileRig struct {
	*ruleRig
	dir string
}

// startFiles creates the named files, each of which contains "file " and its name.
func startFiles(t *testing.T, change func(*Config), names ...string) *fileRig {
	r := &fileRig{dir: t.TempDir()}
	policy := new(allowdir.Policy)
	policy.Configure(allowdir.Config{Allowed: []string{r.path("www")}})
	r.ruleRig = &ruleRig{rig: runH2(t, func(c *Config) {
		if c.Files, c.Compression = policy, testCompression; change != nil {
			change(c)
		}
	})}
	for _, name := range names {
		r.write(name, "file "+name)
	}
	return r
}

func (r *fileRig) path(name string) string { return filepath.Join(r.dir, name) }

func (r *fileRig) write(name, content string) {
	r.t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(r.path(name)), 0o755), os.WriteFile(r.path(name), []byte(content), 0o644)); err != nil {
		r.t.Fatal(err)
	}
}

func (r *fileRig) symlink(target, name string) {
	os.Remove(r.path(name))
	if err := testenv.Symlink(target, r.path(name)); err != nil {
		r.t.Skip("cannot create symbolic links:", err)
	}
}

// rule returns a rule that serves root under a prefix, which it strips.
func (r *fileRig) rule(prefix, root, fallback string) fsm.Rule {
	rule := fsm.Rule{PathPrefix: prefix, Action: "files", Root: r.path(root), Fallback: fallback}
	if prefix != "/" {
		rule.ReplacePrefix = "/"
	}
	return rule
}

// wantResponses compares the status and the Location or the body of a 200 for each target.
func (r *fileRig) wantResponses(want map[string]string) {
	r.t.Helper()
	for target, want := range want {
		a := r.get(target)
		got := strings.TrimSpace(fmt.Sprint(a.StatusCode, " ", a.Header.Get("Location")))
		if a.StatusCode == 200 {
			got = a.text
		}
		if got != want {
			r.t.Errorf("%s: got %q, want %q", target, got, want)
		}
	}
}

func TestFilesMapPathsToNames(t *testing.T) {
	r := startFiles(t, nil, "www/index.html", "www/a b.txt", "www/größe.txt", "www/docs/index.html", "www/bare/a", "www/evil.example/index.html",
		"www/a; b/index.html", "www/.env", "www/.git/config", "www/.well-known/security.txt", "www/.well-known/.hidden", "other/a")
	custom := r.rule("/custom", "www", "")
	custom.Index = "a"
	r.setRules(custom, r.rule("/static", "www", ""), r.rule("/other", "other", ""), r.rule("/missing", "www/missing", ""), r.rule("/", "www", ""))
	r.wantResponses(map[string]string{
		"/":                           "file www/index.html",
		"/a%20b.txt;jsessionid=1?x":   "file www/a b.txt",
		"/static/gr%C3%B6%C3%9Fe.txt": "file www/größe.txt",
		"/static/docs/":               "file www/docs/index.html",
		"/static//docs//index.html":   "file www/docs/index.html",
		"/custom/bare/":               "file www/bare/a",
		"/.well-known/security.txt":   "file www/.well-known/security.txt",
		"/static":                     "301 /static/",
		"/static/docs?a=b":            "301 /static/docs/?a=b",
		"/a%3B%20b;p=1":               "301 /a%3B%20b/",
		"/a%3B%20b/":                  "file www/a; b/index.html",
		"//evil.example":              "301 /evil.example/",
		"/;x/evil.example":            "301 /evil.example/",
		"/bare":                       "404",
		"/bare/":                      "404",
		"/index.html/":                "404",
		"/.env":                       "404",
		"/%2egit/config":              "404",
		"/.well-known/.hidden":        "404",
		"/other/a":                    "404",
		"/missing/a":                  "404",
		"/static/../other/a":          "400",
	})
	testenv.Eventually(t, "both roots are reported", func() bool { return len(r.UnusableRoots()) == 2 })
	r.write("www/missing/a", "deployed")
	r.wantResponses(map[string]string{"/missing/a": "deployed"})
	testenv.Eventually(t, "one root is left", func() bool { return len(r.UnusableRoots()) == 1 })
	if u := r.UnusableRoots()[0]; u.Root != r.path("other") || u.Reason != allowdir.ErrNotAllowed.Error() || strings.Count(r.logs.String(), "cannot serve static files") != 2 {
		t.Errorf("%+v\n%s", u, r.logs)
	}
}

func TestFileFallbacks(t *testing.T) {
	r := startFiles(t, nil, "www/index.html", "www/a.css", "www/.env")
	w := startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		text := q.line + q.body
		return respondWith(fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(text), text))(c, q)
	})
	r.register("w", w)
	r.setRules(r.rule("/app", "www", "/index.html"), r.rule("/broken", "www", "/none.html"), r.rule("/none", "www/none", "workers"), r.rule("/", "www", "workers"))
	r.wantResponses(map[string]string{
		"/app/a.css":    "file www/a.css",
		"/app/orders/7": "file www/index.html",
		"/app/.env":     "file www/index.html",
		"/broken/x":     "404",
		"/a.css":        "file www/a.css",
		"/b.jsp?x":      "GET /b.jsp?x HTTP/1.1",
		"/none/a.css":   "GET /a.css HTTP/1.1",
	})
	r.do("POST /a.css HTTP/1.1\r\nHost: localhost\r\nContent-Length: 4\r\n\r\nbody").want(t, 200, "POST /a.css HTTP/1.1body")
	if a := r.do("DELETE /app/a.css HTTP/1.1\r\nHost: localhost\r\n\r\n"); a.StatusCode != 405 || a.Header.Get("Allow") != "GET, HEAD" {
		t.Errorf("DELETE: %s %v", a.Status, a.Header)
	}
}

func TestIndexAndFallbackPassTheAccessRules(t *testing.T) {
	r := startFiles(t, nil, "www/index.html", "www/docs/index.html")
	r.setRules(
		fsm.Rule{Path: "/a/docs/index.html", AllowClients: []string{"none"}},
		fsm.Rule{Path: "/b/index.html", Action: "reject", Status: 410},
		fsm.Rule{Path: "/index.html", Action: "reject"}, // not the public path of any of these files
		r.rule("/a", "www", "/index.html"), r.rule("/b", "www", "/index.html"))
	r.wantResponses(map[string]string{"/a/docs/": "403", "/a/docs//": "403", "/a/x": "file www/index.html", "/b/": "410", "/b/x": "410", "/b/docs/": "file www/docs/index.html"})
}

func TestChangedFilesAreServedImmediately(t *testing.T) {
	r := startFiles(t, nil, "www/v1/a", "www/v2/a", "other/a")
	r.setRules(r.rule("/", "www/current", ""))
	for _, step := range []struct {
		change func()
		want   string
	}{
		{func() { r.symlink("v1", "www/current") }, "file www/v1/a"},
		{func() { r.symlink("../other", "www/current") }, "404"},
		{func() { r.symlink(r.path("www/v2"), "www/current") }, "file www/v2/a"},
		{func() { r.write("www/v2/a", "new") }, "new"},
		{func() { r.cfg.Files.Hide(r.path("www/v2/a")) }, "404"},
	} {
		step.change()
		r.wantResponses(map[string]string{"/a": step.want, "/a?again": step.want, "/a?cached": step.want})
	}
}

func TestConditionalAndRangeRequestsForFiles(t *testing.T) {
	r := startFiles(t, nil)
	rule := r.rule("/", "www", "")
	rule.ResponseHeaders.Set, rule.ErrorPages = headerPairs("Cache-Control", "max-age=60"), []fsm.ErrorPage{{Status: 404, Text: "gone"}, {Status: 416, Text: "too far"}}
	r.setRules(rule, compressAll)
	r.peer = dialH2(t, r.addr, nil)
	r.write("www/empty", "")
	r.get("/none").want(t, 404, "gone")
	r.wantResponses(map[string]string{"/empty": ""})
	for _, size := range []int{1000, 40_000, 200_000} { // in one write, in two, and streamed from disk
		content := numberedText(size)
		r.write("www/a.CSS", content)
		c := dial(t, r.addr) // a wrong length would also break the next response on this connection
		do := func(method string, lines ...string) *clientResponse {
			c.send(method + " /a.CSS HTTP/1.1\r\nHost: localhost\r\n" + strings.Join(append(lines, ""), "\r\n") + "\r\n")
			return c.read(method)
		}
		whole := do("GET")
		tag, date := whole.Header.Get("ETag"), whole.Header.Get("Last-Modified")
		if h := whole.Header; whole.text != content || h.Get("Content-Type") != "text/css" || h.Get("Accept-Ranges") != "bytes" || h.Get("Cache-Control") != "max-age=60" {
			t.Fatalf("%d bytes: %v", size, h)
		}
		if a := do("HEAD", "Range: bytes=0-1"); a.StatusCode != 200 || a.ContentLength != int64(size) || a.Header.Get("ETag") != tag {
			t.Errorf("HEAD: %s %v", a.Status, a.Header)
		}
		for _, x := range []struct {
			lines      string
			status     int
			body, etag string
		}{
			{"If-None-Match: \"x\"\r\nIf-None-Match: " + tag, 304, "", tag},
			{"If-None-Match: \"x\"\r\nIf-Modified-Since: " + date, 200, content, tag},
			{"If-Modified-Since: " + date, 304, "", tag},
			{"If-Match: \"x\"", 412, "", ""},
			{"Range: bytes=5-", 206, content[5:], tag},
			{"Range: bytes=-300\r\nAccept-Encoding: gzip\r\nIf-Range: " + tag, 206, content[size-300:], tag},
			{"Range: bytes=0-1\r\nIf-Range: W/" + tag, 200, content, tag},
			{"Range: bytes=900000-", 416, "too far", ""},
			{"Range: bytes=-0", 416, "too far", ""},
			{"Range: Bytes=-0, 5-", 206, content[5:], tag},
			{"Range: items=0-24", 200, content, tag},
			{"Accept-Encoding: gzip", 200, content, "W/" + tag},
			{"Accept-Encoding: zstd\r\nIf-None-Match: \"x\"", 200, content, "W/" + tag},
			{"Accept-Encoding: gzip\r\nIf-None-Match: W/" + tag, 304, "", "W/" + tag},
			{"Accept-Encoding: gzip\r\nIf-None-Match: " + tag, 304, "", tag},
		} {
			a := do("GET", x.lines)
			body := decompress(t, a.Header.Get("Content-Encoding"), a.text)
			hasWrongBody := x.status != 412 && body != x.body
			wantsVary := x.status == 200 || x.status == 206 || x.status == 304
			wantsRange := x.status == 206 || x.status == 416
			if a.StatusCode != x.status || hasWrongBody || a.Header.Get("ETag") != x.etag ||
				(a.Header.Get("Vary") != "") != wantsVary || (a.Header.Get("Content-Range") != "") != wantsRange {
				t.Errorf("%d bytes, %q: %s, %d bytes, %v", size, x.lines, a.Status, len(body), a.Header)
			}
		}
		if h := do("HEAD", "Accept-Encoding: gzip").Header; h.Get("Content-Encoding") != "gzip" || h.Get("Content-Length") != "" || h.Get("ETag") != "W/"+tag {
			t.Errorf("compressed HEAD: %v", h)
		}

		a := do("GET", "Range: bytes=0-4,10-")
		_, parameters, _ := mime.ParseMediaType(a.Header.Get("Content-Type"))
		parts := multipart.NewReader(strings.NewReader(a.text), parameters["boundary"])
		for _, want := range []string{content[:5], content[10:]} {
			part, err := parts.NextPart()
			if err != nil {
				t.Fatal(err)
			}
			if got, _ := io.ReadAll(part); string(got) != want {
				t.Errorf("a part has %d bytes, want %d", len(got), len(want))
			}
		}

		var s observation
		if s.byHTTP2(r.ruleRig, "GET", "/a.CSS", "", nil); s.body != content || s.responseHeader("ETag") != tag {
			t.Errorf("HTTP/2: status %d, %d of %d bytes", s.status, len(s.body), size)
		}
		if s.byHTTP2(r.ruleRig, "GET", "/a.CSS", "", []string{"if-none-match: " + tag}); s.status != 304 {
			t.Errorf("HTTP/2: status %d, want 304", s.status)
		}
	}
}

func TestPartialAndNotModifiedFilesHaveTheTagAndVaryOfTheWhole(t *testing.T) {
	r := startFiles(t, nil)
	r.setRules(fsm.Rule{Path: "/typed.bin", ResponseHeaders: fsm.HeaderChanges{Set: headerPairs("Content-Type", "text/plain")}}, r.rule("/", "www", ""), compressAll)
	for name, size := range map[string]int{"a.png": 5000, "a.svgz": 5000, "a.css": 5000, "short.css": 10, "typed.bin": 5000} {
		r.write("www/"+name, numberedText(size))
		whole := r.get("/"+name, "Accept-Encoding: gzip").Header
		h := r.get("/"+name, "Accept-Encoding: gzip", "If-Modified-Since: "+whole.Get("Last-Modified"))
		if h.StatusCode != 304 || h.Header.Get("ETag") != whole.Get("ETag") || h.Header.Get("Vary") != whole.Get("Vary") {
			t.Errorf("%s: %s %v, but the whole file has %v", name, h.Status, h.Header, whole)
		}
		ranges := "Range: bytes=0-1,4-5"
		if name == "a.svgz" { // a compressed file has no multipart response
			ranges = "Range: bytes=0-1"
		}
		h = r.get("/"+name, "Accept-Encoding: gzip", ranges)
		if h.StatusCode != 206 || h.Header.Get("Vary") != whole.Get("Vary") {
			t.Errorf("%s: %s %v, but the whole file has %v", name, h.Status, h.Header, whole)
		}
	}
}

func TestMediaTypesOfFiles(t *testing.T) {
	r := startFiles(t, nil)
	r.setRules(r.rule("/", "www", ""))
	for name, want := range map[string]string{"a.svgz": "image/svg+xml gzip", "a.gz": "application/gzip ", "a.m4v": "video/mp4 ",
		"a.apk": "application/vnd.android.package-archive ", "a.crt": "application/x-x509-ca-cert ", "a.wsdl": "application/wsdl+xml "} {
		r.write("www/"+name, "content")
		for _, condition := range []string{"Accept: */*", `If-None-Match: "x"`} {
			a := r.get("/"+name, condition)
			if got := a.Header.Get("Content-Type") + " " + a.Header.Get("Content-Encoding"); got != want || a.text != "content" {
				t.Errorf("%s with %s: %q, want %q; body %q", name, condition, got, want, a.text)
			}
		}
	}
}

func TestContentHeadersOfRulesDoNotApplyToLocalResponses(t *testing.T) {
	r := startFiles(t, nil, "www/a.js", "www/docs/index.html")
	r.register("w", startWorker(t, serviceResponse("500 Error", "trace")))
	login := forwardAuth(startWorker(t, serviceResponse("401 No", "")))
	login.SignInURL = "/login"
	json := fsm.HeaderChanges{Set: headerPairs("Content-Type", "application/json")}
	assets := r.rule("/", "www", "")
	assets.ErrorPages = []fsm.ErrorPage{{Status: 404, Text: "missing"}}
	assets.ResponseHeaders.Set = headerPairs("cache-control", "max-age=60", "Content-Encoding", "br", "Content-Type", "text/javascript", "X-Frame-Options", "DENY")
	r.setRules(
		fsm.Rule{Path: "/gone", Action: "reject", Status: 410, ResponseHeaders: fsm.HeaderChanges{Set: headerPairs("Cache-Control", "max-age=5")}},
		fsm.Rule{Path: "/api", AllowClients: []string{"none"}, ErrorPages: []fsm.ErrorPage{{Status: 403, Text: "{}"}}, ResponseHeaders: json},
		fsm.Rule{Path: "/private", Auth: login},
		fsm.Rule{Path: "/worker", Action: "route", ReplaceWorkerErrors: []string{"all"}},
		assets,
		fsm.Rule{ResponseHeaders: assets.ResponseHeaders})
	for path, want := range map[string]string{
		"/a.js":    "200 max-age=60 br text/javascript",
		"/b.js":    "404 no-store  text/plain",
		"/worker":  "500 no-store  text/plain",
		"/private": "302 no-store  text/plain",
		"/docs":    "301 max-age=60  text/plain",
		"/gone":    "410 max-age=5  text/plain",
		"/api":     "403 no-store  application/json",
	} {
		a := r.get(path)
		got := fmt.Sprintf("%d %s %s %s", a.StatusCode, strings.Join(a.Header["Cache-Control"], ","), a.Header.Get("Content-Encoding"), a.Header.Get("Content-Type"))
		if !strings.HasPrefix(got, want) || a.Header.Get("X-Frame-Options") != "DENY" {
			t.Errorf("%s: got %q, want %q; %v", path, got, want, a.Header)
		}
	}
}

// The body of a GET must not be read as the next request, whatever the response is.
func TestFileRequestWithABody(t *testing.T) {
	r := startFiles(t, nil, "www/a", "www/b", "www/private/index.html")
	r.write("www/users", "alice:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=\n")
	r.setRules(fsm.Rule{Path: "/private/index.html", Auth: fsm.Auth{Type: "basic", File: r.path("www/users")}}, r.rule("/", "www", ""),
		fsm.Rule{Path: "/b", BodyBytes: new(int64(1))})
	const inner = "GET /b HTTP/1.1\r\nHost: localhost\r\n\r\n"
	for _, framing := range []string{"Content-Length: %d\r\n\r\n%s", "Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n"} {
		for path, status := range map[string]int{"/a": 200, "/users": 404, "/private/": 401} {
			c := dial(t, r.addr)
			c.send(fmt.Sprintf("GET "+path+" HTTP/1.1\r\nHost: localhost\r\n"+framing+"GET /a HTTP/1.1\r\nHost: localhost\r\n\r\n", len(inner), inner))
			a := c.read("GET")
			if a.want(t, status, ""); !a.Close { // on a busy host, discarding the body can time out
				c.read("GET").want(t, 200, "file www/a")
			}
		}
	}
	r.do("GET /b HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n\r\nab").want(t, 413, "")
}

func TestFileThatShrinksDuringTheDownloadIsAProxyError(t *testing.T) {
	testenv.SkipUnlessLinux(t, "sparse files")
	r := startFiles(t, nil, "www/large")
	r.setRules(r.rule("/", "www", ""))
	if err := os.Truncate(r.path("www/large"), 1<<30); err != nil {
		t.Fatal(err)
	}
	c := dial(t, r.addr)
	c.send("GET /large HTTP/1.1\r\nHost: localhost\r\n\r\n")
	c.r.Peek(1)
	r.write("www/large", "")
	io.Copy(io.Discard, c)
	if got := (&h2Rig{rig: r.rig}).lastRecord(); got.Kind != outcome.ProxyError || got.ClosedBy != "quorate" || got.Error != errFileTruncated.Error() {
		t.Errorf("recorded %+v", got)
	}
}

func TestMaxRequestTimeEndsADownload(t *testing.T) {
	testenv.SkipUnlessLinux(t, "sparse files")
	r := startFiles(t, func(c *Config) { c.Upstream.MaxRequestTime = time.Nanosecond }, "www/large")
	r.setRules(r.rule("/", "www", ""))
	if err := os.Truncate(r.path("www/large"), 16<<20); err != nil {
		t.Fatal(err)
	}
	c := dial(t, r.addr)
	c.send("GET /large HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
	io.Copy(io.Discard, c)
	if got := (&h2Rig{rig: r.rig}).lastRecord(); got.ClosedBy != "quorate" || got.Error != errRequestTimeout.Error() {
		t.Errorf("recorded %+v", got)
	}
}
