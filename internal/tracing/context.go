// Package tracing implements W3C Trace Context, and exports requests as OpenTelemetry spans over
// OTLP/HTTP. It encodes the protocol buffers itself, because the generated types would allocate for
// every attribute of every request.
package tracing

import (
	"encoding/binary"
	"math/rand/v2"
	"strings"

	"github.com/quorate/quorate/internal/bytesconv"
)

// A spanContext is the content of a traceparent header.
type spanContext struct {
	trace [16]byte
	span  uint64
	flags byte
}

const (
	flagSampled = 1
	knownFlags  = 3 // also the random flag of Trace Context Level 2
)

// parseParent parses a traceparent header (W3C Trace Context, section 3.2).
func parseParent(s string) (c spanContext, ok bool) {
	const size = 55
	if len(s) < size {
		return c, false
	}
	version := s[:2]
	hasSeparators := s[2] == '-' && s[35] == '-' && s[52] == '-'
	hasValidEnd := len(s) == size || (version != "00" && s[size] == '-') // later versions can add fields
	if version == "ff" || !hasSeparators || !hasValidEnd {
		return c, false
	}
	var b [1 + 16 + 8 + 1]byte
	n := 0
	for i := range size {
		if i == 2 || i == 35 || i == 52 {
			continue
		}
		digit := strings.IndexByte("0123456789abcdef", s[i])
		if digit < 0 {
			return c, false
		}
		b[n/2] = b[n/2]<<4 | byte(digit)
		n++
	}
	c = spanContext{[16]byte(b[1:17]), binary.BigEndian.Uint64(b[17:]), b[25] & knownFlags}
	return c, c.trace != [16]byte{} && c.span != 0
}

// A Trace is the trace context of one request. The zero value means that tracing is disabled.
type Trace struct {
	own       spanContext // of the server span
	caller    spanContext // the parent if Continued is set, and otherwise a link; zero if there is none
	Continued bool
}

// Start returns the context of a request, or the zero Trace if tracing is disabled. The parent argument is
// its only traceparent header, or "".
func (t *Tracer) Start(parent string, fromTrustedProxy bool) (tr Trace) {
	s := t.exporter.Load()
	if s == nil {
		return tr
	}
	if caller, ok := parseParent(parent); ok {
		tr.caller, tr.Continued = caller, s.Trust == "all" || (s.Trust == "trusted_proxies" && fromTrustedProxy)
	}
	if tr.Continued {
		tr.own = tr.caller
	} else {
		binary.BigEndian.PutUint64(tr.own.trace[:], NewSpanID())
		binary.BigEndian.PutUint64(tr.own.trace[8:], rand.Uint64())
		if rand.Float64() < s.Sample {
			tr.own.flags = flagSampled
		}
	}
	tr.own.span = NewSpanID()
	return tr
}

// NewSpanID returns a random ID, which is never 0.
func NewSpanID() uint64 { return max(rand.Uint64(), 1) }

// Enabled reports whether quorate is responsible for the request's trace headers.
func (t *Trace) Enabled() bool { return t.own.span != 0 }

// Sampled reports whether the request's spans are exported.
func (t *Trace) Sampled() bool { return t.own.flags&flagSampled != 0 }

// AppendID appends the trace ID in hexadecimal.
func (t *Trace) AppendID(to []byte) []byte {
	return bytesconv.AppendHex(bytesconv.AppendHex(to, binary.BigEndian.Uint64(t.own.trace[:])), binary.BigEndian.Uint64(t.own.trace[8:]))
}

// AppendParent appends the traceparent header for the client span with the given ID.
func (t *Trace) AppendParent(to []byte, span uint64) []byte {
	to = append(t.AppendID(append(to, "00-"...)), '-')
	return append(bytesconv.AppendHex(to, span), '-', '0', '0'+t.own.flags)
}
