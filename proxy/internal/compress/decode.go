package compress

import (
	"bytes"
	"io"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// maxZstdWindow is the largest window that an HTTP client has to support (RFC 9659).
const maxZstdWindow = 8 << 20

// DecodesTo reports whether a client that decodes the encoded bytes gets exactly the content.
func DecodesTo(coding Coding, encoded, content io.Reader) bool {
	switch coding {
	case Gzip:
		r, err := gzip.NewReader(encoded)
		return err == nil && yieldSameBytes(r, content)
	case Zstd:
		r, err := zstd.NewReader(encoded, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxZstdWindow))
		if err != nil {
			return false
		}
		defer r.Close()
		return yieldSameBytes(r, content)
	}
	return coding == Brotli && yieldSameBytes(brotli.NewReader(encoded), content)
}

// Gunzip decodes up to MaxStored bytes of a gzip body. It stops at the first error.
func Gunzip(encoded []byte) []byte {
	r, err := gzip.NewReader(bytes.NewReader(encoded))
	if err != nil {
		return nil
	}
	content, _ := io.ReadAll(io.LimitReader(r, MaxStored))
	return content
}

// yieldSameBytes reports whether two readers yield the same bytes, and end without an error.
func yieldSameBytes(a, b io.Reader) bool {
	got, want := make([]byte, maxWrite), make([]byte, maxWrite)
	for {
		n, err := a.Read(got)
		if _, err := io.ReadFull(b, want[:n]); err != nil || !bytes.Equal(got[:n], want[:n]) {
			return false
		}
		if err != nil {
			_, end := io.ReadFull(b, want[:1])
			return err == io.EOF && end == io.EOF
		}
	}
}
