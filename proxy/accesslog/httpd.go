package accesslog

import "strings"

// appendRequestLine appends the request line. For an unparsable request it appends the raw bytes up
// to the end of the line or the first NUL, where httpd's C string would end.
func appendRequestLine(b []byte, r *Record) []byte {
	if r.Unread != "" {
		first := strings.TrimLeft(r.Unread, "\r\n")
		if end := strings.IndexAny(first, "\r\n\x00"); end >= 0 {
			first = first[:end]
		}
		return appendItem(b, first)
	}
	if r.Protocol == ProtocolTCP {
		return appendEscaped(append(b, ProtocolTCP+" "...), r.Listener)
	}
	if r.Method == "" {
		return append(b, '-')
	}
	b = append(appendEscaped(b, r.Method), ' ')
	if r.Target != "" {
		b = appendEscaped(b, r.Target)
	} else if b = appendEscaped(b, r.Path); r.Query != "" {
		b = appendEscaped(append(b, '?'), r.Query)
	}
	return append(append(b, ' '), r.Protocol...)
}

// appendItem appends s with httpd's escaping, or a hyphen if s is empty.
func appendItem(b []byte, s string) []byte {
	if s == "" {
		return append(b, '-')
	}
	return appendEscaped(b, s)
}

// appendEscaped appends s, escaping quotes, backslashes and everything but printable ASCII, as
// httpd's ap_escape_logitem does.
func appendEscaped(b []byte, s string) []byte {
	from := 0 // start of the bytes not yet appended
	for i := range len(s) {
		c := s[i]
		if c >= ' ' && c < 0x7f && c != '"' && c != '\\' {
			continue
		}
		b = append(append(b, s[from:i]...), '\\')
		from = i + 1
		switch c {
		case '"', '\\':
			b = append(b, c)
		case '\b':
			b = append(b, 'b')
		case '\t':
			b = append(b, 't')
		case '\n':
			b = append(b, 'n')
		case '\v':
			b = append(b, 'v')
		case '\r':
			b = append(b, 'r')
		default:
			b = append(b, 'x', hex[c>>4], hex[c&15])
		}
	}
	return append(b, s[from:]...)
}
