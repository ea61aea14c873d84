// Package h2test provides frame-level HTTP/2 clients for tests. They can send frames that a
// conforming client never would, and they leave flow control to the test.
//
// A Conn reads only when it is told to and starts no goroutine, so a test can open thousands. A
// Client adds a goroutine that records everything the server sends.
package h2test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// A Conn is the client side of an HTTP/2 connection. One goroutine can read frames while another
// writes them.
type Conn struct {
	net.Conn
	*http2.Framer
	block   bytes.Buffer // the header block that the encoder field writes to
	encoder *hpack.Encoder
	opened  uint32 // the number of streams that Open has started
}

// NewConn wraps conn without sending anything.
func NewConn(conn net.Conn) *Conn {
	c := &Conn{Conn: conn, Framer: http2.NewFramer(conn, conn)}
	c.encoder = hpack.NewEncoder(&c.block)
	c.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	c.AllowIllegalWrites = true
	return c
}

// Handshake sends the connection preface and a SETTINGS frame on conn. It closes conn on failure.
func Handshake(conn net.Conn, settings ...http2.Setting) (*Conn, error) {
	c := NewConn(conn)
	_, err := io.WriteString(conn, http2.ClientPreface)
	if err == nil {
		err = c.WriteSettings(settings...)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return c, nil
}

// SetTableSize applies the peer's SETTINGS_HEADER_TABLE_SIZE to later header blocks.
func (c *Conn) SetTableSize(size uint32) { c.encoder.SetMaxDynamicTableSize(size) }

// Encode returns the header block for lines of the form "name: value". The fields are not
// validated. The block is valid until the next call.
func (c *Conn) Encode(lines ...string) []byte {
	c.block.Reset()
	for _, line := range lines {
		colon := strings.Index(line[1:], ":") + 1 // skip the leading colon of a pseudo-header
		c.encoder.WriteField(hpack.HeaderField{Name: line[:colon], Value: strings.TrimPrefix(line[colon+1:], " ")})
	}
	return c.block.Bytes()
}

// WriteFields sends lines as a complete header block in one HEADERS frame.
func (c *Conn) WriteFields(id uint32, endStream bool, lines ...string) error {
	return c.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: c.Encode(lines...), EndStream: endStream, EndHeaders: true})
}

// RequestFields returns the pseudo-headers of a request to http://localhost, followed by fields.
func RequestFields(method, path string, fields ...string) []string {
	return append([]string{":method: " + method, ":scheme: http", ":authority: localhost", ":path: " + path}, fields...)
}

// Open sends request headers on the next stream and returns the stream's ID.
func (c *Conn) Open(endStream bool, method, path string, fields ...string) (id uint32, err error) {
	id = 2*c.opened + 1
	c.opened++
	return id, c.WriteFields(id, endStream, RequestFields(method, path, fields...)...)
}

// ReadResponse records the frames of the given stream in r until the response is complete or the
// optional enough() callback returns true. It discards the frames of other streams, acknowledges
// SETTINGS and PING frames, and replenishes the flow-control windows. A reset of the stream is an
// error.
func (c *Conn) ReadResponse(id uint32, r *Response, enough func() bool) error {
	for !r.Complete && (enough == nil || !enough()) {
		f, err := c.ReadFrame()
		if err != nil {
			return err
		}
		if f.Header().StreamID == id {
			r.record(f)
		}
		if r.WasReset {
			return fmt.Errorf("stream %d was reset: %v", id, r.ResetCode)
		}
		if err := c.acknowledge(f); err != nil {
			return err
		}
	}
	return nil
}

// Get sends a GET request and reads its response.
func (c *Conn) Get(path string, fields ...string) (*Response, error) {
	r := &Response{}
	id, err := c.Open(true, "GET", path, fields...)
	if err == nil {
		err = c.ReadResponse(id, r, nil)
	}
	return r, err
}

// acknowledge replies to f as a conforming client does.
func (c *Conn) acknowledge(f http2.Frame) error {
	switch f := f.(type) {
	case *http2.SettingsFrame:
		if !f.IsAck() {
			return c.WriteSettingsAck()
		}
	case *http2.PingFrame:
		if !f.IsAck() {
			return c.WritePing(true, f.Data)
		}
	case *http2.DataFrame:
		if n := uint32(len(f.Data())); n > 0 {
			err := c.WriteWindowUpdate(0, n)
			if !f.StreamEnded() {
				err = errors.Join(err, c.WriteWindowUpdate(f.StreamID, n))
			}
			return err
		}
	}
	return nil
}
