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
	if mightRestrict(d) && !strings.Contains(why, result.RestrictionLost) {
		why = result.RestrictionLost + why
	}
	w.conv.Note(d, unconvertedKind(d), "", why)
	w.reportUnconverted(d, func(in *source.Directive) outcome { return outcome{unconvertedKind(in), "", "inside <" + d.Name + ">"} })
}

// mightRestrict is like limitsAccess, but also counts redirects and rewrites, which can lead to a login page.
func mightRestrict(d *source.Directive) bool {
	return limitsAccess(d) || source.OneOf(d.Name, "Redirect RedirectMatch RedirectPermanent RedirectTemp RewriteEngine RewriteRule AddHandler AddType Alias ScriptAlias JkUnMount AuthMerging Satisfy Order") ||
		slices.ContainsFunc(d.Body, func(in *source.Directive) bool { return !isAccessDirective(in) && mightRestrict(in) })
}

// closedNote returns the note for a directive whose requests host.deny rejects.
func closedNote(why string) string {
	return result.RestrictionClosed + why + "; its requests receive 403 until you remove the rule that names this line"
}

// deny makes a host reject requests, whatever its other rules are.
func (h *host) deny(from string, where ...match) {
	for _, m := range where {
		h.closed = append(h.closed, rule{from: from, match: m, key: "closed", act: &action{kind: "reject", status: "403"}})
	}
}

// closeLostRestrictions denies the requests in the scopes of each restriction that was not converted.
func (w *walker) closeLostRestrictions() {
	for i, item := range w.conv.Items {
		why := strings.Replace(item.Note, result.RestrictionLost, "", 1)
		for _, s := range w.scopes[result.Location(item)] {
			switch {
			case why == item.Note || s.host.mcmp || strings.HasPrefix(item.Path, "mcmp."):
			case s.context == "D" || s.context == "P": // the paths of these sections are not known yet
				s.accessConfig().hasUnknownCondition = true
				w.conv.Items[i].Note = result.RestrictionClosed + why + "; the requests of its section receive 403 until you convert without it"
			default:
				s.host.deny(result.Location(item), s.section.where...)
				w.conv.Items[i].Note = closedNote(why)
			}
		}
	}
}

// rejectCombinations reports the directives that convert exactly on their own, but not with the others of a host.
func (c *converter) rejectCombinations(s *server, p *port, h *host) {
	sections, actions := s.allSections(h), s.reachableActions(h)
	if strings.HasPrefix(h.serverName, "https://") && !p.tls {
		c.Warn("the scheme of ServerName applies only to the redirects of rules, which omit the client's port: other redirects and AJP workers use the client's scheme, or X-Forwarded-Proto from traffic.trusted_proxies")
	}
	// httpd selects <Proxy> and file system sections after most redirects, and the others before them.
	isEarly := func(in *section) bool { return in == h.top || in == s.main.top || in.group >= groupLocation }
	for i, in := range sections {
		for _, change := range in.response {
			if !isEarly(in) && slices.ContainsFunc(actions, func(r rule) bool { return r.act.kind == "redirect" && slices.ContainsFunc(in.where, r.overlaps) }) &&
				slices.ContainsFunc(sections, func(o *section) bool {
					return isEarly(o) && slices.ContainsFunc(o.response, func(c headerChange) bool { return c.always && strings.EqualFold(c.name, change.name) })
				}) {
				c.MarkManual(change.from, "httpd's redirects kept the value of another Header always, but quorate also applies this section to them: use a <Location>")
			}
		}
		for _, o := range sections[i+1:] {
			if d := in.fallback; d != nil && d.Is("RewriteRule") && (o.fallback == nil && o.usesRewrite && in.usesRewrite || o.fallback != nil && !o.fallback.Is("RewriteRule")) {
				if both := intersectAll(in.where, o.where); both != nil {
					h.deny(d.Where(), both...)
					c.MarkManual(d.Where(), closedNote("the section at "+o.from+" also has mod_rewrite directives or a fallback: use only FallbackResource and convert again"))
				}
			}
		}
		for _, change := range slices.Concat(in.request, in.response) {
			if change.late && slices.ContainsFunc(change.when.when, func(p predicate) bool { return changesRequestHeader(sections, p, change.from) }) {
				c.MarkManual(change.from, "httpd tested this header after RequestHeader had changed it, but rules test what the client sent")
			}
		}
		if (in.methods != nil || in.access != nil && in.access.tls) && slices.ContainsFunc(sections, func(o *section) bool {
			return o.access != nil && slices.ContainsFunc(o.access.compat, func(c compatDirective) bool { return c.value == "any" }) && intersectAll(in.where, o.where) != nil
		}) {
			c.MarkManual(in.from, "Satisfy any let requests bypass AllowMethods and SSLRequireSSL, but quorate always enforces them")
		}
	}
	if h.d != nil && (h.tls.on != nil) != p.tls {
		h.deny(h.d.Where(), everything)
		c.MarkManual(h.d.Where(), closedNote("the first virtual host on an address decides whether it uses TLS: give all of them the same SSLEngine and convert again"))
	}
	if d := s.main.encodedSlashes; d != nil && !isOff(d.Arg(0)) && h.encodedSlashes == nil &&
		!slices.ContainsFunc(h.d.Body, func(in *source.Directive) bool { return source.OneOf(in.Name, "ServerName DocumentRoot") }) {
		c.MarkManual(d.Where(), "a virtual host inherits this only if it has no directive of httpd's core: repeat it in the virtual hosts and convert again")
	}
	if own := cmp.Or(h.remoteIP, s.main.remoteIP); len(s.trusted) > 0 && (own != s.remoteIP || !h.readsForwardedFor && !s.main.readsForwardedFor || s.trustsExternal) {
		for _, r := range s.rulesOf(h) {
			if r.clients != nil || r.key == "allow_clients" && !r.isNeutral() && r.values[0].value != "none" {
				r.clients = nil
				h.deny(r.from, r.match)
				c.MarkManual(r.from, closedNote("quorate accepts any client address from traffic.trusted_proxies, on all hosts, but mod_remoteip did not here"))
			}
		}
	}
	for _, r := range s.actionRules(h) { // even if a section's rule hides it
		if r.problem != "" {
			c.MarkManual(r.from, r.problem)
		}
	}
	c.rejectRoutedRootIndex(s, h, sections, actions)
	for _, r := range actions {
		for _, in := range sections {
			if !slices.ContainsFunc(in.where, r.overlaps) {
				continue
			}
			if d := in.fallback; d != nil && (r.act.kind == "files" || *r.act == action{kind: "reject"}) && hasFallbackOnWorker(actions, d) {
				c.MarkManual(d.Where(), "a worker or a redirect supplied this fallback, but quorate looks only for a file: add a rule with rewrite_path")
			}
			if r.act.kind != "files" || r.path+r.act.path != "" {
				continue
			}
			if in.indexes != nil {
				c.rejectRoutedIndexes(s, h, r, in.indexes.Where(), in.indexes.Args...)
			} else if in == s.main.top && h.top.indexes == nil {
				c.rejectRoutedIndexes(s, h, r, r.from, "index.html")
			}
			if d := in.indexes; d != nil && !slices.Equal(d.Args, []string{in.index()}) && !strings.EqualFold(d.Arg(0), "disabled") {
				c.Warn("%s: a directory has only one index, which must be a static file: %s", d.Where(), in.index())
			}
			if in.fallback != nil {
				c.rejectFallbackBelowFiles(s, h, &r)
			}
			if d := in.fallback; d != nil && slices.ContainsFunc(sections, func(o *section) bool {
				return (o.actions != nil || o.methods != nil) && !o.covers(&r.match) && slices.ContainsFunc(o.where, match{path: fallbackPage(d)}.overlaps)
			}) {
				c.MarkManual(d.Where(), "a section redirects or rejects the fallback's own path: review its rules")
			} else if d != nil && slices.ContainsFunc(sections, func(o *section) bool {
				return o.response != nil && !o.covers(&r.match) || slices.ContainsFunc(o.response, headerChange.testsPath)
			}) {
				c.Warn("%s: the fallback receives the headers for the requested path, not for its own", d.Where())
			}
		}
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
			c.MarkManual(f.from, closedNote("httpd also applied this section to the fallback of a missing file in these directories"))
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
				c.MarkManual(r.from, closedNote("httpd also redirected a directory if this matched its index: add a rule for the directory"))
			case r.act.kind == "redirect" && (slices.ContainsFunc(s.actionRules(h), func(o rule) bool { return o.from != r.from && isForIndex(o.match) }) ||
				slices.ContainsFunc(s.allSections(h), func(in *section) bool { return slices.ContainsFunc(in.where, isForIndex) })):
				h.deny(r.from, dirs...)
				c.MarkManual(r.from, closedNote("httpd skipped this redirect for the index of a directory, and applied the other directives for "+name+": add a rule for the directory"))
			}
		}
	}
}

// rejectRoutedRootIndex is rejectRoutedIndexes for httpd's built-in DocumentRoot, which is a directory too.
func (c *converter) rejectRoutedRootIndex(s *server, h *host, sections []*section, actions []rule) {
	root, from, names := rule{match: match{path: "/"}}, "", []string{"index.html"}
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
