package proxy

import (
	"compress/gzip"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"
	"github.com/quorate/quorate/fsm"
)

// startPrecompressed serves the named files with precompressed: true. A sibling has the content of its file.
func startPrecompressed(t *testing.T, names ...string) *fileRig {
	r := startFiles(t, nil)
	for _, name := range names {
		original := name
		if siblingCodings[path.Ext(name)] != "" {
			original = strings.TrimSuffix(name, path.Ext(name))
		}
		r.writeEncoded(name, "file "+original)
	}
	rule := r.rule("/", "www", "/index.html")
	rule.Precompressed = true
	r.setRules(rule, fsm.Rule{Compress: new(true), ResponseHeaders: settingHeaders("Vary", "Origin")})
	return r
}

var siblingCodings = map[string]string{".gz": "gzip", ".zst": "zstd", ".br": "br"}

// writeEncoded writes a file in the coding that its name stands for, and returns its size.
func (r *fileRig) writeEncoded(name, content string) int {
	var encoded strings.Builder
	var w io.WriteCloser
	switch siblingCodings[path.Ext(name)] {
	case "gzip":
		w = gzip.NewWriter(&encoded)
	case "zstd":
		w, _ = zstd.NewWriter(&encoded, zstd.WithEncoderConcurrency(1))
	case "br":
		w = brotli.NewWriter(&encoded)
	default:
		r.write(name, content)
		return len(content)
	}
	io.WriteString(w, content)
	w.Close()
	r.write(name, encoded.String())
	return encoded.Len()
}

// touch sets the time of a file relative to the present.
func (r *fileRig) touch(name string, offset time.Duration) {
	modified := time.Now().Add(offset)
	if err := os.Chtimes(r.path(name), modified, modified); err != nil {
		r.t.Fatal(err)
	}
}

func (r *fileRig) wantSibling(target, accepted, wantName, wantCoding string) {
	r.t.Helper()
	for range 3 { // the last one comes from the cache
		a := r.get(target, "Accept-Encoding: "+accepted)
		content, _ := os.ReadFile(r.path("www/" + wantName))
		got := fmt.Sprint(a.StatusCode, " ", a.text, " ", a.Header.Get("Content-Encoding"), " ", a.Header.Values("Vary"))
		if want := "200 " + string(content) + " " + wantCoding + " [Origin Accept-Encoding]"; got != want {
			r.t.Errorf("%s for %q: got %q, want %q", target, accepted, got, want)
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

func TestSiblingIsUsedOnlyWhileItHasTheContentOfItsFile(t *testing.T) {
	r := startPrecompressed(t, "www/a.js", "www/a.js.br", "www/a.js.zst", "www/a.js.gz")
	r.touch("www/a.js.br", -time.Hour)
	r.wantSibling("/a.js", "br, zstd, gzip", "a.js.br", "br")

	r.write("www/a.js", "the former version") // a rollback also restores its time
	r.touch("www/a.js", -24*time.Hour)
	r.wantSibling("/a.js", "br, zstd, gzip", "a.js", "")

	r.writeEncoded("www/a.js.gz", "the former version")
	r.wantSibling("/a.js", "br, zstd, gzip", "a.js.gz", "gzip")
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
		content := make([]byte, size)
		rand.NewChaCha8([32]byte{}).Read(content)
		r.write("www/a.js", string(content))
		brotliSize := r.writeEncoded("www/a.js.br", string(content))
		gzipSize := r.writeEncoded("www/a.js.gz", string(content))
		const brotli = "Accept-Encoding: br"
		tag := r.get("/a.js", brotli).Header.Get("ETag")
		for _, c := range []struct{ headers, want string }{
			{brotli + "|If-None-Match: " + tag, "304  0 true"},
			{"Accept-Encoding: gzip|If-None-Match: " + tag, fmt.Sprint("200 gzip ", gzipSize, " false")},
			{"If-None-Match: " + tag, fmt.Sprint("200  ", size, " false")},
			{brotli + "|Range: bytes=1-3|If-Range: " + tag, "206 br 3 true"},
			{"Range: bytes=1-3|If-Range: " + tag, fmt.Sprint("200  ", size, " false")},
			{brotli + "|Range: bytes=1-3,7-9", fmt.Sprint("200 br ", brotliSize, " true")},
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
