package proxy

import (
	"compress/gzip"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/compress"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/testenv"
)

var testCompression = Compression{MinBytes: 100, MediaTypes: []string{"text/*", "*+json"}}

var compressAll = fsm.Rule{PathPrefix: "/", Compress: new(true)}

func startCompressing(t *testing.T, maxConcurrent int) *rig {
	r := runH2(t, func(c *Config) {
		c.Compression = testCompression
		c.Compression.MaxConcurrent = maxConcurrent
	})
	r.setRules(fsm.Rule{PathPrefix: "/exempt", Compress: new(false)}, compressAll)
	return r
}

// numberedText returns n bytes in which no line is repeated.
func numberedText(n int) string {
	var b []byte
	for i := 0; len(b) < n; i++ {
		b = fmt.Appendf(b, "line %d\n", i)
	}
	return string(b[:n])
}

func decompress(t *testing.T, coding, body string) string {
	t.Helper()
	var r io.Reader = strings.NewReader(body)
	var err error
	switch coding {
	case "gzip":
		r, err = gzip.NewReader(r)
	case "zstd":
		r, err = zstd.NewReader(r, zstd.WithDecoderConcurrency(1))
	case "br":
		r = brotli.NewReader(r)
	}
	var b []byte
	if err == nil {
		b, err = io.ReadAll(r)
	}
	if err != nil {
		t.Errorf("decompress %s: %v", coding, err)
	}
	return string(b)
}

func TestCompressionWorksForAllProtocols(t *testing.T) {
	// The query is the size of the body. The last digit 1 omits the Content-Length.
	content := func(query string) (body string, declared bool) {
		n, _ := strconv.Atoi(query)
		return numberedText(n), n%10 != 1
	}
	r := &ruleRig{rig: startCompressing(t, 0)}
	r.web = startWorker(t, func(c net.Conn, q *receivedRequest) bool {
		body, declared := content(q.target()[2:])
		framing := "Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n"
		if declared {
			framing = "Content-Length: %d\r\n\r\n%s"
		}
		_, err := fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nETag: \"1\"\r\nVary: Cookie\r\nAccept-Ranges: bytes\r\n"+framing, len(body), body)
		return err == nil
	})
	r.ajp = startAJP(t, func(c *ajpConn, q *ajptest.Request) bool {
		body, declared := content(q.Attributes[5])
		lines := []string{"Content-Type", "text/html", "ETag", `"1"`, "Vary", "Cookie", "Accept-Ranges", "bytes"}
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
	for _, size := range []int{100, 5001, 65536, 150_000, 150_001} {
		for _, coding := range []string{"gzip", "zstd"} {
			for _, s := range r.requestAllWays("GET", "/?"+strconv.Itoa(size), "", "accept-encoding: "+coding) {
				h := s.responseHeader
				if h("Content-Encoding") != coding || h("ETag") != `W/"1"` || h("Vary") != "Cookie, Accept-Encoding" || h("Accept-Ranges") != "" ||
					decompress(t, coding, s.body) != numberedText(size) {
					t.Errorf("%s, %d bytes as %s: status %d, %q, %q, %q", s.way, size, coding, s.status, h("Content-Encoding"), h("ETag"), h("Vary"))
				}
			}
		}
	}
	testenv.Eventually(t, "the compressed bytes are counted", func() bool {
		in, out := r.compressor.Counts.Input.Load(), r.compressor.Counts.Output.Load()
		return in == 8*(100+5001+65536+150_000+150_001) && out > 0 && out < in/3 && r.compressor.Counts.Responses[compress.Zstd].Load() == 20
	})

	// HTTP/1.0 has no chunks, so the end of the connection ends a long body.
	a := r.do("GET /?150001 HTTP/1.0\r\nConnection: keep-alive\r\nAccept-Encoding: gzip\r\n\r\n")
	if !a.Close || a.TransferEncoding != nil || decompress(t, "gzip", a.text) != numberedText(150_001) {
		t.Errorf("HTTP/1.0: %v", a.Header)
	}
}

func TestCompressionLeavesUnsuitableResponsesAlone(t *testing.T) {
	const text, gzipOK = "Content-Type: text/plain\r\n", "Accept-Encoding: gzip"
	for _, x := range []struct {
		name, target, request, status, lines string
		size                                 int
		coding, vary                         string
	}{
		{"suitable", "/", gzipOK, "200", "Content-Type: Application/LD+JSON; charset=utf-8\r\n", 100, "gzip", "Accept-Encoding"},
		{"an error of the worker", "/", gzipOK, "500", text + "Vary: accept-encoding\r\n", 100, "gzip", "accept-encoding"},
		{"no Accept-Encoding", "/", "X: y", "200", text, 100, "", "Accept-Encoding"},
		{"no-transform in the request", "/", gzipOK + "\r\nCache-Control: no-transform", "200", text, 100, "", "Accept-Encoding"},
		{"another site with cookies", "/", gzipOK + "\r\nSec-Fetch-Site: cross-site\r\nCookie: a=b", "200", text, 100, "", ""},
		{"another site with a password", "/", gzipOK + "\r\nSec-Fetch-Site: cross-site\r\nAuthorization: Basic YTpi", "200", text, 100, "", ""},
		{"another site without credentials", "/", gzipOK + "\r\nSec-Fetch-Site: cross-site", "200", text, 100, "gzip", "Accept-Encoding"},
		{"the same site with cookies", "/", gzipOK + "\r\nSec-Fetch-Site: same-site\r\nCookie: a=b", "200", text, 100, "gzip", "Accept-Encoding"},
		{"exempt", "/exempt", gzipOK, "200", text, 100, "", ""},
		{"short", "/", gzipOK, "200", text, 99, "", ""},
		{"image", "/", gzipOK, "200", "Content-Type: image/png\r\n", 100, "", ""},
		{"no media type", "/", gzipOK, "200", "", 100, "", ""},
		{"event stream", "/", gzipOK, "200", "Content-Type: text/event-stream\r\n", 100, "", ""},
		{"range", "/", gzipOK, "206", text + "Content-Range: bytes 0-99/200\r\n", 100, "", "Accept-Encoding"},
		{"short range", "/", gzipOK, "206", text + "Content-Range: bytes 0-9/200\r\n", 10, "", "Accept-Encoding"},
		{"several ranges", "/", gzipOK, "206", "Content-Type: multipart/byteranges; boundary=x\r\n", 100, "", "Accept-Encoding"},
		{"range of a short body", "/", gzipOK, "206", text + "Content-Range: bytes 0-9/99\r\n", 10, "", ""},
		{"range of an image", "/", gzipOK, "206", "Content-Type: image/png\r\nContent-Range: bytes 0-99/200\r\n", 100, "", ""},
		{"no-transform", "/", gzipOK, "200", text + "Cache-Control: private\r\nCache-Control: max-age=1, No-Transform\r\n", 100, "", ""},
		{"encoded", "/", gzipOK, "200", text + "Content-Encoding: deflate\r\n", 100, "deflate", ""},
		{"digest", "/", gzipOK, "200", text + "Content-Digest: sha-256=:x:\r\n", 100, "", ""},
	} {
		r, body := startCompressing(t, 0), numberedText(x.size)
		r.register("w", startWorker(t, respondWith(fmt.Sprintf("HTTP/1.1 %s X\r\n%sContent-Length: %d\r\n\r\n%s", x.status, x.lines, x.size, body))))
		a := r.get(x.target, x.request)
		if a.Header.Get("Content-Encoding") != x.coding || strings.Join(a.Header["Vary"], "|") != x.vary || decompress(t, x.coding, a.text) != body {
			t.Errorf("%s: %v", x.name, a.Header)
		}
		r.stop()
	}
}

func TestCompressionKeepsTrailers(t *testing.T) {
	r, body := startCompressing(t, 0), numberedText(0x200)
	r.register("w", startWorker(t, respondWith("HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nTrailer: X-Rows\r\nTransfer-Encoding: chunked\r\n\r\n200\r\n"+body+"\r\n0\r\nX-Rows: 7\r\n\r\n")))
	if a := r.get("/", "Accept-Encoding: gzip"); a.Trailer.Get("X-Rows") != "7" || decompress(t, "gzip", a.text) != body {
		t.Errorf("headers %v, trailers %v", a.Header, a.Trailer)
	}
}

func TestShortBodyOfUnknownLengthIsNotCompressed(t *testing.T) {
	r := startCompressing(t, 0)
	r.register("w", startWorker(t, respondWith("HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n")))
	if a := r.get("/", "Accept-Encoding: gzip"); a.text != "ok" || a.Header.Get("Content-Encoding") != "" {
		t.Errorf("%v %q", a.Header, a.text)
	}
}

// The worker continues only after the client has decoded the first part. Meanwhile its response
// occupies the only stream.
func TestCompressionFlushesWhenTheWorkerPauses(t *testing.T) {
	for _, protocol := range []string{"http", "ajp"} {
		r, resume := startCompressing(t, 1), make(chan struct{})
		wait := func() bool {
			select {
			case <-resume:
			case <-t.Context().Done():
			}
			return true
		}
		if protocol == "ajp" {
			r.register("w", startAJP(t, func(c *ajpConn, _ *ajptest.Request) bool {
				return c.writePackets(ajptest.Head(200, "Content-Type", "text/plain"), ajptest.Body("first")) && wait() && c.writePackets(ajptest.Body("second"), ajptest.End)
			}).worker, isAJP)
		} else {
			r.register("w", startWorker(t, func(c net.Conn, q *receivedRequest) bool {
				return respondWith("HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nfirst\r\n")(c, q) && wait() && respondWith("6\r\nsecond\r\n0\r\n\r\n")(c, q)
			}))
		}
		request := func() *http.Response {
			c := dial(t, r.addr)
			c.send("GET / HTTP/1.1\r\nHost: localhost\r\nAccept-Encoding: gzip\r\n\r\n")
			response, err := http.ReadResponse(c.r, nil)
			if err != nil {
				t.Fatal(err)
			}
			return response
		}
		body, err := gzip.NewReader(request().Body)
		if err != nil {
			t.Fatal(err)
		}
		first := make([]byte, 5)
		if _, err := io.ReadFull(body, first); err != nil {
			t.Fatal(err)
		}
		if h := request().Header; h.Get("Content-Encoding") != "" || r.compressor.Counts.Skipped.Load() != 1 {
			t.Errorf("%s: beyond the limit: %v", protocol, h)
		}
		close(resume)
		if rest, err := io.ReadAll(body); err != nil || string(first)+string(rest) != "firstsecond" {
			t.Errorf("%s: %q, %q, %v", protocol, first, rest, err)
		}
	}
}

// A truncated response must not look complete, and must free its stream.
func TestCompressionOfATruncatedResponse(t *testing.T) {
	r := startCompressing(t, 1)
	r.register("w", startWorker(t, func(c net.Conn, _ *receivedRequest) bool {
		io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 1000\r\n\r\n"+numberedText(500))
		return false
	}))
	c := dial(t, r.addr)
	c.send("GET / HTTP/1.1\r\nHost: localhost\r\nAccept-Encoding: gzip\r\n\r\n")
	if a, err := http.ReadResponse(c.r, nil); err == nil { // otherwise the connection was reset
		if _, err := io.ReadAll(a.Body); err == nil && (a.StatusCode != 502 || a.Header.Get("Content-Encoding") != "") {
			t.Errorf("%s %v", a.Status, a.Header)
		}
	}
	testenv.Eventually(t, "the stream is released", func() bool { return r.compressor.NewStream() != nil })
}

// The client has received nothing while compression holds a response back, so a worker that fails
// then is like one that fails before it responds.
func TestResponseHeldBackByCompressionIsRetried(t *testing.T) {
	text := numberedText(1000)
	respond := func(body string) func(net.Conn, *receivedRequest) bool {
		return func(c net.Conn, _ *receivedRequest) bool {
			io.WriteString(c, "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 1000\r\n\r\n"+body)
			return body == text
		}
	}
	for method, want := range map[string]int{"GET": 200, "POST": 502} {
		// On a busy host, the start of the response may be flushed first. The client then sees a reset.
		testenv.Eventually(t, "a response is held back", func() bool {
			r := startCompressing(t, 1)
			r.register("w1", startWorker(t, respond(text[:500])))
			r.register("w2", startWorker(t, respond(text)))
			r.setLoad("w2", 0)
			c := dial(t, r.addr)
			c.send(method + " / HTTP/1.1\r\nHost: localhost\r\nAccept-Encoding: gzip\r\n\r\n")
			a, err := http.ReadResponse(c.r, nil)
			if err != nil {
				return false
			}
			body, err := io.ReadAll(a.Body)
			if err != nil {
				return false
			}
			if a.StatusCode != want || (want == 200 && decompress(t, "gzip", string(body)) != text) {
				t.Errorf("%s: %s %q", method, a.Status, body)
			}
			return true
		})
	}
}

func TestCompressionAllocatesNothing(t *testing.T) {
	testenv.SkipIfRace(t)
	r := startCompressing(t, 0)
	x, body := r.newExchange(), []byte(numberedText(5000))
	x.req.buf = []byte("GET / HTTP/1.1\r\nHost: a\r\nAccept-Encoding: gzip;q=0.9, br\r\n\r\n")
	x.req.Parse(x.req.buf, http1.Limits{})
	x.facts.Path, _ = route.ParsePath("/", route.PathOptions{})
	r.Table().Match(&x.facts, &x.matched)
	x.hasRules = x.matched.Any()
	x.downstream = discardingClient{}
	head := []byte("HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nETag: \"1\"\r\n\r\n")
	allocations := testing.AllocsPerRun(100, func() {
		x.resp.Reset()
		x.resp.Parse(head, http1.Limits{})
		x.response.writeHeaders(head, -1, false)
		x.response.write(body, true)
		x.response.end(nil)
	})
	if allocations > 0 || x.result.sent == 0 || x.result.sent >= int64(len(body)) {
		t.Errorf("%v allocations, %d bytes sent", allocations, x.result.sent)
	}
}

type discardingClient struct{ downstream }

func (discardingClient) WriteHeaders(*http1.Response, []byte, int64, bool) error { return nil }
func (discardingClient) WriteBody([]byte, bool) error                            { return nil }
func (discardingClient) end(*http1.Chunked) error                                { return nil }
