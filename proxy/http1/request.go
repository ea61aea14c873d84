package http1

import (
	"bytes"

	"github.com/quorate/quorate/internal/bytesconv"
)

// A Request is a parsed request line and header section. Its spans refer to the buffer passed to
// Parse. The zero value is ready to use.
type Request struct {
	Method    Span
	Target    Span    // in origin-form, or "*"
	Host      Span    // from an absolute-form target, or else the Host header; empty only in HTTP/1.0
	Fields    []Field // all fields in order, including Host and the framing headers
	Length    int64   // body length; -1 if chunked, 0 if there is no body
	Minor     uint8   // minor HTTP version, 0 or 1
	HasLength bool    // Content-Length is present
	Expect    bool    // Expect: 100-continue; never set for HTTP/1.0 (RFC 9110, section 10.1.1)

	Close, KeepAlive bool // the Connection header lists close or keep-alive, respectively
	// Upgrade is the value of the only Upgrade header. It is set only for an HTTP/1.1 request whose
	// Connection header lists "upgrade".
	Upgrade    Span
	UpgradeBad bool // the request has more than one Upgrade header
	TrailersOK bool // the TE header lists "trailers"
	Login      bool // the request authenticates the connection, with NTLM or Negotiate

	// Asterisk allows the target "*" with any method, not only OPTIONS. A server for extension
	// methods sets it before calling Parse. Reset clears it.
	Asterisk bool

	step      parseStep
	skipped   bool // one empty line before the request line was skipped
	upgraded  bool // an Upgrade line was seen
	hasHost   bool // a Host line was seen
	parser    headerParser
	fields    int  // offset of the first field line
	authority Span // host and port of an absolute-form target; empty for other forms
	framing   framing
	options   connectionOptions
	upgrade   Span
}

// A parseStep identifies the part of the message that the parser expects next.
type parseStep uint8

const (
	atStart parseStep = iota
	atMethod
	atTarget
	atVersion
	atFields
	atEnd
)

// Reset prepares r for the next request. It retains the capacity of Fields.
func (r *Request) Reset() {
	fields := resetFields(r.Fields)
	*r = Request{} // a literal with values would be built elsewhere and copied
	r.Fields = fields
}

// Started reports whether any byte of the request has been seen, ignoring an empty line before the
// request line.
func (r *Request) Started() bool { return r.step != atStart }

// Parse parses as much of the request line and header section as b contains, and returns their
// total length once they are complete. b holds all bytes received since the start of the request.
// It may have grown or moved since the previous call, but the bytes already seen must be unchanged.
//
//	n > 0                complete
//	n == 0, no error     more data is needed
//	400                  malformed or ambiguous
//	405, 417, 501, 505   CONNECT; unsupported Expect, Transfer-Encoding or version
//	414, 431             a limit was exceeded
//
// An absolute-form target (http://host/path) is converted to origin-form in place. An empty path
// becomes "/", or "*" for OPTIONS without a query (RFC 9112, section 3.2.4).
func (r *Request) Parse(b []byte, l Limits) (n int, err *Error) {
	if r.step == atEnd {
		return r.parser.line, nil
	}
	if r.step != atFields {
		if err = r.requestLine(b, l.Line); err != nil || r.step != atFields {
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
		return 0, err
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

// requestLine parses as much of "method SP target SP version CRLF" as b contains.
func (r *Request) requestLine(b []byte, limit int) *Error {
	i := r.parser.at
	if r.step == atStart {
		if i == len(b) {
			return nil
		}
		if b[i] == '\r' || b[i] == '\n' {
			if r.skipped {
				return errEmptyLine
			}
			n, err := r.parser.lineEnd(b, i)
			if n == 0 {
				return err
			}
			r.skipped = true
			i += n
			r.parser.startLine(i)
			if i == len(b) {
				return nil
			}
			if b[i] == '\r' || b[i] == '\n' {
				return errEmptyLine
			}
		}
		r.step = atMethod
	}
	line := r.parser.line
	if limit > 0 {
		limit += 2
	}
	w := limitBuffer(b, line, limit)
	i, err := r.scanRequestLine(w, i)
	r.parser.at = i
	switch {
	case err != nil:
		isProxyHeader := r.step > atMethod && string(r.Method.Of(b)) == "PROXY" && b[r.Target.Start] != '/'
		if isProxyHeader {
			return errProxied
		}
		return err
	case r.step == atFields:
		r.fields = i
		r.parser.startLine(i)
		return r.checkTargetForm(b)
	case limit > 0 && len(w) == line+limit:
		return errLineLong
	}
	return nil
}

// tlsHandshakeRecord is the first byte of a TLS connection.
const tlsHandshakeRecord = 0x16

// scanRequestLine resumes parsing the request line at i. It returns the offset at which it stopped:
// after the line, or at the end of b.
func (r *Request) scanRequestLine(b []byte, i int) (int, *Error) {
	if r.step == atMethod {
		for i < len(b) && classes[b[i]]&inToken != 0 {
			i++
		}
		if i == len(b) {
			return i, nil
		}
		if b[i] != ' ' || i == r.parser.line {
			if b[i] == tlsHandshakeRecord && i == r.parser.line {
				return i, errTLS
			}
			return i, errMethod
		}
		r.Method = newSpan(r.parser.line, i)
		i++
		r.Target = Span{uint32(i), uint32(i)}
		r.step = atTarget
	}
	if r.step == atTarget {
		start := int(r.Target.Start)
		for i < len(b) {
			c := classes[b[i]]
			if c&(inTarget|backslash) != inTarget {
				if c&inTarget == 0 {
					break
				}
				if bytes.IndexByte(b[start:i], '?') < 0 {
					return i, errBackslash
				}
			}
			i++
		}
		if i == len(b) {
			return i, nil
		}
		if b[i] != ' ' || i == start {
			return i, errTarget
		}
		r.Target.End = uint32(i)
		i++
		r.step = atVersion
	}
	const version = "HTTP/1.1\r\n"
	start := int(r.Target.End) + 1
	if i == start && len(b)-i >= len(version) && string(b[i:i+len(version)]) == version {
		r.Minor = 1
		r.step = atFields
		return i + len(version), nil
	}
	for ; i < len(b); i++ {
		switch k := i - start; k {
		case 5, 7:
			if classes[b[i]]&isDigit == 0 {
				return i, errVersion
			}
		default:
			if b[i] != version[k] {
				return i, errVersion
			}
			if k == len(version)-1 {
				if b[start+5] != '1' || b[start+7] > '1' {
					return i, errVersionUnsupported
				}
				r.Minor = b[start+7] - '0'
				r.step = atFields
				return i + 1, nil
			}
		}
	}
	return i, nil
}

// checkTargetForm validates the form of the request target. The authority of an absolute-form
// target is compared with Host later, in finishHeaders.
func (r *Request) checkTargetForm(b []byte) *Error {
	t, method := r.Target.Of(b), r.Method.Of(b)
	switch {
	case string(method) == "CONNECT":
		return errConnect
	case t[0] == '/':
		return nil
	case len(t) == 1 && t[0] == '*':
		if string(method) != "OPTIONS" && !r.Asterisk {
			return errAsterisk
		}
		return nil
	}
	authority := 0
	switch {
	case len(t) > 7 && bytesconv.EqualLower(t[:7], "http://"):
		authority = 7
	case len(t) > 8 && bytesconv.EqualLower(t[:8], "https://"):
		authority = 8
	default:
		return errForm
	}
	end := authority
	for end < len(t) && t[end] != '/' && t[end] != '?' {
		end++
	}
	if !ValidHost(t[authority:end]) {
		return errForm
	}
	start := int(r.Target.Start)
	r.authority = newSpan(start+authority, start+end)
	return nil
}

// interpretField parses a header that affects framing or connection handling.
func (r *Request) interpretField(f *Field, b []byte) *Error {
	v := f.Value.Of(b)
	switch f.ID {
	case Host:
		if r.hasHost {
			return errTwoHosts
		}
		if !ValidHost(v) && (len(v) > 0 || r.Minor > 0) {
			return errHost
		}
		r.Host, r.hasHost = f.Value, true
	case ContentLength:
		return r.framing.contentLength(v)
	case TransferEncoding:
		return r.framing.transferEncoding(v)
	case Connection:
		return r.options.parseLine(v)
	case Expect:
		if !bytesconv.EqualLower(v, "100-continue") {
			return errExpect
		}
		r.Expect = r.Minor > 0
	case TE:
		for len(v) > 0 {
			var coding []byte
			coding, v = cutListElement(v)
			r.TrailersOK = r.TrailersOK || bytesconv.EqualLower(coding, "trailers")
		}
	case Authorization:
		r.Login = r.Login || hasConnectionAuthScheme(v)
	case Upgrade:
		r.UpgradeBad = r.upgraded
		r.upgrade, r.upgraded = f.Value, true
	}
	return nil
}

// finishHeaders performs the checks that need the complete header section, and sets the fields
// derived from it.
func (r *Request) finishHeaders(b []byte) *Error {
	if !r.hasHost && r.Minor > 0 {
		return errNoHost
	}
	if r.authority.Len() > 0 {
		if r.Host.Len() > 0 && !SameHost(r.authority.Of(b), r.Host.Of(b), r.hasHTTPSTarget(b)) {
			return errAuthority
		}
		r.toOriginForm(b)
	}
	if err := r.framing.validateRequest(r.Minor); err != nil {
		return err
	}
	r.HasLength, r.Length = r.framing.hasLength, r.framing.length
	if r.framing.chunked {
		r.Length = -1
	}
	r.Close, r.KeepAlive = r.options.close, r.options.keepAlive
	if r.upgraded && !r.UpgradeBad && r.options.upgrade && r.Minor > 0 {
		r.Upgrade = r.upgrade
	}
	r.options.markListedFields(b, r.Fields)
	return nil
}

// SameHost reports whether two authorities are equal after normalization (RFC 9110, section 4.2.3): case is ignored,
// and the default port of the scheme can be omitted.
func SameHost[T Text](a, b T, https bool) bool {
	return bytesconv.EqualFold(withoutDefaultPort(a, https), withoutDefaultPort(b, https))
}

func withoutDefaultPort[T Text](host T, https bool) T {
	port := ":80"
	if https {
		port = ":443"
	}
	for _, suffix := range [...]string{port, ":"} {
		if n := len(host) - len(suffix); n >= 0 && string(host[n:]) == suffix {
			return host[:n]
		}
	}
	return host
}

// hasHTTPSTarget reports whether an absolute-form target starts with https://.
func (r *Request) hasHTTPSTarget(b []byte) bool { return b[r.authority.Start-4]|0x20 == 's' }

// toOriginForm shortens http://host/path to its path and sets Host from the authority (RFC 9112,
// section 3.2.2).
func (r *Request) toOriginForm(b []byte) {
	a := r.authority
	r.Target.Start = a.End
	if r.Target.Len() == 0 || b[a.End] != '/' {
		// The path is empty and must become "/". Make space for that byte by shifting the host one
		// byte to the left, over the second slash of "://".
		copy(b[a.Start-1:], a.Of(b))
		a.Start--
		a.End--
		r.Target.Start--
		b[a.End] = '/'
		if r.Target.Len() == 1 && string(r.Method.Of(b)) == "OPTIONS" {
			b[a.End] = '*'
		}
	}
	r.Host = a
}
