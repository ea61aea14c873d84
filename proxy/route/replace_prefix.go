package route

import "strings"

// behind returns what follows a prefix in the path as it is sent. The path begins with it in whole segments, but
// may have them escaped, or with parameters. Those of the last segment belong to what follows: ;jsessionid=…
func (p *Path) behind(prefix string) string {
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

// replace puts the replacement of a rule in the place of its prefix. The new texts are appended to b, which is
// returned.
func (p *Path) replace(r *rule, b []byte) []byte {
	add := func(begin, rest string) string {
		at := len(b)
		b = append(b, begin...)
		if begin == "" && !strings.HasPrefix(rest, "/") {
			b = append(b, '/')
		}
		b = append(b, rest...)
		return view(b[at:])
	}
	rest, query := p.behind(r.prefix), p.Query()
	p.Match = add(r.replacement, p.Match[len(r.prefix):])
	if p.Collapsed != "" {
		p.Collapsed = add(r.replacement, p.Collapsed[len(r.prefix):])
	}
	p.sent = len(add(r.escaped, rest))
	b = append(b, query...)
	p.Target = view(b[len(b)-p.sent-len(query):])
	return b
}
