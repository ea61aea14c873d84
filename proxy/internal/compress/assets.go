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

// isAssetType runs for every response, so it first compares the letters in which most types differ.
func isAssetType(contentType string) bool {
	const lowerCase = 0x20
	for _, name := range assetTypes {
		end := len(name)
		if len(contentType) >= end && contentType[end-1]|lowerCase == name[end-1] && bytesconv.EqualFold(contentType[:end], name) {
			return len(contentType) == end || strings.ContainsAny(contentType[end:end+1], "; \t")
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
