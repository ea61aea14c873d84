package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/quorate/quorate/cmd/quorate/app/compare"
)

// runCompare compares two servers with a log that has the given request lines.
func runCompare(oldURL, newURL string, requests []string, flags ...string) (code int, stdout, stderr string) {
	var log, out, errs strings.Builder
	for _, r := range requests {
		fmt.Fprintf(&log, "192.0.2.1 - - [10/Oct/2026:13:55:36 +0000] \"%s HTTP/1.1\" 200 1\n", r)
	}
	args := append([]string{"compare", "--old", oldURL, "--new", newURL, "--log", "-", "--rate", "10000"}, flags...)
	code = run(args, strings.NewReader(log.String()), &out, &errs)
	return code, out.String(), errs.String()
}

func TestCompareReportsDifferencesWithTheirRules(t *testing.T) {
	var nonce atomic.Int64
	third := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a third address got a request") }))
	defer third.Close()
	proxy := func(old bool) *httptest.Server {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method != "GET" || r.Host != "shop.example" || r.Header.Get("X-Test") != "1" {
				t.Errorf("%s %s %v", r.Method, r.Host, r.Header)
			}
			switch path := r.URL.Path; {
			case old && strings.HasPrefix(path, "/private"):
				w.WriteHeader(403)
			case old && path == "/frame":
				w.Header().Set("X-Frame-Options", "DENY\u009b2J")
			case path == "/nonce":
				w.Header().Set("Content-Security-Policy", fmt.Sprint("script-src nonce-", nonce.Add(1)))
			case path == "/down":
				w.WriteHeader(503)
			case path == "/away":
				http.Redirect(w, r, third.URL, http.StatusFound)
			case path == "/endless":
				w.(http.Flusher).Flush()
				<-r.Context().Done()
			}
		}))
		t.Cleanup(s.Close)
		return s
	}
	old, now := proxy(true), proxy(false)
	file := filepath.Join(t.TempDir(), "quorate.yaml")
	os.WriteFile(file, []byte("shared:\n  rules:\n    - {path_prefix: /other, action: reject}\n    # httpd.conf:7\n    - path_prefix: /private\n      action: route\n"), 0o600)
	flags := []string{"--host", "shop.example", "-H", "X-Test: 1", "--config", file}
	same := []string{"GET /nonce", "GET /away", "GET /endless", "POST /private", "GET " + third.URL + "/absolute", "?"}
	if code, out, errs := runCompare(old.URL, now.URL, same, flags...); code != 0 || !strings.Contains(out, "6 lines, 1 unreadable, 1 neither") {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	if code, out, errs := runCompare(old.URL, now.URL, []string{"GET /down"}, flags...); code != 2 || !strings.Contains(out, "/down: status 503") {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	different := []string{"GET /frame", "GET /private/a", "GET /private/b", "GET /private/a"}
	code, out, errs := runCompare(old.URL, now.URL, different, flags...)
	if code != 1 || !strings.HasPrefix(out, "Denied before, served now: 2 requests\n") || !strings.Contains(out, "from httpd.conf:7\n") || strings.Contains(out, "\u009b") {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
	_, out, _ = runCompare(old.URL, now.URL, different, append(flags, "-o", "json")...)
	var report compare.Report
	if err := json.Unmarshal([]byte(out), &report); err != nil || len(report.Groups) != 2 || report.Groups[0].Rules[0].Key != "shared.rules[1]" ||
		report.Groups[1].Header != "X-Frame-Options" || strings.Contains(out, "\u009b") {
		t.Errorf("%v: %s", err, out)
	}
}

func TestCompareSendsTheHostAsServerName(t *testing.T) {
	handler := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.TLS.ServerName != "shop.example" {
			t.Errorf("server name %q", r.TLS.ServerName)
		}
	})
	old, now := httptest.NewTLSServer(handler), httptest.NewTLSServer(handler)
	defer old.Close()
	defer now.Close()
	if code, _, errs := runCompare(old.URL, now.URL, []string{"GET /"}, "--host", "shop.example"); code != 2 || !strings.Contains(errs, "--ca-file") {
		t.Errorf("untrusted certificate: exit %d: %s", code, errs)
	}
	if code, _, errs := runCompare(old.URL, now.URL, []string{"GET /"}, "--host", "shop.example", "--no-verify"); code != 0 {
		t.Errorf("exit %d: %s", code, errs)
	}
}

func TestCompareExitsWith2IfItCannotCompare(t *testing.T) {
	old, now := httptest.NewServer(http.NotFoundHandler()), httptest.NewServer(http.NotFoundHandler())
	defer old.Close()
	check := func(want, request string, flags ...string) {
		t.Helper()
		if code, out, errs := runCompare(old.URL, now.URL, []string{request}, flags...); code != 2 || out != "" || !strings.Contains(errs, want) {
			t.Errorf("%s: exit %d: %s%s", want, code, out, errs)
		}
	}
	check("no GET or HEAD request", "POST /")
	check("--header must be", "GET /", "-H", "A: b\r\nC: d")
	check("--new must be", "GET /", "--new", now.URL+"/path")
	check("must be positive", "GET /", "--rate", "0")
	check("missing.log", "GET /", "--log", filepath.Join(t.TempDir(), "missing.log"))
	now.Close()
	check(now.URL+" does not respond", "GET /")
}

func TestCompareKeepsItsFindingsIfAProxyStops(t *testing.T) {
	old, now := httptest.NewServer(http.NotFoundHandler()), httptest.NewUnstartedServer(nil)
	now.Config.Handler = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/b" {
			now.Listener.Close()
		}
	})
	now.Start()
	defer old.Close()
	defer now.Close()
	code, out, errs := runCompare(old.URL, now.URL, []string{"GET /a", "GET /b", "GET /c"})
	if code != 2 || !strings.Contains(out, "1 request: 1 with differences.\nThe comparison is incomplete: 2 requests") ||
		!strings.Contains(errs, now.URL+" does not respond") {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
}

func TestCompareUsesEveryHost(t *testing.T) {
	old, now := httptest.NewServer(http.NotFoundHandler()), httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/logged" && r.URL.Path != "/configured" {
			http.NotFound(w, r)
		}
	}))
	defer old.Close()
	defer now.Close()
	file := filepath.Join(t.TempDir(), "httpd.conf")
	os.WriteFile(file, []byte("Listen 80\nProxyPass /configured http://127.0.0.1:8081/configured\n"), 0o600)
	_, out, errs := runCompare(old.URL, now.URL, []string{"GET /logged"}, "--httpd", file, "--host", "a.example", "--host", "b.example", "-o", "json")
	if strings.Count(out, `"a.example"`) != 2 || strings.Count(out, `"b.example"`) != 2 {
		t.Errorf("want both paths on both hosts: %s%s", out, errs)
	}
}
