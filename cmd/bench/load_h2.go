//go:build linux

package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// The client's flow-control windows, which are similar to those of browsers.
const (
	h2StreamWindow = 6 << 20
	h2Window       = 15 << 20
	h2FirstWindow  = 65535 // initial window of a connection, and the default for a stream (RFC 9113 §6.9.2)
	h2FrameSize    = 16384
	h2MaxPending   = 256 << 10 // a large request body is flushed at this size
)

// h2Client is a minimal HTTP/2 client for one connection. The net/http client would use more CPU
// time than the proxies under test.
type h2Client struct {
	conn          *tls.Conn
	in            *bufio.Reader
	out           bytes.Buffer // outgoing frames, flushed when there is nothing left to read
	framer        *http2.Framer
	encoder       *hpack.Encoder
	headerBlock   bytes.Buffer // the encoder's output
	body          []byte
	calls         bool // the requests are gRPC calls, whose responses end with trailers
	streams       []h2Stream
	nextID        uint32
	read          int // body bytes received since the last WINDOW_UPDATE
	window        int // the connection's send window
	initialWindow int // the initial send window of a new stream
}

// h2Request is the header fields of a request, and the expected response.
type h2Request struct {
	fields []hpack.HeaderField
	status string
	want   []byte

	needsCoding bool // the body must be compressed
}

// h2Stream is a slot that carries one request at a time.
type h2Stream struct {
	*h2Request
	next   func() *h2Request // returns the request to send next
	due    time.Time         // at a fixed rate, when the request was due
	id     uint32            // 0 if no request is in flight
	rest   []byte            // unsent part of the request body
	window int
	begun  bool // the response headers have arrived
	got    int  // response body bytes received

	coding  string // the Content-Encoding of the response, or ""
	encoded []byte // the body, if it has a coding
}

// newH2Client returns the client for the job's ith connection, with the given number of stream
// slots and read buffer size.
func newH2Client(conn *tls.Conn, j *Job, i, streams, buffer int) (*h2Client, error) {
	c := &h2Client{conn: conn, in: bufio.NewReaderSize(conn, buffer),
		streams: make([]h2Stream, streams), nextID: 1, window: h2FirstWindow, initialWindow: h2FirstWindow}
	switch j.Path {
	case pathCall:
		c.calls, c.body = true, grpcMessage(callBody)
	case pathUpload:
		c.body = largeUpload()
	default:
		c.body = pattern(j.Body)
	}
	for n := range c.streams {
		if j.Rate > 0 && n > 0 {
			c.streams[n].next = c.streams[0].next // the slots are used irregularly, so they share a sequence
		} else {
			c.streams[n].next = h2Sequence(j, i+n*j.Clients)
		}
	}
	c.encoder = hpack.NewEncoder(&c.headerBlock)
	c.framer = http2.NewFramer(&c.out, c.in)
	c.framer.SetReuseFrames()
	c.framer.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	if err := c.exchangeSettings(); err != nil {
		return nil, fmt.Errorf("first frames: %w", err)
	}
	return c, nil
}

// h2Sequence returns a function that yields the requests of a stream slot.
func h2Sequence(j *Job, slot int) func() *h2Request {
	if j.Path == pathFiles {
		return func() *h2Request {
			path, content := j.nextFile()
			return &h2Request{fields: h2Fields(j, slot, path), status: "200", want: content}
		}
	}
	cycle := []h2Request{{fields: h2Fields(j, slot, j.Path), status: "200", want: wantBody(j.Path), needsCoding: j.Gzip}}
	if j.Path == pathBrowser {
		cycle = browserRequests(j, slot)
	}
	sent := -1
	return func() *h2Request {
		sent++
		return &cycle[sent%len(cycle)]
	}
}

// h2Fields returns the header fields of request i.
func h2Fields(j *Job, i int, path string) []hpack.HeaderField {
	head := []hpack.HeaderField{{Name: ":method", Value: j.Method}, {Name: ":scheme", Value: "https"},
		{Name: ":authority", Value: j.hostFor(i)}, {Name: ":path", Value: path}}
	if j.Path == pathCall {
		return append(head, hpack.HeaderField{Name: "content-type", Value: "application/grpc"}, hpack.HeaderField{Name: "te", Value: "trailers"},
			hpack.HeaderField{Name: "user-agent", Value: "grpc-java-netty/1.85.0"}, hpack.HeaderField{Name: "grpc-accept-encoding", Value: "gzip"})
	}
	for _, f := range j.headerFields(i) {
		head = append(head, hpack.HeaderField{Name: strings.ToLower(f.name), Value: f.value})
	}
	return head
}

// exchangeSettings sends the client's preface and waits for the proxy's SETTINGS frame.
func (c *h2Client) exchangeSettings() error {
	if p := c.conn.ConnectionState().NegotiatedProtocol; p != "h2" {
		return fmt.Errorf("the proxy chose protocol %q", p)
	}
	c.out.WriteString(http2.ClientPreface)
	c.framer.WriteSettings(http2.Setting{ID: http2.SettingEnablePush}, http2.Setting{ID: http2.SettingInitialWindowSize, Val: h2StreamWindow})
	c.framer.WriteWindowUpdate(0, h2Window-h2FirstWindow)
	if err := c.flush(); err != nil {
		return err
	}
	f, err := c.framer.ReadFrame()
	if err != nil {
		return err
	}
	settings, ok := f.(*http2.SettingsFrame)
	if !ok {
		return fmt.Errorf("got %s, want SETTINGS", f.Header())
	}
	return c.applySettings(settings)
}

// runRequests keeps a request in flight in every stream slot. After each response it calls the more
// callback, and stops sending once that returns false. It returns when all responses have arrived.
func (c *h2Client) runRequests(more func() bool) error {
	busy := len(c.streams)
	for i := range c.streams {
		c.sendRequest(&c.streams[i])
	}
	for busy > 0 {
		if c.in.Buffered() == 0 {
			if err := c.flush(); err != nil {
				return err
			}
		}
		f, err := c.framer.ReadFrame()
		if err != nil {
			return fmt.Errorf("%d requests without a response: %w", busy, err)
		}
		s, err := c.handleFrame(f)
		if err != nil {
			return err
		}
		switch {
		case s == nil:
		case more():
			c.sendRequest(s)
		default:
			busy--
		}
	}
	return c.flush()
}

func (c *h2Client) flush() error {
	if c.out.Len() == 0 {
		return nil
	}
	_, err := c.out.WriteTo(c.conn)
	return err
}

// sendRequest sends the next request in slot s.
func (c *h2Client) sendRequest(s *h2Stream) {
	*s = h2Stream{h2Request: s.next(), next: s.next, id: c.nextID, rest: c.body, window: c.initialWindow, encoded: s.encoded[:0]}
	c.nextID += 2
	c.headerBlock.Reset()
	for _, f := range s.fields {
		c.encoder.WriteField(f)
	}
	c.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: s.id, BlockFragment: c.headerBlock.Bytes(), EndHeaders: true, EndStream: len(s.rest) == 0})
	c.sendBody(s)
}

// sendBody sends as much of the request body of s as flow control allows.
func (c *h2Client) sendBody(s *h2Stream) {
	for len(s.rest) > 0 {
		n := min(len(s.rest), s.window, c.window, h2FrameSize)
		if n <= 0 {
			return
		}
		c.framer.WriteData(s.id, n == len(s.rest), s.rest[:n])
		s.rest = s.rest[n:]
		s.window -= n
		c.window -= n
		if c.out.Len() > h2MaxPending && c.flush() != nil {
			return // the next flush reports the error again
		}
	}
}

// handleFrame processes a frame. If the frame completes a correct response, it returns that stream.
func (c *h2Client) handleFrame(f http2.Frame) (*h2Stream, error) {
	switch f := f.(type) {
	case *http2.MetaHeadersFrame:
		s := c.streamByID(f.StreamID)
		if s != nil && s.begun && c.calls && slices.Contains(f.Fields, statusOK) {
			return c.completedStream(s, f.StreamEnded(), nil)
		} else if s == nil || s.begun {
			return nil, fmt.Errorf("unexpected response headers: %v", f)
		}
		s.begun = true
		return c.completedStream(s, f.StreamEnded(), s.checkHeaders(f))
	case *http2.DataFrame:
		s, data := c.streamByID(f.StreamID), f.Data()
		if s == nil || !s.begun || (c.calls && f.StreamEnded()) {
			return nil, fmt.Errorf("unexpected response body: %v", f)
		}
		if c.read += int(f.Length); c.read > h2Window/4 {
			c.framer.WriteWindowUpdate(0, uint32(c.read))
			c.read = 0
		}
		if s.coding != "" {
			s.encoded = append(s.encoded, data...)
			return c.completedStream(s, f.StreamEnded(), nil)
		}
		if len(data) > len(s.want)-s.got || !bytes.Equal(data, s.want[s.got:s.got+len(data)]) {
			return nil, fmt.Errorf("wrong body at byte %d: %q", s.got, truncate(data))
		}
		s.got += len(data)
		return c.completedStream(s, f.StreamEnded(), nil)
	case *http2.WindowUpdateFrame:
		if s := c.streamByID(f.StreamID); s != nil {
			s.window += int(f.Increment)
			c.sendBody(s)
		} else if f.StreamID == 0 {
			c.window += int(f.Increment)
			c.sendAllBodies()
		}
	case *http2.SettingsFrame:
		if !f.IsAck() {
			return nil, c.applySettings(f)
		}
	case *http2.PingFrame:
		if !f.IsAck() {
			c.framer.WritePing(true, f.Data)
		}
	default:
		return nil, fmt.Errorf("the proxy sent %v", f)
	}
	return nil, nil
}

// streamByID returns the slot whose request has the given stream ID, or nil if the request has
// ended.
func (c *h2Client) streamByID(id uint32) *h2Stream {
	i := slices.IndexFunc(c.streams, func(s h2Stream) bool { return s.id == id && id > 0 })
	if i < 0 {
		return nil
	}
	return &c.streams[i]
}

func (s *h2Stream) checkHeaders(f *http2.MetaHeadersFrame) error {
	if status := f.PseudoValue("status"); status != s.status {
		return fmt.Errorf("unexpected response %s %v", status, f.RegularFields())
	}
	length := ""
	for _, field := range f.RegularFields() {
		switch field.Name {
		case "content-length":
			length = field.Value
		case "content-encoding":
			s.coding = field.Value
		}
	}
	switch {
	case s.coding != "":
	case s.needsCoding:
		return fmt.Errorf("the body is not compressed: %v", f.RegularFields())
	case length != "" && length != strconv.Itoa(len(s.want)):
		return fmt.Errorf("Content-Length is %s, want %d", length, len(s.want))
	}
	return nil
}

// completedStream returns s if its response has ended and is complete.
func (c *h2Client) completedStream(s *h2Stream, ended bool, err error) (*h2Stream, error) {
	switch {
	case err != nil || !ended:
		return nil, err
	case s.coding != "":
		if err := verifyEncoded(s.coding, s.encoded, s.want); err != nil {
			return nil, err
		}
	case s.got < len(s.want):
		return nil, fmt.Errorf("response body has %d bytes, want %d", s.got, len(s.want))
	case len(s.rest) > 0:
		return nil, fmt.Errorf("response arrived with %d request bytes still unsent", len(s.rest))
	}
	s.id = 0
	return s, nil
}

func (c *h2Client) sendAllBodies() {
	for i := range c.streams {
		c.sendBody(&c.streams[i])
	}
}

func (c *h2Client) applySettings(f *http2.SettingsFrame) error {
	if n, ok := f.Value(http2.SettingMaxConcurrentStreams); ok && int(n) < len(c.streams) {
		return fmt.Errorf("the proxy allows %d streams, want %d", n, len(c.streams))
	}
	if n, ok := f.Value(http2.SettingHeaderTableSize); ok {
		c.encoder.SetMaxDynamicTableSizeLimit(n)
	}
	if n, ok := f.Value(http2.SettingInitialWindowSize); ok {
		for i := range c.streams {
			c.streams[i].window += int(n) - c.initialWindow
		}
		c.initialWindow = int(n)
		c.sendAllBodies()
	}
	return c.framer.WriteSettingsAck()
}

// loadH2 generates HTTP/2 load over TLS, with j.Streams requests in flight on each of j.Clients
// connections.
func loadH2(j *Job) (Result, error) {
	c := &loadState{Job: j}
	conf := clientTLS(j.CA, "h2")
	clients := make([]*h2Client, j.Clients)
	for i := range clients {
		conn, err := dialTLS(context.Background(), j.Address, c.dials.Add(1), conf)
		if err != nil {
			return Result{}, err
		}
		defer conn.Close()
		if clients[i], err = newH2Client(conn, j, i, j.Streams, h2FrameSize); err != nil {
			return Result{}, err
		}
	}
	// The deadline detects a proxy that never sends the last responses.
	start := time.Now()
	deadline := start.Add(j.Warm + j.Measure + j.drainTimeout())
	return c.run(func(i int) error {
		if err := clients[i].conn.SetDeadline(deadline); err != nil {
			return err
		}
		if j.Rate > 0 {
			return clients[i].runAtRate(c, i, start, deadline)
		}
		return clients[i].runRequests(c.countResponse)
	})
}
