package proxy

import (
	"errors"
	"io"
	"time"

	"github.com/quorate/quorate/proxy/internal/compress"
	"github.com/quorate/quorate/proxy/internal/files"
	"github.com/quorate/quorate/proxy/internal/local"
)

var errFileTruncated = errors.New("the file could not be read to its end")

// writeFile responds with a file, and closes it.
func (w *responseWriter) writeFile(f *files.File) {
	defer f.Close()
	switch refused, err := files.Send(fileClient{w.x}, f, &w.x.facts); {
	case refused:
	case err == nil:
		w.complete(nil)
	case err == errFileTruncated, err == errRequestTimeout:
		w.abort("quorate", err)
	default:
		w.abort("client", err)
	}
}

// fileClient implements files.Client.
type fileClient struct{ x *exchange }

func (c fileClient) Refuse(status int, headers ...string) {
	c.x.response.writeLocal(&local.Response{Status: status, Headers: headers})
}

func (c fileClient) WriteHeaders(f *files.File, status int, lines string, length int64) error {
	x := c.x
	x.acquireBuffers()
	if !x.body.discard() {
		x.client.closing, x.client.lingering = true, true
	}
	x.result.status = status
	none := x.req.method == "HEAD" || status == 304
	// A 206 or 304 needs the ETag and Vary of the 200, but its own headers may not show whether that
	// response is compressed.
	if status != 200 && x.matched.Compresses() {
		whole := compress.Headers{Response: &x.resp, Buffer: x.response.build(200, f.Headers)}
		if !x.p.compressor.IsSuitable(&whole, f.Info.Size()) {
			return x.downstream.WriteHeaders(&x.resp, x.response.build(status, lines), length, none)
		}
	}
	return x.response.writeHeaders(x.response.build(status, lines), length, none)
}

// WriteData sends part of a file. A short part shares one write with the headers.
func (c fileClient) WriteData(b []byte) error {
	x := c.x
	if len(b) > bufferSize && !x.response.compression.Active() {
		if err := x.downstream.WriteBody(nil, true); err != nil {
			return err
		}
	}
	x.result.sent += int64(len(b))
	return x.response.write(b, false)
}

func (c fileClient) CopyData(r io.Reader, n int64) error {
	x := c.x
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
		if err := c.WriteData(part); err != nil {
			return err
		}
	}
	return nil
}
