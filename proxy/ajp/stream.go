package ajp

import (
	"errors"
	"fmt"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/http1"
)

// Protocol errors of a worker. The connection cannot be reused after any of them.
var (
	errMagic               = errors.New("ajp: invalid magic number in response packet")
	errType                = errors.New("ajp: unknown packet type")
	errLength              = errors.New("ajp: length field does not match the packet size")
	errString              = errors.New("ajp: string does not fit in its packet")
	errCode                = errors.New("ajp: unknown header code")
	errName                = errors.New("ajp: malformed header name")
	errValue               = errors.New("ajp: control character in a header")
	errStatus              = errors.New("ajp: invalid response status")
	errDuplicateHeaders    = errors.New("ajp: response headers sent twice")
	errBodyBeforeHeaders   = errors.New("ajp: response body before the response headers")
	errEndWithoutHeaders   = errors.New("ajp: response ended without headers")
	errDataAfterEnd        = errors.New("ajp: unexpected data after the end of the response")
	errChunkRequestPending = errors.New("ajp: the worker requested a body chunk before receiving the previous one")
	errEmptyChunkRequest   = errors.New("ajp: the worker requested a body chunk of 0 bytes")
	errChunkRequestPastEnd = errors.New("ajp: the worker requested data past the end of the body")
)

// An Event is the kind of result that Stream.Next returns.
type Event uint8

const (
	More    Event = iota // more input is needed
	Headers              // SEND_HEADERS of an interim or final response
	Data                 // response body data, possibly only part of a chunk
	Flush                // the data so far should be flushed to the client
	Ask                  // GET_BODY_CHUNK: the worker requests more of the request body
	End
)

// Types of the packets that a worker sends.
const (
	sendBody    = 3
	sendHeaders = 4
	endResponse = 5
	getBody     = 6
)

// maxEmptyPackets limits how many empty (end-of-body) packets are sent for one request. A worker
// repeats GET_BODY_CHUNK when its application reads again after EOF, but a worker that keeps
// repeating it is broken.
const maxEmptyPackets = 16

// A Stream tracks the state of one request and its response on a connection.
type Stream struct {
	gotHeaders     bool // the final response headers have been received
	ended          bool
	reuse          bool
	due            bool // the first body packet, which the worker expects without asking, is still unsent
	chunkRequested bool // a GET_BODY_CHUNK is outstanding
	empties        int  // number of empty (end-of-body) packets sent
	left           int  // data bytes remaining in the current SEND_BODY_CHUNK
	tail           int  // terminator bytes that follow the data
}

// Reset prepares s for a new request. The due argument must be true if the request has a nonzero
// Content-Length, because the worker then expects the first body packet without requesting it.
func (s *Stream) Reset(due bool) { *s = Stream{due: due} }

// Owes reports whether the worker is waiting for a body packet.
func (s *Stream) Owes() bool { return !s.ended && (s.due || s.chunkRequested) }

// Due reports whether the first body packet, which the worker expects without requesting it, has
// yet to be sent. That packet is never empty.
func (s *Stream) Due() bool { return s.due }

// Sent records that a body packet with n data bytes was sent.
func (s *Stream) Sent(n int) {
	if s.due {
		s.due = false
		return
	}
	s.chunkRequested = false
	if n == 0 {
		s.empties++
	}
}

// Refuses reports whether the worker ended the response without the reuse flag.
func (s *Stream) Refuses() bool { return s.ended && !s.reuse }

// Reusable reports whether the connection can carry another request. The caller must also check
// that no bytes were received after the response.
func (s *Stream) Reusable() bool { return s.ended && s.reuse && !s.due && !s.chunkRequested }

// Next parses the next event from b, which holds the received bytes not yet consumed. took is the
// number of bytes consumed, and piece is a subslice of b. The other results depend on the event:
//
//	Headers   n is the status code; piece is the payload for AppendFields
//	Data      piece is the body data
//	Ask       n is the maximum number of bytes to send
//	More      read more input; took can still be positive
func (s *Stream) Next(b []byte) (event Event, piece []byte, n, took int, err error) {
	for {
		if s.left > 0 {
			if took == len(b) {
				return More, nil, 0, took, nil
			}
			k := min(s.left, len(b)-took)
			s.left -= k
			return Data, b[took : took+k], 0, took + k, nil
		}
		if s.tail > 0 {
			if took == len(b) {
				return More, nil, 0, took, nil
			}
			took++
			s.tail = 0
		}
		if s.ended {
			if took < len(b) {
				return More, nil, 0, took, errDataAfterEnd
			}
			return More, nil, 0, took, nil
		}
		p := b[took:]
		if (len(p) > 0 && p[0] != 'A') || (len(p) > 1 && p[1] != 'B') {
			return More, nil, 0, took, errMagic
		}
		if len(p) < packetHeaderLen+1 {
			return More, nil, 0, took, nil
		}
		size := int(p[2])<<8 | int(p[3])
		if size == 0 {
			return More, nil, 0, took, errLength
		}
		whole := len(p) >= packetHeaderLen+size
		switch p[4] {
		case sendBody:
			if size < 3 {
				return More, nil, 0, took, errLength
			}
			if len(p) < packetHeaderLen+3 {
				return More, nil, 0, took, nil
			}
			l := int(p[5])<<8 | int(p[6])
			// The size is l+4 with the chunk's terminating NUL byte. Also accept l+3, without the
			// NUL, although every known worker sends it.
			if size != l+4 && size != l+3 {
				return More, nil, 0, took, errLength
			}
			if !s.gotHeaders && l > 0 {
				return More, nil, 0, took, errBodyBeforeHeaders
			}
			took += packetHeaderLen + 3
			s.left, s.tail = l, size-l-3
			if l == 0 {
				if s.tail > 0 && took < len(b) {
					s.tail = 0
					took++
				}
				if s.gotHeaders {
					return Flush, nil, 0, took, nil
				}
			}
		case sendHeaders:
			if size < 3 {
				return More, nil, 0, took, errLength
			}
			if s.gotHeaders {
				return More, nil, 0, took, errDuplicateHeaders
			}
			if !whole {
				return More, nil, 0, took, nil
			}
			status := int(p[5])<<8 | int(p[6])
			if status < 100 || status > 599 || status == 101 {
				return More, nil, 0, took, errStatus
			}
			s.gotHeaders = status >= 200
			return Headers, p[packetHeaderLen+1 : packetHeaderLen+size], status, took + packetHeaderLen + size, nil
		case endResponse:
			if size != 2 {
				return More, nil, 0, took, errLength
			}
			if !s.gotHeaders {
				return More, nil, 0, took, errEndWithoutHeaders
			}
			if !whole {
				return More, nil, 0, took, nil
			}
			s.ended, s.reuse = true, p[5] != 0
			return End, nil, 0, took + packetHeaderLen + size, nil
		case getBody:
			if size != 3 {
				return More, nil, 0, took, errLength
			}
			if !whole {
				return More, nil, 0, took, nil
			}
			n := int(p[5])<<8 | int(p[6])
			switch {
			case s.empties >= maxEmptyPackets:
				return More, nil, 0, took, errChunkRequestPastEnd
			case s.chunkRequested:
				return More, nil, 0, took, errChunkRequestPending
			case n == 0:
				return More, nil, 0, took, errEmptyChunkRequest
			}
			s.chunkRequested = true
			return Ask, nil, n, took + packetHeaderLen + size, nil
		default:
			return More, nil, 0, took, errType
		}
	}
}

// Unread returns the number of data bytes of the current body packet that Next has not yet seen.
func (s *Stream) Unread() int { return s.left }

// Skip records that n of the Unread bytes were consumed without Next.
func (s *Stream) Skip(n int) { s.left -= n }

// MaxGap is the largest result of Gap.
const MaxGap = 1 + packetHeaderLen + 3

// Gap returns the number of bytes between the data of the current body packet and that of a body
// packet that follows it.
func (s *Stream) Gap() int { return s.tail + packetHeaderLen + 3 }

// Need returns the number of bytes required to parse the packet at the start of b. It returns 0 if
// that is not yet known, or if the packet is body data, which is parsed incrementally.
func (s *Stream) Need(b []byte) int {
	if s.left+s.tail > 0 || len(b) < packetHeaderLen+1 || b[4] == sendBody {
		return 0
	}
	return packetHeaderLen + (int(b[2])<<8 | int(b[3]))
}

// AppendFields appends the headers of a SEND_HEADERS payload as HTTP/1.1 field lines, omitting
// Transfer-Encoding and Status. To prevent response splitting, it rejects invalid names and values
// with control characters.
func AppendFields(to, p []byte) ([]byte, error) {
	if len(p) < 2 {
		return to, errLength
	}
	p = p[2:] // skip the status code
	_, p, err := cutString(p)
	if err != nil {
		return to, err
	}
	if len(p) < 2 {
		return to, errLength
	}
	count := int(p[0])<<8 | int(p[1])
	p = p[2:]
	for range count {
		if len(p) < 2 {
			return to, errLength
		}
		begin := len(to)
		skip := false
		if p[0] == 0xa0 {
			code := int(p[1])
			if code == 0 || code > len(responseHeaderNames) {
				return to, errCode
			}
			to = append(to, responseHeaderNames[code-1]...)
			skip = code == 0x0a
			p = p[2:]
		} else {
			var name []byte
			if name, p, err = cutString(p); err != nil {
				return to, err
			}
			if !http1.ValidFieldName(name) {
				return to, errName
			}
			skip = bytesconv.EqualLower(name, "status") || bytesconv.EqualLower(name, "transfer-encoding")
			to = append(to, name...)
		}
		var value []byte
		if value, p, err = cutString(p); err != nil {
			return to, err
		}
		for _, c := range value {
			if (c < 0x20 && c != '\t') || c == 0x7f {
				return to, fmt.Errorf("%w %s", errValue, to[begin:])
			}
		}
		to = append(to, ": "...)
		to = append(to, value...)
		to = append(to, "\r\n"...)
		if skip {
			to = to[:begin]
		}
	}
	if len(p) != 0 {
		return to, errLength
	}
	return to, nil
}

// cutString parses the AJP13 string at the start of p. The null string is returned as empty.
func cutString(p []byte) (s, rest []byte, err error) {
	if len(p) < 2 {
		return nil, nil, errString
	}
	n := int(p[0])<<8 | int(p[1])
	if n == 0xffff {
		return nil, p[2:], nil
	}
	if len(p) < n+3 || p[n+2] != 0 {
		return nil, nil, errString
	}
	return p[2 : n+2], p[n+3:], nil
}
