// Package ajptest implements the worker's side of AJP13 for tests. It strictly parses the proxy's
// packets and encodes the worker's. It is independent of package ajp, so that a bug in one cannot
// mask a bug in the other.
package ajptest

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Line is one header line or request attribute.
type Line struct{ Name, Value string }

// Request is a FORWARD_REQUEST.
type Request struct {
	Method, Protocol, URI, RemoteAddr string
	RemoteHost                        *string // nil if the packet contains the AJP null string
	ServerName                        string
	ServerPort                        int
	TLS                               bool
	Headers                           []Line
	Attributes                        map[byte]string // attribute values, keyed by attribute code
	KeySize                           int             // TLS key size in bits; -1 if absent
	Extra                             []Line          // named request attributes, such as AJP_REMOTE_PORT
}

// Header returns the values of the named header, joined by "|".
func (r *Request) Header(name string) string {
	var list []string
	for _, h := range r.Headers {
		if strings.EqualFold(h.Name, name) {
			list = append(list, h.Value)
		}
	}
	return strings.Join(list, "|")
}

// Attribute returns the value of the named request attribute, or "" if it is absent.
func (r *Request) Attribute(name string) string {
	for _, a := range r.Extra {
		if a.Name == name {
			return a.Value
		}
	}
	return ""
}

var methods = []string{"", "OPTIONS", "GET", "HEAD", "POST", "PUT", "DELETE", "TRACE", "PROPFIND", "PROPPATCH", "MKCOL",
	"COPY", "MOVE", "LOCK", "UNLOCK", "ACL", "REPORT", "VERSION-CONTROL", "CHECKIN", "CHECKOUT", "UNCHECKOUT", "SEARCH",
	"MKWORKSPACE", "UPDATE", "LABEL", "MERGE", "BASELINE-CONTROL", "MKACTIVITY"}

var headers = []string{"", "Accept", "Accept-Charset", "Accept-Encoding", "Accept-Language", "Authorization", "Connection",
	"Content-Type", "Content-Length", "Cookie", "Cookie2", "Host", "Pragma", "Referer", "User-Agent"}

// ReadPacket reads one packet from the proxy and returns its payload.
func ReadPacket(r *bufio.Reader) ([]byte, error) {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	if head[0] != 0x12 || head[1] != 0x34 {
		return nil, fmt.Errorf("% x is no packet of a balancer", head)
	}
	p := make([]byte, binary.BigEndian.Uint16(head[2:]))
	if _, err := io.ReadFull(r, p); err != nil {
		return nil, io.ErrUnexpectedEOF
	}
	return p, nil
}

// ReadBody reads a body packet, and returns its data.
func ReadBody(r *bufio.Reader) ([]byte, error) {
	p, err := ReadPacket(r)
	if err != nil {
		return nil, err
	}
	if len(p) < 2 || int(binary.BigEndian.Uint16(p)) != len(p)-2 {
		return nil, fmt.Errorf("% .8x is no body packet", p)
	}
	return p[2:], nil
}

// ErrPing is returned by ReadRequest if the packet is a CPING.
var ErrPing = errors.New("CPING")

// ReadRequest reads a FORWARD_REQUEST. It returns ErrPing if it finds a CPING instead.
func ReadRequest(r *bufio.Reader) (*Request, error) {
	p, err := ReadPacket(r)
	if err != nil {
		return nil, err
	}
	if len(p) == 1 && p[0] == 10 {
		return nil, ErrPing
	}
	return Parse(p)
}

// Parse parses the payload of a FORWARD_REQUEST.
func Parse(p []byte) (*Request, error) {
	c := &payloadReader{b: p}
	if kind := c.readByte(); kind != 2 {
		return nil, fmt.Errorf("packet of type %d", kind)
	}
	q := &Request{Attributes: map[byte]string{}, KeySize: -1}
	method := c.readByte()
	q.Protocol = c.readString()
	q.URI = c.readString()
	q.RemoteAddr = c.readString()
	q.RemoteHost = c.readOptionalString()
	q.ServerName, q.ServerPort = c.readString(), c.readInt()
	q.TLS = c.readByte() != 0
	for range c.readInt() {
		if c.bad != nil {
			break
		}
		name := ""
		if len(c.b) >= 2 && c.b[0] == 0xa0 {
			code := c.readInt() & 0xff
			if code == 0 || code >= len(headers) {
				return nil, fmt.Errorf("header code %d", code)
			}
			name = headers[code]
		} else if name = c.readString(); len(name) > 255 || name == "" {
			return nil, fmt.Errorf("header name of %d bytes", len(name))
		}
		q.Headers = append(q.Headers, Line{name, c.readString()})
	}
	for c.bad == nil {
		code := c.readByte()
		switch code {
		case 0xff:
			if len(c.b) > 0 {
				return nil, fmt.Errorf("%d bytes behind the end", len(c.b))
			}
			return q, q.setMethod(method)
		case 0x0a:
			q.Extra = append(q.Extra, Line{c.readString(), c.readString()})
		case 0x0b:
			q.KeySize = c.readInt()
		case 1, 2, 3, 4, 5, 6, 7, 8, 9, 0x0c, 0x0d:
			if _, twice := q.Attributes[code]; twice {
				return nil, fmt.Errorf("attribute %#x twice", code)
			}
			q.Attributes[code] = c.readString()
		default:
			return nil, fmt.Errorf("attribute %#x", code)
		}
	}
	return nil, c.bad
}

func (q *Request) setMethod(code byte) error {
	if code == 0xff {
		q.Method = q.Attributes[0x0d]
	} else if code > 0 && int(code) < len(methods) {
		q.Method = methods[code]
	}
	if q.Method == "" {
		return fmt.Errorf("method code %d", code)
	}
	return nil
}

// payloadReader reads AJP13 values from a payload. After the first error it returns zero values.
type payloadReader struct {
	b   []byte
	bad error
}

func (c *payloadReader) readBytes(n int) []byte {
	if c.bad == nil && n > len(c.b) {
		c.bad = io.ErrUnexpectedEOF
	}
	if c.bad != nil {
		return make([]byte, n)
	}
	b := c.b[:n]
	c.b = c.b[n:]
	return b
}

func (c *payloadReader) readByte() byte { return c.readBytes(1)[0] }
func (c *payloadReader) readInt() int   { return int(binary.BigEndian.Uint16(c.readBytes(2))) }

func (c *payloadReader) readOptionalString() *string {
	n := c.readInt()
	if n == 0xffff {
		return nil
	}
	s := string(c.readBytes(n))
	if c.readByte() != 0 {
		c.bad = errors.New("a string without its last byte")
	}
	return &s
}

func (c *payloadReader) readString() string {
	s := c.readOptionalString()
	if s == nil {
		c.bad = errors.New("null where a string must be")
		return ""
	}
	return *s
}

// Complete packets that a worker sends, in wire format.
const (
	Pong = "AB\x00\x01\x09"
	End  = "AB\x00\x02\x05\x01" // END_RESPONSE; the connection can be reused
	Over = "AB\x00\x02\x05\x00" // END_RESPONSE; the connection cannot be reused
)

// Packet prefixes payload with a worker's packet header.
func Packet(payload string) string { return "AB" + encodeInt(len(payload)) + payload }

func encodeInt(n int) string { return string([]byte{byte(n >> 8), byte(n)}) }

// Text encodes s as an AJP13 string.
func Text(s string) string { return encodeInt(len(s)) + s + "\x00" }

// Head returns a SEND_HEADERS packet. lines holds alternating header names and values.
func Head(status int, lines ...string) string {
	s := "\x04" + encodeInt(status) + Text(fmt.Sprint(status)) + encodeInt(len(lines)/2)
	for i, v := range lines {
		code := ""
		if i%2 == 0 {
			for c, name := range responseHeaderNames {
				if name == v {
					code = string([]byte{0xa0, byte(c + 1)})
				}
			}
		}
		if code == "" {
			code = Text(v)
		}
		s += code
	}
	return Packet(s)
}

var responseHeaderNames = []string{"Content-Type", "Content-Language", "Content-Length", "Date", "Last-Modified", "Location",
	"Set-Cookie", "Set-Cookie2", "Servlet-Engine", "Status", "WWW-Authenticate"}

// Body returns a SEND_BODY_CHUNK packet. An empty chunk requests a flush.
func Body(data string) string { return Packet("\x03" + encodeInt(len(data)) + data + "\x00") }

// Ask returns a GET_BODY_CHUNK packet.
func Ask(n int) string { return Packet("\x06" + encodeInt(n)) }
