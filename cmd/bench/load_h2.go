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

// What the client lets a proxy send before it has read it. Browsers say about the same.
const (
	h2StreamWindow = 6 << 20
	h2Window       = 15 << 20
	h2FirstWindow  = 65535 // of a connection, and of a stream if nobody says otherwise (RFC 9113 §6.9.2)
	h2FrameSize    = 16384
)

// h2Client is one HTTP/2 connection. Package http's client would use more processor time than the
// proxies that it asks.
type h2Client struct {
	conn    *tls.Conn
	in      *bufio.Reader
	out     bytes.Buffer // frames for the proxy; they leave when nothing is left to read
	framer  *http2.Framer
	encoder *hpack.Encoder
	head    bytes.Buffer // what the encoder writes
	want    []byte
	body    []byte
	length  string // of want, as the answer's Content-Length
	streams []h2Stream
	nextID  uint32
	read    int // bytes of bodies since the last WINDOW_UPDATE
	window  int // bytes that the proxy takes on all streams together
	first   int // … and on a new one
}

// h2Stream is a place for one request at a time.
type h2Stream struct {
	fields []hpack.HeaderField // of each of its requests
	id     uint32              // 0: no request in flight
	rest   []byte              // of the request's body
	window int
	begun  bool // the answer's head has come
	got    int  // bytes of the answer's body
}

// newH2Client makes a client of connection number i of j, with places for so many requests. buffer is the
// size of what is read at a time.
func newH2Client(conn *tls.Conn, j *Job, i, streams, buffer int) (*h2Client, error) {
	c := &h2Client{conn: conn, in: bufio.NewReaderSize(conn, buffer), want: wantBody(j.Path), body: pattern(j.Body),
		streams: make([]h2Stream, streams), nextID: 1, window: h2FirstWindow, first: h2FirstWindow}
	c.length = strconv.Itoa(len(c.want))
	for n := range c.streams {
		c.streams[n].fields = h2Fields(j, i+n*j.Clients)
	}
	c.encoder = hpack.NewEncoder(&c.head)
	c.framer = http2.NewFramer(&c.out, c.in)
	c.framer.SetReuseFrames()
	c.framer.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	if err := c.greet(); err != nil {
		return nil, fmt.Errorf("first frames: %w", err)
	}
	return c, nil
}

// h2Fields is the head of request number i.
func h2Fields(j *Job, i int) []hpack.HeaderField {
	head := []hpack.HeaderField{{Name: ":method", Value: j.Method}, {Name: ":scheme", Value: "https"},
		{Name: ":authority", Value: j.host(i)}, {Name: ":path", Value: j.Path}}
	for _, f := range j.fields(i) {
		head = append(head, hpack.HeaderField{Name: strings.ToLower(f.name), Value: f.value})
	}
	return head
}

// greet tells the proxy our settings and waits for its own.
func (c *h2Client) greet() error {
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
	return c.settings(settings)
}

// serve keeps as many requests in flight as there are places, as long as more says so. It calls more
// after each answer, and returns when all have come.
func (c *h2Client) serve(more func() bool) error {
	busy := len(c.streams)
	for i := range c.streams {
		c.ask(&c.streams[i])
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
		s, err := c.take(f)
		if err != nil {
			return err
		}
		switch {
		case s == nil:
		case more():
			c.ask(s)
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

// ask sends the next request of s.
func (c *h2Client) ask(s *h2Stream) {
	*s = h2Stream{fields: s.fields, id: c.nextID, rest: c.body, window: c.first}
	c.nextID += 2
	c.head.Reset()
	for _, f := range s.fields {
		c.encoder.WriteField(f)
	}
	c.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: s.id, BlockFragment: c.head.Bytes(), EndHeaders: true, EndStream: len(s.rest) == 0})
	c.upload(s)
}

// upload sends as much of the body of s as the proxy takes now.
func (c *h2Client) upload(s *h2Stream) {
	for len(s.rest) > 0 {
		n := min(len(s.rest), s.window, c.window, h2FrameSize)
		if n <= 0 {
			return
		}
		c.framer.WriteData(s.id, n == len(s.rest), s.rest[:n])
		s.rest = s.rest[n:]
		s.window -= n
		c.window -= n
	}
}

// take handles a frame. It returns the stream whose answer is complete, and right, if there is one.
func (c *h2Client) take(f http2.Frame) (*h2Stream, error) {
	switch f := f.(type) {
	case *http2.MetaHeadersFrame:
		s := c.stream(f.StreamID)
		if s == nil || s.begun {
			return nil, fmt.Errorf("unexpected response headers: %v", f)
		}
		s.begun = true
		return c.complete(s, f.StreamEnded(), c.checkHead(f))
	case *http2.DataFrame:
		s, data := c.stream(f.StreamID), f.Data()
		if s == nil || !s.begun {
			return nil, fmt.Errorf("unexpected response body: %v", f)
		}
		if c.read += int(f.Length); c.read > h2Window/4 {
			c.framer.WriteWindowUpdate(0, uint32(c.read))
			c.read = 0
		}
		if len(data) > len(c.want)-s.got || !bytes.Equal(data, c.want[s.got:s.got+len(data)]) {
			return nil, fmt.Errorf("wrong body at byte %d: %q", s.got, cut(data))
		}
		s.got += len(data)
		return c.complete(s, f.StreamEnded(), nil)
	case *http2.WindowUpdateFrame:
		if s := c.stream(f.StreamID); s != nil {
			s.window += int(f.Increment)
			c.upload(s)
		} else if f.StreamID == 0 {
			c.window += int(f.Increment)
			c.uploadAll()
		}
	case *http2.SettingsFrame:
		if !f.IsAck() {
			return nil, c.settings(f)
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

// stream is the one whose request has this id, nil if it has ended.
func (c *h2Client) stream(id uint32) *h2Stream {
	i := slices.IndexFunc(c.streams, func(s h2Stream) bool { return s.id == id && id > 0 })
	if i < 0 {
		return nil
	}
	return &c.streams[i]
}

func (c *h2Client) checkHead(f *http2.MetaHeadersFrame) error {
	if status := f.PseudoValue("status"); status != "200" {
		return fmt.Errorf("unexpected response %s %v", status, f.RegularFields())
	}
	for _, field := range f.RegularFields() {
		if field.Name == "content-length" && field.Value != c.length {
			return fmt.Errorf("Content-Length is %s, want %s", field.Value, c.length)
		}
	}
	return nil
}

// complete returns s if its answer has ended.
func (c *h2Client) complete(s *h2Stream, ended bool, err error) (*h2Stream, error) {
	switch {
	case err != nil || !ended:
		return nil, err
	case s.got < len(c.want):
		return nil, fmt.Errorf("response body has %d bytes, want %d", s.got, len(c.want))
	case len(s.rest) > 0:
		return nil, fmt.Errorf("response arrived with %d request bytes still unsent", len(s.rest))
	}
	s.id = 0
	return s, nil
}

func (c *h2Client) uploadAll() {
	for i := range c.streams {
		c.upload(&c.streams[i])
	}
}

func (c *h2Client) settings(f *http2.SettingsFrame) error {
	if n, ok := f.Value(http2.SettingMaxConcurrentStreams); ok && int(n) < len(c.streams) {
		return fmt.Errorf("the proxy allows %d streams, want %d", n, len(c.streams))
	}
	if n, ok := f.Value(http2.SettingHeaderTableSize); ok {
		c.encoder.SetMaxDynamicTableSizeLimit(n)
	}
	if n, ok := f.Value(http2.SettingInitialWindowSize); ok {
		for i := range c.streams {
			c.streams[i].window += int(n) - c.first
		}
		c.first = int(n)
		c.uploadAll()
	}
	return c.framer.WriteSettingsAck()
}

// loadH2 is HTTP/2 over TLS: Clients connections with Streams requests in flight on each.
func loadH2(j *Job) (Result, error) {
	c := &crew{Job: j}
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
		// A proxy that owes an answer at the end is found out.
		if err := conn.SetDeadline(time.Now().Add(j.Warm + j.Measure + j.patience())); err != nil {
			return Result{}, err
		}
	}
	return c.run(func(i int) error {
		return clients[i].serve(func() bool {
			c.answered.Add(1)
			return !c.over.Load()
		})
	})
}
