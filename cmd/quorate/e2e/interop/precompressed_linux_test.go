//go:build check

package interop

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/e2ekit"
)

// writeLongScript writes a script that stays too large for the file cache when it is compressed. It shows
// its own checksum and how it was transferred. The result is the checksum.
func (s *nginxSite) writeLongScript(name string) (sum int) {
	var script strings.Builder
	script.WriteString("let sum = 0\n")
	for i := range 50_000 {
		term := i * i * 7919 % 1_000_003
		fmt.Fprintf(&script, "sum += %d\n", term)
		sum += term
	}
	script.WriteString("addEventListener('load', () => document.body.innerText = `sum ${sum} in ${performance.getEntriesByName(location.origin + '/app.js')[0].encodedBodySize} bytes.`)\n")
	s.writeFile(name, script.String())
	return sum
}

// compress runs a compressor that keeps the file, and returns the sibling that it has written.
func (s *nginxSite) compress(program, name, suffix string) []byte {
	if out, err := exec.Command(program, "-k", "-5", name).CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v\n%s", program, err, out)
	}
	sibling, err := os.ReadFile(name + suffix)
	s.must(err)
	return sibling
}

// getRaw returns a response and its body as it was sent.
func (p *comparedProxy) getRaw(path string, headers ...string) (*http.Response, []byte) {
	ctx, cancel := e2ekit.TimeoutContext()
	defer cancel()
	response, err := proxyRequest{line: "GET " + path, headers: headers}.roundTrip(ctx, p, nil)
	p.must(err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	p.must(err)
	return response, body
}

func TestCheckPrecompressedFilesHaveTheBytesOfNginx(t *testing.T) {
	site := newNginxSite(t)
	root := filepath.Join(site.dir, "var/www/app")
	site.writeLongScript(root + "/app.js")
	siblings := map[string][]byte{"/app.js": site.compress("gzip", root+"/app.js", ".gz"), "/": site.compress("gzip", root+"/index.html", ".gz")}
	nginx := site.startNginx("location / { root /var/www/app; gzip_static on; gzip_vary on; }")
	quorate := site.startQuorate(readRecipes(t, "static-files.md")["Precompressed files"])
	for path, sibling := range siblings {
		for accepted, isCompressed := range map[string]bool{"gzip": true, "br, gzip;q=0.5": true, "gzip;q=0": false, "br": false, "identity": false} {
			want, wantBody := nginx.getRaw(path, "Accept-Encoding: "+accepted)
			got, body := quorate.getRaw(path, "Accept-Encoding: "+accepted)
			if got.StatusCode != 200 || !bytes.Equal(body, wantBody) || bytes.Equal(body, sibling) != isCompressed {
				t.Errorf("%s for %s: %s with %d bytes, but nginx sends %d", path, accepted, got.Status, len(body), len(wantBody))
			}
			for _, name := range []string{"Content-Encoding", "Content-Length", "Last-Modified", "Vary"} {
				if got.Header.Get(name) != want.Header.Get(name) {
					t.Errorf("%s for %s: %s is %q, but %q with nginx", path, accepted, name, got.Header.Get(name), want.Header.Get(name))
				}
			}
		}
	}
}

// Each compressor adds the sibling that Chromium prefers to the earlier ones.
func TestCheckPrecompressedScriptRunsInChromium(t *testing.T) {
	site := newNginxSite(t)
	script := filepath.Join(site.dir, "var/www/app/app.js")
	sum := site.writeLongScript(script)
	site.writeFile(filepath.Join(site.dir, "var/www/app/index.html"), "<script src=/app.js></script><body>")
	quorate := site.startQuorate(bothListeners, readRecipes(t, "static-files.md")["Precompressed files"])
	browser := startProductBrowser(t, quorate.secure)
	for _, c := range []struct{ program, suffix string }{{"gzip", ".gz"}, {"zstd", ".zst"}, {"brotli", ".br"}} {
		sibling := site.compress(c.program, script, c.suffix)
		browser.read("https://"+c.program+".example/", fmt.Sprintf("sum %d in %d bytes.", sum, len(sibling)))
	}
}
