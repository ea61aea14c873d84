package http2

import (
	"strconv"

	"github.com/quorate/quorate/proxy/http1"
)

// An Answer writes the head of an answer, or its trailers, as frames. Send takes them. Fields are written
// out: the client's dynamic table is not used, so heads can be made in any order. As in HAProxy and nginx.
type Answer struct {
	stream uint32
	from   int // where the frame begins
}

// Head begins the head of an answer.
func (s *Stream) Head(to []byte, status int) (Answer, []byte) {
	a, to := s.Fields(to)
	switch status {
	case 200:
		return a, append(to, 0x88)
	case 204:
		return a, append(to, 0x89)
	case 206:
		return a, append(to, 0x8a)
	case 304:
		return a, append(to, 0x8b)
	case 404:
		return a, append(to, 0x8d)
	}
	to = append(to, 8, 3) // a value of three bytes for :status, the name of entry 8
	return a, strconv.AppendInt(to, int64(status), 10)
}

// Fields begins trailers.
func (s *Stream) Fields(to []byte) (Answer, []byte) {
	return Answer{s.id, len(to)}, appendFrame(to, 0, kindHeaders, flagEndHeaders, s.id)
}

// AppendField appends a field.
func AppendField(to, name, value []byte) []byte {
	at := len(to)
	to = appendNumber(append(to, 0), 0, 7, len(name))
	from := len(to)
	to = append(to, name...)
	lower(to[from:])
	if i, ok := names[view(to[from:])]; ok {
		first := byte(0)
		if i == setCookie {
			first = 0x10 // no proxy may keep it in a table
		}
		to = appendNumber(to[:at], first, 4, int(i))
	}
	to = appendNumber(to, 0, 7, len(value))
	return append(to, value...)
}

const setCookie = 55

func lower(name []byte) {
	for i, c := range name {
		if 'A' <= c && c <= 'Z' {
			name[i] += 'a' - 'A'
		}
	}
}

// AppendFields appends the fields of an answer that pass, and says whether Date is among them.
func AppendFields(to []byte, r *http1.Response, b []byte) (_ []byte, dated bool) {
	for i := range r.Fields {
		if f := &r.Fields[i]; http1.AnswerPasses(f) {
			dated = dated || f.ID == http1.Date
			to = AppendField(to, f.Name.Of(b), f.Value.Of(b))
		}
	}
	return to, dated
}

const maxHead = maxFrame - 1 // appendHead may need a byte

// End completes the head. A long one needs several frames.
func (a Answer) End(to []byte) []byte {
	length := len(to) - a.from - frameHead
	if length <= maxHead {
		appendFrame(to[:a.from], length, kindHeaders, flagEndHeaders, a.stream)
		return to
	}
	block := append([]byte(nil), to[a.from+frameHead:]...)
	to = to[:a.from]
	for k := kindHeaders; len(block) > 0; k = kindContinuation {
		piece := block[:min(len(block), maxHead)]
		block = block[len(piece):]
		flags := uint8(0)
		if len(block) == 0 {
			flags = flagEndHeaders
		}
		to = append(appendFrame(to, len(piece), k, flags, a.stream), piece...)
	}
	return to
}

// appendHead appends a head or trailers. If the client has made the table of HPACK smaller, the next ones begin with
// its new size, although it is not used (RFC 7541, section 4.2).
func (s *Stream) appendHead(to, head []byte) []byte {
	if c := s.conn; c.resized && len(head) > 0 {
		c.resized = false
		to = append(appendFrame(to, lengthOf(head)+1, kindHeaders, head[4], s.id), 0x20)
		head = head[frameHead:]
	}
	return append(to, head...)
}
