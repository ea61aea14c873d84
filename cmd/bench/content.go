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
	"strings"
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
	length   int // the Content-Length, or -1 for a chunked body
	body     []byte
	verified []byte // the last correct body; an equal one is not decompressed again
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
	if g.verified != nil && bytes.Equal(body, g.verified) {
		return true, nil
	}
	r, err := gzip.NewReader(bytes.NewReader(body))
	if err != nil {
		return false, fmt.Errorf("the body is not compressed: %w", err)
	}
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, want) {
		return false, fmt.Errorf("wrong body after decompression (%v): %q", err, truncate(got))
	}
	g.verified = bytes.Clone(body)
	return true, nil
}
