package http1

import "bytes"

// A Request is the head of a request: positions in the buffer given to Parse, and their meaning.
// The zero value is ready.
type Request struct {
	Method    Span
	Target    Span    // in origin-form, or "*"
	Host      Span    // host of the target if it names one, else the value of Host; empty only in HTTP/1.0
	Minor     uint8   // 0 or 1
	Fields    []Field // every line in order, Host and framing included
	Length    int64   // of the body; -1: chunked; 0: none
	HasLength bool    // a Content-Length line was there
	Expect    bool    // 100-continue; never in HTTP/1.0 (RFC 9110, section 10.1.1)

	Close, KeepAlive bool // Connection lists it
	Upgrade          Span // value of the one Upgrade line, if Connection lists upgrade and the version is 1.1
	UpgradeBad       bool // more than one Upgrade line
	TrailersOK       bool // TE lists trailers
	Login            bool // the user logs in for the whole connection: by NTLM or Negotiate

	// Asterisk is set before Parse by a server of other methods than HTTP's: "*" may be the
	// target of any method then, not of OPTIONS alone. Reset clears it.
	Asterisk bool

	step      step
	skipped   bool // the empty line that may precede a request line was there
	upgraded  bool // an Upgrade line was there
	hosted    bool // a Host line was there
	lines     lines
	fields    int  // where the field lines begin
	authority Span // of a target in absolute-form
	framing   framing
	options   options
	upgrade   Span
}

// step is what is read next.
type step uint8

const (
	atStart step = iota
	atMethod
	atTarget
	atVersion
	atFields
	atEnd
)

// Reset makes r ready for the next head, and keeps the array of fields.
func (r *Request) Reset() { *r = Request{Fields: emptied(r.Fields)} }

// Started reports whether a byte of the request was seen. The empty line that may precede it does
// not count.
func (r *Request) Started() bool { return r.step != atStart }

// Parse parses the head as far as it is there, and returns its length when it is complete. b holds
// all bytes since the exchange began. It may have grown or moved since the last call, but the bytes
// seen then must be the same.
//
//	n > 0            complete
//	n == 0, no error more is needed
//	400              malformed, or ambiguous
//	405, 417, 501, 505   CONNECT; Expect; Transfer-Encoding; version
//	414, 431         over a limit
//
// A target http://host/path is shortened in place to its path. An empty path becomes "/", or "*" for
// OPTIONS without a query (RFC 9112, section 3.2.4).
func (r *Request) Parse(b []byte, l Limits) (n int, err *Error) {
	if r.step == atEnd {
		return r.lines.line, nil
	}
	if r.step != atFields {
		if err = r.requestLine(b, l.Line); err != nil || r.step != atFields {
			return 0, err
		}
	}
	w := window(b, r.fields, l.Header)
	for {
		f := slot(&r.Fields)
		what, err := r.lines.next(w, f)
		if err != nil {
			return 0, err
		}
		switch what {
		case incomplete:
			if l.Header > 0 && len(w) == r.fields+l.Header {
				return 0, errHeadLong
			}
			return 0, nil
		case blank:
			if err := r.judge(b); err != nil {
				return 0, err
			}
			r.step = atEnd
			return r.lines.line, nil
		}
		r.Fields = r.Fields[:len(r.Fields)+1]
		if f.ID != Other && f.ID <= Upgrade {
			if err := r.field(f, b); err != nil {
				return 0, err
			}
		}
	}
}

// requestLine reads method SP target SP version CRLF, as far as it is there.
func (r *Request) requestLine(b []byte, limit int) *Error {
	i := r.lines.at
	if r.step == atStart {
		if i == len(b) {
			return nil
		}
		if b[i] == '\r' || b[i] == '\n' {
			if r.skipped {
				return errEmptyLine
			}
			n, err := r.lines.lineEnd(b, i)
			if n == 0 {
				return err
			}
			r.skipped = true
			i += n
			r.lines.begin(i)
			if i == len(b) {
				return nil
			}
			if b[i] == '\r' || b[i] == '\n' {
				return errEmptyLine
			}
		}
		r.step = atMethod
	}
	line := r.lines.line
	if limit > 0 {
		limit += 2
	}
	w := window(b, line, limit)
	i, err := r.words(w, i)
	r.lines.at = i
	switch {
	case err != nil && r.step > atMethod && string(r.Method.Of(b)) == "PROXY" && b[r.Target.Start] != '/':
		return errProxied
	case err != nil:
		return err
	case r.step == atFields:
		r.fields = i
		r.lines.begin(i)
		return r.target(b)
	case limit > 0 && len(w) == line+limit:
		return errLineLong
	}
	return nil
}

// handshake is the first byte of a TLS connection.
const handshake = 0x16

// words continues at i, and returns where it stopped: behind the line, or at the end of b.
func (r *Request) words(b []byte, i int) (int, *Error) {
	if r.step == atMethod {
		for i < len(b) && classes[b[i]]&inToken != 0 {
			i++
		}
		if i == len(b) {
			return i, nil
		}
		if b[i] != ' ' || i == r.lines.line {
			if b[i] == handshake && i == r.lines.line {
				return i, errTLS
			}
			return i, errMethod
		}
		r.Method = span(r.lines.line, i)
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
					return i, errVersionNo
				}
				r.Minor = b[start+7] - '0'
				r.step = atFields
				return i + 1, nil
			}
		}
	}
	return i, nil
}

// target checks the form of the target. One with a host is compared with Host later.
func (r *Request) target(b []byte) *Error {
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
	case len(t) > 7 && isFold(t[:7], "http://"):
		authority = 7
	case len(t) > 8 && isFold(t[:8], "https://"):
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
	r.authority = span(start+authority, start+end)
	return nil
}

// field reads one of the headers that decide about framing and connection.
func (r *Request) field(f *Field, b []byte) *Error {
	v := f.Value.Of(b)
	switch f.ID {
	case Host:
		if r.hosted {
			return errTwoHosts
		}
		if !ValidHost(v) && (len(v) > 0 || r.Minor > 0) {
			return errHost
		}
		r.Host, r.hosted = f.Value, true
	case ContentLength:
		return r.framing.contentLength(v)
	case TransferEncoding:
		return r.framing.transferEncoding(v)
	case Connection:
		return r.options.connection(v)
	case Expect:
		if !isFold(v, "100-continue") {
			return errExpect
		}
		r.Expect = r.Minor > 0
	case TE:
		for len(v) > 0 {
			var coding []byte
			coding, v = element(v)
			r.TrailersOK = r.TrailersOK || isFold(coding, "trailers")
		}
	case Authorization:
		r.Login = r.Login || logsIn(v)
	case Upgrade:
		r.UpgradeBad = r.upgraded
		r.upgrade, r.upgraded = f.Value, true
	}
	return nil
}

// judge checks what depends on the whole head.
func (r *Request) judge(b []byte) *Error {
	if !r.hosted && r.Minor > 0 {
		return errNoHost
	}
	if r.authority.Len() > 0 {
		if r.Host.Len() > 0 && !SameHost(r.authority.Of(b), r.Host.Of(b), r.https(b)) {
			return errAuthority
		}
		r.reduce(b)
	}
	if err := r.framing.judge(r.Minor); err != nil {
		return err
	}
	r.HasLength, r.Length = r.framing.lengths, r.framing.length
	if r.framing.chunked {
		r.Length = -1
	}
	r.Close, r.KeepAlive = r.options.close, r.options.keepAlive
	if r.upgraded && !r.UpgradeBad && r.options.upgrade && r.Minor > 0 {
		r.Upgrade = r.upgrade
	}
	r.options.mark(b, r.Fields)
	return nil
}

// SameHost reports whether two authorities are equal after normalization (RFC 9110, section 4.2.3): case is ignored,
// and the default port of the scheme can be omitted.
func SameHost[T Text](a, b T, https bool) bool {
	return sameFold(withoutDefaultPort(a, https), withoutDefaultPort(b, https))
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

// https reports whether a target with a host begins with https://.
func (r *Request) https(b []byte) bool { return b[r.authority.Start-4]|0x20 == 's' }

// reduce shortens http://host/path to its path, and takes the host from it (RFC 9112, section 3.2.2).
func (r *Request) reduce(b []byte) {
	a := r.authority
	r.Target.Start = a.End
	if r.Target.Len() == 0 || b[a.End] != '/' {
		// The host moves over the slash before it, which makes room for the path.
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
