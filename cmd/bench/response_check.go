//go:build linux

package main

import (
	"bytes"
	"fmt"
	"strconv"
)

const maxHeaderBytes = 16 << 10 // maximum size of the response headers in bytes

// responseChecker incrementally verifies one HTTP/1.1 response. It must have status 200, a
// Content-Length, and exactly the expected body.
type responseChecker struct {
	want   []byte
	head   []byte // header bytes received so far
	inBody bool
	got    int  // body bytes received so far
	close  bool // the proxy will close the connection

	gzip *gzipChecker // set if the body must be compressed; it can then be chunked
}

func (a *responseChecker) reset(want []byte) {
	*a = responseChecker{want: want, head: a.head[:0], gzip: a.gzip}
}

// hasStarted reports whether any byte of the response has arrived.
func (a *responseChecker) hasStarted() bool { return a.inBody || len(a.head) > 0 }

// feed consumes received data and reports whether the response is complete. Data beyond the end of
// the response is an error.
func (a *responseChecker) feed(b []byte) (done bool, err error) {
	if !a.inBody {
		head := b
		if len(a.head) > 0 {
			a.head = append(a.head, b...)
			head = a.head
		}
		end := bytes.Index(head, []byte("\r\n\r\n"))
		if end < 0 {
			if len(head) > maxHeaderBytes {
				return false, fmt.Errorf("response headers exceed %d bytes", maxHeaderBytes)
			}
			if len(a.head) == 0 {
				a.head = append(a.head, b...)
			}
			return false, nil
		}
		if err := a.parseHeaders(head[:end+2]); err != nil {
			return false, err
		}
		a.inBody = true
		b = head[end+4:]
	}
	if a.gzip != nil {
		return a.gzip.feed(b, a.want)
	}
	rest := a.want[a.got:]
	if len(b) > len(rest) {
		return false, fmt.Errorf("%d extra bytes after the response: %q", len(b)-len(rest), truncate(b[len(rest):]))
	}
	if !bytes.Equal(b, rest[:len(b)]) {
		return false, fmt.Errorf("wrong body at byte %d: %q", a.got, truncate(b))
	}
	a.got += len(b)
	return a.got == len(a.want), nil
}

var (
	nameLength     = []byte("content-length")
	nameConnection = []byte("connection")
	wordClose      = []byte("close")
)

func (a *responseChecker) parseHeaders(h []byte) error {
	if !bytes.HasPrefix(h, []byte("HTTP/1.1 200 ")) {
		return fmt.Errorf("unexpected response %q", truncate(h))
	}
	length := -1
	for {
		end := bytes.IndexByte(h, '\n')
		h = h[end+1:]
		if len(h) == 0 {
			break
		}
		colon := bytes.IndexByte(h, ':')
		eol := bytes.IndexByte(h, '\r')
		if colon < 0 || eol < colon {
			return fmt.Errorf("header line without a name: %q", truncate(h))
		}
		name, value := h[:colon], bytes.TrimSpace(h[colon+1:eol])
		switch len(name) {
		case len(nameLength):
			if bytes.EqualFold(name, nameLength) {
				n, err := strconv.Atoi(string(value))
				if err != nil || length >= 0 {
					return fmt.Errorf("invalid Content-Length %q", value)
				}
				length = n
			}
		case len(nameConnection):
			if bytes.EqualFold(name, nameConnection) && bytes.EqualFold(value, wordClose) {
				a.close = true
			}
		}
	}
	if a.gzip != nil {
		a.gzip.length, a.gzip.body = length, a.gzip.body[:0]
	} else if length != len(a.want) {
		return fmt.Errorf("Content-Length is %d, want %d", length, len(a.want))
	}
	return nil
}

// truncate returns the start of b, for use in error messages.
func truncate(b []byte) []byte { return b[:min(len(b), 120)] }

// outputTail returns the end of a process's output.
func outputTail(b []byte) []byte { return bytes.TrimSpace(b[max(0, len(b)-600):]) }
