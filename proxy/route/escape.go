package route

import (
	"net/url"
	"strings"

	"github.com/quorate/quorate/internal/base/bytesconv"
)

// EncodePath percent-encodes a decoded path, so that ParsePath decodes the result to the same path.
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
	return class&notASCII != 0 || inPath && class&notInPath != 0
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
