package compress

import (
	"strings"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/http1"
)

// assetTypes are the media types of scripts, style sheets, SVG, WebAssembly and the fonts that are not compressed already.
var assetTypes = []string{"text/javascript", "text/css", "application/javascript", "application/x-javascript", "image/svg+xml",
	"application/wasm", "font/ttf", "font/otf"}

// IsAsset reports whether a response is a part of a page, of a type that is compressed by default.
func (h *Headers) IsAsset() bool {
	for i := range h.Fields {
		if f := &h.Fields[i]; f.ID == http1.ContentType {
			return isAssetType(h.value(f)) && !h.isAttachment()
		}
	}
	return false
}

func isAssetType(contentType string) bool {
	mediaType, _, _ := strings.Cut(contentType, ";")
	mediaType = strings.TrimSpace(mediaType)
	for _, name := range assetTypes {
		if bytesconv.EqualFold(mediaType, name) {
			return true
		}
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
