package tracing

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	collector "go.opentelemetry.io/proto/slim/otlp/collector/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/test/otlptest"
)

// partialSuccess returns an ExportTraceServiceResponse with the message "quota".
func partialSuccess(rejected int64) string {
	b, _ := proto.Marshal(&collector.ExportTraceServiceResponse{
		PartialSuccess: &collector.ExportTracePartialSuccess{RejectedSpans: rejected, ErrorMessage: "quota"},
	})
	return string(b)
}

// responses holds a collector's responses to three spans.
var responses = []struct {
	status            int
	contentType, body string
	accepted          uint64
	logged            string
}{
	{200, protobufType, "", 3, ""},
	{204, "", "", 3, ""},
	{200, protobufType, "\x0a\x00\x18\x01", 3, ""}, // an empty partial_success and an unknown field
	{200, protobufType, partialSuccess(0), 3, "quota"},
	{200, protobufType + "; a=b", partialSuccess(2), 1, "quota"},
	{200, protobufType, partialSuccess(1 << 40), 0, "quota"},
	{200, protobufType, partialSuccess(2)[:5], 0, "not OTLP"},
	{200, "text/html", "<!doctype html>", 0, "text/html"},
	{200, "text/html", "", 0, "text/html"},
	{200, "application/json", `{}`, 3, ""},
	{200, "application/json", `{"partialSuccess": {"rejectedSpans": "1", "errorMessage": "quota"}}`, 2, "quota"},
	{200, "application/json", `{"status": "up"}`, 0, "not OTLP"},
	{200, "application/json", `[]`, 0, "not OTLP"},
	{200, "application/json", `{"partialSuccess": {"rejectedSpans": 1.5}}`, 0, "not OTLP"},
	{200, "application/protobuf", partialSuccess(2), 1, "quota"},
	{200, protobufType, "\x0a\x01\x08", 0, "not OTLP"},             // a truncated field in partial_success
	{200, protobufType, "\x0a\x05\x18\x01\x1a\x01x", 3, ""},        // unknown fields in it
	{200, protobufType, "\x0a\x08\x0a\x01x\x15\x03abc", 3, ""},     // known fields with other types
	{400, protobufType, "\x12\x09no tenant\x08", 0, `status 400"`}, // a truncated status has no message
	{400, protobufType, "\x08\x03\x12\x09no tenant", 0, "no tenant"},
}

func TestResponsesDecideWhatCountsAsExported(t *testing.T) {
	c := otlptest.Start(t)
	for _, res := range responses {
		var sends atomic.Int32
		c.Intercept.Store(new(func(w http.ResponseWriter, _ *http.Request) bool {
			sends.Add(1)
			w.Header().Set("Content-Type", res.contentType)
			w.WriteHeader(res.status)
			io.WriteString(w, res.body)
			return true
		}))
		var log bytes.Buffer
		tracer := New(slog.New(slog.NewTextHandler(&log, nil)))
		tracer.Configure(Settings{Endpoint: c.URL, Sample: 1})
		record(tracer, requestlog.Request{Attempts: make([]requestlog.Attempt, 2)})
		stopped, stop := context.WithCancel(t.Context())
		stop()
		tracer.Run(stopped)
		if exported, dropped := tracer.Counts(); exported != res.accepted || dropped != 3-res.accepted || sends.Load() != 1 {
			t.Errorf("%#v: %d exported, %d dropped, sent %d times", res, exported, dropped, sends.Load())
		}
		if !strings.Contains(log.String(), res.logged) || (res.logged == "" && log.Len() > 0) {
			t.Errorf("%#v: logged %q", res, &log)
		}
		if err := Probe(t.Context(), Settings{Endpoint: c.URL}); (err == nil) != (res.accepted == 3) {
			t.Errorf("%#v: the probe returned %v", res, err)
		}
	}
}

func TestRetryAfterIsSecondsOrDate(t *testing.T) {
	now := time.Unix(1e9, 0).UTC()
	in := func(d time.Duration) string { return now.Add(d).Format(http.TimeFormat) }
	for _, c := range []struct {
		value, date string
		want        time.Duration
	}{
		{"7", "", 7 * time.Second},
		{"-1", "", 0},
		{"soon", "", 0},
		{"99999999999999999999", "", maxRetryAfter},
		{in(10 * time.Second), "", 10 * time.Second},
		{in(time.Hour + time.Second), in(time.Hour), time.Second},
		{in(-time.Hour), "", 0},
		{in(time.Hour), "", maxRetryAfter},
	} {
		res := &http.Response{StatusCode: 503, Header: http.Header{"Retry-After": {c.value}, "Date": {c.date}}, Body: http.NoBody}
		if got := readResponse(res, now); !got.temporary || got.retryAfter != c.want {
			t.Errorf("%q: got %+v, want %s", c.value, got, c.want)
		}
	}
}

func TestRetriesHaveJitterAndAreNeverEarly(t *testing.T) {
	seen := map[time.Duration]bool{}
	for range 100 {
		delay := retryDelay(1, 8*time.Second)
		if delay < 8*time.Second || delay > 10*time.Second {
			t.Fatalf("the delay is %s", delay)
		}
		seen[delay] = true
	}
	if len(seen) == 1 {
		t.Error("all delays are equal")
	}
}

// FuzzResponse checks that any response gives a consistent count and a printable error.
func FuzzResponse(f *testing.F) {
	for _, res := range responses {
		f.Add(res.status, res.contentType, []byte(res.body))
	}
	f.Fuzz(func(t *testing.T, status int, contentType string, body []byte) {
		res := &http.Response{StatusCode: status, Header: http.Header{"Content-Type": {contentType}}, Body: io.NopCloser(bytes.NewReader(body))}
		got := readResponse(res, time.Time{})
		if n := got.accepted(3); n < 0 || n > 3 || (n == 3) != (got.err == nil) || strings.ContainsAny(fmt.Sprint(got.err), "\n\x1b") {
			t.Errorf("%d spans accepted with the error %v", n, got.err)
		}
	})
}

func TestUnreadableSuccessIsNotRetried(t *testing.T) {
	res := &http.Response{StatusCode: 200, Body: io.NopCloser(iotest.ErrReader(io.ErrUnexpectedEOF))}
	if got := readResponse(res, time.Time{}); !errors.Is(got.err, io.ErrUnexpectedEOF) || got.temporary {
		t.Errorf("got %+v", got)
	}
}
