package mcmp

import (
	"bytes"
	"io"
)

// A bodyWriter writes a reply body. It must write the same bytes on every call, because a large
// body is written twice: once to measure it and once to send it.
type bodyWriter func(io.Writer)

// bytes returns the whole body.
func (t bodyWriter) bytes() []byte {
	var b bytes.Buffer
	t(&b)
	return b.Bytes()
}

// maxBufferedBody is the size in bytes above which a body is streamed instead of buffered.
const maxBufferedBody = 64 << 10

// setBody sets the body of the reply to the output of t.
//
// With thousands of workers, INFO is megabytes long, and many workers can request it concurrently.
// A large body is therefore only measured here, and generated again when the reply is sent.
func (r *reply) setBody(t bodyWriter) {
	var m bodyMeter
	t(&m)
	r.length, r.nonASCII = m.length, m.nonASCII
	if m.length <= maxBufferedBody {
		r.body = m.buffered
	} else {
		r.stream = t
	}
}

// bodyMeter measures a body, and buffers it unless it exceeds maxBufferedBody.
type bodyMeter struct {
	length   int
	nonASCII bool
	buffered []byte
}

func (m *bodyMeter) Write(b []byte) (int, error) {
	m.length += len(b)
	m.nonASCII = m.nonASCII || !isASCII(b)
	if m.length <= maxBufferedBody {
		m.buffered = append(m.buffered, b...)
	} else {
		m.buffered = nil
	}
	return len(b), nil
}
