//go:build check

package proxy

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/proxy/accesslog"
)

// oddRequests are examples of what a server on the Internet receives.
var oddRequests = []string{
	"GET / HTTP/1.1\r\nHost: shop.example\r\nUser-Agent: Mozilla/5.0 (X11; Linux x86_64) \"quoted\" \\back\r\nReferer: https://a.example/?q=\xe9\r\n\r\n",
	"HEAD /a?b=c HTTP/1.1\r\nHost: shop.example:8080\r\n\r\n",
	"GET /%22%3Cscript%3E?x=\" HTTP/1.0\r\n\r\n",
	"GET /caf\xc3\xa9 HTTP/1.1\r\nHost: [::1]:80\r\nUser-Agent:\r\nReferer: \t\r\n\r\n",
	"POST /a HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nabc",
	"OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n",
	"PROPFIND / HTTP/1.1\r\nHost: a\r\n\r\n",
	"CONNECT a.example:443 HTTP/1.1\r\nHost: a.example:443\r\n\r\n",
	"GET http://a.example/x HTTP/1.1\r\nHost: a.example\r\n\r\n",
	"GET /a b HTTP/1.1\r\nHost: a\r\n\r\n",
	"GET / HTTP/3.0\r\n\r\n",
	"GET /\r\n\r\n",
	"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
	"\x00\x00\x00\r\n\r\n",
	"\"\\\" 200 5 \"-\" \"-\"\r\n\r\n",
	"hello\r\n\r\n",
	"GET /" + strings.Repeat("a", 3000) + " HTTP/1.1\r\nHost: a\r\n\r\n", // GoAccess limits a line to 4,095 bytes
	"GET /slow HTTP/1.1\r\nHost:",                                        // never completed
}

// GoAccess parses every line of the access log in each httpd format.
func TestCheckGoAccess(t *testing.T) {
	t.Parallel()
	for format, theirs := range map[string]string{"common": "COMMON", "combined": "COMBINED", "vhost_combined": "VCOMBINED"} {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			file, report := filepath.Join(dir, "access.log"), filepath.Join(dir, "report.json")
			access, err := accesslog.Open(accesslog.Config{Output: file, Format: format, Sample: 1})
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithCancel(context.Background())
			written := make(chan error, 1)
			go func() { written <- access.Run(ctx) }()
			r := runH2(t, func(c *Config) {
				c.AccessLog = access
				c.Timeouts.Header = time.Second
			})
			r.register("w1", startWorker(t, respondWithName("w1")))
			for _, raw := range oddRequests {
				c := dial(t, r.addr)
				c.send(raw)
				io.CopyN(io.Discard, c, 12) // wait until the response has started
				c.Close()
			}
			p := dialH2(t, r.addr, nil)
			p.Request(1, true, "GET", "/http2?a=b")
			p.WaitResponse(1)
			r.stop()
			cancel()
			if err := <-written; err != nil {
				t.Fatal(err)
			}

			out, err := exec.CommandContext(t.Context(), "goaccess", file, "--no-global-config", "--no-progress", "--log-format="+theirs, "--output="+report).CombinedOutput()
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			b, err := os.ReadFile(report)
			if err != nil {
				t.Fatal(err)
			}
			var got struct {
				General struct {
					Total  int `json:"total_requests"`
					Valid  int `json:"valid_requests"`
					Failed int `json:"failed_requests"`
				} `json:"general"`
			}
			if err := json.Unmarshal(b, &got); err != nil {
				t.Fatal(err)
			}
			log, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			lines := bytes.Count(log, []byte("\n"))
			t.Logf("figure: GoAccess reads %d of %d lines in the format %s", got.General.Valid, lines, format)
			if got.General.Failed != 0 || got.General.Valid != lines || lines != len(oddRequests)+1 {
				t.Errorf("%+v of %d lines, want %d\n%s", got.General, lines, len(oddRequests)+1, log)
			}
		})
	}
}
