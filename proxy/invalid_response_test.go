package proxy

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/proxy/ajp/ajptest"
	"github.com/quorate/quorate/test/testenv"
)

// eachProtocol calls f with an HTTP/1.1 client and with an HTTP/2 client.
func eachProtocol(t *testing.T, f func(t *testing.T, c *http.Client)) {
	for _, name := range []string{"HTTP/1.1", "HTTP/2"} {
		t.Run(name, func(t *testing.T) {
			transport := &http.Transport{Protocols: new(http.Protocols)}
			transport.Protocols.SetHTTP1(name == "HTTP/1.1")
			transport.Protocols.SetUnencryptedHTTP2(name == "HTTP/2")
			defer transport.CloseIdleConnections()
			f(t, &http.Client{Transport: transport, Timeout: patience})
		})
	}
}

// An application that counts characters instead of bytes sends more than its Content-Length. The
// client receives the declared length, and the excess never reaches the next client.
func TestExcessResponseBodyIsTruncated(t *testing.T) {
	text := strings.Repeat("0123456789abcdef", 20<<10)
	eachProtocol(t, func(t *testing.T, client *http.Client) {
		for _, c := range []struct{ stated, sent, connections int }{
			{0, 3, 1}, {10, 50, 1}, {10, 11, 1}, {8184, 8185, 1}, {30_000, 30_010, 1}, {30_000, 90_000, 1},
			{10, 300_000, 2}, // too much to discard, so the connection is closed
		} {
			name := strconv.Itoa(c.sent) + " for " + strconv.Itoa(c.stated)
			body := func() (packets []string) {
				for rest := text[:c.sent]; rest != ""; {
					n := min(len(rest), 8184)
					packets = append(packets, ajptest.Body(rest[:n]))
					rest = rest[n:]
				}
				return packets
			}()
			r := runH2(t, func(c *Config) { c.Upstream.AJP.CPingAfterIdle = time.Minute })
			byAJP := startAJP(t, func(conn *ajpConn, q *ajptest.Request) bool {
				if strings.HasSuffix(q.URI, "/good") {
					return conn.writePackets(ajptest.Head(200, "Content-Length", "4"), ajptest.Body("good"), ajptest.End)
				}
				return conn.writePackets(ajptest.Head(200, "Content-Length", strconv.Itoa(c.stated))+strings.Join(body, "")) && conn.writePackets(ajptest.End)
			})
			r.register("w1", byAJP.worker, isAJP)
			for _, path := range []string{"/long", "/good", "/long", "/good"} {
				want := text[:c.stated]
				if path == "/good" {
					want = "good"
				}
				resp, err := client.Get("http://" + r.addr + path)
				if err != nil {
					t.Fatalf("%s: %s: %v", name, path, err)
				}
				got, err := io.ReadAll(resp.Body)
				resp.Body.Close()
				if err != nil || resp.StatusCode != 200 || string(got) != want {
					t.Errorf("%s: %s: %s, %d bytes, %v", name, path, resp.Status, len(got), err)
				}
				testenv.Eventually(t, "the worker's connection is free", func() bool { return r.Stats().InFlight == 0 })
			}
			if n := byAJP.connections(); (c.connections == 1 && n != 1) || (c.connections > 1 && n < 2) {
				t.Errorf("%s: %d connections", name, n)
			}
			r.wantLoggedOnce(t, "exceeded its Content-Length")
			r.stop()
		}
	})
}

// If the body is invalid from its first byte, the client has received nothing yet and gets an error
// response.
func TestInvalidResponseBodyIsWithdrawn(t *testing.T) {
	const chunked = "HTTP/1.1 200 OK\r\nX-Own: 1\r\nTransfer-Encoding: chunked\r\n\r\n"
	eachProtocol(t, func(t *testing.T, client *http.Client) {
		for name, start := range map[string]func(*rig){
			"no size":     func(r *rig) { r.register("w1", startWorker(t, respondWith(chunked+"zz\r\nhello\r\n0\r\n\r\n"))) },
			"a wrong end": func(r *rig) { r.register("w1", startWorker(t, respondWith(chunked+"4\r\nhello\r\n0\r\n\r\n"))) },
			"no AJP": func(r *rig) {
				r.register("w1", startAJP(t, ajpRespondWith(ajptest.Head(200, "X-Own", "1")+"zz")).worker, isAJP)
			},
			"AJP, no length": func(r *rig) {
				r.register("w1", startAJP(t, ajpRespondWith(ajptest.Head(200, "X-Own", "1")+ajptest.Packet("\x03"))).worker, isAJP)
			},
			"AJP, too short": func(r *rig) {
				r.register("w1", startAJP(t, ajpRespondWith(ajptest.Head(200, "X-Own", "1", "Content-Length", "5")+ajptest.End)).worker, isAJP)
			},
		} {
			for _, body := range []string{"", "some", strings.Repeat("much", 5<<10)} {
				r := runH2(t, nil)
				start(r)
				resp, err := client.Post("http://"+r.addr+"/", "text/plain", strings.NewReader(body))
				if err != nil {
					t.Errorf("%s, %d bytes sent: %v", name, len(body), err)
					continue
				}
				got, err := io.ReadAll(resp.Body)
				resp.Body.Close()
				if err != nil || resp.StatusCode != 502 || !strings.Contains(string(got), msgInvalidResponse) || resp.Header.Get("X-Own") != "" {
					t.Errorf("%s, %d bytes sent: %s %v %q, %v", name, len(body), resp.Status, resp.Header, got, err)
				}
				r.stop()
			}
		}
	})
}
