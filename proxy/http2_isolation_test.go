package proxy

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/test/h2test"
	"github.com/quorate/quorate/test/testenv"
)

// An h2Rig is a proxy between an HTTP/2 client and the worker w1, both of which the test drives frame by frame.
type h2Rig struct {
	*rig
	client  *h2test.Client
	lastID  uint32
	arrived chan *h2Request
}

func startH2Rig(t *testing.T, protocol string, change func(*Config), settings ...http2.Setting) *h2Rig {
	r := &h2Rig{rig: runH2(t, change), arrived: make(chan *h2Request, 100)}
	r.setApplication(fsm.Application{Protocol: protocol})
	r.register("w1", startScriptedH2Worker(t, func(q *h2Request) { r.arrived <- q }, settings...))
	testenv.Eventually(t, "w1 is checked", func() bool { return r.UnreadyOf(t.Context(), "w1", appid.ID{Path: "/"}, false) == "" })
	r.client = dialH2(t, r.addr, nil)
	return r
}

// open sends request headers, and returns the ID of their stream.
func (r *h2Rig) open(end bool, method, path string, fields ...string) uint32 {
	r.lastID = (r.lastID + 1) | 1
	r.client.Request(r.lastID, end, method, path, fields...)
	return r.lastID
}

// next returns the next complete request at the worker.
func (r *h2Rig) next() *h2Request {
	r.t.Helper()
	select {
	case q := <-r.arrived:
		return q
	case <-time.After(patience):
		r.t.Fatal("no request reaches the worker")
		return nil
	}
}

// request sends a GET, and returns it as the client and the worker see it.
func (r *h2Rig) request(fields ...string) (uint32, *h2Request) {
	r.t.Helper()
	return r.open(true, "GET", "/", fields...), r.next()
}

// call is like request for a gRPC call with one message. The length makes the proxy wait for the message, even on
// a busy host.
func (r *h2Rig) call(path string, metadata ...string) (uint32, *h2Request) {
	r.t.Helper()
	id := r.open(false, "POST", path, append([]string{grpcContentType, "content-length: 7"}, metadata...)...)
	r.client.SendData(id, true, grpcMessage)
	return id, r.next()
}

// firstCall completes a call, from whose response headers the proxy learns whether calls can share a connection.
func (r *h2Rig) firstCall(headers ...string) {
	_, q := r.call("/a.B/C")
	q.last(append([]string{":status: 200", grpcContentType, "grpc-status: 0"}, headers...)...)
	r.awaitInFlight(0)
}

// lastRecord waits until no request is running, and returns the record of the last one.
func (r *h2Rig) lastRecord() requestlog.Request {
	r.t.Helper()
	r.awaitInFlight(0)
	return r.Requests(&requestlog.Query{Limit: 1}).Requests[0]
}

func (r *h2Rig) awaitInFlight(n int) {
	r.t.Helper()
	testenv.Eventually(r.t, fmt.Sprint(n, " requests are running"), func() bool { return int(r.Stats().InFlight) == n })
}

// The worker encodes a header block that it never sends, which would shift the entries of a dynamic table.
func TestResponseHeadersDoNotDependOnEarlierResponses(t *testing.T) {
	r := startH2Rig(t, fsm.ProtocolHTTP2, nil)
	for i, user := range []string{"a", "b", "c", "c", "b", "a"} {
		id, q := r.request()
		if i == 3 {
			q.Encode("set-cookie: lost")
		}
		q.last(":status: 200", "set-cookie: "+user)
		if got := r.client.WaitResponse(id); got.Fields["set-cookie"] != user {
			t.Errorf("user %s received %+v", user, got)
		}
		r.awaitInFlight(0)
	}
}

func TestWorkerCannotUseDynamicTable(t *testing.T) {
	r := startH2Rig(t, fsm.ProtocolHTTP2, nil)
	for _, status := range []int{200, 502} { // the second response refers to the first
		id, q := r.request()
		q.SetTableSize(4096)
		q.last(":status: 200", "set-cookie: secret")
		if got := r.client.WaitResponse(id); got.Status != status {
			t.Errorf("got %+v, want status %d", got, status)
		}
		r.awaitInFlight(0)
	}
}

func TestHTTP2ConnectionIsReusedOnlyAfterNormalEnd(t *testing.T) {
	r := startH2Rig(t, fsm.ProtocolHTTP2, nil)
	for name, end := range map[string]func(uint32, *h2Request){
		"cancelled": func(id uint32, _ *h2Request) { r.client.Cancel(id) },
		"reset":     func(_ uint32, q *h2Request) { q.WriteRSTStream(q.stream, http2.ErrCodeInternal) },
		"malformed": func(_ uint32, q *h2Request) { q.data(true) },
	} {
		id, q := r.request()
		if q.stream != 1 {
			t.Errorf("before %s: the connection of a failed request is reused", name)
		}
		for range 5 {
			q.last(":status: 200")
			r.awaitInFlight(0)
			id, q = r.request()
		}
		if q.stream != 11 {
			t.Errorf("%s: the sixth request has stream %d, so the connection was not reused", name, q.stream)
		}
		end(id, q)
		r.awaitInFlight(0)
	}
	if _, q := r.request(); q.stream != 1 {
		t.Error("the connection of a failed request is reused")
	}
}

func TestWhichCallsShareAConnection(t *testing.T) {
	token := func(n int) string { return "authorization: Bearer " + strings.Repeat("a", n) }
	for name, c := range map[string]struct {
		limit       uint32
		path, field string
		shares      bool
	}{
		"ordinary":                  {0, "/a.B/C", token(7000), true},
		"above the assumed limit":   {0, "/a.B/C", token(8100), false},
		"below the announced limit": {16384, "/a.B/C", token(12000), true},
		"above the announced limit": {2048, "/a.B/C", token(2000), false},
		"a query":                   {0, "/a.B/C?q=100%", token(1), false},
		"not ASCII":                 {0, "/a.B/C", "name: \xe9", false},
		"Kerberos":                  {0, "/a.B/C", "authorization: Negotiate YIIBhg==", false},
	} {
		t.Run(name, func(t *testing.T) {
			var settings []http2.Setting
			if c.limit > 0 {
				settings = append(settings, http2.Setting{ID: http2.SettingMaxHeaderListSize, Val: c.limit})
			}
			r := startH2Rig(t, "", nil, settings...)
			r.firstCall()
			_, before := r.call("/a.B/C")
			_, q := r.call(c.path, c.field)
			_, after := r.call("/a.B/C")
			if shares := q.Conn == before.Conn; shares != c.shares || after.Conn != before.Conn {
				t.Errorf("it shares the connection: %t; the ordinary calls do: %t", shares, after.Conn == before.Conn)
			}
		})
	}
}

func TestCallsToUnknownOrWebServersShareNoConnection(t *testing.T) {
	for _, known := range []bool{false, true} {
		r := startH2Rig(t, "", nil)
		if known {
			r.firstCall("date: Thu, 01 Jan 2026 00:00:00 GMT")
		}
		_, first := r.call("/a.B/C")
		if _, second := r.call("/a.B/C"); second.Conn == first.Conn {
			t.Errorf("known %t: two calls share a connection", known)
		}
	}
}

func TestUploadsAndInvalidMessagesShareNoConnection(t *testing.T) {
	r := startH2Rig(t, "", nil)
	r.firstCall()
	_, bystander := r.call("/a.B/C")
	upload := r.open(false, "POST", "/a.B/C", grpcContentType)
	r.client.SendData(upload, false, grpcMessage)
	r.awaitStreams(1)
	r.client.SendData(upload, true, "")
	r.client.SendData(r.open(false, "POST", "/a.B/C", grpcContentType, "content-length: 5"), true, "hello")
	for range 2 {
		if q := r.next(); q.Conn == bystander.Conn {
			t.Errorf("the call with the body %q shares a connection", q.body)
		}
	}
}

func TestConnectionOfKerberosCallIsNotReused(t *testing.T) {
	r := startH2Rig(t, "", nil)
	id, first := r.call("/a.B/C", "authorization: Negotiate YIIBhg==")
	first.reply()
	r.wantCode(id, "0")
	r.awaitInFlight(0)
	if _, second := r.call("/a.B/C"); second.Conn == first.Conn {
		t.Error("another call uses the authenticated connection")
	}
}

func TestFrequentCancellationsRetireSharedConnection(t *testing.T) {
	r := startH2Rig(t, "", nil)
	r.firstCall()
	_, first := r.call("/a.B/C")
	for i, shares := range []bool{true, true, false} {
		id, q := r.call("/a.B/C")
		if (q.Conn == first.Conn) != shares {
			t.Errorf("after %d cancellations, the connection is used: %t", i, !shares)
		}
		r.client.Cancel(id)
		r.awaitInFlight(1)
	}
}

func TestHugeResponseHeadersFailOnlyTheirCall(t *testing.T) {
	r := startH2Rig(t, "", nil)
	r.firstCall()
	bystanderID, bystander := r.call("/a.B/C")
	id, q := r.call("/a.B/C")
	q.WriteRawFrame(http2.FrameHeaders, 0, q.stream, []byte{0x88})
	for i := range 100 {
		q.WriteContinuation(q.stream, i == 99, []byte(strings.Repeat("\xff", 16000)))
	}
	r.wantCode(id, "13")
	bystander.reply()
	r.wantCode(bystanderID, "0")
}

func TestLostHTTP2ConnectionKeepsSession(t *testing.T) {
	r := startH2Rig(t, fsm.ProtocolHTTP2, nil)
	var moved atomic.Int64
	r.register("w2", startScriptedH2Worker(t, func(q *h2Request) { moved.Add(1); q.last(":status: 200") }))
	testenv.Eventually(t, "w2 is checked", func() bool { return r.UnreadyOf(t.Context(), "w2", appid.ID{Path: "/"}, false) == "" })
	const session = "cookie: JSESSIONID=x.w1"

	id, q := r.request(session)
	_, idle := r.request(session)
	idle.last(":status: 200")
	r.awaitInFlight(1)
	q.Close()
	q = r.next()
	q.last(":status: 201")
	if got := r.client.WaitResponse(id); got.Status != 201 || q.stream != 1 {
		t.Errorf("after a lost connection: %+v from stream %d, want 201 from a new connection", got, q.stream)
	}

	// Tomcat rejects very large headers with a GOAWAY that calls their stream unprocessed.
	id, q = r.request(session)
	q.WriteGoAway(0, http2.ErrCodeEnhanceYourCalm, nil)
	r.next().WriteGoAway(0, http2.ErrCodeEnhanceYourCalm, nil)
	if got := r.client.WaitResponse(id); got.Status != 502 || moved.Load() != 0 {
		t.Errorf("a rejected request: status %d, and %d requests at w2", got.Status, moved.Load())
	}
}

func TestWorkerRequiresHTTP1(t *testing.T) {
	r := startH2Rig(t, fsm.ProtocolHTTP2, nil)
	for name, refuse := range map[string]func(*h2Request){
		"RST_STREAM": func(q *h2Request) { q.WriteRSTStream(q.stream, http2.ErrCodeHTTP11Required) },
		"GOAWAY":     func(q *h2Request) { q.WriteGoAway(0, http2.ErrCodeHTTP11Required, nil) },
		"while parked": func(q *h2Request) {
			testenv.Eventually(t, "the request is parked", func() bool { return r.parkedJobs() > 0 })
			q.WriteRSTStream(q.stream, http2.ErrCodeHTTP11Required)
		},
	} {
		id, q := r.request()
		refuse(q)
		if got := r.client.WaitResponse(id); got.Body != "HTTP/1.1" {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestHTTP2ToleratesWhatHTTP1Does(t *testing.T) {
	r := startH2Rig(t, fsm.ProtocolHTTP2, nil)
	for _, c := range []struct {
		status  int
		lengths []string
		want    string
	}{
		{200, []string{"content-length: 2"}, "ok"},
		{200, []string{"content-length: 0"}, ""},
		{200, []string{"content-length: 4", "content-length: 4"}, "okay"},
		{204, nil, ""},
		{304, []string{"content-length: 4"}, ""},
	} {
		id, q := r.request("x-id: okay")
		q.respond(append([]string{fmt.Sprint(":status: ", c.status)}, c.lengths...)...)
		if got := r.client.WaitResponse(id); got.Status != c.status || got.Body != c.want || !got.Complete {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
	if !strings.Contains(r.logs.String(), "exceeded its Content-Length") {
		t.Error("the truncation is not logged")
	}
}

func TestLateResetClosesHTTP2Connection(t *testing.T) {
	r := startH2Rig(t, fsm.ProtocolHTTP2, func(c *Config) { c.Upstream.IdleTimeout = time.Hour })
	_, q := r.request()
	q.last(":status: 200")
	r.awaitInFlight(0)
	q.WriteRSTStream(q.stream, http2.ErrCodeNo)
	testenv.Eventually(t, "the connection is closed", func() bool { return q.SetWriteDeadline(time.Time{}) != nil })
}

func TestMaxIdleAppliesToHTTP2(t *testing.T) {
	t.Parallel()
	r := startH2Rig(t, fsm.ProtocolHTTP2, func(c *Config) { c.Upstream.MaxIdle, c.Upstream.IdleTimeout = new(1), time.Hour })
	_, older := r.request()
	_, newer := r.request()
	older.last(":status: 200")
	r.awaitInFlight(1)
	newer.last(":status: 200")
	testenv.Eventually(t, "the excess connection is closed", func() bool { return older.SetWriteDeadline(time.Time{}) != nil })
	if _, q := r.request(); q.Conn != newer.Conn {
		t.Error("no idle connection is kept")
	}
}
