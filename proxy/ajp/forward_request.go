package ajp

import (
	"errors"
	"fmt"
	"strconv"
)

// Packet sizes in bytes, including the four-byte packet header.
const (
	MinPacket = 8 << 10
	MaxPacket = 64 << 10

	packetHeaderLen = 4
	maxPayload      = 0xffff // the largest value of a length field
	// BodyHead is the number of bytes that precede the data in a body packet.
	BodyHead = packetHeaderLen + 2
)

// Ping is the CPING packet, which tests whether the worker is alive. Pong is CPONG, the only valid
// reply.
const (
	Ping = "\x12\x34\x00\x01\x0a"
	Pong = "\x41\x42\x00\x01\x09"
)

// ErrName reports a header name that is too long to send. Undertow would misread the name's length
// field as the AJP code of a well-known header.
var ErrName = errors.New("header name longer than 255 bytes")

// SizeError reports a request that does not fit in one packet. No part of it may be sent.
type SizeError struct {
	Size, Limit int  // in bytes, including the packet header
	Target      bool // the path and query alone are too long
}

func (e *SizeError) Error() string {
	return fmt.Sprintf("the request needs %d bytes in AJP, but the maximum packet size is %d", e.Size, e.Limit)
}

// A Start holds the fields of a FORWARD_REQUEST that precede the headers.
type Start struct {
	Method     string
	Old        bool   // the client uses HTTP/1.0
	Path       string // undecoded and without the query; starts with "/" or is "*"
	RemoteAddr string // IP address without brackets or zone
	ServerName string // the Host header without its port
	ServerPort int    // the port that the client has connected to
	TLS        bool
}

// Forward encodes a FORWARD_REQUEST. Call Begin, then Header for each header, then the attribute
// methods, and finally End, which returns the first error.
type Forward struct {
	b       []byte
	start   int // offset of the packet in b
	count   int // offset of the header count in b
	headers int
	target  int    // combined length of the request's path and query
	method  string // method name to send in an attribute; "" if the method has an AJP code
	closed  bool   // endHeaders has run, so no more headers can be added
	err     error
}

// Begin starts a packet at the end of b.
func (f *Forward) Begin(b []byte, s *Start) {
	code := methodCode(s.Method)
	*f = Forward{start: len(b), target: len(s.Path)}
	if code == methodStored {
		f.method = s.Method
	}
	f.b = append(b, 0x12, 0x34, 0, 0, 2, code)
	if s.Old {
		f.appendString("HTTP/1.0")
	} else {
		f.appendString("HTTP/1.1")
	}
	f.appendString(s.Path)
	f.appendString(s.RemoteAddr)
	f.b = append(f.b, 0xff, 0xff) // remote_host is the null string
	f.appendString(s.ServerName)
	f.b = append(f.b, byte(s.ServerPort>>8), byte(s.ServerPort), 0)
	if s.TLS {
		f.b[len(f.b)-1] = 1
	}
	f.count = len(f.b)
	f.b = append(f.b, 0, 0)
}

func (f *Forward) appendString(s string) {
	f.b = append(f.b, byte(len(s)>>8), byte(len(s)))
	f.b = append(f.b, s...)
	f.b = append(f.b, 0)
	if len(s) > maxPayload-1 && f.err == nil { // the length 0xFFFF denotes the null string
		f.err = &SizeError{Size: len(s)}
	}
}

// Header appends a header. The name and the value must be valid in HTTP.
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
	if len(value) > maxPayload-1 && f.err == nil {
		f.err = &SizeError{Size: len(value)}
	}
}

// Chunked appends a Transfer-Encoding header, for a body of unknown length.
func (f *Forward) Chunked() {
	f.headers++
	f.appendString("Transfer-Encoding")
	f.appendString("chunked")
}

// Length appends a Content-Length header.
func (f *Forward) Length(n int64) {
	f.headers++
	f.b = append(f.b, 0xa0, 0x08, 0, 0)
	at := len(f.b)
	f.b = strconv.AppendInt(f.b, n, 10)
	f.b[at-1] = byte(len(f.b) - at)
	f.b = append(f.b, 0)
}

// Headers returns the number of headers appended so far.
func (f *Forward) Headers() int { return f.headers }

// endHeaders writes the header count. Only attributes can follow.
func (f *Forward) endHeaders() {
	if !f.closed {
		f.closed = true
		f.b[f.count], f.b[f.count+1] = byte(f.headers>>8), byte(f.headers)
		if f.headers > maxPayload && f.err == nil {
			f.err = &SizeError{Size: f.headers}
		}
	}
}

// Attribute appends an attribute. The code is one of the Attr constants, and each code can be used
// only once per request.
func (f *Forward) Attribute(code byte, value string) {
	f.endHeaders()
	f.b = append(f.b, code)
	f.appendString(value)
	if code == AttrQuery {
		f.target += len(value)
	}
}

// KeySize appends the key size of the client's cipher.
func (f *Forward) KeySize(bits int) {
	f.endHeaders()
	f.b = append(f.b, attrKeySize, byte(bits>>8), byte(bits))
}

// RequestAttribute appends a named request attribute. The name must never come from a client.
func (f *Forward) RequestAttribute(name, value string) {
	f.endHeaders()
	f.b = append(f.b, attrRequest)
	f.appendString(name)
	f.appendString(value)
}

// RequestNumber is like RequestAttribute, for an integer value.
func (f *Forward) RequestNumber(name string, n int) {
	f.endHeaders()
	f.b = append(f.b, attrRequest)
	f.appendString(name)
	f.b = append(f.b, 0, 0)
	at := len(f.b)
	f.b = strconv.AppendInt(f.b, int64(n), 10)
	f.b[at-1] = byte(len(f.b) - at)
	f.b = append(f.b, 0)
}

// End completes the packet and returns the buffer, even on error. If the packet exceeds limit,
// which is between MinPacket and MaxPacket, the error is a [*SizeError].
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
	if size > min(limit, packetHeaderLen+maxPayload) || f.err != nil {
		// Everything except the path and the query of a minimal request nearly always fits in 512
		// bytes.
		const rest = 512
		return b, &SizeError{Size: size, Limit: limit, Target: f.target > limit-rest}
	}
	n := size - packetHeaderLen
	b[f.start+2], b[f.start+3] = byte(n>>8), byte(n)
	return b, nil
}

// PutBody writes a packet header in front of the n data bytes at buf[BodyHead:] and returns the
// packet. An empty packet marks the end of the body, and is sent only in reply to GET_BODY_CHUNK.
func PutBody(buf []byte, n int) []byte {
	l := n + 2
	_ = buf[BodyHead-1]                  // one bounds check for all six bytes
	buf[0], buf[1] = 0x12, 0x34          // magic number
	buf[2], buf[3] = byte(l>>8), byte(l) // packet length
	buf[4], buf[5] = byte(n>>8), byte(n) // data length
	return buf[:BodyHead+n]
}

// AppendBody appends a body packet.
func AppendBody(b, data []byte) []byte {
	n, l := len(data), len(data)+2
	b = append(b, 0x12, 0x34, byte(l>>8), byte(l), byte(n>>8), byte(n))
	return append(b, data...)
}
