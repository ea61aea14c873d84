package http2

import (
	"encoding/binary"
	"time"

	"github.com/quorate/quorate/proxy/http1"
)

// A connError is a connection error (RFC 9113, section 5.4.1). It closes the connection with a
// GOAWAY.
type connError struct {
	code   Code
	reason string
}

var (
	errPreface  = &connError{ProtocolError, "invalid HTTP/2 connection preface"}
	errStreamID = &connError{ProtocolError, "frame with an invalid stream ID"}
	errBlock    = &connError{ProtocolError, "unexpected frame inside a header block"}
	errPadding  = &connError{ProtocolError, "padding exceeds the frame payload"}
	errSize     = &connError{FrameSizeError, "invalid frame size"}
	errSetting  = &connError{ProtocolError, "invalid SETTINGS value"}
	errWindow   = &connError{FlowControlError, "flow-control window exceeded"}
	errEnded    = &connError{StreamClosed, "frame on a closed stream"}
	errFields   = &connError{CompressionError, "malformed HPACK"}
)

// ErrFlood is returned by Receive when a client sends too many frames that make no progress on any
// request.
var ErrFlood = &connError{EnhanceYourCalm, "too many frames that carry no request"}

// Receive processes all complete frames in b and returns the number of bytes consumed. An error
// ends the connection; for a protocol error, Receive sends the GOAWAY itself.
func (c *Conn) Receive(b []byte) (taken int, err error) { return c.receive(b, false) }

// ReceiveSlow is like Receive, but also consumes the received part of an incomplete DATA frame.
// Call it when a frame has been incomplete for a long time.
func (c *Conn) ReceiveSlow(b []byte) (taken int, err error) { return c.receive(b, true) }

func (c *Conn) receive(b []byte, slow bool) (taken int, err error) {
	c.mu.Lock()
	for !c.closed {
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
		f, n, failed := c.nextFrame(b[taken:], slow)
		if failed == nil {
			if n == 0 {
				break
			}
			taken += n
			failed = c.handleFrame(&f)
		}
		if failed != nil {
			c.fail(failed)
			err = failed
		}
	}
	if err == nil && c.closed {
		err = ErrGone
	}
	c.dispatchNewStreams()
	c.flushAndUnlock()
	if err == nil {
		c.waitForBackpressure()
	}
	return taken, err
}

// nextFrame parses the next frame in b. If slow is set, it returns an incomplete, unpadded DATA
// frame in pieces, of which only the last has the frame's flags.
func (c *Conn) nextFrame(b []byte, slow bool) (f frame, n int, failed *connError) {
	if c.missing == 0 {
		f, n, failed = parseFrame(b)
		if n > 0 || failed != nil { // the frame is complete or invalid
			return f, n, failed
		}
		if !slow || len(b) <= frameHeaderLen {
			return f, 0, nil
		}
		if f = parseFrameHeader(b); f.kind != kindData || f.hasFlag(flagPadded) {
			return f, 0, nil
		}
		c.partial = f
		c.missing = payloadLength(b)
		n = frameHeaderLen
	}
	f = c.partial
	f.payload = b[n:min(len(b), n+c.missing)]
	if c.missing -= len(f.payload); c.missing > 0 {
		f.flags = 0
	}
	return f, n + len(f.payload), nil
}

// dispatchNewStreams passes the newly received requests to Config.Begin. Requests that the client
// has already cancelled are closed without being dispatched. c.mu must be held, and is released
// during the calls.
func (c *Conn) dispatchNewStreams() {
	if len(c.newStreams) == 0 {
		return
	}
	wanted := c.newStreams[:0]
	for _, s := range c.newStreams {
		if s.aborted {
			c.closeStream(s, NoError)
		} else {
			wanted = append(wanted, s)
		}
	}
	c.mu.Unlock()
	for _, s := range wanted {
		c.cfg.Begin(s)
	}
	clear(c.newStreams)
	c.newStreams = c.newStreams[:0]
	c.mu.Lock()
}

func (f *connError) Error() string { return f.reason }

// fail queues a GOAWAY for a connection error and aborts all streams. c.mu must be held.
func (c *Conn) fail(f *connError) {
	if c.client != nil {
		c.client.err = ErrMalformed
	}
	c.goAway(f.code)
	c.abortAll()
}

// handleFrame dispatches a frame by its type. c.mu must be held.
func (c *Conn) handleFrame(f *frame) *connError {
	if open := c.blockStart.stream; open != 0 && (f.kind != kindContinuation || f.stream != open) {
		return errBlock
	}
	if !c.gotSettings && f.kind != kindSettings {
		return errPreface
	}
	if c.client != nil {
		c.client.ping.noteFrame(f.kind)
	}
	switch f.kind {
	case kindData:
		return c.handleData(f)
	case kindHeaders:
		return c.handleHeaders(f)
	case kindContinuation:
		return c.handleContinuation(f)
	case kindReset:
		return c.handleReset(f)
	case kindSettings:
		return c.handleSettings(f)
	case kindPing:
		return c.handlePing(f)
	case kindWindowUpdate:
		return c.handleWindowUpdate(f)
	case kindPriority:
		return c.handlePriority(f)
	case kindPriorityUpdate:
		return c.handlePriorityUpdate(f)
	case kindPushPromise:
		return errStreamID
	case kindGoAway: // a server ignores it, because it opens no streams
		if f.stream != 0 {
			return errStreamID
		}
		if len(f.payload) < 8 {
			return errSize
		}
		if c.client != nil {
			c.handleServerGoAway(f.payload)
		}
	}
	return c.chargeFloodBudget()
}

func (c *Conn) handleData(f *frame) *connError {
	if !c.wasOpened(f.stream) {
		return errStreamID
	}
	data, ok := f.unpaddedPayload()
	if !ok {
		return errPadding
	}
	size, end := len(f.payload), f.hasFlag(flagEndStream)
	c.creditConn(size)
	s := c.streams[f.stream]
	if s == nil || s.aborted || s.receivedEnd {
		return c.handleClosedStreamFrame(f.stream, s, len(data) > 0)
	}
	s.body.available -= size
	c.refineRoundTrip(s, size)
	switch {
	case s.body.available < 0:
		return c.failStream(f.stream, s, FlowControlError)
	case c.client != nil && !s.hasResponse, s.contradictsLength(int64(len(data)), end):
		return c.failStream(f.stream, s, ProtocolError)
	}
	if s.left >= 0 {
		s.left -= int64(len(data))
	}
	s.body.write(data)
	s.receivedEnd = end
	c.closeIfDone(s)
	c.creditStream(s, size-len(data))
	s.readable.notify()
	if len(data) == 0 && !end {
		return c.chargeFloodBudget()
	}
	c.creditFloodBudget(len(data))
	return nil
}

// contradictsLength reports whether n more bytes of body exceed the declared length, or end the body too early.
func (s *Stream) contradictsLength(n int64, end bool) bool {
	if s.left < 0 {
		return false
	}
	return n > s.left || (end && n < s.left)
}

// wasOpened reports whether stream is a client stream that has left the idle state.
func (c *Conn) wasOpened(stream uint32) bool { return stream%2 == 1 && stream <= c.lastStreamID }

// handleClosedStreamFrame handles a frame for a stream that no longer accepts frames. If the server
// closed the stream first, the frame was already in flight and is ignored. Otherwise the stream is
// reset with STREAM_CLOSED.
//
// s is nil if the handler has also finished. The data argument is true if the frame carries body
// data. Such in-flight frames are not charged to the flood budget, because one window can hold many
// small frames. c.mu must be held.
func (c *Conn) handleClosedStreamFrame(id uint32, s *Stream, data bool) *connError {
	var onItsWay bool
	if s == nil {
		onItsWay = c.resetStreams.has(id)
	} else {
		onItsWay = s.aborted && !s.cancelled
	}
	switch {
	case c.client != nil: // see Stream.Release
		return nil
	case !onItsWay:
		return c.failStream(id, s, StreamClosed)
	case data:
		return nil
	}
	return c.chargeFloodBudget()
}

// failStream resets a stream because of a stream error. s is nil if the stream is already closed.
// The reset is charged to the flood budget, because a client that provokes resets causes as much
// work as one that sends them. c.mu must be held.
func (c *Conn) failStream(id uint32, s *Stream, why Code) *connError {
	c.queueReset(id, why)
	return c.abortAndCharge(s)
}

func (c *Conn) handleHeaders(f *frame) *connError {
	if f.stream%2 == 0 {
		return errStreamID
	}
	b, ok := f.unpaddedPayload()
	if !ok {
		return errPadding
	}
	if f.hasFlag(flagPriority) {
		if len(b) < 5 {
			return errSize
		}
		if dependsOn(b) == f.stream {
			return errStreamID
		}
		b = b[5:]
	}
	if f.hasFlag(flagEndHeaders) {
		return c.handleHeaderBlock(f, b)
	}
	c.blockStart = *f
	c.block = append([]byte(nil), b...)
	c.since = time.Now()
	c.blockStart.payload = nil
	return nil
}

// dependsOn returns the stream ID at the start of an RFC 7540 priority or of a PRIORITY_UPDATE
// payload.
func dependsOn(b []byte) uint32 { return binary.BigEndian.Uint32(b) & maxStream }

// maxBlock limits the size of a header block that spans several frames. A block larger than
// Config.HeaderBytes fails only its own request, but must still be decoded to keep the HPACK table
// synchronized. A block larger than both maxBlock and twice Config.HeaderBytes is treated as a
// flood and closes the connection.
const maxBlock = 1 << 20

func (c *Conn) handleContinuation(f *frame) *connError {
	if c.blockStart.stream == 0 {
		return errStreamID
	}
	c.block = append(c.block, f.payload...)
	if len(c.block) > max(2*c.cfg.HeaderBytes, maxBlock) {
		if c.client == nil {
			return ErrFlood
		}
		// A client has no dynamic table, so it can skip the block and fail only its stream.
		c.block = c.block[:0]
		if s := c.streams[f.stream]; s != nil && !s.aborted {
			c.queueReset(s.id, ProtocolError)
			c.abortStream(s)
		}
	}
	if !f.hasFlag(flagEndHeaders) {
		return c.chargeFloodBudget()
	}
	first, block := c.blockStart, c.block
	c.blockStart, c.block = frame{}, nil
	return c.handleHeaderBlock(&first, block)
}

// handleHeaderBlock decodes a complete block of request headers or trailers. Unwanted blocks are
// also decoded, because they update the HPACK table that later blocks refer to.
func (c *Conn) handleHeaderBlock(f *frame, block []byte) *connError {
	if c.client != nil {
		return c.handleResponseBlock(f, block)
	}
	s := c.streams[f.stream]
	opens := f.stream > c.lastStreamID
	end := f.hasFlag(flagEndStream)
	isForgotten := !opens && s == nil && !c.resetStreams.has(f.stream)
	isClosed := s != nil && s.closed && !s.aborted
	if isForgotten || isClosed {
		return errEnded
	}
	h := getHeaderBlock(c.cfg.HeaderBytes)
	defer putHeaderBlock(h)
	if opens {
		c.lastStreamID = f.stream
		s = c.newStream(f.stream)
	}
	c.decoder.startBlock(block, &h.scratch)
	var bad *http1.Error
	for c.decoder.next() {
		if bad == nil {
			bad = h.addField(&c.decoder.decodedField)
		}
		if bad != nil {
			h.keepForErrorResponse(&c.decoder.decodedField)
		}
	}
	switch {
	case c.decoder.bad:
		return errFields
	case opens:
		s.Bad = bad
		return c.openStream(s, h, end)
	case s == nil || s.aborted || s.receivedEnd:
		return c.handleClosedStreamFrame(f.stream, s, false)
	case !end || s.left > 0: // trailers must end the stream, after the whole body
		return c.failStream(f.stream, s, ProtocolError)
	case h.pseudo || (bad != nil && bad != errLong): // the trailers are malformed
		return c.failStream(f.stream, s, ProtocolError)
	}
	s.Trailers = h.appendTrailers(s.Trailers[:0], bad == nil)
	s.receivedEnd = true
	c.closeIfDone(s)
	s.readable.notify()
	return nil
}

// openStream queues a new request for dispatch, unless the connection is shutting down or has
// reached its stream limit.
func (c *Conn) openStream(s *Stream, h *headerBlock, end bool) *connError {
	if c.shutdown == goAwayFinal {
		return c.discardStream(s, end) // the final GOAWAY already excludes this stream
	}
	if c.shutdown == goAwayAnnounced && time.Since(c.shutdownStart) > maxShutdownGrace {
		c.goAway(NoError) // this stream is the last one served
	}
	if most := c.cfg.Streams; most > 0 && c.open >= most {
		c.queueReset(s.id, RefusedStream)
		return c.discardStream(s, end)
	}
	if s.Bad == nil {
		s.Request, s.Bad = h.appendTo(s.Request, end)
	}
	if s.Bad != nil {
		s.Request = h.appendMethod(s.Request[:0])
		s.RejectedContentType = h.findContentType()
	}
	s.priority, s.receivedEnd = h.priority, end
	if h.length >= 0 && !end {
		s.left = h.length
	}
	c.streams[s.id] = s
	c.open++
	c.newStreams = append(c.newStreams, s)
	return nil
}

// discardStream frees a stream whose request will not be served.
func (c *Conn) discardStream(s *Stream, end bool) *connError {
	if !end {
		c.resetStreams.add(s.id)
	}
	s.free()
	return c.chargeFloodBudget()
}

func (c *Conn) handleReset(f *frame) *connError {
	switch {
	case !c.wasOpened(f.stream):
		return errStreamID
	case len(f.payload) != 4:
		return errSize
	}
	s := c.streams[f.stream]
	if c.client != nil {
		c.handleServerReset(s, Code(binary.BigEndian.Uint32(f.payload)))
		return nil
	}
	if s != nil {
		s.cancelled = true
		if !s.aborted && !s.sentEnd && c.allowCancel() {
			c.abortStream(s)
			return nil
		}
	}
	return c.abortAndCharge(s)
}

func (c *Conn) handleSettings(f *frame) *connError {
	b := f.payload
	switch {
	case f.stream != 0:
		return errStreamID
	case f.hasFlag(flagAck) && len(b) > 0, len(b)%6 != 0:
		return errSize
	case f.hasFlag(flagAck):
		c.measureRoundTrip()
		return c.chargeFloodBudget()
	}
	c.gotSettings = true
	initial := c.initialWindow
	for ; len(b) > 0; b = b[6:] {
		value := binary.BigEndian.Uint32(b[2:])
		switch binary.BigEndian.Uint16(b) {
		case settingTableSize:
			c.tableShrunk = c.tableShrunk || value < tableSize
		case settingEnablePush, settingConnectProtocol, settingNoPriorities:
			if value > 1 {
				return errSetting
			}
		case settingStreams:
			if c.client != nil {
				c.client.maxStreams = int(min(value, maxStream))
			}
		case settingHeaderBytes:
			if c.client != nil {
				c.client.maxHeaderListSize = int(min(value, maxHeaderBytes))
			}
		case settingFrameSize:
			if value < maxFrame || value >= 1<<24 {
				return errSetting
			}
		case settingWindow:
			if value > maxWindow {
				return errWindow
			}
			initial = int(value)
		}
	}
	if initial != c.initialWindow {
		for _, s := range c.streams {
			if !growWindow(&s.window, initial-c.initialWindow) {
				return errWindow
			}
		}
		c.initialWindow = initial
		c.giveTurn()
	}
	o := c.outputBuffer()
	o.b = appendFrameHeader(o.b, 0, kindSettings, flagAck, 0)
	return c.chargeFloodBudget()
}

func (c *Conn) handlePing(f *frame) *connError {
	switch {
	case f.stream != 0:
		return errStreamID
	case len(f.payload) != 8:
		return errSize
	case f.hasFlag(flagAck) && string(f.payload[:len(probePrefix)]) == probePrefix:
		if s := c.streams[binary.BigEndian.Uint32(f.payload[len(probePrefix):])]; s != nil {
			s.probes--
			s.readable.notify()
		}
		return c.chargeFloodBudget()
	case f.hasFlag(flagAck):
		if c.shutdown == goAwayAnnounced {
			c.goAway(NoError)
			if len(c.streams) == 0 {
				c.closed = true
			}
		}
		return c.chargeFloodBudget()
	}
	o := c.outputBuffer()
	o.b = append(appendFrameHeader(o.b, 8, kindPing, flagAck, 0), f.payload...)
	return c.chargeFloodBudget()
}

func (c *Conn) handleWindowUpdate(f *frame) *connError {
	if len(f.payload) != 4 {
		return errSize
	}
	more := int(binary.BigEndian.Uint32(f.payload) & maxWindow)
	if f.stream == 0 {
		if more == 0 {
			return errStreamID
		}
		if !growWindow(&c.window, more) {
			return errWindow
		}
		c.giveTurn()
		return c.countWindowUpdate()
	}
	if !c.wasOpened(f.stream) {
		return errStreamID
	}
	s := c.streams[f.stream]
	switch {
	case more == 0:
		return c.failStream(f.stream, s, ProtocolError)
	case s == nil:
	case !growWindow(&s.window, more):
		return c.failStream(f.stream, s, FlowControlError)
	default:
		c.giveTurn()
	}
	return c.countWindowUpdate()
}

// growWindow adds delta to a send window, unless the result would exceed maxWindow. The sum can
// overflow an int on 32-bit platforms.
func growWindow(window *int, delta int) bool {
	if int64(*window)+int64(delta) > maxWindow {
		return false
	}
	*window += delta
	return true
}

// handlePriority validates a PRIORITY frame and otherwise ignores it, because RFC 7540 priorities
// are deprecated.
func (c *Conn) handlePriority(f *frame) *connError {
	switch {
	case f.stream == 0:
		return errStreamID
	case len(f.payload) != 5:
		return errSize
	case dependsOn(f.payload) == f.stream:
		return errStreamID
	}
	return c.chargeFloodBudget()
}

func (c *Conn) handlePriorityUpdate(f *frame) *connError {
	switch {
	case f.stream != 0:
		return errStreamID
	case len(f.payload) < 4:
		return errSize
	case dependsOn(f.payload)%2 == 0: // stream 0, or a push stream that was never promised (RFC 9218, section 7.1)
		return errStreamID
	}
	if s := c.streams[dependsOn(f.payload)]; s != nil {
		s.priority.parse(f.payload[4:])
	}
	return c.chargeFloodBudget()
}
