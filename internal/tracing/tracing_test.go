package tracing

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/test/otlptest"
	"github.com/quorate/quorate/test/testenv"
)

const validParent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"

func TestParseParent(t *testing.T) {
	for text, want := range map[string]bool{
		validParent: true, "cc" + validParent[2:] + "-more": true, "cc" + validParent[2:]: true,
		"": false, validParent[:54]: false, validParent + "-more": false, "cc" + validParent[2:] + "more": false, "ff" + validParent[2:]: false,
		strings.ToUpper(validParent): false, strings.ReplaceAll(validParent, "-", "_"): false,
		"00-00000000000000000000000000000000-00f067aa0ba902b7-01": false, "00-4bf92f3577b34da6a3ce929d0e0e4736-0000000000000000-01": false,
	} {
		if _, ok := parseParent(text); ok != want {
			t.Errorf("%q: got %t", text, ok)
		}
	}
}

func FuzzParent(f *testing.F) {
	f.Add(validParent)
	f.Fuzz(func(t *testing.T, text string) {
		if c, ok := parseParent(text); ok {
			if got := (&Trace{own: c}).AppendParent(nil, c.span); string(got[2:53]) != text[2:53] {
				t.Errorf("%q became %q", text, got)
			}
		}
	})
}

// startTracer returns a running Tracer, its collector, and a function that stops it.
func startTracer(t *testing.T) (*Tracer, *otlptest.Collector, func()) {
	c, tracer := otlptest.Start(t), New(slog.New(slog.DiscardHandler))
	tracer.Configure(Settings{Endpoint: c.URL + "/", Gzip: true, Sample: 1, Trust: "trusted_proxies", Service: "quorate", Instance: "lb1", Attributes: map[string]string{"zone": strings.Repeat("z", 200)}})
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { tracer.Run(ctx) })
	stop := func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return tracer, c, stop
}

func record(tracer *Tracer, r requestlog.Request) {
	tr := tracer.Start("", false)
	tracer.Record(&tr, &r, "")
}

func TestSpans(t *testing.T) {
	tracer, c, stop := startTracer(t)
	start, tr := time.Unix(100, 0), tracer.Start(validParent, true)
	tracer.Record(&tr, &requestlog.Request{ID: "r1", Time: start, Duration: 9000, Method: "GET", Host: "shop.example:8443", HTTPS: true, Protocol: "HTTP/2.0", Path: "/shop/a;jsessionid=SECRET",
		Status: 404, Context: "/shop", Worker: "w2", SessionRoute: "w1", Failover: true, Index: 812,
		Attempts: []requestlog.Attempt{{Worker: "w1", Address: "[::1]:8009", Span: 1, Error: "refused"}, {Worker: "w2", Span: 2, Start: 1000, Duration: 5000, Connect: 2000, Status: 200}}}, "a=b")
	hostile := "\xff<" + strings.Repeat("ü", 8<<10)
	tr = tracer.Start(validParent, false)
	tracer.Record(&tr, &requestlog.Request{Time: start, Method: hostile, Host: hostile, Path: "/" + hostile, Client: hostile, Error: hostile, Context: hostile, Status: 503, Kind: outcome.NoWorker}, "")
	stop() // flushes
	s := c.Await(4)
	for i, want := range []map[string]string{
		{"service.instance.id": "lb1", "zone": strings.Repeat("z", 200), "url.path": "/shop/a", "url.scheme": "https", "server.address": "shop.example", "server.port": "8443", "network.protocol.version": "2",
			"http.response.status_code": "404", "quorate.index": "812", "quorate.affinity": "failover", "quorate.reason": "retried after w1 failed: refused"},
		{"quorate.worker": "w1", "server.address": "::1", "error.type": "_OTHER"},
		{"quorate.worker": "w2", "http.request.resend_count": "1", "quorate.connection_wait_us": "2"},
		{"http.request.method": "_OTHER", "error.type": "503"},
	} {
		for key, value := range want {
			if s[i].Values[key] != value {
				t.Errorf("span %d: %s is %q, want %q", i, key, s[i].Values[key], value)
			}
		}
		if s[i].Failed != (i%2 == 1) {
			t.Errorf("span %d: failed is %t", i, s[i].Failed)
		}
	}
	if s[0].Name != "GET /shop" || s[0].Trace != validParent[3:35] || s[0].Parent != validParent[36:52] || s[0].TraceState != "a=b" || s[2].Parent != s[0].ID || s[2].Trace != s[0].Trace ||
		s[2].StartTimeUnixNano != 100e9+1000 || s[2].EndTimeUnixNano != 100e9+6000 || c.Contains("SECRET") {
		t.Errorf("got %v", s[:3])
	}
	if u := s[3]; u.Trace == s[0].Trace || u.Parent != "" || len(u.Links) != 1 || !bytes.Equal(u.Links[0].TraceId, s[0].TraceId) {
		t.Errorf("an untrusted context must become a link: %v", u)
	}
}

func TestSpansHaveMethodAndStatusAsSent(t *testing.T) {
	tracer, c, stop := startTracer(t)
	record(tracer, requestlog.Request{Method: "PROPFIND", Status: 207})
	record(tracer, requestlog.Request{Method: "POST", Status: 500, Kind: outcome.WorkerError, GRPCStatus: "13"})
	stop()
	s := c.Await(2)
	if dav := s[0].Values; dav["http.request.method"] != "_OTHER" || dav["http.request.method_original"] != "PROPFIND" {
		t.Errorf("an unknown method: %v", dav)
	}
	if call := s[1].Values; !s[1].Failed || call["http.response.status_code"] != "200" || call["http.request.method_original"] != "" {
		t.Errorf("a failed gRPC call: %v", call)
	}
}

func TestOnlyTemporaryFailuresAreRetried(t *testing.T) {
	testenv.SkipIfShort(t)
	for status, wantExported := range map[int]uint64{503: 1, 401: 0} {
		tracer, c, stop := startTracer(t)
		c.Intercept.Store(new(func(w http.ResponseWriter, _ *http.Request) bool {
			c.Intercept.Store(nil)
			w.WriteHeader(status)
			return true
		}))
		record(tracer, requestlog.Request{})
		stop()
		if exported, dropped := tracer.Counts(); exported != wantExported || dropped != 1-wantExported || c.Intercept.Load() != nil {
			t.Errorf("after %d: %d exported, %d dropped", status, exported, dropped)
		}
	}
}

// Record must return although the collector never responds, and keep no more than the queue.
func TestStalledCollector(t *testing.T) {
	testenv.SkipIfShort(t)
	tracer, c, stop := startTracer(t)
	c.Intercept.Store(new(func(_ http.ResponseWriter, r *http.Request) bool {
		io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
		return true
	}))
	const total = 10 * maxQueued
	for range total {
		record(tracer, requestlog.Request{Path: "/shop"})
	}
	if _, dropped := tracer.Counts(); dropped != total-maxQueued {
		t.Errorf("%d spans were dropped, want %d", dropped, total-maxQueued)
	}
	if n := testing.AllocsPerRun(100, func() { record(tracer, requestlog.Request{Path: "/shop"}) }); n > 0 {
		t.Errorf("a dropped span takes %v allocations", n)
	}
	stop() // gives up after flushTimeout
	if exported, dropped := tracer.Counts(); exported != 0 || dropped < total {
		t.Errorf("%d exported, %d dropped", exported, dropped)
	}
}

func TestOnlyTheAttemptWithTheCallsResultHasStatus200(t *testing.T) {
	tracer, c, stop := startTracer(t)
	record(tracer, requestlog.Request{Method: "POST", Status: 500, GRPCStatus: "13",
		Attempts: []requestlog.Attempt{{Status: 500}, {Worker: "w1", Status: 503}, {Worker: "w2", Status: 500}}})
	stop()
	attempts := c.Await(4)[1:]
	for i, want := range []string{"500", "503", "200"} {
		if got := attempts[i].Values["http.response.status_code"]; got != want || !attempts[i].Failed {
			t.Errorf("attempt %d: status %s, failed %t, want a failure with %s", i, got, attempts[i].Failed, want)
		}
	}
}
