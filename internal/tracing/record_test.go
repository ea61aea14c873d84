package tracing

import (
	"log/slog"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/test/testenv"
)

// typicalRequest returns a request with two spans.
func typicalRequest() *requestlog.Request {
	return &requestlog.Request{
		ID: "01KAWT5Z3B8Q0M6N2V9XH4R7CD", Time: time.Unix(1e9, 0), Method: "GET", Host: "shop.example:8080", Path: "/shop/cart",
		Protocol: "HTTP/1.1", Client: "192.0.2.7", Context: "/shop", Index: 812, Balancer: "mycluster", Worker: "app-1", Status: 200,
		Attempts: []requestlog.Attempt{{Worker: "app-1", Address: "10.0.1.21:8009", Status: 200}},
	}
}

// discardBatches removes the complete batches from the queue, as Run does.
func discardBatches(t *Tracer) {
	for b, ok := t.take(batchSize); ok; b, ok = t.take(batchSize) {
		t.release(b, b.spans)
	}
}

func TestConcurrentRequestsKeepTheirOwnSpans(t *testing.T) {
	const clients, requests = 8, 300
	tracer, c, stop := startTracer(t)
	var running sync.WaitGroup
	for client := range clients {
		running.Go(func() {
			for n := range requests {
				record(tracer, requestlog.Request{ID: strconv.Itoa(client*requests + n)})
			}
		})
	}
	running.Wait()
	stop()
	spans, ids := c.Await(clients*requests), map[string]bool{}
	for _, span := range spans {
		ids[span.Values["quorate.request_id"]] = true
	}
	if len(spans) != clients*requests || len(ids) != len(spans) || tracer.queued.Load() != 0 {
		t.Errorf("%d spans of %d requests, and %d still queued", len(spans), len(ids), tracer.queued.Load())
	}
}

func TestDroppedSpansTakeNoRoomInTheQueue(t *testing.T) {
	tracer, trace, r := New(slog.New(slog.DiscardHandler)), new(Trace), typicalRequest()
	for range 2 {
		for range maxQueued { // twice the spans that fit
			tracer.Record(trace, r, "")
		}
		discardBatches(tracer)
	}
	if exported, dropped := tracer.Counts(); exported != 2*maxQueued || dropped != 2*maxQueued {
		t.Errorf("%d spans exported and %d dropped, want %d each", exported, dropped, 2*maxQueued)
	}
}

func TestQueuedSpansAllocateNothing(t *testing.T) {
	testenv.SkipIfRace(t)
	tracer, trace, r := New(slog.New(slog.DiscardHandler)), new(Trace), typicalRequest()
	allocations := testing.AllocsPerRun(10, func() {
		for range batchSize / 2 {
			tracer.Record(trace, r, "")
		}
		discardBatches(tracer)
	})
	if exported, dropped := tracer.Counts(); allocations > 0 || exported == 0 || dropped > 0 {
		t.Errorf("%v allocations per batch; %d spans exported, %d dropped", allocations, exported, dropped)
	}
}

// BenchmarkRecord shows contention with -cpu 1,8 -mutexprofile FILE.
func BenchmarkRecord(b *testing.B) {
	tracer := New(slog.New(slog.DiscardHandler))
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		trace, r := new(Trace), typicalRequest()
		for n := 1; pb.Next(); n++ {
			tracer.Record(trace, r, "")
			if n%64 == 0 {
				discardBatches(tracer)
			}
		}
	})
	if _, dropped := tracer.Counts(); dropped > 0 {
		b.Errorf("%d spans were dropped", dropped)
	}
}
