package http1

import (
	"net/http"
	"strconv"

	"github.com/quorate/quorate/internal/bytesconv"
)

// AppendField appends "name: value" and CRLF. The name and the value must be valid.
func AppendField[N, V Text](b []byte, name N, value V) []byte {
	b = append(b, name...)
	b = append(b, ": "...)
	b = append(b, value...)
	return append(b, "\r\n"...)
}

// AppendUint appends n in decimal.
func AppendUint(b []byte, n uint64) []byte { return bytesconv.AppendUint(b, n) }

// AppendChunkHead appends the size line for a chunk of n bytes. The caller appends the data and
// CRLF, or the trailer section if n is 0.
func AppendChunkHead(b []byte, n int) []byte {
	return append(strconv.AppendUint(b, uint64(n), 16), "\r\n"...)
}

// AppendHead starts the translation of an HTTP/2 request to HTTP/1.1 by appending the request line
// and the Host header. The caller then appends the other headers with AppendHeadField, the framing
// header and the empty line. The result is parsed by Request.Parse, so the same rules apply to both
// versions. AppendHead rejects any input that Parse would interpret differently.
func AppendHead(b []byte, method, target, authority string) ([]byte, *Error) {
	switch {
	case !ValidMethod(method):
		return b, errMethod
	case !ValidTarget(target):
		return b, errTarget
	case !ValidHost(authority):
		return b, errHost
	}
	b = append(b, method...)
	b = append(b, ' ')
	b = append(b, target...)
	b = append(b, " HTTP/1.1\r\n"...)
	return AppendField(b, "Host", authority), nil
}

// AppendHeadField appends an HTTP/2 field, trimming whitespace around its value. It rejects the
// connection-specific fields that HTTP/2 prohibits (RFC 9113, section 8.2.2). It also rejects Host
// and Content-Length, which the caller must check against the pseudo-headers and the DATA frames
// instead.
func AppendHeadField(b []byte, name, value string) ([]byte, *Error) {
	value = trimOWS(value)
	switch {
	case !ValidFieldName(name):
		return b, errName
	case !ValidFieldValue(value):
		return b, errValue
	}
	switch NameOf(name) {
	case Host, ContentLength, TransferEncoding, Connection, KeepAlive, ProxyConnection, Upgrade:
		return b, errConnField
	case TE:
		if !bytesconv.EqualLower(value, "trailers") {
			return b, errConnField
		}
	}
	return AppendField(b, name, value), nil
}

// StatusText returns the reason phrase for a status code (RFC 9110, section 15, and the IANA
// registry), or "" if the code is unknown.
func StatusText(status int) string { return http.StatusText(status) }
