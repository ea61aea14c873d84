package mcmp

import (
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/base/loopdetect"
	"github.com/quorate/quorate/proxy/http1"
)

// Limits of a request head; what exceeds them is 414 or 431.
const (
	maxLine    = 8 << 10
	maxHead    = 32 << 10 // all header lines, and all chunk extensions and trailers
	maxHeaders = 100
)

// bufferSize is enough for nearly all messages.
const bufferSize = 4 << 10

// request is one MCMP request. It is read by the same rules as a request of a client
// (package http1): one that two parsers could understand in different ways is refused, never
// repaired. The heads that real workers send are far from the limits of these rules.
type request struct {
	method    string
	path      string // up to the first "?", in origin form, or "*"
	accept    string // all values of Accept
	check     string // that of loop.Check
	close     bool   // the client closes, or has not asked an HTTP/1.0 connection to stay
	keepAlive bool   // HTTP/1.0 that asked to stay
	worker    bool   // it comes from mod_cluster's client
	first     bool   // of its connection
	length    int64  // of the body; -1: chunked
	body      []byte
}

// whole says that the target ends in "/*": the message is for a whole node.
func (r *request) whole() bool { return strings.HasSuffix(r.path, "/*") }

// errNoRequest: the connection ended, or its time was over, before a request began.
var errNoRequest = errors.New("no request")

// errTooLong: the body exceeds max_message_bytes.
var errTooLong = errors.New("message too long")

// errFields is of a head with too many lines.
var errFields = &http1.Error{Status: 431, Reason: "too many headers"}

// reader takes requests off a connection, one after the other. An *http1.Error is the status
// to refuse a request with; the connection cannot go on after any error.
type reader struct {
	from io.Reader
	buf  []byte // what was read and not taken
}

// more reads at least one byte.
func (r *reader) more() error {
	if len(r.buf) == cap(r.buf) {
		r.buf = slices.Grow(r.buf, bufferSize)
	}
	n, err := r.from.Read(r.buf[len(r.buf):cap(r.buf)])
	r.buf = r.buf[:len(r.buf)+n]
	switch {
	case n > 0:
		return nil
	case errors.Is(err, io.EOF): // not the orderly end between two requests
		return io.ErrUnexpectedEOF
	}
	return err
}

// take drops n bytes. A connection that waits for its next request keeps no large buffer.
func (r *reader) take(n int) {
	if n == len(r.buf) && cap(r.buf) > bufferSize {
		r.buf = nil
		return
	}
	r.buf = append(r.buf[:0], r.buf[n:]...)
}

// head reads a request up to its body. started is called when its first byte is there.
func (r *reader) head(started func()) (*request, error) {
	if len(r.buf) == 0 && r.more() != nil {
		return nil, errNoRequest
	}
	started()
	h := http1.Request{Asterisk: true} // 400 follows, but the connection goes on
	for {
		n, bad := h.Parse(r.buf, http1.Limits{Line: maxLine, Header: maxHead})
		switch {
		case bad != nil:
			return nil, bad
		case len(h.Fields) > maxHeaders:
			return nil, errFields
		case n > 0:
			req := requestOf(&h, r.buf)
			r.take(n)
			return req, nil
		}
		if err := r.more(); err != nil {
			return nil, err
		}
	}
}

// requestOf copies what matters from a head that was parsed in b.
func requestOf(h *http1.Request, b []byte) *request {
	old := h.Minor == 0
	req := &request{
		method:    string(h.Method.Of(b)),
		close:     h.Close || old && !h.KeepAlive,
		keepAlive: h.KeepAlive && old,
		length:    h.Length,
	}
	req.path, _, _ = strings.Cut(string(h.Target.Of(b)), "?")
	for _, f := range h.Fields {
		switch name := string(f.Name.Of(b)); {
		case strings.EqualFold(name, "accept"):
			req.accept += "," + string(f.Value.Of(b))
		case strings.EqualFold(name, loopdetect.Check):
			req.check = string(f.Value.Of(b))
		case strings.EqualFold(name, "user-agent"):
			req.worker = strings.HasPrefix(string(f.Value.Of(b)), workerAgent)
		}
	}
	return req
}

// body reads the body of a request. More than limit bytes are errTooLong.
func (r *reader) body(req *request, limit int64) error {
	if req.length < 0 {
		return r.chunks(req, limit)
	}
	if req.length > limit {
		return errTooLong
	}
	for int64(len(r.buf)) < req.length {
		if err := r.more(); err != nil {
			return err
		}
	}
	req.body = slices.Clone(r.buf[:req.length])
	r.take(int(req.length))
	return nil
}

func (r *reader) chunks(req *request, limit int64) error {
	var chunks http1.Chunked
	chunks.Reset(maxHead) // trailers mean nothing to MCMP
	for {
		wrote, took, done, bad := chunks.Decode(r.buf[:0], r.buf)
		req.body = append(req.body, r.buf[:wrote]...)
		r.take(took)
		switch {
		case uint64(len(req.body))+chunks.Left() > uint64(limit):
			return errTooLong
		case bad != nil:
			return bad
		case done:
			return nil
		}
		if err := r.more(); err != nil {
			return err
		}
	}
}

func isASCII[T string | []byte](s T) bool {
	for i := range len(s) {
		if s[i] >= 0x80 {
			return false
		}
	}
	return true
}
