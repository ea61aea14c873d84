package compress

import (
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/http1"
)

// Headers are the headers of a response, and the buffer to which their spans refer. The methods that
// change them append to Buffer.
type Headers struct {
	*http1.Response
	Buffer []byte
}

func (h *Headers) value(f *http1.Field) string { return bytesconv.UnsafeString(f.Value.Of(h.Buffer)) }

// IsNamed reports whether a field of h has the given name, and is forwarded.
func (h *Headers) IsNamed(f *http1.Field, name string) bool {
	return f.Name.Len() == len(name) && !f.Listed && strings.EqualFold(bytesconv.UnsafeString(f.Name.Of(h.Buffer)), name)
}

// find returns the first header with the given name, or nil.
func (h *Headers) find(name string) *http1.Field {
	fields := h.Fields
	for i := range fields {
		if f := &fields[i]; f.Name.Len() == len(name) && h.IsNamed(f, name) { // the first test saves most calls
			return f
		}
	}
	return nil
}

// lists reports whether a header with the given name lists token.
func (h *Headers) lists(name, token string) bool {
	for i := range h.Fields {
		if f := &h.Fields[i]; h.IsNamed(f, name) && ListContains(h.value(f), token) {
			return true
		}
	}
	return false
}

// ListContains reports whether a comma-separated header value contains token, ignoring case.
func ListContains(value, token string) bool {
	for item := range strings.SplitSeq(value, ",") {
		if strings.EqualFold(strings.TrimSpace(item), token) {
			return true
		}
	}
	return false
}

// exactBodyHeaders describe the bytes of the body, so they would be wrong after compression.
var exactBodyHeaders = []string{"Content-Encoding", "Content-Digest", "Repr-Digest", "Digest", "Content-MD5"}

// IsSuitable reports whether a response is compressed for clients that accept it. The length is -1 if
// unknown. A 206 or 304 response is suitable unless it shows that the full response is not. It is
// never compressed itself, but needs the same Vary header (RFC 9110, sections 15.3.7 and 15.4.5).
func (s *Settings) IsSuitable(h *Headers, length int64) bool {
	if h.Status == 206 {
		length = h.completeLength()
	} else if h.find("Content-Range") != nil {
		return false
	}
	isTooShort := length >= 0 && length < max(1, s.MinBytes) && h.Status != 304
	hasNoContent := h.Status == 204 || h.Status == 205
	if hasNoContent || isTooShort || h.lists("Cache-Control", "no-transform") {
		return false
	}
	for _, name := range exactBodyHeaders {
		if h.find(name) != nil || (length < 0 && h.lists("Trailer", name)) {
			return false
		}
	}
	f := h.find("Content-Type")
	if f == nil {
		return h.Status == 206 || h.Status == 304
	}
	mediaType, _, _ := strings.Cut(h.value(f), ";")
	mediaType = strings.ToLower(strings.TrimSpace(mediaType))
	if h.Status == 206 && mediaType == "multipart/byteranges" {
		return true // only the body shows the media type
	}
	return mediaType != "text/event-stream" && slices.ContainsFunc(s.MediaTypes, func(pattern string) bool {
		prefix, suffix, wildcard := strings.Cut(pattern, "*")
		if pattern == mediaType {
			return true
		}
		return wildcard && strings.HasPrefix(mediaType, prefix) && strings.HasSuffix(mediaType, suffix)
	})
}

// completeLength returns the length of the full response according to Content-Range, or -1.
func (h *Headers) completeLength() int64 {
	if f := h.find("Content-Range"); f != nil {
		_, text, _ := strings.Cut(h.value(f), "/")
		if length, err := strconv.ParseInt(text, 10, 64); err == nil {
			return length
		}
	}
	return -1
}

func (h *Headers) appendText(parts ...string) http1.Span {
	start := len(h.Buffer)
	for _, text := range parts {
		h.Buffer = append(h.Buffer, text...)
	}
	return http1.Span{Start: uint32(start), End: uint32(len(h.Buffer))}
}

func (h *Headers) add(name, value string) {
	h.Fields = append(h.Fields, http1.Field{Name: h.appendText(name), Value: h.appendText(value)})
}

// AddVary declares that the response depends on Accept-Encoding.
func (h *Headers) AddVary() {
	switch f := h.find("Vary"); {
	case f == nil:
		h.add("Vary", "Accept-Encoding")
	case !h.lists("Vary", "Accept-Encoding") && !h.lists("Vary", "*"):
		f.Value = h.appendText(h.value(f), ", Accept-Encoding")
	}
}

// SetCoding describes a compressed body. Ranges of it cannot be requested.
func (h *Headers) SetCoding(c Coding) {
	h.Fields = slices.DeleteFunc(h.Fields, func(f http1.Field) bool { return h.IsNamed(&f, "Accept-Ranges") })
	h.add("Content-Encoding", c.String())
	h.WeakenETag()
}

// Value returns the value of the first header with the given name, or "".
func (h *Headers) Value(name string) string {
	if f := h.find(name); f != nil {
		return h.value(f)
	}
	return ""
}

// ETag returns the entity tag, or "".
func (h *Headers) ETag() string { return h.Value("ETag") }

// WeakenETag makes the entity tag weak, because a strong tag promises identical bytes. If-None-Match
// uses the weak comparison (RFC 9110, section 13.1.2), so the origin still recognizes the tag.
func (h *Headers) WeakenETag() {
	if f := h.find("ETag"); f != nil && !strings.HasPrefix(h.value(f), "W/") {
		f.Value = h.appendText("W/", h.value(f))
	}
}

// CopyTo makes h refer to a copy of its text in the given buffer, so that h can be changed and
// outlives the original.
func (h *Headers) CopyTo(buffer []byte) {
	end := max(h.Reason.End, h.Upgrade.End)
	for i := range h.Fields {
		end = max(end, h.Fields[i].Value.End)
	}
	h.Buffer = append(buffer[:0], h.Buffer[:end]...)
}
