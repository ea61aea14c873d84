package proxy

import (
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/proxy/internal/compress"
	"github.com/quorate/quorate/proxy/internal/files"
)

var errFileTruncated = errors.New("the file could not be read to its end")

// conditionHeaders are the request headers on which the response for a file depends.
var conditionHeaders = []string{"If-None-Match", "If-Modified-Since", "If-Match", "If-Unmodified-Since", "Range", "If-Range"}

// sendFile responds with a file. Package net/http evaluates conditions and ranges.
func (p *Proxy) sendFile(x *exchange, f *files.File) {
	var conditions http.Header
	for _, name := range conditionHeaders {
		for value := range x.req.headerValues(name) {
			if conditions == nil {
				conditions = http.Header{}
			}
			if earlier := conditions.Get(name); earlier != "" {
				value = earlier + ", " + value
			}
			conditions.Set(name, value)
		}
	}
	// Ranges are defined only for GET (RFC 9110, section 14.2).
	if ranges := files.NormalizeRange(conditions.Get("Range"), f.Info.Size()); ranges != "" && x.req.method == "GET" {
		conditions.Set("Range", ranges)
	} else {
		delete(conditions, "Range")
	}
	var err error
	if len(conditions) == 0 {
		err = x.writeWholeFile(f)
	} else {
		w := &fileWriter{x: x, file: f, header: http.Header{"Content-Type": {f.Type}, "Etag": {f.ETag}}}
		http.ServeContent(w, &http.Request{Method: x.req.method, Header: conditions}, "", f.Info.ModTime(), f.Reader())
		if err = w.err; w.refused {
			return
		}
	}
	if err == nil {
		err = x.response.end(nil)
	}
	switch err {
	case nil:
	case errFileTruncated, errRequestTimeout:
		x.response.abort("quorate", err)
	default:
		x.response.abort("client", err)
	}
}

func (x *exchange) writeWholeFile(f *files.File) error {
	err := x.writeFileHeaders(f, 200, f.Headers, f.Info.Size())
	switch {
	case err != nil || x.req.method == "HEAD":
		return err
	case f.Content != nil:
		return x.writeFileData(f.Content)
	}
	return x.copyFileData(f.Reader(), f.Info.Size())
}

// writeFileHeaders starts a response for f with the given header lines. The length is -1 for a 304.
func (x *exchange) writeFileHeaders(f *files.File, status int, lines string, length int64) error {
	x.acquireBuffers()
	if !x.body.discard() {
		x.client.closing, x.client.lingering = true, true
	}
	x.result.status = status
	none := x.req.method == "HEAD" || status == 304
	// A 206 or 304 needs the ETag and Vary of the 200, but its own headers may not show whether that
	// response is compressed.
	if status != 200 && x.matched.Compresses() {
		whole := compress.Headers{Response: &x.resp, Buffer: x.buildResponse(200, f.Headers)}
		if !x.p.compressor.IsSuitable(&whole, f.Info.Size()) {
			return x.downstream.WriteHeaders(&x.resp, x.buildResponse(status, lines), length, none)
		}
	}
	return x.response.writeHeaders(x.buildResponse(status, lines), length, none)
}

// writeFileData sends part of a file. A short part shares one write with the headers.
func (x *exchange) writeFileData(b []byte) error {
	if len(b) > bufferSize && !x.response.compression.Active() {
		if err := x.downstream.WriteBody(nil, true); err != nil {
			return err
		}
	}
	x.result.sent += int64(len(b))
	return x.response.write(b, false)
}

// copyFileData sends the next n bytes of r.
func (x *exchange) copyFileData(r io.Reader, n int64) error {
	buf := bigBuffers.Get().(*[bigBuffer]byte)
	defer bigBuffers.Put(buf)
	for ; n > 0; n -= bigBuffer {
		part := buf[:min(n, bigBuffer)]
		if _, err := io.ReadFull(r, part); err != nil {
			return errFileTruncated
		}
		if x.timing.expired(time.Now()) {
			return errRequestTimeout
		}
		if err := x.writeFileData(part); err != nil {
			return err
		}
	}
	return nil
}

// A fileWriter is the http.ResponseWriter for http.ServeContent.
type fileWriter struct {
	x       *exchange
	file    *files.File
	header  http.Header
	length  int64 // of the body
	refused bool  // an error response was sent instead of the file
	err     error
}

func (w *fileWriter) Header() http.Header { return w.header }

func (w *fileWriter) WriteHeader(status int) {
	if w.refused = status >= 400; w.refused {
		var extra []string
		if size := w.header.Get("Content-Range"); size != "" {
			extra = append(extra, "Content-Range: "+size)
		}
		w.x.writeLocalResponse(status, "", false, extra...)
		return
	}
	var err error
	if w.length, err = strconv.ParseInt(w.header.Get("Content-Length"), 10, 64); err != nil {
		w.length = -1
	}
	if w.file.Coding != "" && status != 304 { // set late, because ServeContent would omit the length
		w.header.Set("Content-Encoding", w.file.Coding)
	}
	var lines strings.Builder
	w.header.WriteSubset(&lines, map[string]bool{"Content-Length": true})
	w.err = w.x.writeFileHeaders(w.file, status, strings.Replace(lines.String(), "Etag:", "ETag:", 1), w.length)
}

// Write sends part of the body, unless WriteHeader has sent quorate's own error page.
func (w *fileWriter) Write(b []byte) (int, error) {
	if !w.refused && w.err == nil {
		w.err = w.x.writeFileData(b)
	}
	return len(b), w.err
}

// ReadFrom sends the body.
func (w *fileWriter) ReadFrom(r io.Reader) (int64, error) {
	if w.err == nil {
		w.err = w.x.copyFileData(r, w.length)
	}
	return w.length, w.err
}
