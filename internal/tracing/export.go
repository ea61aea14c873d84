package tracing

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/quorate/quorate/internal/dnscache"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/syncutil"
)

const (
	maxQueued    = 8192 // spans, including those that are being sent
	batchSize    = 512  // spans
	batchDelay   = time.Second
	sendTimeout  = 10 * time.Second
	maxSends     = 5 // of one batch, after about 1, 2, 4 and 8 seconds
	flushTimeout = 5 * time.Second

	warningInterval = time.Hour
)

// Settings corresponds to the section tracing of the configuration, with its files read.
type Settings struct {
	Endpoint string // "" disables tracing
	Sample   float64
	Trust    string // trusted_proxies, all or none
	Gzip     bool
	Headers  http.Header
	RootCAs  *x509.CertPool // nil for the system's

	Service, Instance, Version string
	Attributes                 map[string]string
}

// An exporter sends spans to one collector.
type exporter struct {
	Settings
	resource  message
	transport *http.Transport
}

type batch struct {
	message
	spans int
}

// A Tracer queues spans, and exports them while Run is running.
type Tracer struct {
	log      *slog.Logger
	exporter atomic.Pointer[exporter] // nil while tracing is disabled
	full     chan struct{}            // signals a complete batch

	queued            atomic.Int64 // spans that are being encoded, waiting or being sent
	exported, dropped atomic.Uint64
	failure           atomic.Pointer[Failure]
	warned            time.Time // when Run last logged a collector's warning

	mu    sync.Mutex
	queue []batch // the last one is still growing
	spare message // the memory of a batch that has been sent
}

// A Failure describes why no export has succeeded since a time.
type Failure struct {
	Since time.Time
	Err   error
}

// New returns a disabled Tracer.
func New(log *slog.Logger) *Tracer { return &Tracer{log: log, full: make(chan struct{}, 1)} }

// Configure replaces the settings. Queued spans go to the new endpoint.
func (t *Tracer) Configure(s Settings) {
	var next *exporter
	if s.Endpoint != "" {
		next = &exporter{s, encodeResource(&s), &http.Transport{DialContext: dnscache.System.Dial, TLSClientConfig: &tls.Config{RootCAs: s.RootCAs}, IdleConnTimeout: time.Minute}}
	}
	old := t.exporter.Swap(next)
	if old != nil {
		old.transport.CloseIdleConnections()
	}
	if old == nil || old.Endpoint != s.Endpoint {
		t.failure.Store(nil)
	}
}

// Enabled reports whether there is an endpoint. The Tracer can be nil.
func (t *Tracer) Enabled() bool { return t != nil && t.exporter.Load() != nil }

// Counts returns the number of spans that the collector has accepted, and of those that were dropped.
func (t *Tracer) Counts() (exported, dropped uint64) { return t.exported.Load(), t.dropped.Load() }

// Failure returns nil unless the last export has failed.
func (t *Tracer) Failure() *Failure { return t.failure.Load() }

// Record queues the spans of a sampled request, or drops them if the queue is full. The state argument is the
// request's tracestate header.
func (t *Tracer) Record(tr *Trace, r *requestlog.Request, state string) {
	spans := 1 + len(r.Attempts)
	if t.queued.Add(int64(spans)) > maxQueued {
		t.queued.Add(-int64(spans))
		t.dropped.Add(uint64(spans))
		return
	}
	encoded := encodingBuffers.Get().(*message)
	*encoded = (*encoded)[:0]
	encoded.addRequest(tr, r, state)
	t.enqueue(*encoded, spans)
	encodingBuffers.Put(encoded)
}

// encodingBuffers lets requests encode their spans in parallel, and lock the queue only to copy them.
var encodingBuffers = sync.Pool{New: func() any { return new(message) }}

// enqueue copies encoded spans to the last batch.
func (t *Tracer) enqueue(encoded message, spans int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if n := len(t.queue); n == 0 || t.queue[n-1].spans >= batchSize {
		t.queue, t.spare = append(t.queue, batch{message: t.spare}), nil
	}
	b := &t.queue[len(t.queue)-1]
	b.message = append(b.message, encoded...)
	b.spans += spans
	if b.spans >= batchSize {
		select {
		case t.full <- struct{}{}:
		default:
		}
	}
}

// Run exports spans until ctx is done, and then those that are queued, for up to flushTimeout.
func (t *Tracer) Run(ctx context.Context) error {
	sending, cancel := context.WithCancel(context.Background())
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(flushTimeout, cancel) })()
	defer t.Configure(Settings{})
	var body compressor
	tick := time.NewTicker(batchDelay)
	defer tick.Stop()
	for stopped := false; !stopped; {
		least := 1
		select {
		case <-t.full:
			least = batchSize
		case <-tick.C:
		case <-ctx.Done():
			stopped = true
		}
		for b, ok := t.take(least); ok; b, ok = t.take(least) {
			t.release(b, t.export(sending, &body, b))
			if !stopped {
				least = batchSize
			}
		}
	}
	return nil
}

// take removes the oldest batch from the queue, if it has at least the given number of spans.
func (t *Tracer) take(least int) (b batch, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.queue) == 0 || t.queue[0].spans < least {
		return b, false
	}
	b = t.queue[0]
	t.queue = slices.Delete(t.queue, 0, 1)
	return b, true
}

func (t *Tracer) release(b batch, accepted int) {
	t.exported.Add(uint64(accepted))
	t.dropped.Add(uint64(b.spans - accepted))
	t.queued.Add(-int64(b.spans))
	t.mu.Lock()
	defer t.mu.Unlock()
	t.spare = b.message[:0]
}

// export sends a batch, and again after a temporary failure. It returns the number of spans that
// the collector has accepted.
func (t *Tracer) export(ctx context.Context, c *compressor, b batch) int {
	for n := 0; ; n++ {
		e := t.exporter.Load()
		if e == nil || ctx.Err() != nil {
			return 0
		}
		res := e.send(ctx, c.body(e.Gzip, envelope(e.resource, len(b.message)), b.message))
		if e == t.exporter.Load() {
			t.note(e, res.err)
			t.logWarning(e, res.warning)
		}
		if !res.temporary || n == maxSends-1 {
			return res.accepted(b.spans)
		}
		_ = syncutil.Sleep(ctx, retryDelay(n, res.retryAfter)) // the next iteration checks ctx
	}
}

// retryDelay returns the pause after a batch has had the given number of retries. It adds up to a
// quarter at random, so that the replicas do not return to a recovering collector together.
func retryDelay(retries int, retryAfter time.Duration) time.Duration {
	delay := max(retryAfter, time.Second<<retries)
	return delay + rand.N(delay/4)
}

// logWarning logs the message of a collector that has accepted all spans, at most once in warningInterval.
func (t *Tracer) logWarning(e *exporter, warning string) {
	if warning != "" && time.Since(t.warned) >= warningInterval {
		t.warned = time.Now()
		t.log.Warn("trace collector sent a warning", "endpoint", e.Endpoint, "warning", warning)
	}
}

// note records the result of an export, and logs the start and the end of a series of failures.
func (t *Tracer) note(e *exporter, err error) {
	switch old := t.failure.Load(); {
	case err != nil && old != nil:
		t.failure.Store(&Failure{old.Since, err})
	case err != nil:
		t.failure.Store(&Failure{time.Now(), err})
		t.log.Warn("trace export failed", "endpoint", e.Endpoint, "error", err)
	case old != nil:
		t.failure.Store(nil)
		t.log.Info("trace export recovered", "endpoint", e.Endpoint)
	}
}

// Probe sends an export without spans, to test the endpoint and the credentials.
func Probe(ctx context.Context, s Settings) error {
	e := &exporter{s, nil, &http.Transport{DialContext: dnscache.System.Dial, TLSClientConfig: &tls.Config{RootCAs: s.RootCAs}, DisableKeepAlives: true}}
	return e.send(ctx, new(compressor).body(s.Gzip)).err
}

// send posts a body once.
func (e *exporter) send(ctx context.Context, body []byte) result {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, strings.TrimSuffix(e.Endpoint, "/")+"/v1/traces", bytes.NewReader(body))
	if err != nil {
		return result{err: err}
	}
	maps.Copy(req.Header, e.Headers)
	req.Header.Set("Content-Type", protobufType)
	if e.Gzip {
		req.Header.Set("Content-Encoding", "gzip")
	}
	res, err := e.transport.RoundTrip(req) // does not follow redirects, which would pass the credentials on
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("no response within %s", sendTimeout)
	}
	if err != nil {
		return result{err: err, temporary: true}
	}
	defer res.Body.Close()
	return readResponse(res, time.Now())
}

// A compressor reuses a gzip writer, whose tables are large.
type compressor struct{ w *gzip.Writer }

// body joins parts in new memory, because a transport can read a body after its request has ended.
func (c *compressor) body(compress bool, parts ...[]byte) []byte {
	if !compress {
		return bytes.Join(parts, nil)
	}
	var out bytes.Buffer
	if c.w == nil {
		c.w, _ = gzip.NewWriterLevel(nil, gzip.BestSpeed)
	}
	c.w.Reset(&out)
	for _, p := range parts {
		_, _ = c.w.Write(p) // a bytes.Buffer does not fail
	}
	_ = c.w.Close()
	return out.Bytes()
}
