package proxy

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

// startPrecompressed serves the named files, which all have the same time, with precompressed: true.
func startPrecompressed(t *testing.T, names ...string) *fileRig {
	r := startFiles(t, nil, names...)
	for _, name := range names {
		r.touch(name, 0)
	}
	rule := r.rule("/", "www", "/index.html")
	rule.Precompressed = true
	r.setRules(rule, fsm.Rule{Compress: new(true), ResponseHeaders: settingHeaders("Vary", "Origin")})
	return r
}

// touch sets the time of a file relative to that of the others, which is in the middle of a second.
func (r *fileRig) touch(name string, offset time.Duration) {
	modified := time.Unix(1_700_000_000, 500_000_000).Add(offset)
	if err := os.Chtimes(r.path(name), modified, modified); err != nil {
		r.t.Fatal(err)
	}
}

func (r *fileRig) wantSibling(target, accepted, wantName, wantCoding string) {
	r.t.Helper()
	for range 3 { // the last one comes from the cache
		a := r.get(target, "Accept-Encoding: "+accepted)
		got := fmt.Sprint(a.StatusCode, " ", a.text, " ", a.Header.Get("Content-Encoding"), " ", a.Header.Values("Vary"))
		if want := "200 file www/" + wantName + " " + wantCoding + " [Origin Accept-Encoding]"; got != want {
			r.t.Errorf("%s for %q: got %s, want %s", target, accepted, got, want)
		}
	}
}

func TestClientGetsTheSiblingThatItPrefers(t *testing.T) {
	r := startPrecompressed(t, "www/a.js", "www/a.js.br", "www/a.js.zst", "www/a.js.gz", "www/index.html", "www/index.html.gz", "www/orphan.js.gz")
	r.wantSibling("/a.js", "gzip, deflate, br, zstd", "a.js.br", "br")
	r.wantSibling("/a.js", "gzip, zstd", "a.js.zst", "zstd")
	r.wantSibling("/a.js", "BR;q=0.5, gzip", "a.js.gz", "gzip")
	r.wantSibling("/a.js", "*, br;q=0", "a.js.zst", "zstd")
	r.wantSibling("/a.js", "gzip;q=0.5, identity", "a.js", "")
	r.wantSibling("/a.js", "", "a.js", "")
	r.wantSibling("/a.js.gz", "gzip", "a.js.gz", "")
	for _, target := range []string{"/", "/orders/7", "/orphan.js"} {
		r.wantSibling(target, "br, gzip", "index.html.gz", "gzip")
	}
	if got := r.get("/a.js", "Accept-Encoding: br").Header.Get("Content-Type"); !strings.HasPrefix(got, "text/javascript") {
		t.Errorf("the sibling has the type %s", got)
	}
	r.setRules(r.rule("/", "www", ""))
	if a := r.get("/a.js", "Accept-Encoding: br"); a.text != "file www/a.js" || a.Header.Get("Vary") != "" {
		t.Errorf("without the setting: %q, %v", a.text, a.Header)
	}
}

func TestOlderSiblingIsNotUsed(t *testing.T) {
	r := startPrecompressed(t, "www/a.js", "www/a.js.br", "www/a.js.gz")
	r.touch("www/a.js.br", -500*time.Millisecond) // as brotli copies the time
	r.wantSibling("/a.js", "br, gzip", "a.js.br", "br")
	r.touch("www/a.js.br", -100*time.Millisecond)
	r.wantSibling("/a.js", "br, gzip", "a.js.gz", "gzip")
	r.touch("www/a.js", time.Second)
	r.wantSibling("/a.js", "br, gzip", "a.js", "")
}

func TestSiblingsAreConfinedLikeFiles(t *testing.T) {
	r := startPrecompressed(t, "www/a.js", "www/a.js.zst/b", "www/index.html", "secret", "www/b.js.gz", "www/WEB-INF/web.xml")
	r.symlink("../secret", "www/a.js.br")
	r.symlink("WEB-INF/web.xml", "www/a.js.gz")
	r.symlink("../secret", "www/b.js")
	r.wantSibling("/a.js", "br, zstd, gzip", "a.js", "")
	r.wantSibling("/b.js", "gzip", "index.html", "")
}

func TestConditionsAndRangesApplyToTheSibling(t *testing.T) {
	for _, size := range []int{2000, 100_000} {
		r := startPrecompressed(t)
		for name, letter := range map[string]string{"www/a.js": "i", "www/a.js.br": "b", "www/a.js.gz": "g"} {
			r.write(name, strings.Repeat(letter, size))
			r.touch(name, 0)
		}
		const brotli = "Accept-Encoding: br"
		tag := r.get("/a.js", brotli).Header.Get("ETag")
		for _, c := range []struct{ headers, want string }{
			{brotli + "|If-None-Match: " + tag, "304  0 true"},
			{"Accept-Encoding: gzip|If-None-Match: " + tag, fmt.Sprint("200 gzip ", size, " false")},
			{"If-None-Match: " + tag, fmt.Sprint("200  ", size, " false")},
			{brotli + "|Range: bytes=1-3|If-Range: " + tag, "206 br 3 true"},
			{"Range: bytes=1-3|If-Range: " + tag, fmt.Sprint("200  ", size, " false")},
			{brotli + "|Range: bytes=1-3,7-9", fmt.Sprint("200 br ", size, " true")},
		} {
			a := r.get("/a.js", strings.Split(c.headers, "|")...)
			got := fmt.Sprint(a.StatusCode, " ", a.Header.Get("Content-Encoding"), " ", len(a.text), " ", a.Header.Get("ETag") == tag)
			vary := strings.Join(a.Header.Values("Vary"), ", ")
			if got != c.want || vary != "Origin, Accept-Encoding" {
				t.Errorf("%s: got %s with Vary: %s, want %s", c.headers, got, vary, c.want)
			}
		}
	}
}

func TestEmptySiblingIsNotUsed(t *testing.T) {
	r := startPrecompressed(t, "www/a.js", "www/a.js.br", "www/a.js.gz")
	if err := os.Truncate(r.path("www/a.js.br"), 0); err != nil {
		t.Fatal(err)
	}
	r.wantSibling("/a.js", "br, gzip", "a.js.gz", "gzip")
}

func TestAccessRuleOfAFileProtectsItsSiblings(t *testing.T) {
	r := startPrecompressed(t, "www/secret.js", "www/secret.js.gz", "www/secret.js.br", "www/a.js.gz")
	rule := r.rule("/", "www", "")
	rule.Precompressed = true
	r.setRules(fsm.Rule{Path: "/secret.js", AllowClients: []string{"10.0.0.0/8"}}, rule)
	for target, want := range map[string]int{"/secret.js": 403, "/secret.js.gz": 403, "/secret.js.br": 403, "/a.js.gz": 200} {
		if got := r.get(target).StatusCode; got != want {
			t.Errorf("%s: %d, want %d", target, got, want)
		}
	}
}
