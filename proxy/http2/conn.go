package http2

import (
	"encoding/binary"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/proxy/internal/windowbudget"
)

// Preface is the client connection preface (RFC 9113, section 3.4).
const Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

// IsPreface reports whether b starts with the connection preface or is a non-empty prefix of it.
func IsPreface(b []byte) bool {
	n := min(len(b), len(Preface))
	return n > 0 && string(b[:n]) == Preface[:n]
}

// Config connects a Conn to the server that owns it.
type Config struct {
	io.Writer // the network connection; writes are never concurrent
	// Begin starts serving a request and must not block. The handler calls Stream.Close when it has
	// finished.
	Begin func(*Stream)
	// Over is called once the connection can be closed: Conn.Done returns true, no stream is open
	// and all output has been written. Over must not block, and it may be called more than once.
	Over func()

	Streams     int  // maximum number of concurrent streams; 0 means unlimited
	HeaderBytes int  // maximum size of the request headers; 0 means 1 MiB
	WebSockets  bool // advertise extended CONNECT (RFC 8441)

	Windows *windowbudget.Budget // lets the receive windows grow beyond 1 MiB; can be nil
}

// Conn is one side of an HTTP/2 connection.
type Conn struct {
	cfg    Config
	client *clientState // nil on the server side
	cond   sync.Cond    // uses mu; signalled when a stream ends or the output queue drains

	// These fields are used only by the goroutine that calls Receive.
	preface        int // bytes of the preface received so far
	gotSettings    bool
	decoder        decoder
	block          []byte    // header block that awaits CONTINUATION frames
	blockStart     frame     // HEADERS frame that started the pending block; its stream is 0 if none is pending
	since          time.Time // when the wait for the first SETTINGS or for the rest of a header block started
	partial        frame     // header of a DATA frame that is being consumed in pieces
	missing        int       // payload bytes of that partial DATA frame that are still to come
	lastStreamID   uint32    // highest stream ID that the client has opened
	goAwayStreamID uint32    // last stream ID sent in the final GOAWAY
	newStreams     []*Stream

	mu                  sync.Mutex
	streams             map[uint32]*Stream // a stream stays here until its handler closes it
	open                int                // streams that count towards SETTINGS_MAX_CONCURRENT_STREAMS
	resetStreams        resetStreams
	initialWindow       int // send window of a new stream
	window              int // connection-level send window
	pendingWindowUpdate int // bytes received but not yet returned in a WINDOW_UPDATE
	windowGrowth        int // bytes by which all streams' receive windows have grown in total
	connWindowGrowth    int // bytes by which the connection's receive window has grown
	waiting             []*Stream
	turn                *Stream // the waiting stream chosen to send next
	turns               uint    // how often giveTurn has chosen a stream
	output              *output
	writing             bool // a goroutine is responsible for the queued frames
	gathering           bool // the write has not started, because its goroutine has yielded; see flushAndUnlock
	broken              bool // a write has failed
	closed              bool
	tableShrunk         bool // the client has reduced its HPACK table size; see appendHeaderFrames
	shutdown            shutdownState
	shutdownStart       time.Time // when the first GOAWAY was queued
	idleSince           time.Time // when the last stream ended
	sent                int64     // total DATA bytes sent
	floodBudget         int       // unproductive frames still allowed; see chargeFloodBudget
	floodRefilled       time.Time // when floodBudget was last refilled by the passage of time

	prefaceSent time.Time     // zero once roundTrip has been measured
	roundTrip   time.Duration // maxRoundTrip until then

	updateCredit int       // sent DATA bytes that can still justify a WINDOW_UPDATE; see countWindowUpdate
	cancelsUntil time.Time // state of the cancellation rate limiter; see allowCancel
}

type shutdownState uint8

const (
	goAwayAnnounced shutdownState = iota + 1 // first GOAWAY sent; requests already in flight are still accepted
	goAwayFinal                              // GOAWAY with the last stream ID sent; new streams are ignored
)

// maxShutdownGrace is how long new streams are accepted after the first GOAWAY if the client does
// not acknowledge the PING that follows it. The acknowledgement normally takes one round trip.
const maxShutdownGrace = 5 * time.Second

const (
	maxStream     = 1<<31 - 1
	maxWindow     = 1<<31 - 1
	defaultWindow = 65535 // initial flow-control window (RFC 9113, section 6.9.2)
)

// SETTINGS identifiers.
const (
	settingTableSize       = 1
	settingEnablePush      = 2
	settingStreams         = 3
	settingWindow          = 4
	settingFrameSize       = 5
	settingHeaderBytes     = 6
	settingConnectProtocol = 8 // RFC 8441
	settingNoPriorities    = 9 // SETTINGS_NO_RFC7540_PRIORITIES
)

// maxHeaderBytes caps Config.HeaderBytes, so that it fits into a SETTINGS value, and twice the limit
// into a 32-bit int.
const maxHeaderBytes = 512 << 20

func newConn(c Config) *Conn {
	now := time.Now()
	n := &Conn{cfg: c, since: now, idleSince: now, floodBudget: baseFloodBudget, floodRefilled: now, streams: map[uint32]*Stream{}, initialWindow: defaultWindow, window: defaultWindow}
	n.cond.L = &n.mu
	n.prefaceSent, n.roundTrip = now, maxRoundTrip
	n.decoder.table.limit = tableSize
	return n
}

func appendSetting(to []byte, id uint16, value int) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint16(to, id), uint32(value))
}

// New returns the server side of a connection, and sends its preface.
func New(c Config) *Conn {
	n := newConn(c)
	n.mu.Lock()
	o := n.outputBuffer()
	from := len(o.b)
	o.b = appendFrameHeader(o.b, 0, kindSettings, 0, 0)
	set := func(id uint16, value int) { o.b = appendSetting(o.b, id, value) }
	set(settingWindow, StreamWindow)
	set(settingFrameSize, maxFrame)
	set(settingNoPriorities, 1)
	if c.Streams > 0 {
		set(settingStreams, c.Streams)
	}
	if c.HeaderBytes > 0 {
		n.cfg.HeaderBytes = min(c.HeaderBytes, maxHeaderBytes)
		// HTTP/2 counts entryOverhead extra bytes per field against this limit, so add an allowance
		// for 100 fields.
		set(settingHeaderBytes, n.cfg.HeaderBytes+entryOverhead*100)
	} else {
		n.cfg.HeaderBytes = 1 << 20 // without a limit, a small HPACK block could expand to fill the memory
	}
	if c.WebSockets {
		set(settingConnectProtocol, 1)
	}
	o.b[from+2] = byte(len(o.b) - from - frameHeaderLen)
	o.b = appendWindowUpdate(o.b, 0, ConnWindow-defaultWindow)
	n.flushAndUnlock()
	return n
}

// Idle reports whether the connection has no open stream and no write in progress, and since when
// it has had no stream.
func (c *Conn) Idle() (since time.Time, idle bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.idleSince, len(c.streams) == 0 && !c.writing
}

// Slow returns the time at which the connection started waiting for the client's preface or for the
// rest of a header block. It returns the zero time if it is waiting for neither. Only the goroutine
// that calls Receive may call it.
func (c *Conn) Slow() (since time.Time) {
	if !c.gotSettings || c.blockStart.stream != 0 {
		return c.since
	}
	return since
}

// Done reports whether the final GOAWAY has been queued or the connection is closed. In both cases
// no new request will be served.
func (c *Conn) Done() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.shutdown == goAwayFinal || c.closed
}

// Leave starts a graceful shutdown (RFC 9113, section 6.8). It sends a GOAWAY with the maximum
// stream ID, followed by a PING. Requests already in flight are still served. The PING
// acknowledgement proves that the client has seen the GOAWAY, and triggers the final GOAWAY.
func (c *Conn) Leave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.shutdown > 0 || c.closed {
		return
	}
	c.shutdown, c.shutdownStart = goAwayAnnounced, time.Now()
	o := c.outputBuffer()
	o.b = appendGoAway(o.b, maxStream, NoError)
	o.b = append(appendFrameHeader(o.b, 8, kindPing, 0, 0), "quorate\n"...)
	c.flushLater()
}

// Stop sends the final GOAWAY immediately, so only requests already received are served.
// Config.Over is called after the last of them.
func (c *Conn) Stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.goAway(NoError)
		c.flushLater()
	}
}

// goAway queues a GOAWAY with the ID of the last stream that will be served. c.mu must be held.
func (c *Conn) goAway(why Code) {
	if c.shutdown == goAwayFinal && why == NoError {
		return
	}
	if c.shutdown < goAwayFinal {
		c.shutdown, c.goAwayStreamID = goAwayFinal, c.lastStreamID // a later GOAWAY must not increase the ID (RFC 9113, section 6.8)
	}
	if c.client != nil {
		c.goAwayStreamID = 0 // the server has opened no stream
	}
	o := c.outputBuffer()
	o.b = appendGoAway(o.b, c.goAwayStreamID, why)
}

// End aborts all streams and waits until their handlers have closed them. Call it when the
// connection has ended. It returns false if a write has failed, which means that the client is
// unreachable.
func (c *Conn) End() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.abortAll()
	for len(c.streams) > 0 || c.writing {
		c.cond.Wait()
	}
	return !c.broken
}

// abortAll marks the connection as closed and aborts all streams. c.mu must be held.
func (c *Conn) abortAll() {
	c.closed = true
	for _, s := range c.streams {
		c.abortStream(s)
	}
}

// abortStream marks a stream whose response is no longer wanted or cannot be delivered, and wakes
// its reader and writer. c.mu must be held.
func (c *Conn) abortStream(s *Stream) {
	s.aborted = true
	c.closeIfDone(s)
	s.readable.notify()
	s.writable.notify()
}

// closeIfDone stops counting s as open once it is aborted or complete in both directions. c.mu must
// be held.
func (c *Conn) closeIfDone(s *Stream) {
	if s.closed {
		return
	}
	if s.aborted || (s.sentEnd && s.receivedEnd) {
		s.closed = true
		c.open--
	}
}

// queueReset queues an RST_STREAM frame. c.mu must be held.
func (c *Conn) queueReset(id uint32, why Code) {
	o := c.outputBuffer()
	o.b = appendReset(o.b, id, why)
	if c.client != nil {
		c.countClientReset()
	}
}

// resetStreams is a ring of the most recent streams that the server closed before the request was
// complete. Frames for them may still be in flight, and are not a protocol error.
type resetStreams struct {
	ids  []uint32
	next int // index of the oldest ID once the ring is full
}

const maxResetStreams = 256

func (e *resetStreams) add(id uint32) {
	if len(e.ids) < maxResetStreams {
		e.ids = append(e.ids, id)
		return
	}
	e.ids[e.next] = id
	e.next = (e.next + 1) % maxResetStreams
}

func (e *resetStreams) has(id uint32) bool { return slices.Contains(e.ids, id) }
