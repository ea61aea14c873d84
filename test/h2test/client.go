package h2test

import (
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/http2"
)

// streamWindow is the initial stream window that quorate advertises.
const streamWindow = 64 << 10

// A Client is a Conn whose incoming frames are recorded and acknowledged by ReadLoop. Its waiting
// methods have no timeout of their own: set a deadline on the connection.
type Client struct {
	*Conn
	t testing.TB

	// OnFrame, if set before ReadLoop starts, is called with Mu held after each frame is recorded.
	OnFrame func(streamID uint32)

	// WriteMu must be held to call Encode or the Framer's write methods directly.
	WriteMu sync.Mutex

	// Mu guards the fields below and every Response.
	Mu                 sync.Mutex
	Stalled            bool            // do not replenish the flow-control windows
	IgnorePings        bool            // do not acknowledge PING frames
	Settings           []http2.Setting // the server's settings
	SettingsAcks       int
	ConnWindowIncrease uint32         // sum of the connection-level WINDOW_UPDATE increments received
	Sent               map[uint32]int // bytes passed to SendWithinWindow, by stream
	GoAway             *http2.GoAwayFrame
	Err                error // the error that ended ReadLoop
	changed            *sync.Cond
	streams            map[uint32]*Response
	sendWindows        map[uint32]int
}

// NewClient wraps c. The caller must run ReadLoop.
func NewClient(t testing.TB, c *Conn) *Client {
	client := &Client{Conn: c, t: t, Sent: map[uint32]int{}, streams: map[uint32]*Response{}, sendWindows: map[uint32]int{}}
	client.changed = sync.NewCond(&client.Mu)
	return client
}

// Start performs the handshake on conn and returns a Client that reads until the test ends.
func Start(t testing.TB, conn net.Conn, settings ...http2.Setting) *Client {
	t.Helper()
	c, err := Handshake(conn, settings...)
	if err != nil {
		t.Fatal(err)
	}
	client := NewClient(t, c)
	var reader sync.WaitGroup
	reader.Go(client.ReadLoop)
	t.Cleanup(func() {
		conn.Close()
		reader.Wait()
	})
	return client
}

// ReadLoop records and acknowledges frames until a read fails.
func (c *Client) ReadLoop() {
	for {
		f, err := c.ReadFrame()
		c.Mu.Lock()
		c.Err = err
		reply := err == nil && c.record(f)
		c.Mu.Unlock()
		c.changed.Broadcast()
		if err != nil {
			return
		}
		if reply {
			c.WriteMu.Lock()
			c.acknowledge(f) // ignore a write error, because the next read also fails
			c.WriteMu.Unlock()
		}
	}
}

// record updates the state for f and reports whether f should be acknowledged. c.Mu must be held.
func (c *Client) record(f http2.Frame) (reply bool) {
	id := f.Header().StreamID
	c.Stream(id).record(f)
	switch f := f.(type) {
	case *http2.DataFrame:
		reply = !c.Stalled
	case *http2.PingFrame:
		reply = !c.IgnorePings
	case *http2.WindowUpdateFrame:
		if id == 0 {
			c.ConnWindowIncrease += f.Increment
		} else {
			c.sendWindows[id] += int(f.Increment)
		}
	case *http2.GoAwayFrame:
		goAway := *f
		c.GoAway = &goAway
	case *http2.SettingsFrame:
		if f.IsAck() {
			c.SettingsAcks++
			break
		}
		for i := range f.NumSettings() {
			c.Settings = append(c.Settings, f.Setting(i))
		}
		reply = true
	}
	if c.OnFrame != nil {
		c.OnFrame(id)
	}
	return reply
}

// Stream returns the response on stream id, which ReadLoop keeps updating. c.Mu must be held.
func (c *Client) Stream(id uint32) *Response {
	if c.streams[id] == nil {
		c.streams[id] = &Response{}
	}
	return c.streams[id]
}

// Await blocks until condition() returns true or the connection closes, and reports whether the
// condition was met. It calls condition() with c.Mu held.
func (c *Client) Await(condition func() bool) bool {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	for !condition() {
		if c.Err != nil {
			return false
		}
		c.changed.Wait()
	}
	return true
}

// Wait is like Await, but fails the test if the connection ends first.
func (c *Client) Wait(what string, condition func() bool) {
	c.t.Helper()
	if !c.Await(condition) {
		c.t.Fatalf("waiting for %s: %v; GOAWAY %v", what, c.Err, c.GoAway)
	}
}

// WaitResponse waits until stream id is complete or reset, and returns its response.
func (c *Client) WaitResponse(id uint32) (r Response) {
	c.t.Helper()
	c.Wait("stream "+strconv.Itoa(int(id)), func() bool { r = *c.Stream(id); return r.Complete || r.WasReset })
	return r
}

// WaitGoAway waits for a GOAWAY frame and returns it.
func (c *Client) WaitGoAway() (f *http2.GoAwayFrame) {
	c.t.Helper()
	c.Wait("GOAWAY", func() bool { f = c.GoAway; return f != nil })
	return f
}

// WaitClosed waits for the connection to end. It returns the last GOAWAY frame, if any, and the
// read error.
func (c *Client) WaitClosed() (*http2.GoAwayFrame, error) {
	c.Await(func() bool { return false })
	return c.GoAway, c.Err
}

// Done reports whether stream id is complete or reset.
func (c *Client) Done(id uint32) bool {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	r := c.Stream(id)
	return r.Complete || r.WasReset
}

// SendHeaders sends request headers or trailers, given as "name: value" lines.
func (c *Client) SendHeaders(id uint32, endStream bool, lines ...string) error {
	c.Mu.Lock()
	if _, ok := c.sendWindows[id]; !ok {
		c.sendWindows[id] = streamWindow
	}
	c.Mu.Unlock()
	c.WriteMu.Lock()
	defer c.WriteMu.Unlock()
	return c.WriteFields(id, endStream, lines...)
}

// Request opens stream id with a request, and fails the test if it cannot be sent.
func (c *Client) Request(id uint32, endStream bool, method, path string, fields ...string) {
	c.t.Helper()
	if err := c.SendHeaders(id, endStream, RequestFields(method, path, fields...)...); err != nil {
		c.t.Fatal(err)
	}
}

// SendData sends a DATA frame without regard to flow control.
func (c *Client) SendData(id uint32, endStream bool, data string) error {
	c.WriteMu.Lock()
	defer c.WriteMu.Unlock()
	return c.WriteData(id, endStream, []byte(data))
}

// SendWithinWindow sends a DATA frame once the stream's window allows it or the stream has ended.
func (c *Client) SendWithinWindow(id uint32, data string) error {
	c.Await(func() bool { return c.sendWindows[id] >= len(data) || c.Stream(id).WasReset })
	c.Mu.Lock()
	c.sendWindows[id] -= len(data)
	c.Sent[id] += len(data)
	c.Mu.Unlock()
	return c.SendData(id, false, data)
}

// BlockedFor reports whether the send window of the given stream stays too small for a full DATA
// frame throughout the duration d.
func (c *Client) BlockedFor(id uint32, d time.Duration) bool {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Millisecond) {
		c.Mu.Lock()
		open := c.sendWindows[id] >= 16<<10
		c.Mu.Unlock()
		if open {
			return false
		}
	}
	return true
}

// Cancel resets stream id with the code CANCEL.
func (c *Client) Cancel(id uint32) {
	c.t.Helper()
	c.WriteMu.Lock()
	defer c.WriteMu.Unlock()
	if err := c.WriteRSTStream(id, http2.ErrCodeCancel); err != nil {
		c.t.Fatal(err)
	}
}
