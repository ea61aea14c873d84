package http1

import (
	"bytes"
	"math"

	"github.com/quorate/quorate/internal/bytesconv"
)

// framing collects the headers that determine the length of the message body.
type framing struct {
	length         int64
	hasLength      bool // a Content-Length line was seen
	hasCoding      bool // a Transfer-Encoding line was seen
	chunked        bool // chunked is the only transfer coding
	repeatedCoding bool // a request has more than one Transfer-Encoding line
}

// contentLength parses a request's Content-Length value, which must be a number up to 2^63-1. A
// second line is rejected even if its value is the same (RFC 9112, section 6.3).
func (f *framing) contentLength(v []byte) *Error {
	if f.hasLength {
		return errLengths
	}
	n, ok := parseDecimal(v)
	if !ok {
		return errLength
	}
	f.length, f.hasLength = n, true
	return nil
}

// transferEncoding parses a request's Transfer-Encoding value. Conflicts with Content-Length are
// detected by validateRequest at the end of the header section.
func (f *framing) transferEncoding(v []byte) *Error {
	if !validCoding(v) {
		return errCoding
	}
	f.repeatedCoding = f.hasCoding
	f.chunked = !f.hasCoding && bytesconv.EqualLower(v, "chunked")
	f.hasCoding = true
	return nil
}

func validCoding(v []byte) bool {
	for _, c := range v {
		if c >= 0x80 {
			return false
		}
	}
	return len(v) > 0
}

// responseContentLength parses a response's Content-Length value. An application and its server may
// both set the header, so a repetition of the same number, in another line or in a list, is
// accepted.
func (f *framing) responseContentLength(v []byte) *Error {
	if n, ok := parseDecimal(v); ok && !f.hasLength { // not a list
		f.length, f.hasLength = n, true
		return nil
	}
	for more := true; more; {
		var one []byte
		more = bytes.IndexByte(v, ',') >= 0
		one, v = cutListElement(v)
		n, ok := parseDecimal(one)
		switch {
		case !ok:
			return errLength
		case f.hasLength && n != f.length:
			return errTwoLengths
		}
		f.length, f.hasLength = n, true
	}
	return nil
}

// responseTransferEncoding parses a response's Transfer-Encoding value. An application and its
// server may both set the header, so "chunked" can be repeated. That is unambiguous, because a
// sender must not apply the coding twice (RFC 9112, section 6.1).
func (f *framing) responseTransferEncoding(v []byte) *Error {
	if !validCoding(v) {
		return errCoding
	}
	for len(v) > 0 {
		var one []byte
		one, v = cutListElement(v)
		f.chunked = (f.chunked || !f.hasCoding) && bytesconv.EqualLower(one, "chunked")
		f.hasCoding = true
	}
	return nil
}

// validateRequest rejects ambiguous or unsupported request framing: Content-Length together with
// Transfer-Encoding, codings other than chunked, and Transfer-Encoding in HTTP/1.0.
func (f *framing) validateRequest(minor uint8) *Error {
	switch {
	case !f.hasCoding:
		return nil
	case f.hasLength:
		return errLengthAndCoding
	case f.repeatedCoding:
		return errCodings
	case !f.chunked:
		return errCodingUnsupported
	case minor == 0:
		return errCodingInHTTP10
	}
	return nil
}

// parseDecimal parses 1*DIGIT with a value of at most 2^63-1.
func parseDecimal(v []byte) (int64, bool) {
	var n int64
	for _, c := range v {
		c -= '0'
		if c > 9 || (n >= math.MaxInt64/10 && n > (math.MaxInt64-int64(c))/10) {
			return 0, false
		}
		n = n*10 + int64(c)
	}
	return n, len(v) > 0
}

// connectionOptions collects the options listed in the Connection headers.
type connectionOptions struct {
	close, keepAlive, upgrade bool
	names                     int // number of all other options, each of which names a hop-by-hop header
}

// maxListed is the maximum number of header names that Connection can list. Each name is compared
// with every field, so without a limit a small request could cost quadratic time.
const maxListed = 16

// parseLine parses one Connection value. An element that is not a token has no effect, because it
// cannot match a field name.
func (o *connectionOptions) parseLine(v []byte) *Error {
	for len(v) > 0 {
		var name []byte
		name, v = cutListElement(v)
		switch {
		case len(name) == 0:
		case bytesconv.EqualLower(name, "close"):
			o.close = true
		case bytesconv.EqualLower(name, "keep-alive"):
			o.keepAlive = true
		case bytesconv.EqualLower(name, "upgrade"):
			o.upgrade = true
		case o.names == maxListed:
			return errListed
		default:
			o.names++
		}
	}
	return nil
}

// markListedFields sets Field.Listed on every field whose name appears in a Connection header.
func (o *connectionOptions) markListedFields(b []byte, fields []Field) {
	if o.names == 0 {
		return
	}
	for i := range fields {
		if fields[i].ID == Connection {
			markListed(b, fields, fields[i].Value.Of(b))
		}
	}
}

func markListed(b []byte, fields []Field, list []byte) {
	for len(list) > 0 {
		var name []byte
		name, list = cutListElement(list)
		for i := range fields {
			f := &fields[i]
			if f.Name.Len() == len(name) && bytesconv.EqualFold(f.Name.Of(b), name) && f.ID.isDroppable() {
				f.Listed = true
			}
		}
	}
}
