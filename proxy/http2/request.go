package http2

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"strconv"
	"strings"
	"sync"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/http1"
)

// Errors for malformed requests. They result in an HTTP error response, as in HTTP/1.1, rather than
// a stream reset.
var (
	errPseudo        = &http1.Error{Status: 400, Reason: "missing, duplicate, unknown or misplaced pseudo-header"}
	errScheme        = &http1.Error{Status: 400, Reason: ":scheme is not a URI scheme"}
	errLongPath      = &http1.Error{Status: 414, Reason: ":path too long"}
	errUpper         = &http1.Error{Status: 400, Reason: "uppercase letter in a header name"}
	errHostDiffers   = &http1.Error{Status: 400, Reason: "Host and :authority differ"}
	errLengthDiffers = &http1.Error{Status: 400, Reason: "Content-Length does not match the DATA frames"}
	errLong          = &http1.Error{Status: 431, Reason: "headers too large"}
)

// headerBlock collects the decoded fields of a request for translation to HTTP/1.1.
type headerBlock struct {
	scratch  stringBuffer
	fields   []byte // regular fields as HTTP/1.1 lines
	cookie   []byte // all cookie fields, joined for HTTP/1.1 (RFC 9113, section 8.2.3)
	kept     []byte // bytes of the fields that can occur only once; the spans in the single array point here
	single   [singles]span
	length   int64 // Content-Length; -1 if absent
	maxBytes int   // size limit for the fields
	priority priority

	trailers bool // a Trailer field was seen
	pseudo   bool // a pseudo-header was seen
	regular  bool // a regular field was seen
}

// Indexes in headerBlock.single of the fields that can occur only once.
const (
	method = iota
	scheme
	authority
	path
	protocol // RFC 8441
	host
	contentType // only after an error; see keepForErrorResponse
	singles
)

type span struct{ from, to int } // a range of headerBlock.kept; to == 0 means that the field is absent

var headerBlockPool = sync.Pool{New: func() any { return new(headerBlock) }}

func getHeaderBlock(most int) *headerBlock {
	h := headerBlockPool.Get().(*headerBlock)
	*h = headerBlock{scratch: stringBuffer{h.scratch.b[:0]}, fields: h.fields[:0], cookie: h.cookie[:0], kept: append(h.kept[:0], 0), length: -1, maxBytes: most, priority: defaultPriority}
	return h
}

// putHeaderBlock returns h to the pool, unless its buffers have grown large.
func putHeaderBlock(h *headerBlock) {
	if cap(h.fields)+cap(h.cookie)+cap(h.scratch.b)+cap(h.kept) <= 32<<10 {
		headerBlockPool.Put(h)
	}
}

func (h *headerBlock) has(i int) bool { return h.single[i].to > 0 }
func (h *headerBlock) value(i int) string {
	return bytesconv.UnsafeString(h.kept[h.single[i].from:h.single[i].to])
}
func (h *headerBlock) is(i int, s string) bool { return h.has(i) && h.value(i) == s }

func (h *headerBlock) setSingle(i int, value string) (first bool) {
	if h.has(i) {
		return false
	}
	from := len(h.kept)
	h.kept = append(h.kept, value...)
	h.single[i] = span{from, len(h.kept)}
	return true
}

// addField validates and stores a decoded field.
func (h *headerBlock) addField(f *decodedField) *http1.Error {
	name, value := f.name, f.value
	if len(name) > 0 && name[0] == ':' {
		return h.addPseudo(name, value)
	}
	h.regular = true
	if h.overLimit() { // check early: one byte of HPACK can expand to 4 KiB
		return errLong
	}
	if f.line != "" {
		h.fields = append(h.fields, f.line...)
		return nil
	}
	switch name {
	case "cookie":
		if len(h.cookie) > 0 {
			h.cookie = append(h.cookie, "; "...)
		}
		h.cookie = append(h.cookie, value...)
		return nil
	case "priority":
		h.priority.parse(bytesconv.UnsafeBytes(value))
	case "sec-websocket-key":
		if h.isWebSocket() {
			// Drop the client's key, which has no meaning in HTTP/2 (RFC 8441, section 5).
			// appendTo generates a new key for the worker.
			return nil
		}
	}
	for _, c := range []byte(name) {
		if 'A' <= c && c <= 'Z' {
			return errUpper
		}
	}
	switch http1.NameOf(name) {
	case http1.Host:
		if len(value) > h.maxBytes {
			return errLong
		}
		if !h.setSingle(host, value) {
			return errHostDiffers
		}
		return nil
	case http1.ContentLength:
		n, err := strconv.ParseUint(value, 10, 63)
		if err != nil || h.length >= 0 {
			return errLengthDiffers
		}
		h.length = int64(n)
		return nil
	case http1.Trailer:
		h.trailers = true
	}
	return h.appendLine(name, value)
}

// keepForErrorResponse stores the fields on which the response to an invalid request depends.
func (h *headerBlock) keepForErrorResponse(f *decodedField) {
	switch f.name {
	case ":method":
		h.setSingle(method, f.value)
	case "content-type":
		h.setSingle(contentType, f.value)
	}
}

// findContentType returns a copy of the Content-Type of an invalid request.
func (h *headerBlock) findContentType() string {
	for line := range bytes.Lines(h.fields) {
		if name, value := cutField(line); http1.NameOf(name) == http1.ContentType {
			return string(value)
		}
	}
	return strings.Clone(h.value(contentType))
}

func (h *headerBlock) overLimit() bool   { return len(h.fields)+len(h.cookie) > h.maxBytes }
func (h *headerBlock) isWebSocket() bool { return strings.EqualFold(h.value(protocol), "websocket") }

func (h *headerBlock) addPseudo(name, value string) *http1.Error {
	h.pseudo = true
	i := singles
	switch name {
	case ":method":
		i = method
	case ":scheme":
		i = scheme
	case ":authority":
		i = authority
	case ":path":
		i = path
	case ":protocol":
		i = protocol
	}
	switch long := len(value) > 2*max(h.maxBytes, maxFrame); {
	case long && i == path:
		return errLongPath
	case long:
		return errLong
	case i == singles || h.regular || !h.setSingle(i, value):
		return errPseudo
	case i == scheme && !validScheme(value):
		return errScheme
	}
	return nil
}

// validScheme reports whether s has the syntax of a URI scheme (RFC 3986, section 3.1).
func validScheme(s string) bool {
	for i, c := range []byte(s) {
		letter := ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z')
		if !letter && (i == 0 || strings.IndexByte("0123456789+-.", c) < 0) {
			return false
		}
	}
	return len(s) > 0
}

// appendMethod appends the method and a space, if the method is known and valid. For a rejected
// request, this is all that Stream.Request contains.
func (h *headerBlock) appendMethod(to []byte) []byte {
	if verb := h.value(method); len(verb) <= h.maxBytes && http1.ValidMethod(verb) {
		to = append(append(to, verb...), ' ')
	}
	return to
}

// appendLine stores a field as an HTTP/1.1 line. It capitalizes the name (X-Name), because some
// workers match names case-sensitively.
func (h *headerBlock) appendLine(name, value string) (bad *http1.Error) {
	at := len(h.fields)
	if h.fields, bad = http1.AppendHeadField(h.fields, name, value); bad != nil {
		return bad
	}
	canonicalizeName(h.fields[at : at+len(name)])
	return nil
}

// isPlainField reports whether a field is valid, has a name of lower-case letters and hyphens, and needs
// nothing from addField but appendPlainLine.
func isPlainField(name, value string) bool {
	for i := range len(name) {
		if c := name[i]; c-'a' > 'z'-'a' && c != '-' {
			return false
		}
	}
	switch http1.NameOf(name) {
	case http1.Other, http1.UserAgent, http1.Referer, http1.Authorization, http1.ContentType:
		return name != "" && name != "priority" && name != "sec-websocket-key" && http1.ValidFieldValue(value)
	}
	return false
}

// appendPlainLine is appendLine for a field that is known to be valid.
func appendPlainLine(to []byte, name, value string) []byte {
	at := len(to)
	to = http1.AppendField(to, name, value)
	canonicalizeName(to[at : at+len(name)])
	return to
}

func canonicalizeName(name []byte) {
	first := true
	for i, c := range name {
		if first && 'a' <= c && c <= 'z' {
			name[i] -= 'a' - 'A'
		}
		first = c == '-'
	}
}

// appendTo appends the request line and header section in HTTP/1.1 format. The ends argument is
// true if the request has no body.
func (h *headerBlock) appendTo(to []byte, ends bool) ([]byte, *http1.Error) {
	verb := h.value(method)
	target := h.value(path)
	where := h.value(authority)
	connects := h.is(method, "CONNECT")
	switch {
	case h.overLimit():
		return to, errLong
	case connects && !h.has(protocol):
		target = "/" // CONNECT has no :path (RFC 9113, section 8.5); package http1 rejects the method
	case !h.has(method), !h.has(scheme), !h.has(path), h.has(protocol) && !connects:
		return to, errPseudo
	case connects:
		verb = "GET"
	}
	switch {
	case !h.has(authority):
		where = h.value(host)
	case h.has(host) && !http1.SameHost(h.value(host), where, strings.EqualFold(h.value(scheme), "https")):
		return to, errHostDiffers
	}
	to, bad := http1.AppendHead(to, verb, target, where)
	if bad != nil {
		return to, bad
	}
	if len(h.cookie) > 0 {
		if to, bad = http1.AppendHeadField(to, "Cookie", bytesconv.UnsafeString(h.cookie)); bad != nil {
			return to, bad
		}
	}
	to = append(to, h.fields...)
	switch {
	case ends && h.length > 0:
		return to, errLengthDiffers
	case h.has(protocol):
		if !http1.ValidFieldName(h.value(protocol)) {
			return to, errPseudo
		}
		to = http1.AppendField(to, "Connection", "Upgrade")
		to = http1.AppendField(to, "Upgrade", h.value(protocol))
		if h.isWebSocket() {
			to = appendKey(to)
		}
	case !ends && (h.length < 0 || h.trailers): // only a chunked body can carry trailers
		to = append(to, "Transfer-Encoding: chunked\r\n"...)
	case h.length >= 0:
		to = http1.AppendLength(to, h.length)
	}
	return append(to, "\r\n"...), nil
}

// appendKey appends a random Sec-WebSocket-Key, which the HTTP/1.1 handshake requires and the
// HTTP/2 handshake omits.
func appendKey(to []byte) []byte {
	var key [16]byte
	rand.Read(key[:])
	to = append(to, "Sec-WebSocket-Key: "...)
	to = base64.StdEncoding.AppendEncode(to, key[:])
	return append(to, "\r\n"...)
}

// appendTrailers appends the last chunk and the trailer section in HTTP/1.1 format. If the trailers
// had to be truncated, or if the argument named whole is false, it omits the final empty line, so
// that the chunked decoder does not accept them as complete.
func (h *headerBlock) appendTrailers(to []byte, whole bool) []byte {
	kept := min(len(h.fields), 2*h.maxBytes)
	to = append(append(to, "0\r\n"...), h.fields[:kept]...)
	if whole && kept == len(h.fields) {
		to = append(to, "\r\n"...)
	}
	return to
}
