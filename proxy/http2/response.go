package http2

import (
	"strconv"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/http1"
)

// An Answer encodes response headers or trailers as frames for Send. Fields are encoded as literals
// and never added to the client's dynamic table, so header blocks can be built in any order.
// HAProxy and nginx do the same.
type Answer struct {
	stream uint32
	from   int // offset of the HEADERS frame in the buffer
}

// Head starts the header block of a response with the given status.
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
	to = append(to, 8, 3) // HPACK literal with name index 8 (:status) and a 3-byte value
	return a, strconv.AppendInt(to, int64(status), 10)
}

// Fields starts a header block without a status, for trailers.
func (s *Stream) Fields(to []byte) (Answer, []byte) {
	return Answer{s.id, len(to)}, appendFrameHeader(to, 0, kindHeaders, flagEndHeaders, s.id)
}

// AppendField appends an HPACK literal field, converting the name to lower case.
func AppendField(to, name, value []byte) []byte {
	switch i := staticNameIndex(name); i {
	case 0:
		to = append(appendInt(append(to, 0), 0, 7, len(name)), name...)
		bytesconv.LowerInPlace(to[len(to)-len(name):])
	case setCookie:
		to = appendInt(to, 0x10, 4, i) // mark the field as "never indexed" (RFC 7541, section 6.2.3)
	default:
		to = appendInt(to, 0, 4, i)
	}
	to = appendInt(to, 0, 7, len(value))
	return append(to, value...)
}

const setCookie = 55

// AppendFields appends the response headers that are forwarded to the client, and reports whether
// Date is among them.
func AppendFields(to []byte, r *http1.Response, b []byte) (_ []byte, dated bool) {
	for i := range r.Fields {
		if f := &r.Fields[i]; http1.AnswerPasses(f) {
			dated = dated || f.ID == http1.Date
			to = AppendField(to, f.Name.Of(b), f.Value.Of(b))
		}
	}
	return to, dated
}

const maxHeaderFragment = maxFrame - 1 // leaves space for the table size update that appendHeaderFrames may insert

// End completes the header block, splitting it into CONTINUATION frames if it is too large for one
// frame.
func (a Answer) End(to []byte) []byte {
	length := len(to) - a.from - frameHeaderLen
	if length <= maxHeaderFragment {
		appendFrameHeader(to[:a.from], length, kindHeaders, flagEndHeaders, a.stream)
		return to
	}
	block := append([]byte(nil), to[a.from+frameHeaderLen:]...)
	to = to[:a.from]
	for k := kindHeaders; len(block) > 0; k = kindContinuation {
		piece := block[:min(len(block), maxHeaderFragment)]
		block = block[len(piece):]
		flags := uint8(0)
		if len(block) == 0 {
			flags = flagEndHeaders
		}
		to = append(appendFrameHeader(to, len(piece), k, flags, a.stream), piece...)
	}
	return to
}

// appendHeaderFrames appends encoded headers or trailers. After the client has reduced its HPACK
// table size, the next block must start with a dynamic table size update (RFC 7541, section 4.2),
// even though this encoder does not use the table.
func (s *Stream) appendHeaderFrames(to, head []byte) []byte {
	if c := s.conn; c.tableShrunk && len(head) > 0 {
		c.tableShrunk = false
		to = append(appendFrameHeader(to, payloadLength(head)+1, kindHeaders, head[4], s.id), 0x20)
		head = head[frameHeaderLen:]
	}
	return append(to, head...)
}
