package http2

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// runInBubble runs a test in a synctest bubble, whose fake clock advances when all goroutines are
// blocked.
func runInBubble(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	makes := streams.New
	// Use a new stream pool, because synctest does not allow a stream's channels and timers to be
	// shared across the bubble's boundary.
	fresh := func() { streams = sync.Pool{New: makes} }
	fresh()
	defer fresh()
	synctest.Test(t, test)
}

// testClient is a client that calls a Conn directly, without a socket. When send returns, the Conn
// has processed the frames.
type testClient struct {
	*Conn
	t      testing.TB
	frames *http2.Framer // writes to the out buffer and reads from the in buffer
	out    bytes.Buffer
	fields *hpack.Encoder
	block  bytes.Buffer
	left   []byte    // incomplete frame that Receive has not consumed
	begun  []*Stream // streams passed to Config.Begin
	ended  error     // first error returned by Receive

	over atomic.Bool // Config.Over was called
	mu   sync.Mutex
	in   bytes.Buffer  // what Conn has written; guarded by mu
	slow time.Duration // how long each write takes
}

// connect opens a connection with the given client settings.
func connect(t testing.TB, conf Config, settings ...http2.Setting) *testClient {
	t.Helper()
	p := &testClient{t: t}
	p.frames = http2.NewFramer(&p.out, &p.in)
	p.frames.AllowIllegalWrites = true
	p.frames.ReadMetaHeaders = hpack.NewDecoder(tableSize, nil)
	p.fields = hpack.NewEncoder(&p.block)
	conf.Writer = p
	conf.Over = func() { p.over.Store(true) }
	if conf.Begin == nil {
		conf.Begin = func(s *Stream) { p.begun = append(p.begun, s) }
	}
	p.Conn = New(conf)
	p.out.WriteString(Preface)
	p.frames.WriteSettings(settings...)
	p.send()
	p.want("settings", fmt.Sprintf("0 +%d", ConnWindow-defaultWindow), "settings ack")
	return p
}

// Write collects the output of the Conn.
func (p *testClient) Write(b []byte) (int, error) {
	if p.slow > 0 {
		time.Sleep(p.slow)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.in.Write(b)
}

// send passes the frames written to p.frames to the Conn.
func (p *testClient) send() {
	p.left = append(p.left, p.out.Bytes()...)
	p.out.Reset()
	n, err := p.Receive(p.left)
	p.left = append(p.left[:0], p.left[n:]...)
	if p.ended == nil {
		p.ended = err
	}
}

var get = []string{":method: GET", ":scheme: https", ":authority: localhost", ":path: /"}

// encode encodes "name: value" lines as a header block.
func (p *testClient) encode(lines ...string) []byte {
	p.block.Reset()
	for _, line := range lines {
		at := strings.Index(line[1:], ":") + 1
		p.fields.WriteField(hpack.HeaderField{Name: line[:at], Value: strings.TrimPrefix(line[at+1:], " ")})
	}
	return p.block.Bytes()
}

func (p *testClient) headers(id uint32, end bool, lines ...string) {
	p.frames.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: p.encode(lines...), EndStream: end, EndHeaders: true})
}

// openRequest opens a stream for a GET with the given extra fields. If the fields start with a
// pseudo-header, they replace the GET.
func (p *testClient) openRequest(id uint32, end bool, lines ...string) *Stream {
	p.t.Helper()
	if len(lines) == 0 || lines[0][0] != ':' {
		lines = slices.Concat(get, lines)
	}
	n := len(p.begun)
	p.headers(id, end, lines...)
	p.send()
	if len(p.begun) != n+1 {
		p.t.Fatalf("stream %d has not begun: %q, %v", id, p.got(), p.ended)
	}
	return p.begun[n]
}

func (p *testClient) data(id uint32, end bool, size int) {
	for ; size > maxFrame; size -= maxFrame {
		p.frames.WriteData(id, false, make([]byte, maxFrame))
	}
	p.frames.WriteData(id, end, make([]byte, size))
	p.send()
}

func (p *testClient) grantWindow(id uint32, more int) {
	p.frames.WriteWindowUpdate(id, uint32(more))
	p.send()
}

func (p *testClient) cancel(id uint32) {
	p.frames.WriteRSTStream(id, http2.ErrCodeCancel)
	p.send()
}

// streamWindow returns a SETTINGS_INITIAL_WINDOW_SIZE setting.
func streamWindow[T int | uint32](size T) http2.Setting {
	return http2.Setting{ID: http2.SettingInitialWindowSize, Val: uint32(size)}
}

// forEachFrame calls the given function for each frame received since the previous call.
func (p *testClient) forEachFrame(look func(f http2.Frame)) {
	p.t.Helper()
	synctest.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		f, err := p.frames.ReadFrame()
		if err == io.EOF {
			return
		}
		if err != nil {
			p.t.Fatal(err)
		}
		if f.Header().Length > maxFrame {
			p.t.Errorf("%v", f)
		}
		look(f)
	}
}

// got describes the frames received since the previous call, one per line. Consecutive DATA frames
// of a stream are merged.
func (p *testClient) got() (lines []string) {
	p.t.Helper()
	var stream uint32 // stream of the DATA frames being merged
	size := 0
	flush := func(end string) {
		if size > 0 || end != "" {
			lines = append(lines, fmt.Sprintf("%d %d bytes%s", stream, size, end))
			size = 0
		}
	}
	p.forEachFrame(func(f http2.Frame) {
		data, ok := f.(*http2.DataFrame)
		if !ok || data.StreamID != stream {
			flush("")
		}
		if !ok {
			lines = append(lines, describeFrame(f))
			return
		}
		stream = data.StreamID
		size += len(data.Data())
		if data.StreamEnded() {
			flush(", end")
		}
	})
	flush("")
	return lines
}

func describeFrame(f http2.Frame) string {
	id := f.Header().StreamID
	switch f := f.(type) {
	case *http2.MetaHeadersFrame:
		line := fmt.Sprint(id)
		for _, x := range f.Fields {
			line += " " + x.Name + "=" + x.Value
		}
		if f.StreamEnded() {
			line += ", end"
		}
		return line
	case *http2.RSTStreamFrame:
		return fmt.Sprintf("%d reset %s", id, f.ErrCode)
	case *http2.GoAwayFrame:
		return fmt.Sprintf("away after %d %s", f.LastStreamID, f.ErrCode)
	case *http2.WindowUpdateFrame:
		return fmt.Sprintf("%d +%d", id, f.Increment)
	case *http2.PingFrame:
		return "ping" + acknowledges(f.IsAck()) + " " + strings.TrimSpace(string(f.Data[:]))
	case *http2.SettingsFrame:
		return "settings" + acknowledges(f.IsAck())
	}
	return f.Header().String()
}

func acknowledges(yes bool) string {
	if yes {
		return " ack"
	}
	return ""
}

func (p *testClient) want(lines ...string) {
	p.t.Helper()
	if got := p.got(); !slices.Equal(got, lines) {
		p.t.Fatalf("got  %q\nwant %q", got, lines)
	}
}

// checkAccounting checks that no flow-control credit has leaked: every byte of receive window that
// the client has used was returned, or is about to be.
func (p *testClient) checkAccounting() {
	p.t.Helper()
	c := p.Conn
	c.mu.Lock()
	defer c.mu.Unlock()
	open := 0
	for id, s := range c.streams {
		n := s.body.unread()
		if !s.closed {
			open++
		}
		if !s.aborted && !s.receivedEnd && s.body.available+s.body.pendingWindowUpdate+n != s.body.window {
			p.t.Errorf("stream %d: room %d + owed %d + unread %d", id, s.body.available, s.body.pendingWindowUpdate, n)
		}
	}
	if c.pendingWindowUpdate >= ConnWindow/2 {
		p.t.Errorf("%d bytes have come, and there is no room again", c.pendingWindowUpdate)
	}
	if open != c.open {
		p.t.Errorf("%d streams are open, and %d are counted", open, c.open)
	}
	if len(c.streams) == 0 && (len(c.waiting) > 0 || c.turn != nil) {
		p.t.Errorf("no stream is left, and %d wait", len(c.waiting))
	}
}

// reply sends a response of the given size and closes the stream.
func reply(s *Stream, size int) error {
	a, head := s.Head(nil, 200)
	err := s.Send(a.End(head), make([]byte, size), true, 0)
	s.Close(NoError)
	return err
}

// drainBody reads the request body to its end and returns its length.
func drainBody(s *Stream) (size int, err error) {
	b := make([]byte, 10_000)
	for {
		n, err := s.Read(b, time.Time{})
		size += n
		if err != nil {
			return size, err
		}
	}
}
