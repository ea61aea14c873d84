package http1

import "bytes"

// logsIn reports whether a value of Authorization or WWW-Authenticate names a scheme by which a user
// logs in once for a whole connection, not for each request: NTLM or Negotiate (RFC 4559, section 6).
// Text in quotes may be taken for one, too.
func logsIn(v []byte) bool {
	for more := true; more; {
		var challenge []byte
		challenge, v, more = bytes.Cut(v, []byte(","))
		scheme := trim(challenge)
		if end := bytes.IndexAny(scheme, " \t"); end >= 0 {
			scheme = scheme[:end]
		}
		if isFold(scheme, "ntlm") || isFold(scheme, "negotiate") {
			return true
		}
	}
	return false
}
