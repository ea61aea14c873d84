package proxy

import (
	"encoding/binary"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/oklog/ulid/v2"
	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/answer"
	"github.com/quorate/quorate/proxy/http1"
)

// A request holds the headers of a client's request, and the buffer from which they were parsed.
// The strings that its methods return alias that buffer.
type request struct {
	http1.Request
	buf       []byte // the request headers, followed by buffered body bytes and pipelined requests
	buffered  int    // the number of valid bytes in buf
	headerLen int    // the length of the request headers in buf
	smallBuf  []byte // the memory of buf while the request is parked
	method    string
	id        string
	idBytes   [ulid.EncodedSize]byte // the memory of a generated ID
}

// reset prepares r for the next request. It preserves buf, which can already hold that request.
func (r *request) reset() {
	r.Reset()
	r.headerLen = 0
	r.method = ""
	r.id = ""
}

func (r *request) text(s http1.Span) string { return bytesconv.UnsafeString(s.Of(r.buf)) }
func (r *request) host() string             { return r.text(r.Host) }
func (r *request) target() string           { return r.text(r.Target) }

// path returns the request target without its query, as it was received.
func (r *request) path() string {
	path, _, _ := strings.Cut(r.target(), "?")
	return path
}

// grow enlarges buf to at least size bytes. Strings that alias the old buffer stay
// valid, because that buffer is never reused.
func (r *request) grow(size int) {
	grown := make([]byte, max(size, 2*len(r.buf)))
	copy(grown, r.buf[:r.buffered])
	r.buf = grown
}

var requestBuffers = sync.Pool{New: func() any { return new([bufferSize]byte) }}

// releaseBuf gives up buf, to which no string may refer.
func (r *request) releaseBuf() {
	if len(r.buf) == bufferSize {
		requestBuffers.Put((*[bufferSize]byte)(r.buf))
	}
	r.buf = nil
	r.buffered = 0
}

// restoreBuf undoes releaseBuf or shrinkRequestBuf before the exchange is used for another request.
func (r *request) restoreBuf() {
	if len(r.buf) < bufferSize {
		small := r.buf[:r.buffered]
		r.buf = requestBuffers.Get().(*[bufferSize]byte)[:]
		copy(r.buf, small)
	}
}

// assignID sets the request ID. It keeps a well-formed X-Request-Id from a trusted proxy, and
// otherwise generates a ULID, which sorts by time.
func (r *request) assignID(trusted bool, start time.Time) {
	if trusted {
		if f := r.findHeader(http1.XRequestID); f != nil && isValidRequestID(r.text(f.Value)) {
			r.id = r.text(f.Value)
			return
		}
	}
	var id ulid.ULID
	id.SetTime(ulid.Timestamp(start))
	binary.BigEndian.PutUint64(id[6:], rand.Uint64())
	binary.BigEndian.PutUint16(id[14:], uint16(rand.Uint32()))
	id.MarshalTextTo(r.idBytes[:])
	r.id = bytesconv.UnsafeString(r.idBytes[:])
}

func isValidRequestID(s string) bool {
	for i := range len(s) {
		if c := s[i]; !isAlnum(c) && c != '.' && c != '_' && c != '-' {
			return false
		}
	}
	return len(s) >= 1 && len(s) <= 64
}

func isAlnum(c byte) bool {
	isLetter := ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z')
	return isLetter || ('0' <= c && c <= '9')
}

// findHeader returns the first request header with the given name, or nil.
func (r *request) findHeader(id http1.Name) *http1.Field {
	for i := range r.Fields {
		if f := &r.Fields[i]; f.ID == id {
			return f
		}
	}
	return nil
}

// acceptedTypes returns the preferences in the request's Accept headers.
func (r *request) acceptedTypes() (wants answer.Wants) {
	for value, at := r.HeaderValue("Accept", 0); at > 0; value, at = r.HeaderValue("Accept", at) {
		wants.Add(value)
	}
	return wants
}

// HeaderValue implements route.Headers. Host is the host that routing uses, which an absolute
// request target or :authority can supply instead of the header.
func (r *request) HeaderValue(name string, at int) (value string, next int) {
	if len(name) == len("host") && bytesconv.EqualLower(name, "host") {
		if at > 0 || r.Host.Len() == 0 {
			return "", 0
		}
		return r.host(), 1
	}
	for i, fields := at, r.Fields; i < len(fields); i++ {
		if f := &fields[i]; f.Name.Len() == len(name) && bytesconv.EqualFold(r.text(f.Name), name) {
			return r.text(f.Value), i + 1
		}
	}
	return "", 0
}
