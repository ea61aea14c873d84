package ajp

import (
	"errors"
	"fmt"
)

// Errors of a worker. The connection cannot be used any more.
var (
	errMagic   = errors.New("ajp: invalid magic number in response packet")
	errType    = errors.New("ajp: unknown packet type")
	errLength  = errors.New("ajp: length field does not match the packet size")
	errString  = errors.New("ajp: string does not fit in its packet")
	errCode    = errors.New("ajp: unknown header code")
	errName    = errors.New("ajp: malformed header name")
	errValue   = errors.New("ajp: control character in a header")
	errStatus  = errors.New("ajp: invalid response status")
	errHeads   = errors.New("ajp: response headers sent twice")
	errNoHead  = errors.New("ajp: response body before the response headers")
	errNothing = errors.New("ajp: response ended without headers")
	errBehind  = errors.New("ajp: unexpected data after the end of the response")
	errAsks    = errors.New("ajp: the worker requested a body chunk before receiving the previous one")
	errAsks0   = errors.New("ajp: the worker requested a body chunk of 0 bytes")
	errAsksOn  = errors.New("ajp: the worker requested data past the end of the body")
)

// An Event is what a worker says.
type Event uint8

const (
	More    Event = iota // nothing is complete: read on
	Headers              // an interim or final head: status, and the payload for AppendFields
	Data                 // bytes of the answer's body, as many as are there
	Flush                // the client should get what came so far
	Ask                  // the worker asks for more of the request's body
	End
)

// types of packets from a worker
const (
	sendBody    = 3
	sendHeaders = 4
	endResponse = 5
	getBody     = 6
)

// maxEmptyPackets is how often a worker is told that the request body has ended. A worker can ask again when its
// application reads again, but one that never stops asking is broken.
const maxEmptyPackets = 16

// A Stream follows one request and its answer on a connection.
type Stream struct {
	headed  bool // a final head was there
	ended   bool
	reuse   bool
	due     bool // the first body packet, for which the worker does not ask, was not sent yet
	asked   bool // the worker has asked for a body packet, and it was not sent yet
	empties int  // how many empty packets, which end the body, were sent
	left    int  // missing bytes of the current SEND_BODY_CHUNK
	tail    int  // bytes behind these, which are no data
}

// Reset makes s ready for a request. due: the request has a Content-Length that is not 0, so the
// worker expects a body packet without asking for it.
func (s *Stream) Reset(due bool) { *s = Stream{due: due} }

// Owes says whether the worker expects a body packet.
func (s *Stream) Owes() bool { return !s.ended && (s.due || s.asked) }

// Due says whether that is the first one, for which the worker does not ask. It is never empty.
func (s *Stream) Due() bool { return s.due }

// Sent notes that a body packet with n bytes was sent.
func (s *Stream) Sent(n int) {
	if s.due {
		s.due = false
		return
	}
	s.asked = false
	if n == 0 {
		s.empties++
	}
}

// Refuses says whether the worker closes the connection after this answer.
func (s *Stream) Refuses() bool { return s.ended && !s.reuse }

// Reusable says whether the connection can carry another request. The caller has to check that no
// bytes were read behind the answer.
func (s *Stream) Reusable() bool { return s.ended && s.reuse && !s.due && !s.asked }

// Next returns the first event in b, which holds the bytes that were received and not taken yet.
//
//	Headers   n: the status; piece: the payload behind the type
//	Data      piece
//	Ask       n: how many bytes at most
//	More      read on; took may be more than 0
//
// piece is a part of b.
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
				return More, nil, 0, took, errBehind
			}
			return More, nil, 0, took, nil
		}
		p := b[took:]
		if len(p) > 0 && p[0] != 'A' || len(p) > 1 && p[1] != 'B' {
			return More, nil, 0, took, errMagic
		}
		if len(p) < header+1 {
			return More, nil, 0, took, nil
		}
		size := int(p[2])<<8 | int(p[3])
		if size == 0 {
			return More, nil, 0, took, errLength
		}
		whole := len(p) >= header+size
		switch p[4] {
		case sendBody:
			if size < 3 {
				return More, nil, 0, took, errLength
			}
			if len(p) < header+3 {
				return More, nil, 0, took, nil
			}
			l := int(p[5])<<8 | int(p[6])
			if size != l+4 && size != l+3 { // l+3: without the last byte; no worker is known to do that
				return More, nil, 0, took, errLength
			}
			if !s.headed && l > 0 {
				return More, nil, 0, took, errNoHead
			}
			took += header + 3
			s.left, s.tail = l, size-l-3
			if l == 0 {
				if s.tail > 0 && took < len(b) {
					s.tail = 0
					took++
				}
				if s.headed {
					return Flush, nil, 0, took, nil
				}
			}
		case sendHeaders:
			if size < 3 {
				return More, nil, 0, took, errLength
			}
			if s.headed {
				return More, nil, 0, took, errHeads
			}
			if !whole {
				return More, nil, 0, took, nil
			}
			status := int(p[5])<<8 | int(p[6])
			if status < 100 || status > 599 || status == 101 {
				return More, nil, 0, took, errStatus
			}
			s.headed = status >= 200
			return Headers, p[header+1 : header+size], status, took + header + size, nil
		case endResponse:
			if size != 2 {
				return More, nil, 0, took, errLength
			}
			if !s.headed {
				return More, nil, 0, took, errNothing
			}
			if !whole {
				return More, nil, 0, took, nil
			}
			s.ended, s.reuse = true, p[5] != 0
			return End, nil, 0, took + header + size, nil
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
				return More, nil, 0, took, errAsksOn
			case s.asked:
				return More, nil, 0, took, errAsks
			case n == 0:
				return More, nil, 0, took, errAsks0
			}
			s.asked = true
			return Ask, nil, n, took + header + size, nil
		default:
			return More, nil, 0, took, errType
		}
	}
}

// Need is how many bytes must be there to parse the packet at the beginning of b. 0: not known yet.
func (s *Stream) Need(b []byte) int {
	if s.left+s.tail > 0 || len(b) < header+1 || b[4] == sendBody {
		return 0
	}
	return header + (int(b[2])<<8 | int(b[3]))
}

// AppendFields appends the headers in the payload of SEND_HEADERS as lines of HTTP/1.1.
// Transfer-Encoding and Status are left out. A name or value that could be read as more than one
// line is an error.
func AppendFields(to, p []byte) ([]byte, error) {
	if len(p) < 2 {
		return to, errLength
	}
	p = p[2:] // the status
	_, p, err := text(p)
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
			if code == 0 || code > len(answerNames) {
				return to, errCode
			}
			to = append(to, answerNames[code-1]...)
			skip = code == 0x0a
			p = p[2:]
		} else {
			var name []byte
			if name, p, err = text(p); err != nil {
				return to, err
			}
			if !isToken(name) {
				return to, errName
			}
			skip = isFold(name, "status") || isFold(name, "transfer-encoding")
			to = append(to, name...)
		}
		var value []byte
		if value, p, err = text(p); err != nil {
			return to, err
		}
		for _, c := range value {
			if c < 0x20 && c != '\t' || c == 0x7f {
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

// text cuts a string off p. A missing string is an empty one.
func text(p []byte) (s, rest []byte, err error) {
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

func isToken(s []byte) bool {
	for _, c := range s {
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		case c == '-', c == '_', c == '.', c == '!', c == '#', c == '$', c == '%', c == '&', c == '\'',
			c == '*', c == '+', c == '^', c == '`', c == '|', c == '~':
		default:
			return false
		}
	}
	return len(s) > 0
}
