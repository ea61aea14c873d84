package proxy

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/test/testenv"
)

const (
	oldDate       = "Wed, 04 Mar 2026 05:06:07 GMT"
	scriptHeaders = "Content-Type: text/javascript\r\nLast-Modified: " + oldDate + "\r\n"
	acceptsGzip   = "Accept-Encoding: gzip"
)

func startWithDefaultCompression(t *testing.T) *rig {
	return runH2(t, func(c *Config) { c.Compression = testCompression })
}

func TestAssetsAreCompressedOnceForAllProtocols(t *testing.T) {
	// The path is the size of the body. The last digit 1 omits the Content-Length. The query is the end of the body.
	content := func(target string) (body string, declared bool) {
		size, end, _ := strings.Cut(target[1:], "?")
		n, _ := strconv.Atoi(size)
		return numberedText(n-len(end)) + end, n%10 != 1
	}
	r := &ruleRig{rig: startWithDefaultCompression(t)}
	r.web = startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		body, declared := content(q.target())
		framing := "Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n"
		if declared {
			framing = "Content-Length: %d\r\n\r\n%s"
		}
		_, err := fmt.Fprintf(c, "HTTP/1.1 200 OK\r\n"+scriptHeaders+"ETag: W/\"1\"\r\nAccept-Ranges: bytes\r\n"+framing, len(body), body)
		return err == nil
	})
	r.ajp = startAJP(t, func(c *ajpConn, q *ajptest.Request) bool {
		body, declared := content(q.URI + "?" + q.Attributes[5])
		lines := []string{"Content-Type", "text/javascript", "Last-Modified", oldDate, "ETag", `W/"1"`, "Accept-Ranges", "bytes"}
		if declared {
			lines = append(lines, "Content-Length", strconv.Itoa(len(body)))
		}
		packets := []string{ajptest.Head(200, lines...)}
		for piece := range slices.Chunk([]byte(body), 8000) {
			packets = append(packets, ajptest.Body(string(piece)))
		}
		return c.writePackets(append(packets, ajptest.End)...)
	})
	r.register("web", r.web)
	r.register("ajp", r.ajp.worker, isAJP)
	r.peer = dialH2(t, r.addr, nil)

	// hasCoding verifies all responses. On a busy host, a worker can pause, and its response is then not compressed.
	hasCoding := func(target, want string) bool {
		body, _ := content(target)
		isCompressed := true
		for _, s := range r.requestAllWays("GET", target, "", "accept-encoding: gzip, "+want) {
			h := s.responseHeader
			if s.target != target || h("Vary") != "Accept-Encoding" || decompress(t, h("Content-Encoding"), s.body) != body {
				t.Fatalf("%s for %s: status %d, Vary %q, Content-Encoding %q", s.way, target, s.status, h("Vary"), h("Content-Encoding"))
			}
			isCompressed = isCompressed && h("Content-Encoding") == want && h("Accept-Ranges") == "none"
		}
		return isCompressed
	}
	for _, path := range []string{"/5000", "/5001", "/70000", "/70001"} {
		reused := r.compressor.Counts.Reused.Load()
		testenv.Eventually(t, path+" is sent from the store", func() bool {
			return hasCoding(path+"?a", "gzip") && r.compressor.Counts.Reused.Load() > reused
		})
		hasCoding(path+"?b", "gzip")
	}
	testenv.Eventually(t, "a body is sent with Brotli", func() bool { return hasCoding("/5000?a", "br") })
}

func TestOnlyAssetsAreCompressedByDefault(t *testing.T) {
	body := numberedText(2000)
	for _, c := range []struct {
		name, method, request, status, response string
		want                                    string // Content-Encoding and Vary
	}{
		{name: "a script", response: scriptHeaders, want: "gzip Accept-Encoding"},
		{name: "a style sheet", response: "Content-Type: TEXT/CSS ;charset=UTF-8\r\nLast-Modified: x\r\n", want: "gzip Accept-Encoding"},
		{name: "no-store", response: scriptHeaders + "Cache-Control: no-store\r\n", want: "gzip Accept-Encoding"},
		{name: "inline", response: scriptHeaders + "Content-Disposition: inline; filename=a\r\n", want: "gzip Accept-Encoding"},
		{name: "cross-site", request: "Sec-Fetch-Site: cross-site", response: scriptHeaders, want: "gzip Accept-Encoding"},
		{name: "HEAD", method: "HEAD", response: scriptHeaders, want: "Accept-Encoding"},
		{name: "a range", status: "206", response: scriptHeaders + "Content-Range: bytes 0-1999/5000\r\n", want: "Accept-Encoding"},
		{name: "a client's no-transform", request: "Cache-Control: no-transform", response: scriptHeaders, want: "Accept-Encoding"},
		{name: "a page", response: "Content-Type: text/html\r\nLast-Modified: x\r\n"},
		{name: "a generated script", response: "Content-Type: text/javascript\r\n"},
		{name: "a strong tag", response: scriptHeaders + "ETag: \"1\"\r\n"},
		{name: "an attachment", response: scriptHeaders + "Content-Disposition: attachment\r\n"},
		{name: "a digest", response: scriptHeaders + "Content-Digest: x\r\n"},
		{name: "an error", status: "404", response: scriptHeaders},
		{name: "POST", method: "POST", response: scriptHeaders},
		{name: "cross-site with a cookie", request: "Sec-Fetch-Site: cross-site\r\nCookie: a=b", response: scriptHeaders},
		{name: "compress: false", response: scriptHeaders},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := startWithDefaultCompression(t)
			if c.name == "compress: false" {
				r.setRules(fsm.Rule{Compress: new(false)})
			}
			method, sent := cmp.Or(c.method, "GET"), body
			if method == "HEAD" {
				sent = ""
			}
			r.register("w", startWorker(t, func(conn net.Conn, _ *receivedRequest) bool {
				_, err := fmt.Fprintf(conn, "HTTP/1.1 %s X\r\n%sContent-Length: 2000\r\n\r\n%s", cmp.Or(c.status, "200"), c.response, sent)
				return err == nil
			}))
			a := r.do(method + " /a.js HTTP/1.1\r\nHost: localhost\r\n" + acceptsGzip + "\r\n" + cmp.Or(c.request, "X: y") + "\r\n\r\n")
			coding := a.Header.Get("Content-Encoding")
			if got := strings.TrimSpace(coding + " " + a.Header.Get("Vary")); got != c.want || decompress(t, coding, a.text) != sent {
				t.Errorf("got %q and %d bytes, want %q", got, len(a.text), c.want)
			}
		})
	}
}

// A CDN can revalidate a script through a replica that has never seen it.
func TestNotModifiedResponseKeepsTheVaryOfACompressedAsset(t *testing.T) {
	r := startWithDefaultCompression(t)
	r.register("w", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		io.WriteString(c, "HTTP/1.1 304 Not Modified\r\nVary: Origin\r\nETag: "+q.header("If-None-Match")+"\r\n\r\n")
		return true
	}))
	for tag, want := range map[string]string{`W/"1"`: "Origin, Accept-Encoding", `"1"`: "Origin"} {
		h := r.get("/a.js", acceptsGzip, "If-None-Match: "+tag, "Sec-Fetch-Site: cross-site", "Cookie: a=b").Header
		if h.Get("Vary") != want || h.Get("ETag") != tag {
			t.Errorf("%s: got %v, want Vary: %s", tag, h, want)
		}
	}
}

func TestMaxRequestTimeEndsTheOutputOfAFilter(t *testing.T) {
	x := startWithDefaultCompression(t).newExchange()
	x.downstream = discardingClient{}
	x.timing.deadline = time.Now()
	if err := (*filterOutput)(&x.response).WriteBody([]byte("a"), true); err != errRequestTimeout {
		t.Errorf("got %v", err)
	}
}

func TestAssetOfAPausingWorkerArrivesUnchanged(t *testing.T) {
	r, body := startWithDefaultCompression(t), numberedText(100_000)
	hasStart := make(chan struct{})
	r.register("w", startWorker(t, func(c net.Conn, _ *receivedRequest) bool {
		io.WriteString(c, "HTTP/1.1 200 OK\r\n"+scriptHeaders+"Content-Length: 100000\r\n\r\n"+body[:20_000])
		<-hasStart
		io.WriteString(c, body[20_000:])
		return true
	}))
	c := dial(t, r.addr)
	c.send("GET /a.js HTTP/1.1\r\nHost: localhost\r\n" + acceptsGzip + "\r\n\r\n")
	a, err := http.ReadResponse(c.r, nil)
	if err != nil {
		t.Fatal(err)
	}
	start := make([]byte, 20_000)
	_, err = io.ReadFull(a.Body, start)
	close(hasStart)
	rest, _ := io.ReadAll(a.Body)
	if err != nil || string(start)+string(rest) != body || a.ContentLength != 100_000 {
		t.Errorf("%v, %d further bytes, %v", err, len(rest), a.Header)
	}
}

func TestStoredBodyDoesNotCompleteTheResponseOfADyingWorker(t *testing.T) {
	r, body := startWithDefaultCompression(t), numberedText(2000)
	r.register("w", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		dies := q.target() == "/a.js?dies"
		io.WriteString(c, "HTTP/1.1 200 OK\r\n"+scriptHeaders+"Content-Length: 2000\r\n\r\n"+map[bool]string{false: body, true: body[:1999]}[dies])
		return !dies
	}))
	for range 3 {
		r.get("/a.js", acceptsGzip)
	}
	c := dial(t, r.addr)
	c.send("GET /a.js?dies HTTP/1.1\r\nHost: localhost\r\n" + acceptsGzip + "\r\n\r\n")
	if a, err := http.ReadResponse(c.r, nil); err == nil { // otherwise the connection was reset
		if _, err := io.ReadAll(a.Body); err == nil && a.StatusCode != http.StatusBadGateway {
			t.Errorf("%s %v", a.Status, a.Header)
		}
	}
	if reused := r.compressor.Counts.Reused.Load(); reused != 1 {
		t.Errorf("the stored body was sent %d times, want once", reused)
	}
}

func TestFilesInDemandAreCompressedOnce(t *testing.T) {
	for _, size := range []int{2000, 100_000} {
		r, body := startFiles(t, nil), numberedText(size)
		r.write("www/a.js", body)
		r.write("www/a.html", body)
		want := func(path, coding, content string, reused int64) {
			t.Helper()
			for range 3 {
				a := r.get(path, acceptsGzip)
				if got := a.Header.Get("Content-Encoding"); got != coding || decompress(t, got, a.text) != content {
					t.Errorf("%s of %d bytes: %v", path, size, a.Header)
				}
			}
			if got := r.compressor.Counts.Reused.Load(); got != reused {
				t.Errorf("%s of %d bytes: %d reuses, want %d", path, size, got, reused)
			}
		}
		r.setRules(r.rule("/", "www", ""))
		want("/a.html", "", body, 0)
		want("/a.js", "gzip", body, 1)
		tag := r.get("/a.js", acceptsGzip).Header.Get("ETag")
		if a := r.get("/a.js", acceptsGzip, "If-None-Match: "+tag); a.StatusCode != 304 || a.Header.Get("ETag") != tag || a.Header.Get("Vary") == "" {
			t.Errorf("the revalidation of %s: %s %v", tag, a.Status, a.Header)
		}
		r.write("www/a.js", body+"!")
		want("/a.js", "gzip", body+"!", 3)
		r.setRules(r.rule("/", "www", ""), fsm.Rule{Compress: new(true)})
		want("/a.html", "gzip", body, 4)
		r.setRules(r.rule("/", "www", ""), fsm.Rule{Compress: new(false)})
		want("/a.js", "", body+"!", 4)
	}
}
