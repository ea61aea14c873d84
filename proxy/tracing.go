package proxy

import (
	"strings"
	"time"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/tracing"
)

// traceState is a request's part in a distributed trace.
type traceState struct {
	tracing.Trace
	started  bool // startTrace has been called
	exported bool
}

// startTrace determines the trace context when it is first needed, which is after the rules have been
// matched. It marks the trace headers that must not be forwarded.
func (x *exchange) startTrace() {
	if x.trace.started {
		return
	}
	x.trace.started = true
	if !x.p.cfg.Tracer.Enabled() || !x.matched.Traces() || x.result.probe || x.facts.IsTCP() {
		return
	}
	parent, at := x.req.HeaderValue("traceparent", 0)
	if at > 0 {
		if _, repeated := x.req.HeaderValue("traceparent", at); repeated > 0 {
			parent = ""
		}
	}
	if x.trace.Trace = x.p.cfg.Tracer.Start(parent, x.peer.Trusted); x.trace.Enabled() {
		for i := range x.req.Fields {
			f := &x.req.Fields[i]
			if name := x.req.text(f.Name); isNamed(name, "traceparent") || (!x.trace.Continued && isNamed(name, "tracestate")) {
				f.Listed = true
			}
		}
	}
}

func isNamed(name, want string) bool { return len(name) == len(want) && strings.EqualFold(name, want) }

// describeTrace fills in the trace ID, and the context if the spans have not been exported yet.
func (r *record) describeTrace(x *exchange) {
	t := &x.trace
	if x.startTrace(); !t.Enabled() {
		return
	}
	if r.TraceID = bytesconv.UnsafeString(t.AppendID(r.traceID[:0])); !t.Sampled() || t.exported {
		return
	}
	r.trace = &t.Trace
	r.traceState = ""
	t.exported = true
	for at := 0; t.Continued; {
		var value string
		if value, at = x.req.HeaderValue("tracestate", at); at == 0 || len(r.traceState) > 1<<10 {
			break
		} else if r.traceState != "" {
			value = r.traceState + "," + value
		}
		r.traceState = value
	}
}

// exportSpans is the observer for traces.
func (p *Proxy) exportSpans(r *record) {
	if r.trace != nil {
		p.cfg.Tracer.Record(r.trace, &r.summary, r.traceState)
	}
}

// endSpans exports the spans of a stream as if it had ended with its response headers.
func (w *roundTrip) endSpans() {
	if x := w.x; x.trace.Sampled() && !x.trace.exported {
		x.timing.ended = w.began.Add(x.timing.firstByte)
		x.attempt.logEnd(nil)
		x.report(0, x.p.exportSpans) // an upload may still be counting its bytes
		x.timing.ended = time.Time{}
	}
}
