package http2

import (
	"encoding/binary"
	"time"

	"github.com/quorate/quorate/proxy/http1"
)

// fault is an error of the connection. It ends it.
type fault struct {
	code Code
	why  string
}

var (
	errPreface  = &fault{ProtocolError, "invalid HTTP/2 connection preface"}
	errStreamID = &fault{ProtocolError, "frame with an invalid stream ID"}
	errBlock    = &fault{ProtocolError, "unexpected frame inside a header block"}
	errPadding  = &fault{ProtocolError, "padding exceeds the frame payload"}
	errSize     = &fault{FrameSizeError, "invalid frame size"}
	errSetting  = &fault{ProtocolError, "invalid SETTINGS value"}
	errWindow   = &fault{FlowControlError, "flow-control window exceeded"}
	errEnded    = &fault{StreamClosed, "frame on a closed stream"}
	errFields   = &fault{CompressionError, "malformed HPACK"}
)

// ErrFlood is what Receive returns when a client makes too much work.
var ErrFlood = &fault{EnhanceYourCalm, "too many frames that carry no request"}

// Receive handles what has come on the connection, and returns how much of b it has taken: all whole frames. An
// error ends the connection. The client has been told why.
func (c *Conn) Receive(b []byte) (taken int, err error) { return c.receive(b, false) }

// ReceiveSlow is Receive when a frame does not become whole for long. If it brings data, what there is of it is taken.
func (c *Conn) ReceiveSlow(b []byte) (taken int, err error) { return c.receive(b, true) }

func (c *Conn) receive(b []byte, slow bool) (taken int, err error) {
	c.mu.Lock()
	for !c.over {
		if c.preface < len(Preface) {
			n := min(len(Preface)-c.preface, len(b)-taken)
			if n == 0 {
				break
			}
			if string(b[taken:taken+n]) != Preface[c.preface:c.preface+n] {
				c.fail(errPreface)
				err = errPreface
				break
			}
			taken += n
			c.preface += n
			continue
		}
		f, n, failed := c.cut(b[taken:], slow)
		if failed == nil {
			if n == 0 {
				break
			}
			taken += n
			failed = c.handle(&f)
		}
		if failed != nil {
			c.fail(failed)
			err = failed
		}
	}
	if err == nil && c.over {
		err = ErrGone
	}
	c.begin()
	c.flush()
	if err == nil {
		c.restrain()
	}
	return taken, err
}

// cut cuts the next frame off b, or a part of one that comes slowly.
func (c *Conn) cut(b []byte, slow bool) (f frame, n int, failed *fault) {
	if c.missing == 0 {
		if f, n, failed = cut(b); n > 0 || !slow || failed != nil || len(b) <= frameHead {
			return f, n, failed
		}
		if f = headOf(b); f.kind != kindData || f.has(flagPadded) {
			return f, 0, nil
		}
		c.partial, c.missing, n = f, lengthOf(b), frameHead
	}
	f = c.partial
	f.payload = b[n:min(len(b), n+c.missing)]
	if c.missing -= len(f.payload); c.missing > 0 {
		f.flags = 0
	}
	return f, n + len(f.payload), nil
}

// begin begins the requests that have come. Those that the client has cancelled already cost nothing more. c.mu is
// held, but not meanwhile.
func (c *Conn) begin() {
	if len(c.begun) == 0 {
		return
	}
	wanted := c.begun[:0]
	for _, s := range c.begun {
		if s.gone {
			c.drop(s, NoError)
		} else {
			wanted = append(wanted, s)
		}
	}
	c.mu.Unlock()
	for _, s := range wanted {
		c.c.Begin(s)
	}
	clear(c.begun)
	c.begun = c.begun[:0]
	c.mu.Lock()
}

func (f *fault) Error() string { return f.why }

// fail ends the connection because of an error. c.mu is held.
func (c *Conn) fail(f *fault) {
	c.goAway(f.code)
	c.end()
}

// handle does what a frame asks for. c.mu is held.
func (c *Conn) handle(f *frame) *fault {
	if open := c.blockOf.stream; open != 0 && (f.kind != kindContinuation || f.stream != open) {
		return errBlock
	}
	if !c.greeted && f.kind != kindSettings {
		return errPreface
	}
	switch f.kind {
	case kindData:
		return c.data(f)
	case kindHeaders:
		return c.headers(f)
	case kindContinuation:
		return c.continuation(f)
	case kindReset:
		return c.resetBy(f)
	case kindSettings:
		return c.settings(f)
	case kindPing:
		return c.ping(f)
	case kindWindowUpdate:
		return c.windowUpdate(f)
	case kindPriority:
		return c.priority(f)
	case kindPriorityUpdate:
		return c.priorityUpdate(f)
	case kindPushPromise:
		return errStreamID
	case kindGoAway: // the client opens no more streams, and a server does not open any
		if f.stream != 0 {
			return errStreamID
		}
		if len(f.payload) < 8 {
			return errSize
		}
	}
	return c.nuisance()
}

func (c *Conn) data(f *frame) *fault {
	if !c.opened(f.stream) {
		return errStreamID
	}
	data, ok := f.content()
	if !ok {
		return errPadding
	}
	size, end := len(f.payload), f.has(flagEndStream)
	c.creditConn(size)
	s := c.streams[f.stream]
	if s == nil || s.gone || s.whole {
		return c.late(f.stream, s, len(data) > 0)
	}
	s.body.room -= size
	switch {
	case s.body.room < 0:
		return c.refuse(f.stream, s, FlowControlError)
	case s.left >= 0 && (int64(len(data)) > s.left || end && int64(len(data)) < s.left):
		return c.refuse(f.stream, s, ProtocolError)
	}
	if s.left >= 0 {
		s.left -= int64(len(data))
	}
	s.body.put(data)
	s.whole = end
	c.closeIfDone(s)
	c.creditStream(s, size-len(data))
	s.came.ring()
	if len(data) == 0 && !end {
		return c.nuisance()
	}
	c.useful(len(data))
	return nil
}

// opened says whether the client has used a stream.
func (c *Conn) opened(stream uint32) bool { return stream%2 == 1 && stream <= c.last }

// late handles a frame for a stream that has ended. If quorate has ended it before the client did, the frame was on
// its way. Otherwise the client is told. s is nil if its exchange has ended, too. data: there can be many, if they are
// small. c.mu is held.
func (c *Conn) late(id uint32, s *Stream, data bool) *fault {
	switch onItsWay := s == nil && c.early.has(id) || s != nil && s.gone && !s.cancelled; {
	case !onItsWay:
		return c.refuse(id, s, StreamClosed)
	case data:
		return nil
	}
	return c.nuisance()
}

// refuse ends a stream because of what the client has sent on it. s is nil if it had ended. A client that has its
// requests reset makes as much work as one that resets them. c.mu is held.
func (c *Conn) refuse(id uint32, s *Stream, why Code) *fault {
	c.reset(id, why)
	return c.giveUp(s)
}

func (c *Conn) headers(f *frame) *fault {
	if f.stream%2 == 0 {
		return errStreamID
	}
	b, ok := f.content()
	if !ok {
		return errPadding
	}
	if f.has(flagPriority) {
		if len(b) < 5 {
			return errSize
		}
		if dependsOn(b) == f.stream {
			return errStreamID
		}
		b = b[5:]
	}
	if f.has(flagEndHeaders) {
		return c.head(f, b)
	}
	c.blockOf, c.block, c.since = *f, append([]byte(nil), b...), time.Now()
	c.blockOf.payload = nil
	return nil
}

// dependsOn is the stream in the fields of a priority of RFC 7540, which mean nothing else any more.
func dependsOn(b []byte) uint32 { return binary.BigEndian.Uint32(b) & maxStream }

// maxBlock bounds a header block that spans several frames. A block above Config.HeaderBytes fails only its own
// request, but it must still be decoded to keep the HPACK table in step. A block above this size is a flood.
const maxBlock = 1 << 20

func (c *Conn) continuation(f *frame) *fault {
	if c.blockOf.stream == 0 {
		return errStreamID
	}
	c.block = append(c.block, f.payload...)
	if len(c.block) > max(2*c.c.HeaderBytes, maxBlock) {
		return ErrFlood
	}
	if !f.has(flagEndHeaders) {
		return c.nuisance()
	}
	first, block := c.blockOf, c.block
	c.blockOf, c.block = frame{}, nil
	return c.head(&first, block)
}

// head reads a head, or trailers. Also those are read that nobody wants, because later ones may refer to them.
func (c *Conn) head(f *frame, block []byte) *fault {
	s, opens, end := c.streams[f.stream], f.stream > c.last, f.has(flagEndStream)
	if !opens && s == nil && !c.early.has(f.stream) {
		return errEnded
	}
	h := takeHead(c.c.HeaderBytes)
	defer giveHead(h)
	if opens {
		c.last = f.stream
		s = c.newStream(f.stream)
	}
	c.fields.begin(block, &h.texts)
	var bad *http1.Error
	for c.fields.next() {
		if bad == nil {
			bad = h.add(c.fields.name, c.fields.value)
		} else if string(c.fields.name) == ":method" {
			h.keep(method, c.fields.value) // the error response depends on it
		}
	}
	switch {
	case c.fields.bad:
		return errFields
	case opens:
		s.Bad = bad
		return c.request(s, h, end)
	case s == nil || s.gone || s.whole:
		return c.late(f.stream, s, false)
	case !end || bad != nil && bad != errLong || h.pseudo || s.left > 0:
		return c.refuse(f.stream, s, ProtocolError)
	}
	s.Trailers = h.appendTrailers(s.Trailers[:0], bad == nil)
	s.whole = true
	c.closeIfDone(s)
	s.came.ring()
	return nil
}

// request begins a request, if it may.
func (c *Conn) request(s *Stream, h *head, end bool) *fault {
	if c.leaving == told {
		return c.decline(s, end) // the client knows
	}
	if c.leaving == warned && time.Since(c.asked) > warnedMost {
		c.goAway(NoError) // this is the last one
	}
	if most := c.c.Streams; most > 0 && c.open >= most {
		c.reset(s.id, RefusedStream)
		return c.decline(s, end)
	}
	if s.Bad == nil {
		s.Request, s.Bad = h.appendTo(s.Request, end)
	}
	if s.Bad != nil {
		s.Request = h.appendMethod(s.Request[:0])
	}
	s.order, s.whole = h.order, end
	if h.length >= 0 && !end {
		s.left = h.length
	}
	c.streams[s.id] = s
	c.open++
	c.begun = append(c.begun, s)
	return nil
}

// decline forgets a request that is not answered.
func (c *Conn) decline(s *Stream, end bool) *fault {
	if !end {
		c.early.add(s.id)
	}
	s.free()
	return c.nuisance()
}

func (c *Conn) resetBy(f *frame) *fault {
	switch {
	case !c.opened(f.stream):
		return errStreamID
	case len(f.payload) != 4:
		return errSize
	}
	s := c.streams[f.stream]
	if s != nil {
		s.cancelled = true
		if !s.gone && !s.sent && c.allowCancel() {
			c.abort(s)
			return nil
		}
	}
	return c.giveUp(s)
}

func (c *Conn) settings(f *frame) *fault {
	b := f.payload
	switch {
	case f.stream != 0:
		return errStreamID
	case f.has(flagAck) && len(b) > 0, len(b)%6 != 0:
		return errSize
	case f.has(flagAck):
		return c.nuisance()
	}
	c.greeted = true
	initial := c.initial
	for ; len(b) > 0; b = b[6:] {
		value := int(binary.BigEndian.Uint32(b[2:]))
		switch binary.BigEndian.Uint16(b) {
		case settingTableSize:
			c.resized = c.resized || value < tableSize
		case settingEnablePush, settingConnectProtocol, settingNoPriorities:
			if value > 1 {
				return errSetting
			}
		case settingFrameSize:
			if value < maxFrame || value >= 1<<24 {
				return errSetting
			}
		case settingWindow:
			if value > maxWindow {
				return errWindow
			}
			initial = value
		}
	}
	if initial != c.initial {
		for _, s := range c.streams {
			if s.window += initial - c.initial; s.window > maxWindow {
				return errWindow
			}
		}
		c.initial = initial
		c.giveTurn()
	}
	o := c.out()
	o.b = appendFrame(o.b, 0, kindSettings, flagAck, 0)
	return c.nuisance()
}

func (c *Conn) ping(f *frame) *fault {
	switch {
	case f.stream != 0:
		return errStreamID
	case len(f.payload) != 8:
		return errSize
	case f.has(flagAck) && string(f.payload[:len(probePrefix)]) == probePrefix:
		if s := c.streams[binary.BigEndian.Uint32(f.payload[len(probePrefix):])]; s != nil {
			s.probes--
			s.came.ring()
		}
		return c.nuisance()
	case f.has(flagAck):
		if c.leaving == warned {
			c.goAway(NoError)
			if len(c.streams) == 0 {
				c.over = true
			}
		}
		return c.nuisance()
	}
	o := c.out()
	o.b = append(appendFrame(o.b, 8, kindPing, flagAck, 0), f.payload...)
	return c.nuisance()
}

func (c *Conn) windowUpdate(f *frame) *fault {
	if len(f.payload) != 4 {
		return errSize
	}
	more := int(binary.BigEndian.Uint32(f.payload) & maxWindow)
	if f.stream == 0 {
		if more == 0 {
			return errStreamID
		}
		if c.window += more; c.window > maxWindow {
			return errWindow
		}
		c.giveTurn()
		return c.countWindowUpdate()
	}
	if !c.opened(f.stream) {
		return errStreamID
	}
	s := c.streams[f.stream]
	switch {
	case more == 0:
		return c.refuse(f.stream, s, ProtocolError)
	case s == nil:
	case s.window+more > maxWindow:
		return c.refuse(f.stream, s, FlowControlError)
	default:
		s.window += more
		c.giveTurn()
	}
	return c.countWindowUpdate()
}

// priority ignores the priorities of RFC 7540, but for what no client may say.
func (c *Conn) priority(f *frame) *fault {
	switch {
	case f.stream == 0:
		return errStreamID
	case len(f.payload) != 5:
		return errSize
	case dependsOn(f.payload) == f.stream:
		return errStreamID
	}
	return c.nuisance()
}

func (c *Conn) priorityUpdate(f *frame) *fault {
	switch {
	case f.stream != 0:
		return errStreamID
	case len(f.payload) < 4:
		return errSize
	case dependsOn(f.payload)%2 == 0: // stream 0, or a push stream that was never promised (RFC 9218, section 7.1)
		return errStreamID
	}
	if s := c.streams[dependsOn(f.payload)]; s != nil {
		s.order.read(f.payload[4:])
	}
	return c.nuisance()
}
