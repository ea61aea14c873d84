// Package otlptest is a trace collector for tests. It decodes exports with OpenTelemetry's own generated types.
package otlptest

import (
	"bytes"
	"compress/gzip"
	"encoding/hex"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	collector "go.opentelemetry.io/proto/slim/otlp/collector/trace/v1"
	common "go.opentelemetry.io/proto/slim/otlp/common/v1"
	trace "go.opentelemetry.io/proto/slim/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

// A Span is a received span. IDs are in hexadecimal.
type Span struct {
	*trace.Span
	Trace, ID, Parent string
	Values            map[string]string // the attributes of the span and its resource
	Failed            bool
}

// A Collector keeps everything that it receives.
type Collector struct {
	URL string
	// Intercept, if set, is called first. It returns true if it has responded.
	Intercept atomic.Pointer[func(http.ResponseWriter, *http.Request) bool]

	t     testing.TB
	mu    sync.Mutex
	spans []Span
	raw   []byte
}

// Start runs a Collector until the test ends.
func Start(t testing.TB) *Collector {
	c := &Collector{t: t}
	s := httptest.NewServer(http.HandlerFunc(c.receive))
	t.Cleanup(func() {
		s.CloseClientConnections()
		s.Close()
	})
	c.URL = s.URL
	return c
}

func (c *Collector) receive(w http.ResponseWriter, r *http.Request) {
	if f := c.Intercept.Load(); f != nil && (*f)(w, r) {
		return
	}
	body, err := io.ReadAll(r.Body)
	if err != nil { // the sender was killed
		return
	}
	if r.Header.Get("Content-Encoding") == "gzip" {
		unzipped, err := gzip.NewReader(bytes.NewReader(body))
		if err == nil {
			body, err = io.ReadAll(unzipped)
		}
		if err != nil {
			c.t.Error(err)
		}
	}
	var export collector.ExportTraceServiceRequest
	if err := proto.Unmarshal(body, &export); err != nil || r.URL.Path != "/v1/traces" || r.Header.Get("Content-Type") != "application/x-protobuf" {
		c.t.Errorf("invalid export to %s: %v", r.URL, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.raw = append(c.raw, body...)
	for _, rs := range export.ResourceSpans {
		for _, scope := range rs.ScopeSpans {
			for _, s := range scope.Spans {
				span := Span{s, hex.EncodeToString(s.TraceId), hex.EncodeToString(s.SpanId), hex.EncodeToString(s.ParentSpanId), map[string]string{},
					s.Status.GetCode() == trace.Status_STATUS_CODE_ERROR}
				for _, a := range slices.Concat(rs.Resource.Attributes, s.Attributes) {
					if span.Values[a.Key] = a.Value.GetStringValue(); span.Values[a.Key] == "" {
						span.Values[a.Key] = strconv.FormatInt(a.Value.Value.(*common.AnyValue_IntValue).IntValue, 10)
					}
				}
				c.spans = append(c.spans, span)
			}
		}
	}
}

// Await returns all spans once there are at least n.
func (c *Collector) Await(n int) []Span {
	c.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		c.mu.Lock()
		spans := slices.Clone(c.spans)
		c.mu.Unlock()
		if len(spans) >= n {
			return spans
		} else if time.Now().After(deadline) {
			c.t.Fatalf("got %d spans, want %d", len(spans), n)
		}
	}
}

// Contains reports whether any export has contained the text.
func (c *Collector) Contains(text string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return bytes.Contains(c.raw, []byte(text))
}
