package proxy

import (
	"bufio"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/proxy/ajp/ajptest"
)

const maxAJPData = 65528

// A large body arrives intact, whatever the sizes of its packets and wherever the worker pauses, and
// the connection is reused. On Linux, most of these packets are spliced.
func TestAJPLargePackets(t *testing.T) {
	t.Parallel()
	r := startProxy(t, func(c *Config) { c.Upstream.AJP.CPingAfterIdle = time.Minute })
	w := startAJP(t, nil)
	r.register("w1", w.worker, isAJP)
	c, text, random := dial(t, r.addr), numberedText(1<<20), rand.New(rand.NewPCG(1, 2))
	for round := range 60 {
		body := text[:minSplice+random.IntN(len(text)>>(round%4)-minSplice)]
		response, pauses := []byte(ajptest.Head(200, "Content-Length", strconv.Itoa(len(body)))), []int{0}
		for rest := body; rest != ""; {
			sizes := []int{maxAJPData, maxAJPData, maxAJPData, 0, 1, 8184, random.IntN(maxAJPData)}
			n := min(len(rest), sizes[random.IntN(len(sizes))])
			packet := ajptest.Body(rest[:n])
			if random.IntN(4) == 0 { // without the terminating NUL byte
				packet = ajptest.Packet(packet[4 : len(packet)-1])
			}
			if random.IntN(4) == 0 { // in or near the packet's header
				pauses = append(pauses, max(pauses[len(pauses)-1], len(response)-2+random.IntN(9)))
			}
			response, rest = append(response, packet...), rest[n:]
		}
		response = append(response, ajptest.End...)
		pauses = append(pauses, len(response))
		w.setHandler(func(c *ajpConn, _ *ajptest.Request) bool {
			for i, to := range pauses[1:] {
				c.Write(response[pauses[i]:to])
				time.Sleep(time.Millisecond) // usually splits the reads here; the result must be the same either way
			}
			return true
		})
		c.send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
		c.read("GET").want(t, 200, body)
	}
	if n := w.connections(); n != 1 {
		t.Errorf("got %d connections to the worker, want 1", n)
	}
}

// The checks on a response also apply between and after large packets.
func TestAJPViolationsAfterLargePackets(t *testing.T) {
	t.Parallel()
	text := numberedText(3 * maxAJPData)
	first, second, third := ajptest.Body(text[:maxAJPData]), ajptest.Body(text[maxAJPData:2*maxAJPData]), ajptest.Body(text[2*maxAJPData:])
	for _, test := range []struct {
		name, packets    string
		length           int
		complete, reused bool
	}{
		{"valid", first + second + ajptest.End, 2 * maxAJPData, true, true},
		{"longer than declared", first + second + ajptest.End, 2*maxAJPData - 100, true, true},
		{"a packet more than declared", first + second + third + ajptest.End, 2 * maxAJPData, true, true},
		{"shorter than declared", first + second + ajptest.End, 2*maxAJPData + 1, false, false},
		{"a byte after the end", first + second + ajptest.End + "x", 2 * maxAJPData, true, false},
		{"invalid magic number", first + "XY" + second[2:] + ajptest.End, 2 * maxAJPData, false, false},
		{"inconsistent lengths", first + second[:5] + "\xf0" + second[6:] + ajptest.End, 2 * maxAJPData, false, false},
		{"headers in the body", first + ajptest.Head(200) + second + ajptest.End, 2 * maxAJPData, false, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			r := startProxy(t, func(c *Config) { c.Upstream.AJP.CPingAfterIdle = time.Minute })
			w := startAJP(t, ajpRespondWith(ajptest.Head(200, "Content-Length", strconv.Itoa(test.length))+test.packets))
			r.register("w1", w.worker, isAJP)
			c := dial(t, r.addr)
			c.send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
			c.SetReadDeadline(time.Now().Add(patience))
			var body []byte
			response, err := http.ReadResponse(bufio.NewReader(c), nil)
			if err == nil {
				body, err = io.ReadAll(response.Body)
			}
			if !strings.HasPrefix(text, string(body)) || (err == nil) != test.complete {
				t.Fatalf("got %d bytes and error %v; want a prefix of the body, complete: %v", len(body), err, test.complete)
			}
			if !test.complete {
				c = dial(t, r.addr)
			}
			w.setHandler(ajpRespondWith(ajptest.Head(200) + ajptest.Body("next") + ajptest.End))
			c.send("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
			c.read("GET").want(t, 200, "next")
			if reused := w.connections() == 1; reused != test.reused {
				t.Errorf("connection reused: got %v, want %v", reused, test.reused)
			}
		})
	}
}
