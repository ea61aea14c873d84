package urlpath

import (
	"strings"

	"github.com/quorate/quorate/internal/bytesconv"
)

// AfterPrefix returns the part of the forwarded path that follows prefix. The path must start with
// the segments of prefix, although in the path they can be percent-encoded or have parameters. If
// the last of those segments has parameters, such as ;jsessionid=…, the result starts with them.
func (p *Path) AfterPrefix(prefix string) string {
	rest := p.Sent()
	for range strings.Count(prefix, "/") {
		next := strings.IndexByte(rest[1:], '/')
		if next < 0 {
			if at := strings.IndexByte(rest, ';'); at >= 0 {
				return rest[at:]
			}
			return ""
		}
		rest = rest[1+next:]
	}
	return rest
}

// ReplacePrefix replaces a decoded prefix of p. escaped is the percent-encoded form of replacement.
// It appends the new strings to b and returns the extended slice.
func (p *Path) ReplacePrefix(prefix, replacement, escaped string, b []byte) []byte {
	add := func(begin, rest string) string {
		at := len(b)
		b = append(b, begin...)
		if begin == "" && !strings.HasPrefix(rest, "/") {
			b = append(b, '/')
		}
		b = append(b, rest...)
		return bytesconv.UnsafeString(b[at:])
	}
	rest, query := p.AfterPrefix(prefix), p.Query()
	p.Match = add(replacement, p.Match[len(prefix):])
	if p.Collapsed != "" {
		p.Collapsed = add(replacement, p.Collapsed[len(prefix):])
	}
	p.sent = int32(len(add(escaped, rest)))
	b = append(b, query...)
	p.Target = bytesconv.UnsafeString(b[len(b)-int(p.sent)-len(query):])
	return b
}

// TrailingParams returns the parameters of the last segment, such as ";jsessionid=1", or "".
func (p *Path) TrailingParams() string {
	last := p.Sent()[strings.LastIndexByte(p.Sent(), '/'):]
	if at := strings.IndexByte(last, ';'); at >= 0 {
		return last[at:]
	}
	return ""
}

// AppendEncoded appends p.Match[start:end] in the client's own encoding, so that a capture is
// neither decoded nor encoded a second time. It includes the parameters of the segments that end
// inside the capture.
func (p *Path) AppendEncoded(b []byte, start, end int) []byte {
	for sent, at := p.Sent(), 0; sent != "" && at < end; {
		encoded, decoded := 1, 1 // the lengths of the next unit in Sent and in Match
		switch {
		case sent[0] == ';':
			if encoded, decoded = strings.IndexByte(sent, '/'), 0; encoded < 0 {
				return b
			}
		case sent[0] == '%' && sent[1] == '2' && unhex(sent[2]) == 15:
			encoded, decoded = 3, 3 // SlashKeep leaves %2F in Match
		case sent[0] == '%':
			encoded = 3
		}
		switch {
		case decoded == 0 && at == start: // the parameters belong to the segment before the capture
		case at >= start && at+decoded <= end:
			b = append(b, sent[:encoded]...)
		case at+decoded > start: // the capture has only part of a %2F
			b = AppendEscapedExcept(b, p.Match[max(at, start):min(at+decoded, end)], SafeInPath)
		}
		sent, at = sent[encoded:], at+decoded
	}
	return b
}

// RawQuery returns the query string without its "?".
func (p *Path) RawQuery() string { return strings.TrimPrefix(p.Query(), "?") }
