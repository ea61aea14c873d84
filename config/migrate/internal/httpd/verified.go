package httpd

import (
	"cmp"
	_ "embed"
	"slices"
	"strings"
	"sync"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
)

//go:embed verified.txt
var verifiedText string

// A verification is what verified.txt records about a directive.
type verification struct {
	contexts string
	needless bool
	reason   string // why the directive is not needed
}

// verified returns the directives of verified.txt by their names in lower case.
var verified = sync.OnceValue(func() map[string]verification {
	table, group := map[string]verification{}, ""
	for line := range strings.Lines(verifiedText) {
		contexts, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		separator := " ; "
		switch {
		case contexts == "" || contexts[0] == '#' || contexts[0] == '@':
			continue
		case contexts[0] == '[':
			group = strings.Trim(line, "[]\r\n")
			continue
		case contexts[0] == '?':
			separator = " "
		}
		for sample := range strings.SplitSeq(strings.TrimSpace(rest), separator) {
			name := strings.ToLower(strings.Trim(strings.Fields(sample)[0], "</>"))
			reason, needless := strings.CutPrefix(group, "- ")
			table[name] = verification{table[name].contexts + contexts, needless, reason}
		}
	}
	return table
})

// contextNames names the contexts of verified.txt.
var contextNames = map[string]string{"S": "in the main server", "V": "in a virtual host", "L": "inside <Location>", "I": "inside <If>",
	"D": "inside <Directory> or <Files>", "P": "inside <Proxy>"}

// reportUnverified reports a directive and its body as a manual step.
func (w *walker) reportUnverified(d *source.Directive, why string) {
	if mightRestrict(d) {
		w.conv.NoteAccess(d, result.Opened, "", why)
	} else {
		w.conv.Note(d, unconvertedKind(d), "", why)
	}
	w.reportUnconverted(d, func(in *source.Directive) outcome {
		return outcome{kind: unconvertedKind(in), note: "inside <" + d.Name + ">"}
	})
}

// mightRestrict is like limitsAccess, but also counts redirects and rewrites, which can lead to a login page.
func mightRestrict(d *source.Directive) bool {
	return limitsAccess(d) || source.OneOf(d.Name, "Redirect RedirectMatch RedirectPermanent RedirectTemp RewriteEngine RewriteRule AddHandler AddType Alias ScriptAlias JkUnMount AuthMerging Satisfy Order") ||
		slices.ContainsFunc(d.Body, func(in *source.Directive) bool { return !isAccessDirective(in) && mightRestrict(in) })
}

// closedNote returns the note for a directive whose requests host.deny rejects.
func closedNote(why string) string {
	return why + "; its requests receive 403 until you remove the rule that names this line"
}

// markClosed turns the report entries at FILE:LINE into manual steps whose requests host.deny rejects.
func (c *converter) markClosed(from, why string) { c.MarkAccess(from, result.Closed, closedNote(why)) }

// deny makes a host reject requests, whatever its other rules are.
func (h *host) deny(from string, where ...match) {
	for _, m := range where {
		h.closed = append(h.closed, rule{from: from, match: m, key: "closed", act: &action{kind: "reject", status: "403"}})
	}
}

// closeLostRestrictions denies the requests in the scopes of each restriction that was not converted.
func (w *walker) closeLostRestrictions() {
	for i, item := range w.conv.Items {
		for _, s := range w.scopes[result.Location(item)] {
			switch {
			case item.Access != result.Opened || s.host.mcmp || strings.HasPrefix(item.Path, "mcmp."):
				continue
			case s.context == "D" || s.context == "P": // the paths of these sections are not known yet
				s.accessConfig().hasUnknownCondition = true
				w.conv.Items[i].Note = item.Note + "; the requests of its section receive 403 until you convert without it"
			default:
				s.host.deny(result.Location(item), s.section.where...)
				w.conv.Items[i].Note = closedNote(item.Note)
			}
			w.conv.Items[i].Access = result.Closed
		}
	}
}

// rejectCombinations reports the directives that convert exactly on their own, but not with the others of a host.
func (c *converter) rejectCombinations(s *server, p *port, h *host) {
	sections, actions := s.allSections(h), s.reachableActions(h)
	if strings.HasPrefix(h.serverName, "https://") && !p.tls {
		c.Warn("the scheme of ServerName applies only to the redirects of rules, which omit the client's port: other redirects and AJP workers use the client's scheme, or X-Forwarded-Proto from traffic.trusted_proxies")
	}
	for i, in := range sections {
		c.rejectLateRedirectHeaders(s, h, in, sections, actions)
		c.rejectCompetingFallbacks(h, in, sections[i+1:])
		c.rejectTestsOfChangedHeaders(in, sections)
		c.rejectSatisfyAnyBypass(in, sections)
	}
	c.reportRegistered(s, h, actions)
	c.rejectMixedTLS(p, h)
	c.rejectUninheritedEncodedSlashes(s, h)
	c.rejectDifferentClientAddresses(s, h)
	for _, r := range s.actionRules(h) { // even if a section's rule hides it
		if r.problem != "" {
			c.MarkAccess(r.from, r.access, r.problem)
		}
	}
	c.rejectRoutedRootIndex(s, h, sections, actions)
	for _, r := range actions {
		for _, in := range sections {
			if !slices.ContainsFunc(in.where, r.overlaps) {
				continue
			}
			c.rejectRoutedFallback(in, r, actions)
			if r.act.kind != "files" || r.path+r.act.path != "" {
				continue
			}
			c.rejectInexactIndexes(s, h, in, r)
			if in.fallback != nil {
				c.rejectFallbackBelowFiles(s, h, &r)
				c.rejectRulesForFallbackPath(in.fallback, &r, sections)
			}
		}
	}
}

// rejectLateRedirectHeaders reports the response headers of a section that httpd did not apply to
// redirects. httpd selects <Proxy> and file system sections after most redirects, and the others
// before them.
func (c *converter) rejectLateRedirectHeaders(s *server, h *host, in *section, sections []*section, actions []rule) {
	isEarly := func(o *section) bool { return o == h.top || o == s.main.top || o.group >= groupLocation }
	redirects := func(r rule) bool { return r.act.kind == "redirect" && slices.ContainsFunc(in.where, r.overlaps) }
	if len(in.response) == 0 || isEarly(in) || !slices.ContainsFunc(actions, redirects) {
		return
	}
	for _, change := range in.response {
		alwaysSets := func(other headerChange) bool { return other.always && strings.EqualFold(other.name, change.name) }
		setsEarly := func(o *section) bool { return isEarly(o) && slices.ContainsFunc(o.response, alwaysSets) }
		if slices.ContainsFunc(sections, setsEarly) {
			c.MarkManual(change.from, "httpd's redirects kept the value of another Header always, but quorate also applies this section to them: use a <Location>")
		}
	}
}

// rejectCompetingFallbacks closes the paths where a later section competes with a fallback that
// comes from a RewriteRule.
func (c *converter) rejectCompetingFallbacks(h *host, in *section, later []*section) {
	d := in.fallback
	if d == nil || !d.Is("RewriteRule") {
		return
	}
	for _, o := range later {
		bothRewrite := o.fallback == nil && o.usesRewrite && in.usesRewrite
		hasOtherFallback := o.fallback != nil && !o.fallback.Is("RewriteRule")
		if !bothRewrite && !hasOtherFallback {
			continue
		}
		if both := intersectAll(in.where, o.where); both != nil {
			h.deny(d.Where(), both...)
			c.markClosed(d.Where(), "the section at "+o.from+" also has mod_rewrite directives or a fallback: use only FallbackResource and convert again")
		}
	}
}

// rejectTestsOfChangedHeaders reports the conditions that test a header which another directive changes.
func (c *converter) rejectTestsOfChangedHeaders(in *section, sections []*section) {
	for _, change := range slices.Concat(in.request, in.response) {
		isChanged := func(p predicate) bool { return changesRequestHeader(sections, p, change.from) }
		if change.late && slices.ContainsFunc(change.when.when, isChanged) {
			c.MarkManual(change.from, "httpd tested this header after RequestHeader had changed it, but rules test what the client sent")
		}
	}
}

// rejectSatisfyAnyBypass reports a section's method and TLS restrictions if Satisfy any lifted them.
func (c *converter) rejectSatisfyAnyBypass(in *section, sections []*section) {
	requiresTLS := in.access != nil && in.access.tls
	if in.methods == nil && !requiresTLS {
		return
	}
	isAny := func(d compatDirective) bool { return d.value == "any" }
	bypasses := func(o *section) bool {
		return o.access != nil && slices.ContainsFunc(o.access.compat, isAny) && intersectAll(in.where, o.where) != nil
	}
	if slices.ContainsFunc(sections, bypasses) {
		c.MarkManual(in.from, "Satisfy any let requests bypass AllowMethods and SSLRequireSSL, but quorate always enforces them")
	}
}

// rejectMixedTLS closes a virtual host that disagrees with its port about the use of TLS.
func (c *converter) rejectMixedTLS(p *port, h *host) {
	if h.d != nil && (h.tls.on != nil) != p.tls {
		h.deny(h.d.Where(), everything)
		c.markClosed(h.d.Where(), "an address cannot serve both TLS and plain HTTP: give all its virtual hosts the same SSLEngine and convert again")
	}
}

// rejectUninheritedEncodedSlashes reports the main server's AllowEncodedSlashes if it is unclear
// whether a virtual host inherited it.
func (c *converter) rejectUninheritedEncodedSlashes(s *server, h *host) {
	d := s.main.encodedSlashes
	if d == nil || isOff(d.Arg(0)) || h.encodedSlashes != nil {
		return
	}
	isCore := func(in *source.Directive) bool { return source.OneOf(in.Name, "ServerName DocumentRoot") }
	if !slices.ContainsFunc(h.d.Body, isCore) {
		c.MarkManual(d.Where(), "a virtual host inherits this only if it has no directive of httpd's core: repeat it in the virtual hosts and convert again")
	}
}

// rejectDifferentClientAddresses closes a host's rules about client addresses if mod_remoteip
// determined those addresses differently from traffic.trusted_proxies.
func (c *converter) rejectDifferentClientAddresses(s *server, h *host) {
	readsForwardedFor := h.readsForwardedFor || s.main.readsForwardedFor
	agrees := cmp.Or(h.remoteIP, s.main.remoteIP) == s.remoteIP && readsForwardedFor && !s.trustsExternal
	if len(s.trusted) == 0 || agrees {
		return
	}
	for _, r := range s.rulesOf(h) {
		allowsSome := r.key == "allow_clients" && !r.isNeutral() && r.values[0].value != "none"
		if r.clients != nil || allowsSome {
			r.clients = nil
			h.deny(r.from, r.match)
			c.markClosed(r.from, "quorate accepts any client address from traffic.trusted_proxies, on all hosts, but mod_remoteip did not here")
		}
	}
}

// rejectRoutedFallback reports a section's fallback for the requests of r if it is not a file.
func (c *converter) rejectRoutedFallback(in *section, r rule, actions []rule) {
	usesFallback := r.act.kind == "files" || *r.act == action{kind: "reject"}
	if in.fallback != nil && usesFallback && hasFallbackOnWorker(actions, in.fallback) {
		c.MarkManual(in.fallback.Where(), "a worker or a redirect supplied this fallback, but quorate looks only for a file: add a rule with rewrite_path")
	}
}

// rejectInexactIndexes reports a section's directory indexes that the files rule cannot serve.
func (c *converter) rejectInexactIndexes(s *server, h *host, in *section, files rule) {
	d := in.indexes
	if d == nil {
		if in == s.main.top && h.top.indexes == nil {
			c.rejectRoutedIndexes(s, h, files, files.from, "index.html")
		}
		return
	}
	c.rejectRoutedIndexes(s, h, files, d.Where(), d.Args...)
	if s.registeredRules(h) != nil && strings.Contains(strings.Join(d.Args, " "), "/") {
		c.MarkManual(d.Where(), "a registered application may have supplied this index, but quorate looks only for a file: add a rule with rewrite_path")
	}
	if !slices.Equal(d.Args, []string{in.index()}) && !strings.EqualFold(d.Arg(0), "disabled") {
		c.Warn("%s: a directory has only one index, which must be a static file: %s", d.Where(), in.index())
	}
}

// rejectRulesForFallbackPath reports a fallback whose own path has other rules than the requests
// that it serves.
func (c *converter) rejectRulesForFallbackPath(d *source.Directive, files *rule, sections []*section) {
	divertsFallback := func(o *section) bool {
		diverts := o.actions != nil || o.methods != nil
		return diverts && !o.covers(&files.match) && slices.ContainsFunc(o.where, match{path: fallbackPage(d)}.overlaps)
	}
	hasHeadersByPath := func(o *section) bool {
		coversOnlySome := o.response != nil && !o.covers(&files.match)
		return coversOnlySome || slices.ContainsFunc(o.response, headerChange.testsPath)
	}
	switch {
	case slices.ContainsFunc(sections, divertsFallback):
		c.MarkManual(d.Where(), "a section redirects or rejects the fallback's own path: review its rules")
	case slices.ContainsFunc(sections, hasHeadersByPath):
		c.Warn("%s: the fallback receives the headers for the requested path, not for its own", d.Where())
	}
}

// rejectFallbackBelowFiles reports the restrictions by file name that httpd applies differently to missing files.
func (c *converter) rejectFallbackBelowFiles(s *server, h *host, files *rule) {
	for _, f := range inherited(s, h, func(o *host) []fileSection { return o.fileSections }) {
		if f.names == nil || f.access == nil {
			continue
		}
		f.names = nil
		if m, ok := f.requestsOf(files); ok && f.paths != nil {
			h.deny(f.from, m)
			c.markClosed(f.from, "httpd also applied this section to the fallback of a missing file in these directories")
		} else if ok {
			c.Warn("%s: this restriction also rejects such a name in a missing directory, for which httpd served the fallback", f.from)
		}
	}
}

// changesRequestHeader reports whether a directive other than the one at from changes the header that p tests.
func changesRequestHeader(sections []*section, p predicate, from string) bool {
	return p.kind == "header" && slices.ContainsFunc(sections, func(in *section) bool {
		return slices.ContainsFunc(in.request, func(c headerChange) bool { return c.from != from && strings.EqualFold(c.name, p.name) })
	})
}

// rejectRoutedIndexes reports an index of the files that httpd forwards or redirects. mod_rewrite redirects no index,
// but its rule would hide the other directives for that name.
func (c *converter) rejectRoutedIndexes(s *server, h *host, files rule, from string, names ...string) {
	for _, r := range s.reachableActions(h) {
		for _, name := range names {
			dirs := intersectAll(directoriesOf(r.match, name), []match{files.match})
			isForIndex := func(m match) bool { return intersectAll(directoriesOf(m, name), dirs) != nil }
			switch {
			case dirs == nil:
			case r.act.kind == "route":
				c.MarkManual(cmp.Or(from, r.from), "a worker supplied the index "+name+", but quorate looks only for a file: add a rule with rewrite_path")
			case r.act.kind == "redirect" && !slices.ContainsFunc(s.rewritesOf(h), func(o rule) bool { return o.from == r.from }):
				h.deny(r.from, dirs...)
				c.markClosed(r.from, "httpd also redirected a directory if this matched its index: add a rule for the directory")
			case r.act.kind == "redirect" && (slices.ContainsFunc(s.actionRules(h), func(o rule) bool { return o.from != r.from && isForIndex(o.match) }) ||
				slices.ContainsFunc(s.allSections(h), func(in *section) bool { return slices.ContainsFunc(in.where, isForIndex) })):
				h.deny(r.from, dirs...)
				c.markClosed(r.from, "httpd skipped this redirect for the index of a directory, and applied the other directives for "+name+": add a rule for the directory")
			}
		}
	}
}

// rejectRoutedRootIndex is rejectRoutedIndexes for httpd's built-in DocumentRoot, which is a directory too.
func (c *converter) rejectRoutedRootIndex(s *server, h *host, sections []*section, actions []rule) {
	root := rule{path: "/"}
	from := ""
	names := []string{"index.html"}
	if s.cluster || cmp.Or(h.documents, s.main.documents) != nil ||
		slices.ContainsFunc(actions, func(r rule) bool { return r.act.kind != "reject" && !r.isNeutral() && r.covers(&root.match) }) {
		return
	}
	for _, in := range sections {
		if in.indexes != nil && in.covers(&root.match) {
			from, names = in.indexes.Where(), in.indexes.Args
		}
	}
	c.rejectRoutedIndexes(s, h, root, from, names...)
}

func hasFallbackOnWorker(actions []rule, d *source.Directive) bool {
	page := match{path: fallbackPage(d)}
	i := slices.IndexFunc(actions, func(r rule) bool { return r.overlaps(page) })
	return i >= 0 && source.OneOf(actions[i].act.kind, "route redirect")
}
