package cache

import (
	"iter"
	"strings"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/http1"
)

// Headers are the headers of a request or a response, and the buffer to which their spans refer.
type Headers struct {
	Fields []http1.Field
	Buffer []byte
}

func (h Headers) name(f *http1.Field) string  { return bytesconv.UnsafeString(f.Name.Of(h.Buffer)) }
func (h Headers) value(f *http1.Field) string { return bytesconv.UnsafeString(f.Value.Of(h.Buffer)) }

func (h Headers) isNamed(f *http1.Field, name string) bool {
	return f.Name.Len() == len(name) && bytesconv.EqualFold(h.name(f), name)
}

// values yields the value of each line with the given name.
func (h Headers) values(name string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for i := range h.Fields {
			if f := &h.Fields[i]; h.isNamed(f, name) && !yield(h.value(f)) {
				return
			}
		}
	}
}

// first returns the value of the first line with the given name.
func (h Headers) first(name string) (value string, found bool) {
	for value := range h.values(name) {
		return value, true
	}
	return "", false
}

func (h Headers) has(name string) bool {
	_, found := h.first(name)
	return found
}

// Items yields the elements of the comma-separated lists in the lines with the given name.
func (h Headers) Items(name string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for i := range h.Fields {
			f := &h.Fields[i]
			if !h.isNamed(f, name) {
				continue
			}
			for rest := h.value(f); rest != ""; {
				var item string
				item, rest = cutItem(rest)
				if item != "" && !yield(item) {
					return
				}
			}
		}
	}
}

// cutItem splits a list at its first comma outside a quoted string. A quote without an end hides no comma.
func cutItem(list string) (item, rest string) {
	for i := 0; i < len(list); i++ {
		switch list[i] {
		case '"':
			i += 1 + strings.IndexByte(list[i+1:], '"')
		case ',':
			return strings.TrimSpace(list[:i]), list[i+1:]
		}
	}
	return strings.TrimSpace(list), ""
}

// mentions reports whether a name contains one of the words, which are in lower case.
func mentions(name string, words ...string) bool {
	for i := range len(name) {
		letter := bytesconv.ToLower(name[i])
		for _, word := range words {
			if word[0] == letter && len(word) <= len(name)-i && bytesconv.EqualFold(name[i:i+len(word)], word) {
				return true
			}
		}
	}
	return false
}

func hasPrefixFold(s, prefix string) bool {
	return len(s) >= len(prefix) && bytesconv.EqualFold(s[:len(prefix)], prefix)
}
