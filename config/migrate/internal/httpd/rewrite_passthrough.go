package httpd

import (
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/source"
)

// turn is a RewriteRule with the flag PT: httpd goes on with another path of the host, and looks there who may come in. No
// rule can do that. So those who may come are those who may come to both paths.
type turn struct {
	line string
	from match  // a path, or a prefix
	to   string // its begin becomes this
	one  bool   // all paths become this one
}

// turned notes where a RewriteRule leads.
func (h *host) turned(d *source.Directive, p *pattern, target string) {
	for _, m := range p.matches() {
		if to, keep, ok := p.expand(target, m); ok {
			to, _, _ = strings.Cut(to, "?")
			h.turns = append(h.turns, turn{d.Where(), m, strings.TrimSuffix(to, "/"), !keep && m.path == ""})
		}
	}
}

// begin is what all paths of a turn have in common.
func (t *turn) begin() string {
	return strings.TrimSuffix(strings.TrimSuffix(t.from.path+t.from.prefix, "*"), "/")
}

// there returns where the requests of an area get to.
func (t *turn) there(m match) match {
	switch {
	case t.one:
		m.path, m.prefix = t.to, ""
	case m.path != "":
		m.path = t.to + strings.TrimPrefix(m.path, t.begin())
	default:
		m.prefix = t.to + strings.TrimPrefix(m.prefix, t.begin())
	}
	return m
}

// before returns the requests that get to an area.
func (t *turn) before(m match) (match, bool) {
	path, ok := strings.CutPrefix(m.path+m.prefix, t.to)
	if !ok || t.one || path == "" {
		return m, false
	}
	if path = t.begin() + path; m.path != "" {
		m.path = path
	} else {
		m.prefix = path
	}
	return m, t.from.covers(&m)
}

// meet leaves those in an area who may come to another one, too.
func (a *area) meet(b *area) {
	both := func(x, y []guests) {
		for i := range x {
			in := []byte(x[i].in)
			for j := range in {
				if y[i].in[j] == '-' {
					in[j] = '-'
				}
			}
			x[i] = guests{string(in), x[i].cert || y[i].cert}
		}
	}
	both(a.plain, b.plain)
	both(a.secure, b.secure)
}
