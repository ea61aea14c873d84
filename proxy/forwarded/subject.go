package forwarded

import "github.com/quorate/quorate/internal/certfile"

// Subject returns the subject of the client certificate in the syntax of RFC 4514, or "" if there is none.
func (d *TLS) Subject() string { return certfile.FormatName(d.rawSubject) }
