package http1

// Copier copies unmodified header fields, merging adjacent fields into a single copy. Call Add for
// each field, then End.
type Copier struct{ from, until int } // buffer range that is still to be copied; until == 0 means none

// Add appends the field f, which was parsed from b, to the output buffer. It may defer the copy in
// order to merge it with the following fields.
func (c *Copier) Add(to, b []byte, f *Field) []byte {
	plain := f.Value.Start == f.Name.End+2 && f.Value.Len() > 0
	// Merge f with the pending range only if exactly a CRLF separates them. The two-byte gap could
	// also be a space and a bare LF from a worker, so check for the CR.
	if !plain || int(f.Name.Start) != c.until+2 || b[c.until] != '\r' {
		to = c.End(to, b)
	}
	if !plain {
		return AppendField(to, f.Name.Of(b), f.Value.Of(b))
	}
	if c.until == 0 {
		c.from = int(f.Name.Start)
	}
	c.until = int(f.Value.End)
	return to
}

// End appends the fields that Add has deferred.
func (c *Copier) End(to, b []byte) []byte {
	if c.until > 0 {
		to = append(append(to, b[c.from:c.until]...), "\r\n"...)
		c.until = 0
	}
	return to
}

// AppendLength appends a Content-Length header line.
func AppendLength(to []byte, n int64) []byte {
	to = append(to, "Content-Length: "...)
	to = AppendUint(to, uint64(n))
	return append(to, "\r\n"...)
}

// AppendStatusLine appends the status line of a response, with the worker's reason phrase.
func AppendStatusLine(to []byte, r *Response, b []byte) []byte {
	to = append(to, "HTTP/1.1 "...)
	to = AppendUint(to, uint64(r.Status))
	to = append(to, ' ')
	to = append(to, r.Reason.Of(b)...)
	return append(to, "\r\n"...)
}

// AppendAnswerFields appends the response headers that are forwarded to the client, and reports
// whether Date is among them.
func AppendAnswerFields(to []byte, r *Response, b []byte) (_ []byte, dated bool) {
	var c Copier
	for i := range r.Fields {
		if f := &r.Fields[i]; AnswerPasses(f) {
			dated = dated || f.ID == Date
			to = c.Add(to, b, f)
		}
	}
	to = c.End(to, b)
	return to, dated
}

// AnswerPasses reports whether a response header is forwarded to the client. Hop-by-hop and framing
// headers are not.
func AnswerPasses(f *Field) bool {
	const dropped uint64 = 1<<Connection | 1<<KeepAlive | 1<<ProxyConnection | 1<<TE | 1<<TransferEncoding | 1<<ContentLength |
		1<<Upgrade | 1<<HTTP2Settings | 1<<Trailer
	return dropped>>f.ID&1 == 0 && !f.Listed
}
