//go:build linux

package main

import (
	"bytes"
	"compress/gzip"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

func gzipped(content []byte) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	w.Write(content)
	w.Close()
	return out.Bytes()
}

// Common minified libraries shrink to between a quarter and a third.
func TestVisitResemblesARealApplication(t *testing.T) {
	size, compressed := 0, 0
	for _, r := range visitResources() {
		if r.dest == "script" || r.dest == "style" {
			size += len(r.content)
			compressed += len(gzipped(r.content))
		}
	}
	if len(visitResources()) != 30 || size/100_000 != 13 || compressed < size/4 || compressed > size/3 {
		t.Errorf("%d requests, with %d bytes of text that shrink to %d", len(visitResources()), size, compressed)
	}
}

func TestVisitVerifiesCompressedBodies(t *testing.T) {
	for wantError, encode := range map[string]func([]byte) []byte{
		"":               gzipped,
		"wrong body":     func(content []byte) []byte { return gzipped(content[1:]) },
		"not compressed": nil,
	} {
		job := Job{Kind: "h2", Method: "GET", Path: pathVisit, Gzip: true, Clients: 1, Streams: 10, Limit: 60, Measure: time.Minute}
		j := startHandler(t, job, newCertificate, func(w http.ResponseWriter, r *http.Request) {
			at := slices.IndexFunc(visitResources(), func(x resource) bool { return contextReal+x.path == r.URL.Path })
			content := visitResources()[at].content
			if encode != nil {
				w.Header().Set("Content-Encoding", "gzip")
				content = encode(content)
			}
			w.Write(content)
		})
		r := runLoad(t, j)
		if !strings.Contains(r.Err, wantError) || (wantError == "" && (r.Err != "" || r.Total != 60)) {
			t.Errorf("want the error %q: %+v", wantError, r)
		}
	}
}
