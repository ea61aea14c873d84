package mockworker

import (
	"bufio"
	"bytes"
	"net"
	"net/http"
	"sync"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// The defaults of RFC 9113.
const (
	initialWindow = 65535
	maxFrameBytes = 16384
	tableBytes    = 4096
)

type http2Conn struct {
	worker *worker
	quirks Quirks

	mu                   sync.Mutex // guards writes, the fields below and the streams
	changed              *sync.Cond
	framer               *http2.Framer
	encoder              *hpack.Encoder
	block                bytes.Buffer // the encoder's output
	streams              map[uint32]*http2Stream
	lastStreamID         uint32
	window, streamWindow int // for sending
	resets               int
}

func (w *worker) serveHTTP2(conn net.Conn, in *bufio.Reader, quirks Quirks) {
	in.Discard(len(http2.ClientPreface))
	c := &http2Conn{worker: w, quirks: quirks, framer: http2.NewFramer(conn, in),
		streams: map[uint32]*http2Stream{}, window: initialWindow, streamWindow: initialWindow}
	c.changed = sync.NewCond(&c.mu)
	c.encoder = hpack.NewEncoder(&c.block)
	c.framer.ReadMetaHeaders = hpack.NewDecoder(tableBytes, nil)
	var settings []http2.Setting
	if quirks.announcedHeaderBytes > 0 {
		settings = append(settings, http2.Setting{ID: http2.SettingMaxHeaderListSize, Val: quirks.announcedHeaderBytes})
	}
	c.framer.WriteSettings(settings...)
	for {
		frame, err := c.framer.ReadFrame()
		if err != nil || !c.handleFrame(frame) {
			break
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.framer.WriteGoAway(c.lastStreamID, http2.ErrCodeProtocol, nil)
	for _, s := range c.streams {
		s.close()
	}
}

// handleFrame returns false if the frame ends the connection.
func (c *http2Conn) handleFrame(frame http2.Frame) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.changed.Broadcast()
	s := c.streams[frame.Header().StreamID]
	switch f := frame.(type) {
	case *http2.MetaHeadersFrame:
		return c.handleHeaders(f)
	case *http2.DataFrame:
		if s == nil || !c.quirks.withholdsWindow {
			c.grantWindow(0, len(f.Data()))
		}
		if s != nil {
			s.unread = append(s.unread, f.Data()...)
			s.bodyEnded = f.StreamEnded()
		}
	case *http2.RSTStreamFrame:
		if s != nil {
			s.close()
		}
		c.resets++
		return c.quirks.maxResets == 0 || c.resets <= c.quirks.maxResets
	case *http2.WindowUpdateFrame:
		if f.StreamID == 0 {
			c.window += int(f.Increment)
		} else if s != nil {
			s.window += int(f.Increment)
		}
	case *http2.SettingsFrame:
		if size, ok := f.Value(http2.SettingHeaderTableSize); ok {
			c.encoder.SetMaxDynamicTableSize(size)
		}
		if size, ok := f.Value(http2.SettingInitialWindowSize); ok {
			c.streamWindow = int(size)
		}
		if !f.IsAck() {
			c.framer.WriteSettingsAck()
		}
	case *http2.PingFrame:
		c.framer.WritePing(true, f.Data)
	}
	return true
}

func (c *http2Conn) handleHeaders(f *http2.MetaHeadersFrame) bool {
	isTrailers := f.StreamID <= c.lastStreamID
	c.lastStreamID = max(c.lastStreamID, f.StreamID)
	if c.quirks.closesConnection(f.Fields) {
		return false
	}
	if isTrailers {
		if s := c.streams[f.StreamID]; s != nil {
			s.bodyEnded = true
		}
		return true
	}
	header := http.Header{}
	for _, field := range f.RegularFields() {
		header.Add(field.Name, field.Value)
	}
	s := &http2Stream{conn: c, id: f.StreamID, window: c.streamWindow, bodyEnded: f.StreamEnded()}
	c.streams[s.id] = s
	c.worker.running.Go(func() {
		if header.Get("Expect") != "" {
			s.writeHeaders(http.StatusContinue, nil)
		}
		if !c.worker.runScript(s, header) {
			s.abort()
		}
	})
	return true
}

func (c *http2Conn) grantWindow(streamID uint32, n int) {
	if n > 0 {
		c.framer.WriteWindowUpdate(streamID, uint32(n))
	}
}
