package proxy

import (
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/test/h2test"
	"github.com/quorate/quorate/test/testenv"
)

// An h2Request is a request to a scripted HTTP/2 worker.
type h2Request struct {
	*h2test.Conn
	stream uint32
	header map[string]string
	body   string
}

func (q *h2Request) headers(lines ...string) { q.WriteFields(q.stream, false, lines...) }
func (q *h2Request) last(lines ...string)    { q.WriteFields(q.stream, true, lines...) }
func (q *h2Request) data(end bool)           { q.WriteData(q.stream, end, []byte(q.header["x-id"])) }
func (q *h2Request) respond(lines ...string) { q.headers(lines...); q.data(true) }

// startScriptedH2Worker starts a worker that calls handle for each complete request, one at a time.
// It responds to any HTTP/1.1 request with the name of that protocol.
func startScriptedH2Worker(t *testing.T, handle func(*h2Request), settings ...http2.Setting) *worker {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w := &worker{serving: func(conn net.Conn) {
		preface := make([]byte, len(http2.ClientPreface))
		if io.ReadFull(conn, preface); string(preface) != http2.ClientPreface {
			io.WriteString(conn, "HTTP/1.1 200 OK\r\nContent-Length: 8\r\nConnection: close\r\n\r\nHTTP/1.1")
			io.Copy(io.Discard, conn)
			return
		}
		c, open := h2test.NewConn(conn), map[uint32]*h2Request{}
		c.WriteSettings(append([]http2.Setting{{ID: http2.SettingInitialWindowSize, Val: 1 << 20}}, settings...)...)
		c.WriteWindowUpdate(0, 1<<30)
		for f, err := c.ReadFrame(); err == nil; f, err = c.ReadFrame() {
			id := f.Header().StreamID
			switch f := f.(type) {
			case *http2.MetaHeadersFrame:
				open[id] = &h2Request{Conn: c, stream: id, header: map[string]string{}}
				for _, field := range f.Fields {
					open[id].header[field.Name] = field.Value
				}
			case *http2.DataFrame:
				open[id].body += string(f.Data())
			case *http2.SettingsFrame:
				if size, ok := f.Value(http2.SettingHeaderTableSize); ok {
					c.SetTableSize(size)
				}
				continue
			default:
				continue
			}
			if f.Header().Flags.Has(http2.FlagDataEndStream) {
				handle(open[id])
			}
		}
	}}
	w.start(t, l)
	return w
}

// h2Misbehaviours are responses that a client must not receive as complete ones.
func h2Misbehaviours() map[string]func(*h2Request) {
	const ok = ":status: 200"
	raw := func(kind http2.FrameType, flags http2.Flags, payload string) func(*h2Request) {
		return func(q *h2Request) { q.WriteRawFrame(kind, flags, q.stream, []byte(payload)); q.respond(ok) }
	}
	list := map[string]func(*h2Request){
		"data before the headers":     func(q *h2Request) { q.data(false); q.respond(ok) },
		"two header sections":         func(q *h2Request) { q.headers(ok); q.respond(ok, "evil: yes") },
		"a status in the trailers":    func(q *h2Request) { q.headers(ok); q.data(false); q.last(ok) },
		"trailers without an end":     func(q *h2Request) { q.headers(ok); q.headers("x: y"); q.data(true) },
		"a line end in a trailer":     func(q *h2Request) { q.headers(ok); q.data(false); q.last("x: y\r\nevil: yes") },
		"only an interim response":    func(q *h2Request) { q.last(":status: 103") },
		"a stream that is not open":   func(q *h2Request) { q.WriteFields(q.stream+1000, true, ok, "evil: yes") },
		"an even stream":              func(q *h2Request) { q.WriteData(2, true, []byte("stolen")) },
		"HTTP/1.1":                    func(q *h2Request) { io.WriteString(q.Conn.Conn, "HTTP/1.1 200 OK\r\nContent-Length: 6\r\n\r\nstolen") },
		"a push":                      raw(http2.FramePushPromise, 4, "\x00\x00\x00\x02\x88"),
		"an unknown index":            raw(http2.FrameHeaders, 4, "\x88\xff\x7f"),
		"an interrupted header block": raw(http2.FrameHeaders, 0, "\x88"),
		"a lone CONTINUATION":         raw(http2.FrameContinuation, 4, "\x88"),
		"too much padding":            raw(http2.FrameHeaders, 12, "\x09\x88"),
		"a frame that is too long":    raw(http2.FrameHeaders, 4, strings.Repeat("\x88", 20_000)),
		"a short reset":               raw(http2.FrameRSTStream, 0, "\x00"),
	}
	for _, lines := range [][]string{
		{"x: y"}, {":status: 99"}, {":status: 101"}, {":status: 2000"}, {":status: +20"}, {ok, ok}, {"x: y", ok}, {ok, ":path: /"},
		{ok, "X-Upper: y"}, {ok, "a b: y"}, {ok, "x\r\nevil: yes"}, {ok, "x: y\r\nevil: yes"}, {ok, "x: y\nevil: yes"}, {ok, "x: y\x00"},
		{ok, "content-length: 1000"}, {ok, "content-length: -2"}, {ok, "content-length: 3", "content-length: 4"},
	} {
		list[fmt.Sprintf("%q", lines)] = func(q *h2Request) { q.respond(lines...) }
	}
	for start, begin := range map[string]func(*h2Request){
		"nothing":      func(*h2Request) {},
		"headers":      func(q *h2Request) { q.headers(ok) },
		"data":         func(q *h2Request) { q.headers(ok); q.data(false) },
		"half a frame": func(q *h2Request) { q.headers(ok); io.WriteString(q.Conn.Conn, "\x00\x00\x20\x00\x01"); q.Close() },
	} {
		list[start+", then closes"] = func(q *h2Request) { begin(q); q.Close() }
		list[start+", then resets"] = func(q *h2Request) { begin(q); q.WriteRSTStream(q.stream, http2.ErrCodeNo) }
		list[start+", then is silent"] = begin
	}
	return list
}

// Whatever a worker does, a client receives neither a byte of another response nor an invalid response that
// looks complete, and the next request succeeds.
func TestHTTP2ViolationsNeverLeakResponses(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	var cases sync.WaitGroup
	for name, misbehave := range h2Misbehaviours() {
		r := startProxy(t, nil)
		r.setRules(fsm.Rule{When: []fsm.Condition{{Header: "X-Bad"}}, ResponseTimeout: 2000}) // some violations never respond
		r.setApplication(fsm.Application{Protocol: fsm.ProtocolHTTP2})
		r.register("w1", startScriptedH2Worker(t, func(q *h2Request) {
			if strings.ReplaceAll(q.body, q.header["x-id"], "") != "" {
				t.Errorf("%s: the request body has foreign bytes", name)
			}
			if q.header["x-bad"] != "" {
				misbehave(q)
			} else {
				q.respond(":status: 200")
			}
		}))
		cases.Go(func() {
			for kind := range 3 {
				id := fmt.Sprintf("<client-%d>", kind)
				if hostileRequest(t, r.addr, id, "yes", kind, name) {
					t.Errorf("%s: the response looks complete", name)
				}
				hostileRequest(t, r.addr, id+name, "", kind, name)
			}
		})
	}
	cases.Wait()
}

// An HTTP/1.1 client that has received the announced length sends its next request, without waiting for the
// end of the worker's stream.
func TestHTTP2WorkerFailureAfterTheWholeBodySparesTheNextRequest(t *testing.T) {
	t.Parallel()
	r := startProxy(t, nil)
	r.setApplication(fsm.Application{Protocol: fsm.ProtocolHTTP2})
	received := make(chan bool, 2)
	defer close(received)
	r.register("w1", startScriptedH2Worker(t, func(q *h2Request) {
		q.headers(":status: 200", "content-length: 3")
		isFirst := q.header["x-id"] == "one"
		q.data(!isFirst)
		if isFirst {
			<-received
			q.WriteRSTStream(q.stream, http2.ErrCodeInternal)
		}
	}))
	c := dial(t, r.addr)
	for _, id := range []string{"one", "two"} {
		c.send("GET / HTTP/1.1\r\nHost: localhost\r\nX-Id: " + id + "\r\n\r\n")
		c.read("GET").want(t, 200, id)
		received <- true
	}
}

// A worker has not processed a stream that it refuses, so even a POST is retried. After any other failure, only
// a GET is.
func TestHTTP2Retries(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		fail    func(*h2Request)
		retried []string
	}{
		"refused": {func(q *h2Request) { q.WriteRSTStream(q.stream, http2.ErrCodeRefusedStream) }, []string{"GET", "POST"}},
		"refused while parked": {func(q *h2Request) {
			<-time.After(3 * minPollInterval)
			q.WriteRSTStream(q.stream, http2.ErrCodeRefusedStream)
		}, []string{"GET", "POST"}},
		"GOAWAY before it": {func(q *h2Request) { q.WriteGoAway(0, http2.ErrCodeNo, nil) }, []string{"GET", "POST"}},
		"GOAWAY after it":  {func(q *h2Request) { q.WriteGoAway(q.stream, http2.ErrCodeNo, nil); q.Close() }, []string{"GET"}},
		"closed":           {func(q *h2Request) { q.Close() }, []string{"GET"}},
		"reset":            {func(q *h2Request) { q.WriteRSTStream(q.stream, http2.ErrCodeInternal) }, nil},
	} {
		for method, body := range map[string]string{"GET": "", "POST": "abc"} {
			r := startProxy(t, nil)
			r.setApplication(fsm.Application{Protocol: fsm.ProtocolHTTP2})
			var arrived atomic.Int64
			r.register("w1", startScriptedH2Worker(t, c.fail))
			r.register("w2", startScriptedH2Worker(t, func(q *h2Request) {
				if q.body == body {
					arrived.Add(1)
				}
				q.respond(":status: 200")
			}))
			testenv.Eventually(t, "both are checked", func() bool {
				return r.UnreadyOf(t.Context(), "w1", appid.ID{Path: "/"}, false)+r.UnreadyOf(t.Context(), "w2", appid.ID{Path: "/"}, false) == ""
			})
			a := r.do(fmt.Sprintf("%s / HTTP/1.1\r\nHost: localhost\r\nCookie: JSESSIONID=x.w1\r\nContent-Length: %d\r\n\r\n%s", method, len(body), body))
			wasRetried := a.StatusCode == 200 && arrived.Load() == 1
			hasFailed := a.StatusCode == 502 && arrived.Load() == 0
			if want := slices.Contains(c.retried, method); (want && !wasRetried) || (!want && !hasFailed) {
				t.Errorf("%s, %s: %s, and %d requests at the other worker", name, method, a.Status, arrived.Load())
			}
		}
	}
}
