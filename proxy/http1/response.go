package http1

import (
	"strconv"

	"github.com/quorate/quorate/internal/bytesconv"
)

// A Response is the parsed status line and header section of a final or interim response. Its spans
// refer to the buffer passed to Parse. Call Reset before the first use.
type Response struct {
	Head bool // set before Parse if the request was HEAD, so that no body is expected

	Minor  uint8
	Status int     // 100 to 999
	Reason Span    // may be empty
	Fields []Field // all fields in order

	KeepAliveTimeout int   // N in Keep-Alive: timeout=N, in seconds; -1 if absent
	Upgrade          Span  // the Upgrade value; empty if absent or if several lines disagree
	Length           int64 // declared body length; -1 if chunked, -2 if not declared
	HasLength        bool  // a Content-Length header is in effect, and Length holds its value

	Close       bool // do not reuse the connection: "Connection: close" or a non-conforming response
	KeepAlive   bool // the Connection header lists "keep-alive"
	ConnUpgrade bool // the Connection header lists "upgrade"
	Login       bool // the worker starts or continues NTLM or Negotiate authentication

	step     parseStep
	skipped  bool // one empty line before the status line was skipped
	upgraded bool
	parser   headerParser
	fields   int
	framing  framing
	options  connectionOptions
}

// Body identifies how the end of a response body is determined.
type Body uint8

const (
	NoBody Body = iota
	ByLength
	ByChunks
	UntilClose
)

// Reset prepares r for the next response. It retains the capacity of Fields.
func (r *Response) Reset() {
	*r = Response{Fields: resetFields(r.Fields), KeepAliveTimeout: -1, Length: -2}
}

// Parse parses a response incrementally, like Request.Parse. After any error the client gets a 502
// and the connection cannot be reused. Folded field values are unfolded in place, so b must
// preserve the changes made by earlier calls.
func (r *Response) Parse(b []byte, l Limits) (n int, err *Error) {
	if r.step == atEnd {
		return r.parser.line, nil
	}
	if r.step != atFields {
		if err = r.statusLine(b, l.Line); err != nil || r.step != atFields {
			return 0, err
		}
	}
	w, known := limitBuffer(b, r.fields, l.Header), len(r.Fields)
	what, err := r.parser.parseLines(w, &r.Fields)
	for i, fields := known, r.Fields; i < len(fields); i++ {
		if f := &fields[i]; f.ID != Other && f.ID <= Upgrade {
			if err := r.interpretField(f, b); err != nil {
				r.Fields = fields[:i+1] // the result must not depend on how much else has arrived
				return 0, err
			}
		}
	}
	switch {
	case err != nil:
		return 0, r.withLocation(b, err)
	case what == incomplete && l.Header > 0 && len(w) == r.fields+l.Header:
		return 0, errHeadersTooLarge
	case what == incomplete:
		return 0, nil
	}
	if err := r.finishHeaders(b); err != nil {
		return 0, err
	}
	r.step = atEnd
	return r.parser.line, nil
}

// withLocation prefixes err with the name of the offending header, or with its line number if it
// has no valid name. This helps the operator find the application that sent it.
func (r *Response) withLocation(b []byte, err *Error) *Error {
	where := "header line " + strconv.Itoa(len(r.Fields)+1)
	if end := r.parser.colon; end > 0 && end-r.parser.line <= 64 {
		where = string(b[r.parser.line:end])
	}
	return &Error{err.Status, where + ": " + err.Reason}
}

// statusLine parses as much of "HTTP/1.x SP 3DIGIT [SP reason] CRLF" as b contains. One empty line
// may precede it.
//
// The first line ending sets the style for all lines. If a server writes CRLF, a later bare LF must
// come from a field value that it failed to validate, and treating the text after it as a header
// would allow response splitting.
func (r *Response) statusLine(b []byte, limit int) *Error {
	const form = "HTTP/1.0 000" // each 0 matches any digit
	i := r.parser.at
	if i == 0 && len(b) > 0 && (b[0] == '\r' || b[0] == '\n') {
		r.parser.bareLF = b[0] == '\n'
		n, err := r.parser.lineEnd(b, 0)
		if n == 0 {
			return err
		}
		r.skipped = true
		r.parser.startLine(n)
		i = n
	}
	start := r.parser.line
	if limit > 0 {
		limit += 2
	}
	w := limitBuffer(b, start, limit)
	if len(w) > 0 && w[0] == 0 { // as in the length of a SETTINGS frame
		return errHTTP2Frame
	}
	if i == start && len(w)-i > len(form) && string(w[i:i+len(form)+1]) == "HTTP/1.1 200 " {
		i += len(form) + 1
	}
	for ; i < len(w) && i-start < len(form); i++ {
		if c := form[i-start]; w[i] != c && (c != '0' || classes[w[i]]&isDigit == 0) {
			return errStatusLine
		}
	}
	if i-start >= len(form) {
		if i-start == len(form) && i < len(w) && w[i] != ' ' && w[i] != '\r' && w[i] != '\n' {
			return errStatusLine
		}
		i = scanText(w, i)
		if i < len(w) && w[i] == '\n' && !r.skipped {
			r.parser.bareLF = true
		}
		n, err := r.parser.lineEnd(w, i)
		if err != nil {
			return err
		}
		if n > 0 {
			return r.decodeStatusLine(w, i, i+n)
		}
	}
	r.parser.at = i
	if limit > 0 && len(w) == start+limit {
		return errLineLong
	}
	return nil
}

// decodeStatusLine extracts the version, status code and reason phrase from the status line. The
// end argument is the offset at which that line ends, and next is the offset of the following line.
func (r *Response) decodeStatusLine(b []byte, end, next int) *Error {
	line := b[r.parser.line:end]
	r.Status = int(line[9]-'0')*100 + int(line[10]-'0')*10 + int(line[11]-'0')
	if line[7] > '1' || r.Status < 100 {
		return errStatusLine
	}
	r.Minor = line[7] - '0'
	r.Reason = newSpan(min(r.parser.line+13, end), end)
	r.fields = next
	r.parser.allowObsFold = true
	r.parser.startLine(next)
	r.step = atFields
	return nil
}

func (r *Response) interpretField(f *Field, b []byte) *Error {
	v := f.Value.Of(b)
	switch f.ID {
	case ContentLength:
		return r.framing.responseContentLength(v)
	case TransferEncoding:
		return r.framing.responseTransferEncoding(v)
	case Connection:
		return r.options.parseLine(v)
	case KeepAlive:
		r.parseKeepAlive(v)
	case WWWAuthenticate, ProxyAuthenticate:
		r.Login = r.Login || hasConnectionAuthScheme(v)
	case Upgrade:
		if !r.upgraded {
			r.Upgrade = f.Value
		} else if !bytesconv.EqualFold(v, r.Upgrade.Of(b)) {
			r.Upgrade = Span{}
		}
		r.upgraded = true
	}
	return nil
}

// parseKeepAlive extracts timeout=N from a Keep-Alive value.
func (r *Response) parseKeepAlive(v []byte) {
	const name = "timeout="
	for len(v) > 0 {
		var e []byte
		e, v = cutListElement(v)
		if len(e) < len(name) || !bytesconv.EqualLower(e[:len(name)], name) {
			continue
		}
		if n, ok := parseDecimal(e[len(name):]); ok {
			r.KeepAliveTimeout = int(min(n, 1<<30))
		}
	}
}

// finishHeaders performs the checks that need the complete header section, and sets the fields
// derived from it.
//
// A worker may disagree with the proxy about where the response ends if it sends Transfer-Encoding
// together with Content-Length or in HTTP/1.0 (RFC 9112, sections 6.1 and 6.3), or if it uses
// irregular line endings. In these cases the connection is marked for closing.
func (r *Response) finishHeaders(b []byte) *Error {
	f := &r.framing
	r.KeepAlive, r.ConnUpgrade = r.options.keepAlive, r.options.upgrade
	hasAmbiguousFraming := f.hasCoding && !r.isBodyless() && (f.hasLength || r.Minor == 0)
	r.Close = r.options.close || r.skipped || r.parser.bareLF || hasAmbiguousFraming
	r.options.markListedFields(b, r.Fields)
	switch {
	case f.chunked:
		r.Length = -1
	case f.hasCoding && !r.isBodyless():
		return errCodingUnsupported
	case f.hasLength && !f.hasCoding:
		r.Length, r.HasLength = f.length, true
	}
	return nil
}

// isBodyless reports whether the response has no body regardless of its headers (RFC 9112, section
// 6.3).
func (r *Response) isBodyless() bool {
	return r.Head || r.Status < 200 || r.Status == 204 || r.Status == 304
}

// Body returns how the body of a final response is delimited, and its length, or -1 if that is not
// known in advance.
func (r *Response) Body() (Body, int64) {
	switch {
	case r.isBodyless():
		return NoBody, 0
	case r.Length == -1:
		return ByChunks, -1
	case r.Length == -2:
		return UntilClose, -1
	case r.Length == 0:
		return NoBody, 0
	}
	return ByLength, r.Length
}
