package compress

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/proxy/http1"
)

// parseHeaders parses a response such as "200 | Content-Type: text/html".
func parseHeaders(t *testing.T, text string) Headers {
	t.Helper()
	status, fields, _ := strings.Cut(text, " | ")
	lines := "HTTP/1.1 " + status + " X\r\n" + strings.ReplaceAll(fields, " | ", "\r\n") + "\r\n\r\n"
	h := Headers{Response: new(http1.Response), Buffer: []byte(lines)}
	if _, err := h.Parse(h.Buffer, http1.Limits{Line: 1024, Header: 1024}); err != nil {
		t.Fatal(err)
	}
	return h
}

func TestSuitableResponses(t *testing.T) {
	const html = " | Content-Type: text/html"
	s := Settings{MinBytes: 10, MediaTypes: []string{"text/html", "application/*+json"}}
	for _, c := range []struct {
		response string
		length   int64
		want     bool
	}{
		{"200" + html, 10, true},
		{"200" + html, 9, false},
		{"200" + html, 0, false},
		{"200" + html, -1, true},
		{"304" + html, 0, true},
		{"204" + html, -1, false},
		{"205" + html, -1, false},
		{"200 | Cache-Control: private, no-transform" + html, 10, false},
		{"200 | Digest: x" + html, 10, false},
		{"200 | Trailer: Digest" + html, -1, false},
		{"200 | Trailer: Digest" + html, 10, true},
		{"200 | Content-Type: text/html5", 10, false},
		{"200 | Content-Type: application/ld+json", 10, true},
		{"200 | Content-Type: application/zip", 10, false},
		{"200 | Content-Type: model/gltf+json", 10, false},
	} {
		h := parseHeaders(t, c.response)
		if got := s.IsSuitable(&h, c.length); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestIsAssetType(t *testing.T) {
	for contentType, want := range map[string]bool{
		"text/css": true, "Text/CSS;charset=UTF-8": true, "text/javascript ; charset=utf-8": true, "image/svg+xml": true,
		"": false, "text/cs": false, "text/css2": false, "text/html": false, "font/woff2": false, "application/javascript+json": false,
	} {
		if got := isAssetType(contentType); got != want {
			t.Errorf("%q: got %t, want %t", contentType, got, want)
		}
	}
}
