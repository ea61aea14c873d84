package http1

import (
	"bytes"

	"github.com/quorate/quorate/internal/bytesconv"
)

// hasConnectionAuthScheme reports whether an Authorization or WWW-Authenticate value uses NTLM or
// Negotiate, which authenticate the connection rather than the request (RFC 4559, section 6).
// Quoted strings are not parsed, so they can cause a false positive.
func hasConnectionAuthScheme(v []byte) bool {
	for more := true; more; {
		var challenge []byte
		challenge, v, more = bytes.Cut(v, []byte(","))
		scheme := trimOWS(challenge)
		if end := bytes.IndexAny(scheme, " \t"); end >= 0 {
			scheme = scheme[:end]
		}
		if bytesconv.EqualLower(scheme, "ntlm") || bytesconv.EqualLower(scheme, "negotiate") {
			return true
		}
	}
	return false
}
