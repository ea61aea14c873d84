package proxy

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/ajp/ajptest"
)

const (
	postHead    = "POST / HTTP/1.1\r\nHost: localhost\r\n"
	chunkedHead = postHead + "Transfer-Encoding: chunked\r\n\r\n"
)

func inChunks(text string, size int) string {
	var b strings.Builder
	for ; text != ""; text = text[min(size, len(text)):] {
		chunk := text[:min(size, len(text))]
		fmt.Fprintf(&b, "%x\r\n%s\r\n", len(chunk), chunk)
	}
	return b.String()
}

// registerEcho registers the worker w1, which responds with the request's body.
func (r *rig) registerEcho(protocol string) {
	switch protocol {
	case "ajp":
		w := startAJP(r.t, func(c *ajpConn, q *ajptest.Request) bool {
			body, ok := c.readBody(q)
			packets := []string{ajptest.Head(200)}
			for ; body != ""; body = body[min(8000, len(body)):] {
				packets = append(packets, ajptest.Body(body[:min(8000, len(body))]))
			}
			return ok && c.writePackets(append(packets, ajptest.End)...)
		})
		r.register("w1", w.worker, isAJP)
	default:
		r.startH2Worker("w1", func(w http.ResponseWriter, q *http.Request) {
			body, _ := io.ReadAll(q.Body)
			w.Write(body)
		}, func(s *http.Server) { s.Protocols.SetHTTP1(true) })
		r.setApplication(fsm.Application{Protocol: protocol})
	}
}

func TestBodyThatArrivesDuringTheWaitIsForwarded(t *testing.T) {
	t.Parallel()
	most, long := numberedText(maxWaitingBody), numberedText(300_000)
	length := func(body string) string { return fmt.Sprintf("Content-Length: %d\r\n\r\n", len(body)) }
	for _, protocol := range []string{"", "ajp", fsm.ProtocolHTTP2} {
		for name, c := range map[string]struct{ head, during, after, want string }{
			"short, chunked":  {chunkedHead, "2\r\n{}\r\n0\r\n\r\n", "", "{}"},
			"longest":         {postHead + length(most), most, "", most},
			"longest chunked": {chunkedHead, inChunks(most, 7) + "0\r\n\r\n", "", most},
			"in part":         {postHead + length(most), most[:40_000], most[40_000:], most},
			"chunked in part": {chunkedHead, inChunks(long[:40_000], 999) + "1", "\r\n" + long[40_000:40_001] + "\r\n" + inChunks(long[40_001:], 999) + "0\r\n\r\n", long},
		} {
			t.Run(protocol+" "+name, func(t *testing.T) {
				t.Parallel()
				r := startPatient(t)
				r.registerEcho(protocol)
				r.tell(fsm.OpStop, "w1", "/")
				client := dial(t, r.addr)
				client.send(c.head)
				r.awaitWaiting(1)
				client.send(c.during)
				r.tell(fsm.OpEnable, "w1", "/")
				r.wantWaitResults("1 forwarded")
				client.send(c.after)
				if got := client.read("POST"); got.StatusCode != 200 || got.text != c.want {
					t.Errorf("status %d with %d bytes, want %d bytes", got.StatusCode, len(got.text), len(c.want))
				}
				client.get().want(t, 200, "")
			})
		}
	}
}

func TestLargeUploadWaitsWhileItsClientExpectsContinue(t *testing.T) {
	t.Parallel()
	r := startPatient(t)
	r.registerEcho("")
	r.tell(fsm.OpStop, "w1", "/")
	c, body := dial(t, r.addr), numberedText(200_000)
	c.send(postHead + "Expect: 100-continue\r\nContent-Length: 200000\r\n\r\n")
	r.awaitWaiting(1)
	r.tell(fsm.OpEnable, "w1", "/")
	c.read("POST").want(t, 100, "")
	c.send(body)
	if got := c.read("POST"); got.text != body {
		t.Errorf("status %d with %d bytes", got.StatusCode, len(got.text))
	}
}

func TestBodyThatCannotWaitEndsTheWait(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		head, body string
		limit      int64
		status     int
	}{
		"long and chunked":      {chunkedHead, inChunks(numberedText(maxWaitingBody+1), 5000), 0, 503},
		"sent without continue": {postHead + "Expect: 100-continue\r\nContent-Length: 200000\r\n\r\n", "x", 0, 503},
		"malformed":             {chunkedHead, "zz\r\n", 0, 400},
		"over body_bytes":       {chunkedHead, "b\r\nhello world\r\n0\r\n\r\n", 10, 413},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, _ := startWithStoppedWorker(t, func(config *Config) { config.Limits.BodyBytes = c.limit })
			client := dial(t, r.addr)
			client.send(c.head)
			r.awaitWaiting(1)
			client.send(c.body)
			client.read("POST").want(t, c.status, "")
			r.awaitWaiting(0)
		})
	}
}

func TestStreamedBodyOfAClientThatHasLeftIsNeverForwarded(t *testing.T) {
	t.Parallel()
	r, w := startWithStoppedWorker(t, nil)
	c := dial(t, r.addr)
	c.send(chunkedHead)
	r.awaitWaiting(1)
	c.send(inChunks(numberedText(maxWaitingBody), 5000) + "0\r\n\r\n")
	c.Close()
	r.tell(fsm.OpEnable, "w1", "/")
	r.wantWaitResults("1 abandoned")
	if n := len(w.requests()); n > 0 {
		t.Errorf("the worker has received %d requests", n)
	}
}

func TestWaitingUploadsHaveAMemoryBudget(t *testing.T) {
	t.Parallel()
	r, _ := startWithStoppedWorker(t, func(c *Config) { c.Listeners[0].Protocols = []string{"h2", "http/1.1"} })
	const fit = maxWaitingBytes / (bufferSize + maxWaitingBody)
	c := dialH2(t, r.addr, nil)
	for i := range uint32(fit) {
		c.Request(2*i+1, false, "POST", "/")
	}
	r.awaitWaiting(fit)
	c.Request(2*fit+1, false, "POST", "/")
	if got := c.WaitResponse(2*fit + 1).Status; got != 503 {
		t.Errorf("a further upload has got %d", got)
	}
	c.Request(2*fit+3, true, "GET", "/")
	r.awaitWaiting(fit + 1)
	c.Cancel(1)
	r.awaitWaiting(fit)
	c.Request(2*fit+5, false, "POST", "/")
	r.awaitWaiting(fit + 1)
}
