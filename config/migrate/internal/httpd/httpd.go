// Package httpd converts a tree of Apache httpd directives to a quorate configuration. The main
// files are:
//
//	verified.txt        the directives that are converted, and where; verified.go applies it
//	directive_table.go  the handler of each directive; handlers.go calls them
//	sections.go         <Location>, <Proxy>, <Limit> and their merge order
//	hosts.go            which virtual host serves which address
//	listen.go           the Listen directives that a partial configuration implies
//	mcmp.go             which workers can register
//	match.go            sets of requests; pattern.go and rewritecond.go derive them from patterns
//	rules.go            the rule type and operations on lists of rules
//	local_files.go      DocumentRoot and Alias; directories.go converts <Directory> and <Files>
//	routing.go          ProxyPass, Redirect and SetHandler; rewrite.go converts mod_rewrite
//	registered.go       which hosts serve mod_cluster's applications; declared_sites.go writes shared.sites
//	access_eval.go      httpd's access control; access_rules.go turns it into rules
//	cache_rules.go      mod_cache; cache_exclusions.go finds the requests that must stay uncached
//	vhost_rules.go      merges and writes the rules of all virtual hosts
//	balancers.go        the balancers of each host; workers.go turns their members into static workers
//	scoped_settings.go  global settings whose values can differ between httpd's routes; narrowing.go writes them
//	finalize.go         settings that depend on several directives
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
	files     *source.Tree
	conflicts map[*source.Directive]string // the manual steps of setGlobal
}

// Convert converts the directives in tree and adds the settings and report entries to b.
func Convert(b *result.Builder, files *source.Tree, tree *source.Directive) {
	c := &converter{Builder: b, files: files, conflicts: map[*source.Directive]string{}}
	s := &server{main: newHost(nil, &section{where: []match{everything}}), hostOf: map[*source.Directive]*host{},
		logFormats: map[string]string{}, setters: map[string][]setter{}, globals: map[string]*source.Directive{}, values: map[string][]string{},
		globalValues: map[string]globalValue{}, defaultBalancer: builtInBalancer}
	for _, d := range tree.Body {
		if d.Section && d.Is("VirtualHost") {
			h := newHost(d, newSection(d, match{prefix: "/"}))
			s.hosts = append(s.hosts, h)
			s.hostOf[d] = h
			s.scanHost(h, d.Body, false)
		}
	}
	s.scanHost(s.main, tree.Body, false)
	for _, h := range append([]*host{s.main}, s.hosts...) {
		if e := cmp.Or(h.tls.engine, s.main.tls.engine); e != nil && isOn(e.Arg(0)) {
			h.tls.on = e
		}
		// A virtual host inherits the name, but not the scheme.
		h.serverName = cmp.Or(h.serverName, strings.TrimPrefix(s.main.serverName, "https://"))
		if isHostName(bareName(h.serverName)) {
			h.names = appendNew([]string{bareName(h.serverName)}, h.names...)
		}
	}
	w := &walker{conv: c, server: s, handlers: directiveHandlers(), scopes: map[string][]scope{}}
	w.convertAll(tree.Body, scope{context: "S", host: s.main, section: s.main.top})
	w.discardConditions()
	if len(tree.Body) > 0 {
		c.assumeListens(s, tree.Body[0])
	}
	w.runDeferred()
	w.findCacheExclusions(tree.Body, nil)
	c.resolveBalancers(s)
	for _, h := range append([]*host{s.main}, s.hosts...) {
		c.deriveCacheRules(s, h)
	}
	c.writeListeners(s)
	c.writeWorkers(s)
	for len(w.afterListeners) > 0 {
		w.deferred, w.afterListeners = w.afterListeners, nil
		w.runDeferred()
	}
	c.convertReverseDirectives(s)
	c.writeScopedSettings(s)
	c.writePreserveHost(s)
	c.writeEncodedSlash(s)
	w.closeLostRestrictions()
	for _, p := range s.ports {
		for _, h := range p.hosts {
			c.rejectCombinations(s, p, h)
		}
	}
	c.writeDeclaredSites(s)
	c.writeRules(s)
	c.writeAccessLog(s)
	c.finalize(s)
}

// runDeferred runs the deferred steps, including those that they add.
func (w *walker) runDeferred() {
	for ; len(w.deferred) > 0; w.deferred = w.deferred[1:] {
		w.deferred[0]()
	}
}

// HasDirectives reports whether body contains anything that looks like an httpd directive: a
// section, a known directive or a name in CamelCase.
func HasDirectives(body []*source.Directive) bool {
	known := directiveHandlers()
	return slices.ContainsFunc(body, func(d *source.Directive) bool {
		return d.Section || known[strings.ToLower(d.Name)] != nil || directiveName.MatchString(d.Name)
	})
}

var directiveName = regexp.MustCompile(`^([A-Z][a-z0-9]*){2,}$|^php_`)
