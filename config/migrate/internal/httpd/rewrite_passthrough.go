package httpd

import (
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/source"
)

// passthrough is a RewriteRule with the PT flag: httpd continues with the rewritten path and
// applies the access restrictions of that path. Rules cannot do this, so the source path allows
// only the clients that can access both paths.
type passthrough struct {
	line        string
	from        match  // the source path or prefix
	to          string // the replacement for that path or prefix
	fixedTarget bool   // every source path maps to the same target path, with nothing appended
}

// addPassthrough records the path mapping of a RewriteRule with the PT flag.
func (h *host) addPassthrough(d *source.Directive, p *pattern, target string) {
	for _, m := range p.matches() {
		if to, keep, ok := p.expand(target, m); ok {
			to, _, _ = strings.Cut(to, "?")
			h.passthroughs = append(h.passthroughs, passthrough{d.Where(), m, strings.TrimSuffix(to, "/"), !keep && m.path == ""})
		}
	}
}

// sourcePrefix returns the common prefix of the source paths, without a trailing slash.
func (t *passthrough) sourcePrefix() string {
	return strings.TrimSuffix(strings.TrimSuffix(t.from.path+t.from.prefix, "*"), "/")
}

// mapToTarget applies the rewrite to the path or prefix of m.
func (t *passthrough) mapToTarget(m match) match {
	switch {
	case t.fixedTarget:
		m.path, m.prefix = t.to, ""
	case m.path != "":
		m.path = t.to + strings.TrimPrefix(m.path, t.sourcePrefix())
	default:
		m.prefix = t.to + strings.TrimPrefix(m.prefix, t.sourcePrefix())
	}
	return m
}

// mapToSource returns the requests that are rewritten to m, and reports whether there are any.
func (t *passthrough) mapToSource(m match) (match, bool) {
	path, ok := strings.CutPrefix(m.path+m.prefix, t.to)
	if !ok || t.fixedTarget || path == "" {
		return m, false
	}
	if path = t.sourcePrefix() + path; m.path != "" {
		m.path = path
	} else {
		m.prefix = path
	}
	return m, t.from.covers(&m)
}

// intersectAccess restricts area a to the clients that can also access area b.
func (a *area) intersectAccess(b *area) {
	both := func(x, y []allowedClients) {
		for i := range x {
			in := []byte(x[i].verdicts)
			for j := range in {
				if y[i].verdicts[j] == '-' {
					in[j] = '-'
				}
			}
			x[i] = allowedClients{string(in), x[i].cert || y[i].cert}
		}
	}
	both(a.plain, b.plain)
	both(a.secure, b.secure)
}
