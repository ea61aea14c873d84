package ajp

import (
	"errors"
	"fmt"
	"strconv"
)

// Sizes of packets, with their header of four bytes.
const (
	MinPacket = 8 << 10
	MaxPacket = 64 << 10

	header  = 4
	payload = 0xffff // the largest value of a length field
	// BodyHead is how many bytes of a body packet precede its data.
	BodyHead = header + 2
)

// Ping is CPING, which asks whether the worker is alive. Pong is CPONG, the only right answer.
const (
	Ping = "\x12\x34\x00\x01\x0a"
	Pong = "\x41\x42\x00\x01\x09"
)

// ErrName: a header name is too long. Undertow would take its length for a code.
var ErrName = errors.New("header name longer than 255 bytes")

// SizeError is a request that does not fit a packet. Nothing of it may be written.
type SizeError struct {
	Size, Limit int  // in bytes, with the header of the packet
	Target      bool // path and query alone are too long
}

func (e *SizeError) Error() string {
	return fmt.Sprintf("the request needs %d bytes in AJP, but the maximum packet size is %d", e.Size, e.Limit)
}

// A Start is what precedes the headers of a request.
type Start struct {
	Method     string
	Old        bool   // the client speaks HTTP/1.0
	Path       string // raw, without query; from "/" on, or "*"
	RemoteAddr string // numeric, no brackets, no zone
	ServerName string // the host in Host, without the port
	ServerPort int    // the port that the client has connected to
	TLS        bool
}

// Forward writes a FORWARD_REQUEST: call Begin, Header for each header, then the attributes, then
// End. End returns the first error.
type Forward struct {
	b       []byte
	start   int // the position of the packet in b
	count   int // the position of the number of headers
	headers int
	target  int    // bytes of path and query
	method  string // sent in an attribute; "" if the method has a code
	closed  bool   // the number of headers is written
	err     error
}

// Begin starts the packet behind b.
func (f *Forward) Begin(b []byte, s *Start) {
	code := methodCode(s.Method)
	*f = Forward{start: len(b), target: len(s.Path)}
	if code == stored {
		f.method = s.Method
	}
	f.b = append(b, 0x12, 0x34, 0, 0, 2, code)
	if s.Old {
		f.text("HTTP/1.0")
	} else {
		f.text("HTTP/1.1")
	}
	f.text(s.Path)
	f.text(s.RemoteAddr)
	f.b = append(f.b, 0xff, 0xff) // the client's name is not known
	f.text(s.ServerName)
	f.b = append(f.b, byte(s.ServerPort>>8), byte(s.ServerPort), 0)
	if s.TLS {
		f.b[len(f.b)-1] = 1
	}
	f.count = len(f.b)
	f.b = append(f.b, 0, 0)
}

func (f *Forward) text(s string) {
	f.b = append(f.b, byte(len(s)>>8), byte(len(s)))
	f.b = append(f.b, s...)
	f.b = append(f.b, 0)
	if len(s) > payload-1 && f.err == nil { // FFFF means that there is no string
		f.err = &SizeError{Size: len(s)}
	}
}

// Header appends a header. Name and value must be valid in HTTP.
func (f *Forward) Header(name, value string) {
	f.headers++
	if code := headerCode(name); code != 0 {
		f.b = append(f.b, 0xa0, code)
	} else {
		if len(name) > 255 && f.err == nil {
			f.err = ErrName
		}
		f.b = append(f.b, byte(len(name)>>8), byte(len(name)))
		f.b = append(f.b, name...)
		f.b = append(f.b, 0)
	}
	f.b = append(f.b, byte(len(value)>>8), byte(len(value)))
	f.b = append(f.b, value...)
	f.b = append(f.b, 0)
	if len(value) > payload-1 && f.err == nil {
		f.err = &SizeError{Size: len(value)}
	}
}

// Chunked says that a body follows whose length is not known.
func (f *Forward) Chunked() {
	f.headers++
	f.text("Transfer-Encoding")
	f.text("chunked")
}

// Length says how long the body is.
func (f *Forward) Length(n int64) {
	f.headers++
	f.b = append(f.b, 0xa0, 0x08, 0, 0)
	at := len(f.b)
	f.b = strconv.AppendInt(f.b, n, 10)
	f.b[at-1] = byte(len(f.b) - at)
	f.b = append(f.b, 0)
}

// Headers is the number of headers so far.
func (f *Forward) Headers() int { return f.headers }

// endHeaders writes the number of headers. Attributes follow.
func (f *Forward) endHeaders() {
	if !f.closed {
		f.closed = true
		f.b[f.count], f.b[f.count+1] = byte(f.headers>>8), byte(f.headers)
		if f.headers > payload && f.err == nil {
			f.err = &SizeError{Size: f.headers}
		}
	}
}

// Attribute appends the attribute with one of the Attr codes, each at most once.
func (f *Forward) Attribute(code byte, value string) {
	f.endHeaders()
	f.b = append(f.b, code)
	f.text(value)
	if code == AttrQuery {
		f.target += len(value)
	}
}

// KeySize appends the key size of the client's cipher.
func (f *Forward) KeySize(bits int) {
	f.endHeaders()
	f.b = append(f.b, attrKeySize, byte(bits>>8), byte(bits))
}

// RequestAttribute appends an attribute with one of the names above.
func (f *Forward) RequestAttribute(name, value string) {
	f.endHeaders()
	f.b = append(f.b, attrRequest)
	f.text(name)
	f.text(value)
}

// RequestNumber is RequestAttribute with a number.
func (f *Forward) RequestNumber(name string, n int) {
	f.endHeaders()
	f.b = append(f.b, attrRequest)
	f.text(name)
	f.b = append(f.b, 0, 0)
	at := len(f.b)
	f.b = strconv.AppendInt(f.b, int64(n), 10)
	f.b[at-1] = byte(len(f.b) - at)
	f.b = append(f.b, 0)
}

// End returns the buffer with the whole packet. A packet of more than limit bytes (MinPacket to
// MaxPacket) is a [*SizeError]. The buffer is returned in any case.
func (f *Forward) End(limit int) ([]byte, error) {
	f.endHeaders()
	if f.method != "" {
		f.Attribute(attrMethod, f.method)
	}
	f.b = append(f.b, attrEnd)
	b, size := f.b, len(f.b)-f.start
	f.b = nil
	if f.err == ErrName {
		return b, f.err
	}
	if size > min(limit, header+payload) || f.err != nil {
		// The rest of a request, without path and query, nearly always takes less than this.
		const rest = 512
		return b, &SizeError{Size: size, Limit: limit, Target: f.target > limit-rest}
	}
	n := size - header
	b[f.start+2], b[f.start+3] = byte(n>>8), byte(n)
	return b, nil
}

// PutBody makes a body packet of the n bytes in buf behind BodyHead, and returns it. A packet of 0
// bytes ends the body, and is only sent if the worker asks for more.
func PutBody(buf []byte, n int) []byte {
	l := n + 2
	buf[0], buf[1], buf[2], buf[3], buf[4], buf[5] = 0x12, 0x34, byte(l>>8), byte(l), byte(n>>8), byte(n)
	return buf[:BodyHead+n]
}

// AppendBody appends a body packet.
func AppendBody(b, data []byte) []byte {
	n, l := len(data), len(data)+2
	b = append(b, 0x12, 0x34, byte(l>>8), byte(l), byte(n>>8), byte(n))
	return append(b, data...)
}
