package proxy

import (
	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/http1"
)

// hasTrailers reports whether c has trailers that may be forwarded. Forwarding them requires
// chunked encoding.
func hasTrailers(c *http1.Chunked) bool {
	for i := range c.Fields {
		if http1.TrailerAllowed(&c.Fields[i], c.Trailers) {
			return true
		}
	}
	return false
}

// appendTrailerHeader appends the Trailer header of a message that is forwarded in chunks. It also
// returns the number of lines appended.
func appendTrailerHeader(to []byte, fields []http1.Field, b []byte) ([]byte, int) {
	var buf [128]byte
	names := http1.AppendTrailerNames(buf[:0], fields, b)
	if len(names) == 0 {
		return to, 0
	}
	return http1.AppendField(to, "Trailer", names), 1
}

// appendTrailers appends the last chunk and the forwardable trailers of c, which can be nil.
func appendTrailers(to []byte, c *http1.Chunked) []byte {
	to = append(to, "0\r\n"...)
	if c != nil {
		for i := range c.Fields {
			if f := &c.Fields[i]; http1.TrailerAllowed(f, c.Trailers) {
				to = http1.AppendField(to, bytesconv.UnsafeString(f.Name.Of(c.Trailers)), f.Value.Of(c.Trailers))
			}
		}
	}
	return append(to, "\r\n"...)
}
