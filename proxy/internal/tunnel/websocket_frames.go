package tunnel

import "encoding/binary"

const opcodeClose = 0x8

// goingAwayFrame is an unmasked Close frame with status 1001 (RFC 6455, section 7.4.1).
var goingAwayFrame = []byte{0x80 | opcodeClose, 2, 1001 >> 8, 1001 & 0xff}

// frameScanner tracks the frame boundaries in one direction of a WebSocket (RFC 6455, section 5.2). It does
// not validate the frames.
type frameScanner struct {
	payload uint64   // bytes of the current frame's payload that are still to come
	header  [14]byte // the current frame's header, while it is incomplete
	filled  int      // the number of header bytes received so far
	closed  bool     // a Close frame has been sent in this direction, or is being sent
}

func (s *frameScanner) atBoundary() bool { return s.filled == 0 && s.payload == 0 }

// scan consumes b and returns its length. If the stop argument is true, it consumes only the bytes
// up to the next frame boundary, and returns their number.
func (s *frameScanner) scan(b []byte, stop bool) (n int) {
	for n < len(b) && !(stop && s.atBoundary()) {
		if s.payload > 0 {
			skip := min(s.payload, uint64(len(b)-n))
			s.payload -= skip
			n += int(skip)
			continue
		}
		s.header[s.filled] = b[n]
		s.filled++
		n++
		if length, complete := payloadLength(s.header[:s.filled]); complete {
			s.payload, s.filled = length, 0
			s.closed = s.closed || s.header[0]&0x0f == opcodeClose
		}
	}
	return n
}

// payloadLength decodes the payload length of a frame header, if the header is complete.
func payloadLength(header []byte) (length uint64, complete bool) {
	if len(header) < 2 {
		return 0, false
	}
	withoutKey := len(header) - 4*int(header[1]>>7) // a masked frame's header ends with a 4-byte key, after the length
	switch short := header[1] & 0x7f; {
	case short < 126 && withoutKey == 2:
		return uint64(short), true
	case short == 126 && withoutKey == 4:
		return uint64(binary.BigEndian.Uint16(header[2:])), true
	case short == 127 && withoutKey == 10:
		return binary.BigEndian.Uint64(header[2:]), true
	}
	return 0, false
}
