package route

import (
	"strings"

	"github.com/quorate/quorate/internal/base/bytesconv"
)

// afterPrefix returns the part of the forwarded path that follows prefix. The path must start with
// the segments of prefix, although in the path they can be percent-encoded or have parameters. If
// the last of those segments has parameters, such as ;jsessionid=…, the result starts with them.
func (p *Path) afterPrefix(prefix string) string {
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

// replacePrefix applies a rule's replace_prefix to p. It appends the new strings to b and returns
// the extended slice.
func (p *Path) replacePrefix(r *rule, b []byte) []byte {
	add := func(begin, rest string) string {
		at := len(b)
		b = append(b, begin...)
		if begin == "" && !strings.HasPrefix(rest, "/") {
			b = append(b, '/')
		}
		b = append(b, rest...)
		return bytesconv.UnsafeString(b[at:])
	}
	rest, query := p.afterPrefix(r.prefix), p.Query()
	p.Match = add(r.replacement, p.Match[len(r.prefix):])
	if p.Collapsed != "" {
		p.Collapsed = add(r.replacement, p.Collapsed[len(r.prefix):])
	}
	p.sent = int32(len(add(r.escaped, rest)))
	b = append(b, query...)
	p.Target = bytesconv.UnsafeString(b[len(b)-int(p.sent)-len(query):])
	return b
}
