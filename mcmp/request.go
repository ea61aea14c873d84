package mcmp

import (
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/loopdetect"
	"github.com/quorate/quorate/proxy/http1"
)

// Limits on the request line and headers. Exceeding them results in 414 or 431.
const (
	maxLine    = 8 << 10
	maxHead    = 32 << 10 // total size of the header lines; applies again to chunk extensions and trailers
	maxHeaders = 100
)

// quorateAgent is the User-Agent of quorate agent.
const quorateAgent = "quorate-agent"

// bufferSize is the initial size of the read buffer, which fits nearly all messages.
const bufferSize = 4 << 10

// request is one MCMP request. It is parsed by package http1 under the same rules as client
// traffic, so an ambiguous request is rejected rather than repaired. The requests of real workers
// are well within these rules.
type request struct {
	method    string
	path      string // origin-form target without the query, or "*"
	accept    string // all Accept values, joined
	check     string // value of the loopdetect.Check header
	close     bool   // Connection: close, or HTTP/1.0 without keep-alive
	keepAlive bool   // HTTP/1.0 with Connection: keep-alive
	worker    bool   // sent by the mod_cluster client
	agent     bool   // sent by quorate agent
	first     bool   // the first request on its connection
	length    int64  // body length; -1 if chunked
	body      []byte

	grant      grant // that of its token
	proxy      proxyAddress
	workerConn *conn // the connection, if the request is from the mod_cluster client
}

// isWildcard reports whether the target ends in "/*", which applies the message to the whole node.
func (r *request) isWildcard() bool { return strings.HasSuffix(r.path, "/*") }

// errNoRequest reports that the connection closed or timed out before a request started.
var errNoRequest = errors.New("no request")

// errTooLong reports that the body exceeds mcmp.max_message_bytes.
var errTooLong = errors.New("message too long")

// errFields reports that a request has more than maxHeaders fields.
var errFields = &http1.Error{Status: 431, Reason: "too many headers"}

// requestReader reads successive requests from a connection. An *http1.Error carries the status
// with which to reject the request. The connection cannot be reused after any error.
type requestReader struct {
	from io.Reader
	buf  []byte // bytes read but not yet consumed
}

// fill reads at least one more byte into the buffer.
func (r *requestReader) fill() error {
	if len(r.buf) == cap(r.buf) {
		r.buf = slices.Grow(r.buf, bufferSize)
	}
	n, err := r.from.Read(r.buf[len(r.buf):cap(r.buf)])
	r.buf = r.buf[:len(r.buf)+n]
	switch {
	case n > 0:
		return nil
	case errors.Is(err, io.EOF): // EOF between requests is handled by readHeader
		return io.ErrUnexpectedEOF
	}
	return err
}

// consume removes n bytes from the buffer. It releases a large buffer once it is empty, so that
// idle connections stay small.
func (r *requestReader) consume(n int) {
	if n == len(r.buf) && cap(r.buf) > bufferSize {
		r.buf = nil
		return
	}
	r.buf = append(r.buf[:0], r.buf[n:]...)
}

// readHeader reads a request up to its body. It calls started() when the first byte has arrived.
func (r *requestReader) readHeader(started func()) (*request, error) {
	if len(r.buf) == 0 && r.fill() != nil {
		return nil, errNoRequest
	}
	started()
	h := http1.Request{Asterisk: true} // accept the target "*" here, so that buildReply can send 400 without closing the connection
	for {
		n, bad := h.Parse(r.buf, http1.Limits{Line: maxLine, Header: maxHead})
		switch {
		case bad != nil:
			return nil, bad
		case len(h.Fields) > maxHeaders:
			return nil, errFields
		case n > 0:
			req := requestOf(&h, r.buf)
			r.consume(n)
			return req, nil
		}
		if err := r.fill(); err != nil {
			return nil, err
		}
	}
}

// requestOf copies the relevant fields of h, which was parsed from b.
func requestOf(h *http1.Request, b []byte) *request {
	old := h.Minor == 0
	req := &request{
		method:    string(h.Method.Of(b)),
		close:     h.Close || (old && !h.KeepAlive),
		keepAlive: h.KeepAlive && old,
		length:    h.Length,
		proxy:     proxyAddress{listed: string(h.Host.Of(b))},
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
			req.agent = string(f.Value.Of(b)) == quorateAgent
		}
	}
	return req
}

// readBody reads the request body. It returns errTooLong if the body exceeds limit bytes.
func (r *requestReader) readBody(req *request, limit int64) error {
	if req.length < 0 {
		return r.readChunkedBody(req, limit)
	}
	if req.length > limit {
		return errTooLong
	}
	for int64(len(r.buf)) < req.length {
		if err := r.fill(); err != nil {
			return err
		}
	}
	req.body = slices.Clone(r.buf[:req.length])
	r.consume(int(req.length))
	return nil
}

func (r *requestReader) readChunkedBody(req *request, limit int64) error {
	var chunks http1.Chunked
	chunks.Reset(maxHead) // trailers are parsed but ignored
	for {
		wrote, took, done, bad := chunks.Decode(r.buf[:0], r.buf)
		req.body = append(req.body, r.buf[:wrote]...)
		r.consume(took)
		switch {
		case uint64(len(req.body))+chunks.Left() > uint64(limit):
			return errTooLong
		case bad != nil:
			return bad
		case done:
			return nil
		}
		if err := r.fill(); err != nil {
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
