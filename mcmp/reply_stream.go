package mcmp

import (
	"bytes"
	"io"
)

// text writes the text of an answer. Each time it is the same.
type text func(io.Writer)

// bytes is the text as a whole.
func (t text) bytes() []byte {
	var b bytes.Buffer
	t(&b)
	return b.Bytes()
}

// keptBody is how long a body may be, in bytes, to be kept until it is sent.
const keptBody = 64 << 10

// tell makes t the body of a reply.
//
// Thousands of workers have megabytes of INFO, and many may ask at once. So a long text is only measured
// here, and written again when the reply is sent.
func (r *reply) tell(t text) {
	var m meter
	t(&m)
	r.length, r.foreign = m.length, m.foreign
	if m.length <= keptBody {
		r.body = m.begin
	} else {
		r.long = t
	}
}

// meter counts bytes, and keeps the first ones.
type meter struct {
	length  int
	foreign bool // some are not ASCII
	begin   []byte
}

func (m *meter) Write(b []byte) (int, error) {
	m.length += len(b)
	m.foreign = m.foreign || !isASCII(b)
	if m.length <= keptBody {
		m.begin = append(m.begin, b...)
	} else {
		m.begin = nil
	}
	return len(b), nil
}
