package urlpath

import (
	"net/url"
	"strings"

	"github.com/quorate/quorate/internal/bytesconv"
)

// EncodePath percent-encodes a decoded path, so that Parse decodes the result to the same path.
// That includes semicolons, which would otherwise start path parameters.
func EncodePath(path string) string {
	return strings.ReplaceAll((&url.URL{Path: path}).EscapedPath(), ";", "%3B")
}

// Escape percent-encodes the bytes of a request target that some servers reject. In the path, these
// are the bytes that RFC 3986 does not allow there, such as "|" and "[". In the query, only
// non-ASCII bytes are encoded, because applications may read the raw query. Encoding does not
// change the meaning of the target. A backslash is left as it is, because a path that contains one
// is rejected.
func Escape(target string) string {
	inPath := true
	for i := range len(target) {
		inPath = inPath && target[i] != '?'
		if mustEscape(target[i], inPath) {
			return bytesconv.UnsafeString(appendEscaped(nil, target))
		}
	}
	return target
}

func mustEscape(c byte, inPath bool) bool {
	class := byteClasses[c]
	return class&notASCII != 0 || (inPath && class&notInPath != 0)
}

func appendEscaped(b []byte, target string) []byte {
	const hex = "0123456789ABCDEF"
	inPath := true
	for i := range len(target) {
		c := target[i]
		inPath = inPath && c != '?'
		if mustEscape(c, inPath) {
			b = append(b, '%', hex[c>>4], hex[c&15])
		} else {
			b = append(b, c)
		}
	}
	return b
}

// Sets of characters that need no percent-encoding.
const (
	UnreservedChars = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~"
	SafeInPath      = UnreservedChars + "/!$&'()*+,=:@"
	SafeInQuery     = UnreservedChars + "/"
)

// AppendEscapedExcept appends s and percent-encodes every byte that is not in safe.
func AppendEscapedExcept(b []byte, s, safe string) []byte {
	const hex = "0123456789ABCDEF"
	for i := range len(s) {
		if c := s[i]; strings.IndexByte(safe, c) >= 0 {
			b = append(b, c)
		} else {
			b = append(b, '%', hex[c>>4], hex[c&15])
		}
	}
	return b
}

// DecodeQuery decodes part of a query string. Unlike url.QueryUnescape, it keeps an invalid escape
// and decodes the rest, as lenient workers do.
func DecodeQuery(s string) string {
	if !strings.ContainsAny(s, "%+") {
		return s
	}
	b := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		c := s[i]
		if c == '+' {
			c = ' '
		} else if c == '%' && i+2 < len(s) && unhex(s[i+1])|unhex(s[i+2]) < 16 {
			c, i = unhex(s[i+1])<<4|unhex(s[i+2]), i+2
		}
		b = append(b, c)
	}
	return string(b)
}

// HasEncodedSlash reports whether the path of a request target contains %2F outside its parameters.
func HasEncodedSlash(target string) bool {
	path, _, _ := strings.Cut(target, "?")
	for segment := range strings.SplitSeq(path, "/") {
		name, _, _ := strings.Cut(segment, ";")
		if strings.Contains(name, "%2F") || strings.Contains(name, "%2f") {
			return true
		}
	}
	return false
}

// AppendWithSlashes appends a percent-encoded path, with a slash in place of each %5C.
func AppendWithSlashes(b []byte, path string) []byte {
	for i := 0; i < len(path); i++ {
		if strings.HasPrefix(path[i:], "%5C") || strings.HasPrefix(path[i:], "%5c") {
			b, i = append(b, '/'), i+2
		} else {
			b = append(b, path[i])
		}
	}
	return b
}
