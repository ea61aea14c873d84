//go:build linux

package main

import (
	"fmt"
	"testing"
)

func TestCheckerVerifiesCompressedBodies(t *testing.T) {
	page := wantBody(pathPage)
	a := &responseChecker{gzip: new(gzipChecker)}
	for i, body := range [][]byte{gzipped(page), gzipped(page[1:]), page} {
		for _, format := range []string{"Content-Length: %d\r\n\r\n%s", "Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n"} {
			response := fmt.Appendf(nil, "HTTP/1.1 200 OK\r\n"+format, len(body), body)
			a.reset(page)
			early, _ := a.feed(response[:1000])
			if done, err := a.feed(response[1000:]); early || done != (i == 0) || done != (err == nil) {
				t.Errorf("body %d as %q: done %v, %v, error %v", i, format, early, done, err)
			}
		}
	}
}
