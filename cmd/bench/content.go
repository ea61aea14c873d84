//go:build linux

package main

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http/httputil"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"
)

// The content of the scenarios for static files and compression.
const (
	pathStatic = "/static/10k.html"    // a file below the directory www of each proxy
	pathPage   = contextReal + "/page" // an HTML page from a worker
	pathScript = "/static/app.js"      // a file with a precompressed sibling
	bodyScript = 744_000
	bodyStatic = 10 * 1024
	bodyPage   = 50 * 1024
)

// distinctPages are the bodies of pathPage, whose query is an index. They are too many to be compressed only once.
var distinctPages = sync.OnceValue(func() (pages [][]byte) {
	const count, shift = 64, 211
	text := htmlPage(bodyPage + count*shift)
	for i := range count {
		pages = append(pages, text[i*shift:][:bodyPage])
	}
	return pages
})

func pageTarget(index int) string { return pathPage + "?" + strconv.Itoa(index) }

// htmlPage returns n bytes of a product list, which compresses about as well as a real page.
func htmlPage(n int) []byte {
	words := strings.Fields(`red green blue black white steel wooden cotton leather compact folding outdoor classic modern chair table lamp
		shelf carpet kettle bicycle jacket camera keyboard with without for and delivery warranty tomorrow discount stock customer review`)
	random := rand.New(rand.NewPCG(1, 2))
	text := func(count int) string {
		list := make([]string, count)
		for i := range list {
			list[i] = words[random.IntN(len(words))]
		}
		return strings.Join(list, " ")
	}
	b := []byte("<!doctype html>\n<title>Products</title>\n<ul>\n")
	for len(b) < n {
		b = fmt.Appendf(b, "<li class=\"product\"><a href=\"/app/products/%d\"><img src=\"/images/%08x.jpg\" alt=\"\"><h2>%s</h2></a>\n<p>%s.</p><span class=\"price\">%d.%02d</span></li>\n",
			random.IntN(100000), random.Uint32(), text(3), text(20), random.IntN(500), random.IntN(100))
	}
	return b[:n]
}

func writeStaticFile(dir string) error {
	name := filepath.Join(dir, "www", pathStatic)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, wantBody(pathStatic), 0o644)
}

// writePrecompressedFile writes the file for pathScript, and then its gzip sibling.
func writePrecompressedFile(dir string) error {
	name := filepath.Join(dir, "www", pathScript)
	content := wantBody(pathScript)
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	if _, err := w.Write(content); err != nil {
		return err
	}
	return errors.Join(w.Close(), os.WriteFile(name, content, 0o644), os.WriteFile(name+".gz", compressed.Bytes(), 0o644))
}

// A gzipChecker verifies the compressed bodies of one connection.
type gzipChecker struct {
	length int // the Content-Length, or -1 for a chunked body
	body   []byte
	size   int // of the last complete body
}

// feed consumes body data and reports whether the body is complete.
func (g *gzipChecker) feed(b, want []byte) (done bool, err error) {
	g.body = append(g.body, b...)
	body := g.body
	if g.length < 0 {
		if !bytes.HasSuffix(body, []byte("\r\n0\r\n\r\n")) {
			return false, nil
		}
		if body, err = io.ReadAll(httputil.NewChunkedReader(bytes.NewReader(body))); err != nil {
			return false, err
		}
	} else if len(body) < g.length {
		return false, nil
	}
	g.size = len(body)
	err = verifyEncoded("gzip", body, want)
	return err == nil, err
}

// verifiedBodies holds the last correct encoded body for each encodedContent. An equal body is not decoded again.
var verifiedBodies sync.Map

// An encodedContent identifies a content by its address, so the content must never change.
type encodedContent struct {
	coding string
	start  *byte
	size   int
}

// verifyEncoded returns an error unless a body decodes to the wanted content, which is not empty.
func verifyEncoded(coding string, body, want []byte) error {
	key := encodedContent{coding, &want[0], len(want)}
	if verified, found := verifiedBodies.Load(key); found && bytes.Equal(body, verified.([]byte)) {
		return nil
	}
	if got, err := decode(coding, body); err != nil || !bytes.Equal(got, want) {
		return fmt.Errorf("wrong body after decompression with %s (%v): %q", coding, err, truncate(got))
	}
	verifiedBodies.Store(key, bytes.Clone(body))
	return nil
}

var zstdDecoder = sync.OnceValues(func() (*zstd.Decoder, error) { return zstd.NewReader(nil) })

func decode(coding string, body []byte) ([]byte, error) {
	switch coding {
	case "br":
		return io.ReadAll(brotli.NewReader(bytes.NewReader(body)))
	case "zstd":
		decoder, err := zstdDecoder()
		if err != nil {
			return nil, err
		}
		return decoder.DecodeAll(body, nil)
	}
	r, err := gzip.NewReader(bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}
