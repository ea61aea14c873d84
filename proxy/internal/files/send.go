package files

import (
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/quorate/quorate/proxy/route"
)

// A Client receives a file.
type Client interface {
	// WriteHeaders starts a response for f with the given header lines. The length is -1 for a 304.
	WriteHeaders(f *File, status int, lines string, length int64) error
	WriteData(b []byte) error
	// CopyData sends the next n bytes of r.
	CopyData(r io.Reader, n int64) error
	// Refuse sends a complete error response instead of the file.
	Refuse(status int, headers ...string)
}

// conditionHeaders are the request headers on which the response for a file depends.
var conditionHeaders = []string{"If-None-Match", "If-Modified-Since", "If-Match", "If-Unmodified-Since", "Range", "If-Range"}

// Send responds to a request with f. Package net/http evaluates conditions and ranges. Unless the
// request was refused, the caller must end the response.
func Send(to Client, f *File, request *route.Request) (refused bool, err error) {
	var conditions http.Header
	for _, name := range conditionHeaders {
		for value, at := request.Headers.HeaderValue(name, 0); at > 0; value, at = request.Headers.HeaderValue(name, at) {
			if conditions == nil {
				conditions = http.Header{}
			}
			if earlier := conditions.Get(name); earlier != "" {
				value = earlier + ", " + value
			}
			conditions.Set(name, value)
		}
	}
	// Ranges are defined only for GET (RFC 9110, section 14.2). Several ranges of a compressed file are ignored,
	// because a client would take its Content-Encoding for that of the multipart body.
	ranges := NormalizeRange(conditions.Get("Range"), f.Info.Size())
	isAmbiguous := f.Coding != "" && strings.Contains(ranges, ",")
	if ranges != "" && request.Method == "GET" && !isAmbiguous {
		conditions.Set("Range", ranges)
	} else {
		delete(conditions, "Range")
	}
	if len(conditions) > 0 {
		w := &fileWriter{to: to, file: f, header: http.Header{"Content-Type": {f.Type}, "Etag": {f.ETag}}}
		http.ServeContent(w, &http.Request{Method: request.Method, Header: conditions}, "", f.Info.ModTime(), f.Reader())
		return w.refused, w.err
	}
	switch err := to.WriteHeaders(f, 200, f.Headers, f.Info.Size()); {
	case err != nil || request.Method == "HEAD":
		return false, err
	case f.Content != nil:
		return false, to.WriteData(f.Content)
	}
	return false, to.CopyData(f.Reader(), f.Info.Size())
}

// A fileWriter is the http.ResponseWriter for http.ServeContent.
type fileWriter struct {
	to      Client
	file    *File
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
		w.to.Refuse(status, extra...)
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
	w.err = w.to.WriteHeaders(w.file, status, strings.Replace(lines.String(), "Etag:", "ETag:", 1), w.length)
}

// Write sends part of the body, unless WriteHeader has sent quorate's own error page.
func (w *fileWriter) Write(b []byte) (int, error) {
	if !w.refused && w.err == nil {
		w.err = w.to.WriteData(b)
	}
	return len(b), w.err
}

// ReadFrom sends the body.
func (w *fileWriter) ReadFrom(r io.Reader) (int64, error) {
	if w.err == nil {
		w.err = w.to.CopyData(r, w.length)
	}
	return w.length, w.err
}
