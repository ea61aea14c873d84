package compress

import (
	"strings"

	"github.com/quorate/quorate/proxy/http1"
)

// IsAsset reports whether a response is a part of a page, of a type that is compressed by default.
func (h *Headers) IsAsset() bool {
	for i := range h.Fields {
		if f := &h.Fields[i]; f.ID == http1.ContentType {
			return isAssetType(h.value(f)) && !h.isAttachment()
		}
	}
	return false
}

// isAssetType reports whether a Content-Type is that of a script, a style sheet, SVG, WebAssembly or a font that is not
// compressed already. It runs for every response, so it accepts only the usual spelling.
func isAssetType(contentType string) bool {
	if end := strings.IndexByte(contentType, ';'); end >= 0 {
		contentType = contentType[:end]
	}
	switch contentType {
	case "text/javascript", "text/css", "application/javascript", "application/x-javascript", "image/svg+xml",
		"application/wasm", "font/ttf", "font/otf":
		return true
	}
	return false
}

func (h *Headers) isAttachment() bool {
	f := h.find("Content-Disposition")
	return f != nil && !strings.HasPrefix(strings.ToLower(h.value(f)), "inline")
}

// Has reports whether the response has a header with the given name.
func (h *Headers) Has(name string) bool { return h.find(name) != nil }

// HasStrongETag reports whether a client could use the entity tag in If-Match.
func (h *Headers) HasStrongETag() bool {
	tag := h.ETag()
	return tag != "" && !strings.HasPrefix(tag, "W/")
}
