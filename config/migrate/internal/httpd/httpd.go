// Package httpd turns the directives of Apache httpd into a configuration of quorate:
//
//	table.go     has a handler for each directive; handlers.go calls them
//	sections.go  Location, Proxy, Limit and their like; places.go says for which requests they are
//	hosts.go     which host answers at which address
//	listen.go    the Listen directives that a partial configuration implies
//	mcmp.go      which workers can register
//	rules.go     what a rule is; guests.go, headers.go, redirects.go, rewrite.go make them
//	access.go    who may come in: admission.go decides as httpd does, and guests.go makes rules of it
//	sites.go     joins the rules of all hosts, and writes them
//	reverse.go   what leads back from workers
//	settle.go    what several directives decide together
package httpd

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

// converter converts one tree of directives.
type converter struct {
	*result.Builder
	files *source.Tree
}

// Convert turns httpd's tree into the document.
func Convert(b *result.Builder, files *source.Tree, tree *source.Directive) error {
	c := &converter{Builder: b, files: files}
	s := &server{main: &host{top: newSection(nil, match{prefix: "/"})}, hostOf: map[*source.Directive]*host{}, named: map[string][]*host{}, once: map[string]*source.Directive{}}
	for _, d := range tree.Body {
		if d.Section && d.Is("VirtualHost") {
			h := &host{d: d, addrs: d.Args, top: newSection(d, match{prefix: "/"})}
			s.hosts = append(s.hosts, h)
			s.hostOf[d] = h
			s.look(h, d.Body, false)
			for _, n := range h.names {
				s.named[n] = append(s.named[n], h)
			}
		}
	}
	s.look(s.main, tree.Body, false)
	for _, h := range append([]*host{s.main}, s.hosts...) {
		if e := cmp.Or(h.tls.engine, s.main.tls.engine); e != nil && on(e.Arg(0)) {
			h.tls.on = e
		}
	}
	w := &walk{c: c, s: s, table: table()}
	if err := w.all(tree.Body, scope{host: s.main, in: s.main.top}); err != nil {
		return err
	}
	w.forget()
	if len(tree.Body) > 0 {
		c.assumeListens(s, tree.Body[0])
	}
	for _, do := range w.later {
		do()
	}
	if n := c.Doc.Get("shared.default_balancer"); n != nil {
		s.standard = n.Value
	}
	c.listeners(s)
	c.workers(s)
	c.hostHeader(s)
	c.rules(s)
	c.reportNarrowedRoutes(s)
	c.leadsBack(s)
	c.localFiles(s)
	c.accessLogs(s)
	c.settle(s)
	return nil
}

// Familiar says whether there is a directive of httpd: a known one, or one that is written LikeThis.
func Familiar(body []*source.Directive) bool {
	known := table()
	return slices.ContainsFunc(body, func(d *source.Directive) bool {
		return d.Section || known[strings.ToLower(d.Name)] != nil || likeThis.MatchString(d.Name)
	})
}

var likeThis = regexp.MustCompile(`^([A-Z][a-z0-9]*){2,}$|^php_`)
