package tracing

import (
	"encoding/binary"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/internal/requestlog"
	"github.com/quorate/quorate/internal/worker/outcome"
)

// The tags of the fields in opentelemetry/proto/trace/v1/trace.proto: a field number and a wire type.
const (
	varint, fixed64, sized = 0, 1, 2

	scopeSpan                              = 2<<3 | sized
	traceID, spanID, traceState, parentID  = 1<<3 | sized, 2<<3 | sized, 3<<3 | sized, 4<<3 | sized
	spanName, spanKind                     = 5<<3 | sized, 6<<3 | varint
	startTime, endTime                     = 7<<3 | fixed64, 8<<3 | fixed64
	spanAttribute, spanLink, spanStatus    = 9<<3 | sized, 13<<3 | sized, 15<<3 | sized
	statusMessage, statusCode              = 2<<3 | sized, 3<<3 | varint
	firstField, secondField, intValueField = 1<<3 | sized, 2<<3 | sized, 3<<3 | varint

	kindServer, kindClient, codeError = 2, 3, 2
)

// maxValue limits every string, which keeps a span below the 16 KiB that message.end can encode.
const maxValue = 512

// A message is an encoded protocol buffer.
type message []byte

// begin starts a nested message, and returns the argument for end.
func (m *message) begin(tag byte) int {
	*m = append(*m, tag, 0, 0)
	return len(*m)
}

// end fills in the length of a nested message, as a varint that is padded to two bytes.
func (m *message) end(start int) {
	size := len(*m) - start
	(*m)[start-2], (*m)[start-1] = byte(size)|0x80, byte(size>>7)
}

func (m *message) field(tag byte, s string) {
	*m = append(binary.AppendUvarint(append(*m, tag), uint64(len(s))), s...)
}

// valid returns s as valid UTF-8 within maxValue, because a collector rejects a whole batch otherwise.
func valid(s string) string {
	if s = s[:min(len(s), maxValue)]; utf8.ValidString(s) {
		return s
	}
	return strings.ToValidUTF8(s, "?")
}

// attribute appends a KeyValue with any string.
func (m *message) attribute(tag byte, key, value string) {
	pair := m.begin(tag)
	m.field(firstField, valid(key))
	inner := m.begin(secondField)
	m.field(firstField, valid(value))
	m.end(inner)
	m.end(pair)
}

// text appends an attribute of a span, unless its value is empty. Most values are short and ASCII, so it
// checks them while it copies.
func (m *message) text(key, value string) {
	size := len(key) + len(value) + 8
	if value == "" {
		return
	} else if size < 128 && size <= cap(*m)-len(*m) { // every length takes one byte
		b := (*m)[len(*m):cap(*m)][:size]
		binary.LittleEndian.PutUint32(b, spanAttribute|uint32(size-2)<<8|firstField<<16|uint32(len(key))<<24)
		b = b[4+copy(b[4:], key):]
		binary.LittleEndian.PutUint32(b, secondField|uint32(len(value)+2)<<8|firstField<<16|uint32(len(value))<<24)
		if copyASCII(b[4:], []byte(value)) {
			*m = (*m)[:len(*m)+size]
			return
		}
	}
	m.attribute(spanAttribute, key, value)
}

// The attributes that most spans have are encoded once.
var (
	methodGET   = encodeText("http.request.method", "GET")
	schemeHTTP  = encodeText("url.scheme", "http")
	schemeHTTPS = encodeText("url.scheme", "https")
)

func encodeText(key, value string) message {
	m := make(message, 0, 128)
	m.text(key, value)
	return m
}

// copyASCII copies a value to a slice of the same length, and reports whether it is ASCII.
func copyASCII(to, value []byte) bool {
	const highBits = 0x8080808080808080
	to = to[:len(value):len(value)]
	var all uint64
	if len(value) < 8 {
		for i, c := range value {
			to[i] = c
			all |= uint64(c)
		}
		return all&highBits == 0
	}
	last := len(value) - 8 // the last word can overlap the one before
	for i := 0; i < last; i += 8 {
		word := binary.LittleEndian.Uint64(value[i : i+8])
		binary.LittleEndian.PutUint64(to[i:i+8], word)
		all |= word
	}
	word := binary.LittleEndian.Uint64(value[last:])
	binary.LittleEndian.PutUint64(to[last:], word)
	return (all|word)&highBits == 0
}

// number appends an attribute with a positive integer, and nothing for 0.
func (m *message) number(key string, value uint64) {
	if value == 0 {
		return
	}
	start := len(*m)
	b := append(append(*m, spanAttribute, 0, firstField, byte(len(key))), key...)
	inner := len(b)
	b = binary.AppendUvarint(append(b, secondField, 0, intValueField), value)
	b[start+1], b[inner+1] = byte(len(b)-start-2), byte(len(b)-inner-2)
	*m = b
}

func (m *message) ids(trace *[16]byte, span uint64) {
	*m = binary.BigEndian.AppendUint64(append(append(append(*m, traceID, 16), trace[:]...), spanID, 8), span)
}

// beginSpan starts a span whose name is a method, and the route if there is one.
func (m *message) beginSpan(t *Trace, id, parent uint64, kind byte, method, route string, start int64, took requestlog.Seconds) int {
	at := m.begin(scopeSpan)
	if m.ids(&t.own.trace, id); parent != 0 {
		*m = binary.BigEndian.AppendUint64(append(*m, parentID, 8), parent)
	}
	name, original := method, ""
	switch method {
	case "GET", "POST", "HEAD", "PUT", "DELETE", "PATCH", "OPTIONS", "TRACE", "CONNECT", "QUERY":
	default: // clients must not be able to create any number of span names
		name, method, original = "HTTP", "_OTHER", method
	}
	text := m.begin(spanName)
	if *m = append(*m, name...); route != "" {
		*m = append(append(*m, ' '), valid(route)...)
	}
	m.end(text)
	b := binary.LittleEndian.AppendUint64(append(*m, spanKind, kind, startTime), uint64(start))
	*m = binary.LittleEndian.AppendUint64(append(b, endTime), uint64(start+int64(took)))
	if method == "GET" {
		*m = append(*m, methodGET...)
	} else {
		m.text("http.request.method", method)
		m.text("http.request.method_original", original)
	}
	return at
}

// endSpan completes a span with its status code, which is 0 if there was no response.
func (m *message) endSpan(at, code int, failed bool, cause string) {
	m.number("http.response.status_code", uint64(code))
	if failed {
		if code >= 400 {
			m.text("error.type", strconv.Itoa(code))
		} else {
			m.text("error.type", "_OTHER")
		}
		status := m.begin(spanStatus)
		m.field(statusMessage, valid(cause))
		*m = append(*m, statusCode, codeError)
		m.end(status)
	}
	m.end(at)
}

// server appends the attributes for HOST or HOST:PORT.
func (m *message) server(address string) {
	i, port := len(address)-1, uint64(0)
	for factor := uint64(1); i > 0 && address[i]-'0' < 10 && factor < 1e5; i, factor = i-1, factor*10 {
		port += uint64(address[i]-'0') * factor
	}
	if i > 0 && address[i] == ':' {
		address = address[:i]
		m.number("server.port", port)
	}
	m.text("server.address", strings.TrimSuffix(strings.TrimPrefix(address, "["), "]"))
}

// addRequest appends the server span of a request and a client span for each attempt. It follows the stable
// semantic conventions for HTTP.
func (m *message) addRequest(t *Trace, r *requestlog.Request, state string) {
	start, parent := r.Time.UnixNano(), uint64(0)
	if t.Continued {
		parent = t.caller.span
	}
	at := m.beginSpan(t, t.own.span, parent, kindServer, r.Method, r.Context, start, r.Duration)
	if state != "" && len(state) <= maxValue {
		m.field(traceState, valid(state))
	}
	var path [256]byte
	m.text("url.path", bytesconv.UnsafeString(requestlog.AppendSafePath(path[:0], r.Path, len(path))))
	if r.HTTPS {
		*m = append(*m, schemeHTTPS...)
	} else {
		*m = append(*m, schemeHTTP...)
	}
	m.server(requestlog.SafeHost(r.Host))
	m.text("client.address", r.Client)
	m.text("http.route", r.Context)
	version := strings.TrimPrefix(r.Protocol, "HTTP/")
	if version == "2.0" {
		version = "2"
	}
	m.text("network.protocol.version", version)
	m.text("quorate.request_id", r.ID)
	m.number("quorate.index", r.Index)
	m.text("quorate.balancer", r.Balancer)
	m.text("quorate.worker", r.Worker)
	m.text("quorate.affinity", affinityOf(r))
	if r.Kind != outcome.Served {
		m.text("quorate.outcome", r.Kind.String())
	}
	m.text("quorate.reason", r.Cause())
	if !t.Continued && t.caller.span != 0 {
		link := m.begin(spanLink)
		m.ids(&t.caller.trace, t.caller.span)
		m.end(link)
	}
	code := r.Status
	switch {
	case r.GRPCStatus != "": // r.Status is the HTTP equivalent of the call's result
		code = 200
	case code == 499:
		code = 0
	}
	m.endSpan(at, code, r.Kind.FailsUser(), r.Error)

	var resends uint64
	for i := range r.Attempts {
		a := &r.Attempts[i]
		method := r.Method
		if a.Worker == "" {
			method = "GET"
		}
		at := m.beginSpan(t, a.Span, t.own.span, kindClient, method, "", start+int64(a.Start), a.Duration)
		m.server(a.Address)
		if m.text("quorate.worker", a.Worker); a.Worker != "" {
			m.number("http.request.resend_count", resends)
			resends++
		}
		m.number("quorate.connection_wait_us", uint64(a.Connect/1000))
		received := a.Status
		if r.GRPCStatus != "" && a.Worker != "" && a.Status == r.Status { // the attempt that produced the call's result
			received = 200
		}
		m.endSpan(at, received, a.Status >= 400 || a.Error != "", a.Error)
	}
}

func affinityOf(r *requestlog.Request) string {
	switch {
	case r.Worker == "":
		return ""
	case r.Failover:
		return "failover"
	case r.SessionRoute == r.Worker:
		return "sticky"
	}
	return "new"
}

// encodeResource encodes the Resource message of a replica.
func encodeResource(s *Settings) (m message) {
	all := map[string]string{"service.name": s.Service, "service.instance.id": s.Instance, "service.version": s.Version}
	maps.Copy(all, s.Attributes)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if all[key] != "" {
			m.attribute(firstField, key, all[key])
		}
	}
	return m
}

// envelope returns the start of an ExportTraceServiceRequest, which size bytes of spans complete.
func envelope(resource message, size int) (m message) {
	var scope, head, inner message
	scope.field(firstField, "quorate")
	head.field(firstField, string(scope))
	inner.field(firstField, string(resource))
	inner = append(binary.AppendUvarint(append(inner, secondField), uint64(len(head)+size)), head...)
	return append(binary.AppendUvarint(append(m, firstField), uint64(len(inner)+size)), inner...)
}
