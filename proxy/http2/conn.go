package http2

import (
	"encoding/binary"
	"io"
	"slices"
	"sync"
	"time"
)

// Preface is what a client sends first (RFC 9113, section 3.4).
const Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

// IsPreface says whether b is the preface, or its beginning.
func IsPreface(b []byte) bool {
	n := min(len(b), len(Preface))
	return n > 0 && string(b[:n]) == Preface[:n]
}

// Config is what a Conn needs of its owner.
type Config struct {
	io.Writer               // the connection. One goroutine at a time writes
	Begin     func(*Stream) // has a request answered, and does not wait for that. The receiver calls Stream.Close at the end
	Over      func()        // Done is true, no request is open, and all is written. Does not wait. It may be called again

	Streams     int  // most requests at the same time; 0: any number
	HeaderBytes int  // most of a head; 0: 1 MB
	WebSockets  bool // they are offered
}

// Conn is a connection of a client.
type Conn struct {
	c    Config
	calm sync.Cond // signals on mu that a stream has ended, or that there is room in output

	// Only for the goroutine that calls Receive.
	preface int // bytes of it that have come
	greeted bool
	fields  decoder
	block   []byte    // a head that comes in several frames
	blockOf frame     // the first of them; stream 0: none
	since   time.Time // when the first of them came, or the client, if it has not greeted
	partial frame     // data that comes slowly: a frame of which only the beginning was taken
	missing int       // bytes of it that have not come
	last    uint32    // the latest stream
	final   uint32    // the latest one that is answered, once the client has been told
	begun   []*Stream

	mu      sync.Mutex
	streams map[uint32]*Stream // until their exchange has ended
	open    int                // those that count for SETTINGS_MAX_CONCURRENT_STREAMS
	early   early
	initial int // window of a new stream
	window  int // what the client takes on all streams
	owed    int // bytes that have come, and for which the client has not got room again
	wide    int // by how much the windows of streams have grown
	waiting []*Stream
	turn    *Stream // it sends next
	turns   int     // how many were given
	output  *output
	writing bool
	broken  bool // nothing can be written any more
	over    bool
	resized bool // the client has made the table of HPACK smaller: see appendHead
	leaving leaving
	asked   time.Time // when leaving began
	quiet   time.Time // when the last stream ended
	sent    int       // bytes of data
	spare   int       // how many frames may ask for nothing: see nuisance
	spared  time.Time // when time gave the last of them

	updateCredit int       // bytes of sent data for which WINDOW_UPDATE frames are still expected
	cancelsUntil time.Time // when the recent cancellations will have been paid off: see allowCancel
}

type leaving uint8

const (
	warned leaving = iota + 1 // the client has been told to send no more requests; some may be on their way
	told                      // it knows which ones will be answered
)

// warnedMost is how long a warned client may send requests. The answer to the ping takes one way there and back.
const warnedMost = 5 * time.Second

const (
	maxStream = 1<<31 - 1
	maxWindow = 1<<31 - 1
	window    = 65535 // at the beginning (RFC 9113, section 6.9.2)
)

// Settings that are sent or read.
const (
	settingTableSize       = 1
	settingEnablePush      = 2
	settingStreams         = 3
	settingWindow          = 4
	settingFrameSize       = 5
	settingHeaderBytes     = 6
	settingConnectProtocol = 8 // RFC 8441
	settingNoPriorities    = 9 // those of RFC 7540
)

// New greets the client.
func New(c Config) *Conn {
	now := time.Now()
	n := &Conn{c: c, since: now, quiet: now, spare: nuisances, spared: now, streams: map[uint32]*Stream{}, initial: window, window: window}
	n.calm.L = &n.mu
	n.fields.table.limit = tableSize
	n.mu.Lock()
	o := n.out()
	from := len(o.b)
	o.b = appendFrame(o.b, 0, kindSettings, 0, 0)
	set := func(id uint16, value int) {
		o.b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint16(o.b, id), uint32(value))
	}
	set(settingWindow, StreamWindow)
	set(settingFrameSize, maxFrame)
	set(settingNoPriorities, 1)
	if c.Streams > 0 {
		set(settingStreams, c.Streams)
	}
	if c.HeaderBytes > 0 {
		set(settingHeaderBytes, c.HeaderBytes+entryOverhead*100) // HTTP/2 counts more for each field
	} else {
		n.c.HeaderBytes = 1 << 20 // without a limit a client could take much memory by a few bytes of HPACK
	}
	if c.WebSockets {
		set(settingConnectProtocol, 1)
	}
	o.b[from+2] = byte(len(o.b) - from - frameHead)
	o.b = appendWindowUpdate(o.b, 0, ConnWindow-window)
	n.flush()
	return n
}

// Idle says since when the client has had no request open. false: it has one, or its last answer is being written.
func (c *Conn) Idle() (since time.Time, idle bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.quiet, len(c.streams) == 0 && !c.writing
}

// Slow says since when the client has been sending its greeting, or a head in several frames. Zero: it is not. Only
// for the goroutine that calls Receive.
func (c *Conn) Slow() (since time.Time) {
	if !c.greeted || c.blockOf.stream != 0 {
		return c.since
	}
	return since
}

// Done says whether the client knows that no further request will be answered, or cannot be told.
func (c *Conn) Done() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.leaving == told || c.over
}

// Leave asks the client to send its next requests on another connection. Those that are on their way are
// answered: it has seen this when it answers the ping.
func (c *Conn) Leave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.leaving > 0 || c.over {
		return
	}
	c.leaving, c.asked = warned, time.Now()
	o := c.out()
	o.b = appendGoAway(o.b, maxStream, NoError)
	o.b = append(appendFrame(o.b, 8, kindPing, 0, 0), "quorate\n"...)
	c.flushLater()
}

// Stop tells the client that only those requests are answered that have come. Over follows after the last of them.
func (c *Conn) Stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.over {
		c.goAway(NoError)
		c.flushLater()
	}
}

// goAway tells the client which requests are the last. c.mu is held.
func (c *Conn) goAway(why Code) {
	if c.leaving == told && why == NoError {
		return
	}
	if c.leaving < told {
		c.leaving, c.final = told, c.last // the client may never hear of a later one (RFC 9113, section 6.8)
	}
	o := c.out()
	o.b = appendGoAway(o.b, c.final, why)
}

// End ends all streams, because the connection is over, and waits until they are closed. false: the client cannot
// be reached any more.
func (c *Conn) End() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.end()
	for len(c.streams) > 0 || c.writing {
		c.calm.Wait()
	}
	return !c.broken
}

// end ends all streams. c.mu is held.
func (c *Conn) end() {
	c.over = true
	for _, s := range c.streams {
		c.abort(s)
	}
}

// abort ends a stream that the client no longer wants, or cannot get. c.mu is held.
func (c *Conn) abort(s *Stream) {
	s.gone = true
	c.closeIfDone(s)
	s.came.ring()
	s.room.ring()
}

// closeIfDone no longer counts a stream that has ended for both sides. c.mu is held.
func (c *Conn) closeIfDone(s *Stream) {
	if !s.closed && (s.gone || s.sent && s.whole) {
		s.closed = true
		c.open--
	}
}

// reset tells the client that a stream is over. c.mu is held.
func (c *Conn) reset(id uint32, why Code) {
	o := c.out()
	o.b = appendReset(o.b, id, why)
}

// creditConn gives the client room again on the connection for n bytes that have come. c.mu is held.
func (c *Conn) creditConn(n int) {
	if c.owed += n; c.owed >= ConnWindow/2 {
		o := c.out()
		o.b = appendWindowUpdate(o.b, 0, c.owed)
		c.owed = 0
	}
}

// creditStream gives the client room again on a stream for n bytes that were read. c.mu is held.
func (c *Conn) creditStream(s *Stream, n int) {
	if s.whole {
		return
	}
	b := &s.body
	if b.owed += n; b.owed < b.window/2 {
		return
	}
	more := b.owed
	if b.unread() == 0 && c.wide+b.window <= wideMost {
		more += b.window
		c.wide += b.window
		b.window *= 2
	}
	o := c.out()
	o.b = appendWindowUpdate(o.b, s.id, more)
	b.room += more
	b.owed = 0
}

// early are the last streams that ended before the client had sent all. What still comes on them is no error.
type early struct {
	ids  []uint32
	next int // the oldest, when there are mostEarly
}

const mostEarly = 256

func (e *early) add(id uint32) {
	if len(e.ids) < mostEarly {
		e.ids = append(e.ids, id)
		return
	}
	e.ids[e.next] = id
	e.next = (e.next + 1) % mostEarly
}

func (e *early) has(id uint32) bool { return slices.Contains(e.ids, id) }
