package proxy

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/grpcwire"
	"github.com/quorate/quorate/internal/tracing"
	"github.com/quorate/quorate/test/h2test"
	"github.com/quorate/quorate/test/otlptest"
	"github.com/quorate/quorate/test/testenv"
)

const grpcContentType = "content-type: application/grpc"

func (q *h2Request) accept()          { q.headers(":status: 200", grpcContentType) }
func (q *h2Request) send(data string) { q.WriteData(q.stream, false, []byte(data)) }

func (q *h2Request) reply(trailers ...string) {
	q.accept()
	q.send(grpcMessage)
	q.last(append([]string{"grpc-status: 0"}, trailers...)...)
}

// wantCode waits for the end of a call, and checks its grpc-status.
func (r *h2Rig) wantCode(id uint32, code string) h2test.Response {
	r.t.Helper()
	got := r.client.WaitResponse(id)
	if got.Status != 200 || !strings.Contains(got.FieldLines+got.Trailers, "grpc-status: "+code+"\n") {
		r.t.Errorf("got %+.300v, want grpc-status %s", got, code)
	}
	return got
}

func (r *h2Rig) countStreams() (n int) {
	r.streams.each(func(*exchange) { n++ })
	return n
}

func (r *h2Rig) awaitStreams(n int) {
	r.t.Helper()
	testenv.Eventually(r.t, "the calls have become streams", func() bool { return r.countStreams() == n })
}

func TestTrailingMetadataPasses(t *testing.T) {
	r := startH2Rig(t, "", nil)
	metadata := []string{"next_page_token: 7", "retry-after: 3", "www-authenticate: Bearer", "x-request-id: abc", "cookie: a"}
	id, q := r.call("/a.B/C")
	q.reply(append([]string{"connection: close", "content-length: 1"}, metadata...)...)
	if got, want := r.wantCode(id, "0").Trailers, "grpc-status: 0\n"+strings.Join(metadata, "\n")+"\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}

	id, q = r.call("/page")
	q.headers(":status: 200", "content-type: text/html")
	q.last(append(metadata, "sum: 1")...)
	if got := r.client.WaitResponse(id).Trailers; got != "sum: 1\n" {
		t.Errorf("the trailers of a page are %q", got)
	}
}

func TestUnderscoreMetadataReachesOnlyGRPCServers(t *testing.T) {
	for contentType, tenant := range map[string]string{grpcContentType: "42", "content-type: text/html": ""} {
		r := startH2Rig(t, "h2", nil)
		_, probe := r.call("/a.B/C", "tenant_id: 42", "x_forwarded_for: 192.0.2.1", "content_length: 1")
		if probe.header[":path"] != grpcwire.HealthMethod {
			t.Fatalf("the first request is %v", probe.header)
		}
		probe.last(":status: 200", contentType, "grpc-status: 12")
		if got := r.next().header; got["tenant_id"] != tenant || got["x_forwarded_for"]+got["content_length"] != "" {
			t.Errorf("%s: the call has %v", contentType, got)
		}
		if _, q := r.request("tenant_id: 42"); q.header["tenant_id"] != "" {
			t.Errorf("%s: an ordinary request has %v", contentType, q.header)
		}
	}
}

func TestMetadataOverTheLimit(t *testing.T) {
	r := startH2Rig(t, "", func(c *Config) { c.Limits.HeaderBytes, c.Limits.Headers = 1000, 5 })
	token := "token: " + strings.Repeat("a", 2000)
	for _, fields := range [][]string{
		{grpcContentType, token},
		{token, grpcContentType},
		{token, "a: b", grpcContentType},
		{"a: 1", "b: 1", "c: 1", "d: 1", "e: 1", grpcContentType},
	} {
		r.wantCode(r.open(true, "POST", "/a.B/C", fields...), "8")
	}
	if got := r.client.WaitResponse(r.open(true, "POST", "/", "content-type: text/plain", token)); got.Status != 431 {
		t.Errorf("an ordinary request has status %d", got.Status)
	}
}

func TestWorkerResetKeepsItsMeaning(t *testing.T) {
	r := startH2Rig(t, "", nil)
	for reset, code := range map[http2.ErrCode]string{
		http2.ErrCodeNo: "13", http2.ErrCodeInternal: "13", http2.ErrCodeEnhanceYourCalm: "8", http2.ErrCodeInadequateSecurity: "7",
	} {
		for _, afterHeaders := range []bool{false, true} {
			id, q := r.call("/a.B/C")
			if afterHeaders {
				q.accept()
			}
			q.WriteRSTStream(q.stream, reset)
			r.wantCode(id, code)
		}
	}
}

func TestWorkerDiesInsideAMessage(t *testing.T) {
	r := startH2Rig(t, "", nil)
	id, q := r.call("/a.B/C")
	q.accept()
	q.send(grpcMessage + grpcMessage[:6])
	r.client.Wait("the first message", func() bool { return r.client.Stream(id).Body != "" })
	q.Close()
	if got := r.wantCode(id, "14").Body; got != grpcMessage {
		t.Errorf("the body is %q", got)
	}

	// A message of 16 MiB is not held back, so trailers cannot follow.
	id, q = r.call("/a.B/C")
	q.accept()
	q.send("\x00\x01\x00\x00\x00")
	for range 3 {
		q.send(strings.Repeat("x", 10_000))
	}
	r.client.Wait("a part of the message", func() bool { return r.client.Stream(id).Body != "" })
	q.Close()
	if got := r.client.WaitResponse(id); !got.WasReset || got.Trailers != "" {
		t.Errorf("reset: %t, trailers: %q", got.WasReset, got.Trailers)
	}
}

func TestWorkerReceivesRemainingDeadline(t *testing.T) {
	r := startH2Rig(t, "", nil)
	r.limit(patientQueue(1, 0, 10))
	_, first := r.call("/a.B/C")
	r.open(true, "POST", "/a.B/C", grpcContentType, "grpc-timeout: 1H")
	testenv.Eventually(t, "the call is queued", func() bool { return len(r.queued()) == 1 })
	const queued = 50 * time.Millisecond
	<-time.After(queued)
	first.reply()
	if left := grpcwire.ParseTimeout(r.next().header["grpc-timeout"]); left > time.Hour-queued || left < time.Hour-time.Minute {
		t.Errorf("the worker has %s", left)
	}
}

func TestDeadlineDistinguishesCallsFromSubscriptions(t *testing.T) {
	t.Parallel()
	r := startH2Rig(t, "", nil)
	_, finite := r.call("/a.B/Get", "grpc-timeout: 60S")
	finite.accept()
	for i, metadata := range []string{"a: b", "grpc-timeout: 1H"} {
		_, q := r.call("/a.B/Watch", metadata)
		q.accept()
		r.awaitStreams(i + 1)
	}
	finite.last("grpc-status: 0")
	r.awaitInFlight(2)
	if n := r.countStreams(); n != 2 {
		t.Errorf("%d streams, want the two subscriptions", n)
	}
}

func TestStreamingMethodHasNoResponseTimeout(t *testing.T) {
	t.Parallel()
	r := startH2Rig(t, "", func(c *Config) { c.Upstream.DefaultTimeout = 500 * time.Millisecond })
	for path, messages := range map[string]int{"/a.B/Watch": 2, "/a.B/Get": 1} {
		id, q := r.call(path, "grpc-timeout: 60S")
		q.accept()
		q.send(strings.Repeat(grpcMessage, messages))
		q.last("grpc-status: 0")
		r.wantCode(id, "0")
	}
	r.awaitInFlight(0)
	watchID, watch := r.call("/a.B/Watch")
	r.awaitStreams(1)
	getID, _ := r.call("/a.B/Get")
	r.wantCode(getID, "4")
	watch.reply()
	r.wantCode(watchID, "0")
}

func TestShutdownWaitsForFiniteCalls(t *testing.T) {
	t.Parallel()
	r := startH2Rig(t, "", nil)
	uploadID := r.open(false, "POST", "/a.B/Upload", grpcContentType)
	r.awaitStreams(1)
	r.client.SendData(uploadID, true, grpcMessage)
	upload := r.next()
	upload.accept()
	stream := func(metadata ...string) (uint32, *h2Request) {
		id, q := r.call("/a.B/Watch", metadata...)
		q.accept()
		q.send(grpcMessage + grpcMessage[:3])
		return id, q
	}
	finiteID, finite := stream("grpc-timeout: 5M")
	distantID, _ := stream("grpc-timeout: 1H")
	endlessID, _ := stream()
	r.awaitStreams(4)

	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	var drain sync.WaitGroup
	defer drain.Wait()
	defer cancel()
	drain.Go(func() { r.Drain(ctx) })
	for _, id := range []uint32{distantID, endlessID} {
		if got := r.wantCode(id, "14").Body; got != grpcMessage {
			t.Errorf("a subscription has ended after %q", got)
		}
	}
	r.awaitInFlight(2)
	upload.last("grpc-status: 0")
	finite.send(grpcMessage[3:])
	finite.last("grpc-status: 0")
	r.wantCode(uploadID, "0")
	r.wantCode(finiteID, "0")
}

func TestConsumerCanPause(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		idleTimeout time.Duration
		deadline    string
		completes   bool
	}{"no limit": {0, "60S", true}, "idle timeout": {time.Second, "1H", false}, "deadline": {0, "2S", false}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startH2Rig(t, "", func(cfg *Config) {
				cfg.Timeouts.Write, cfg.Upstream.Upgrade.IdleTimeout = 400*time.Millisecond, c.idleTimeout
			})
			r.client = dialH2(t, r.addr, nil, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0})
			id, q := r.call("/a.B/Jobs", "grpc-timeout: "+c.deadline)
			q.reply()
			if c.completes {
				r.awaitStreams(1) // which takes longer than the write timeout
				r.client.WriteMu.Lock()
				r.client.WriteWindowUpdate(id, 100)
				r.client.WriteMu.Unlock()
			}
			if got := r.client.WaitResponse(id); got.Complete != c.completes {
				t.Errorf("got %+v", got)
			}
		})
	}
}

func TestFailedStreamIsRecordedWithoutItsMessage(t *testing.T) {
	t.Parallel()
	collector, tracer := otlptest.Start(t), tracing.New(slog.New(slog.DiscardHandler))
	tracer.Configure(tracing.Settings{Endpoint: collector.URL, Sample: 1})
	var exporter sync.WaitGroup
	exporter.Go(func() { tracer.Run(t.Context()) })
	t.Cleanup(exporter.Wait)
	r := startH2Rig(t, "", func(c *Config) { c.Tracer = tracer })
	id, q := r.call("/a.B/Watch")
	q.accept()
	q.send(grpcMessage)
	r.awaitStreams(1)
	q.last("grpc-status: 13", "grpc-message: wrong password")
	if got := r.wantCode(id, "13").Trailers; !strings.Contains(got, "wrong password") {
		t.Errorf("the client's trailers are %q", got)
	}
	if got := r.lastRecord(); got.Error != "grpc-status INTERNAL" || got.Attempts[0].Error != got.Error {
		t.Errorf("recorded %+v", got)
	}
	for _, span := range collector.Await(2) {
		if !span.Failed || span.Values["http.response.status_code"] != "200" || collector.Contains("password") {
			t.Errorf("exported %v", span)
		}
	}
}

func TestLostProbeIsRepeatedOnTheSameWorker(t *testing.T) {
	r := startH2Rig(t, "", nil)
	_, probe := r.call("/a.B/C", "tenant_id: 42")
	probe.Close()
	r.next().reply()
	if got := r.next().header; got["tenant_id"] != "42" {
		t.Errorf("the call has %v", got)
	}
}

func TestShutdownEndsPausedSubscription(t *testing.T) {
	t.Parallel()
	r := startH2Rig(t, "", func(c *Config) { c.Timeouts.Write = time.Second })
	r.client = dialH2(t, r.addr, nil, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0})
	_, q := r.call("/a.B/Watch")
	q.accept()
	q.send(grpcMessage)
	r.awaitStreams(1)
	startDrain(t, r.rig)()
}

func TestKnownGRPCServerReceivesMetadataWithoutAProbe(t *testing.T) {
	r := startH2Rig(t, "", nil)
	r.firstCall()
	if _, q := r.call("/a.B/C", "user_agent: a", "content_type: b"); q.header["user_agent"] != "a" || q.header["content_type"] != "b" {
		t.Errorf("the worker received %v", q.header)
	}
}

func TestAllowedUnderscoresNeedNoProbe(t *testing.T) {
	r := startH2Rig(t, "", func(c *Config) { c.Underscores = true })
	if _, q := r.call("/a.B/C", "tenant_id: 42"); q.header["tenant_id"] != "42" {
		t.Errorf("the worker received %v", q.header)
	}
}

func TestCallLosesUnderscoreMetadataIfTheProbeIsRejected(t *testing.T) {
	r := startH2Rig(t, "", nil)
	_, probe := r.call("/a.B/C", "tenant_id: 42")
	probe.WriteRSTStream(probe.stream, http2.ErrCodeInternal)
	if got := r.next().header; got[":path"] != "/a.B/C" || got["tenant_id"] != "" {
		t.Errorf("the worker received %v", got)
	}
}

func TestProbeOfAnHTTP1WorkerFallsBack(t *testing.T) {
	r := &h2Rig{rig: runH2(t, nil)}
	r.register("w1", startWorker(t, respondWithName("w1")))
	r.client = dialH2(t, r.addr, nil)
	if got := r.client.WaitResponse(r.open(true, "POST", "/a.B/C", grpcContentType, "tenant_id: 42")); got.Body != "w1" {
		t.Errorf("got %+v", got)
	}
}

func TestUnansweredProbeExceedsTheDeadline(t *testing.T) {
	testenv.SkipOnWindows(t, "writes that precede the check of their timeout")
	for _, limit := range []func(*Config){
		func(c *Config) { c.Upstream.ResponseTimeout = time.Nanosecond },
		func(c *Config) { c.Upstream.MaxRequestTime = time.Nanosecond },
	} {
		r := startH2Rig(t, "", limit)
		r.wantCode(r.open(true, "POST", "/a.B/C", grpcContentType, "tenant_id: 42"), "4")
	}
}

func TestRefusalsWithoutAGRPCEquivalentKeepTheirStatus(t *testing.T) {
	r := startH2Rig(t, "", func(c *Config) { c.Limits.HeaderBytes, c.DisallowedMethods = 1000, []string{"POST"} })
	if got := r.client.WaitResponse(r.open(true, "POST", "/a.B/C", grpcContentType)); got.Status != 405 {
		t.Errorf("a disallowed method: %+v", got)
	}
	if got := r.client.WaitResponse(r.open(true, "GET", "/", grpcContentType, "token: "+strings.Repeat("a", 2000))); got.Status != 431 {
		t.Errorf("a GET with large headers: %+v", got)
	}
}

func TestForwardingHeadersCountTowardsTheLimitOfACall(t *testing.T) {
	r := startH2Rig(t, "", func(c *Config) { c.Limits.Headers = 5 })
	r.wantCode(r.open(true, "POST", "/a.B/C", grpcContentType), "8")
}

func TestCallIsNotResentWithHTTP1OrAfterAnInterimResponse(t *testing.T) {
	r := startH2Rig(t, "", nil)
	id, q := r.call("/a.B/C")
	q.WriteRSTStream(q.stream, http2.ErrCodeHTTP11Required)
	r.wantCode(id, "13")

	id, q = r.call("/a.B/C")
	q.headers(":status: 100")
	q.WriteRSTStream(q.stream, http2.ErrCodeRefusedStream)
	r.wantCode(id, "14")
}

func TestOrdinaryRequestsAndCallsWithTrailersShareNoConnection(t *testing.T) {
	r := startH2Rig(t, fsm.ProtocolHTTP2, nil)
	r.firstCall()
	_, call := r.call("/a.B/C")
	r.client.SendData(r.open(false, "POST", "/a.B/C", "content-length: 7"), true, grpcMessage)
	if r.next().Conn == call.Conn {
		t.Error("an ordinary request shares the connection")
	}
	id := r.open(false, "POST", "/a.B/C", grpcContentType, "trailer: sum")
	r.client.SendData(id, false, grpcMessage)
	r.client.SendHeaders(id, true, "sum: 1")
	if r.next().Conn == call.Conn {
		t.Error("a call with trailers shares the connection")
	}
}

func TestOnlyTheFirstResponseShowsWhetherAWorkerIsAWebServer(t *testing.T) {
	r := startH2Rig(t, "", nil)
	r.firstCall("date: Thu, 01 Jan 2026 00:00:00 GMT")
	r.firstCall()
	_, first := r.call("/a.B/C")
	if _, second := r.call("/a.B/C"); second.Conn == first.Conn {
		t.Error("two calls share a connection")
	}
}

func TestConnectionOfAProbeIsReusedOnlyForAGRPCServer(t *testing.T) {
	for contentType, want := range map[string]bool{grpcContentType: true, "content-type: text/html": false} {
		r := startH2Rig(t, "", nil)
		_, probe := r.call("/a.B/C", "tenant_id: 42")
		probe.last(":status: 200", contentType, "grpc-status: 12")
		if got := r.next().Conn == probe.Conn; got != want {
			t.Errorf("%s: reused %t", contentType, got)
		}
	}
}

func TestCallThatIsRejectedOnItsOwnConnectionIsNotRetryable(t *testing.T) {
	r := startH2Rig(t, "", nil)
	id, q := r.call("/a.B/C")
	q.WriteGoAway(0, http2.ErrCodeEnhanceYourCalm, nil)
	r.next().WriteGoAway(0, http2.ErrCodeEnhanceYourCalm, nil)
	r.wantCode(id, "13")
	if got := r.lastRecord(); got.Error != errRequestRejected.Error() || got.GRPCStatus == "" {
		t.Errorf("recorded %+v", got)
	}
}

func TestResentCallHasAConnectionToItself(t *testing.T) {
	r := startH2Rig(t, "", nil)
	r.firstCall()
	_, q := r.call("/a.B/C")
	q.WriteGoAway(0, http2.ErrCodeNo, nil)
	resent := r.next()
	if _, other := r.call("/a.B/C"); other.Conn == resent.Conn {
		t.Error("another call shares the connection")
	}
}
