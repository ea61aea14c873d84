package httpd

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/regex"
	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/ruletext"
)

// This file converts <Directory>, <Files> and their variants, which apply only to local files.

// fileSection is a section that matches file names. Its where field stays empty.
type fileSection struct {
	*section
	dir   string   // the directory that contains the files
	paths []string // patterns for the whole file name
	names []string // patterns for its last segment
	order int      // httpd merges the sections of a group in ascending order
}

// narrowTo returns the section d, which is nested in f. If the pattern of d is unsupported, the
// result matches more files and can only restrict access.
func (f fileSection) narrowTo(d *source.Directive, files *source.Tree) (_ fileSection, problem string) {
	text := d.Arg(len(d.Args) - 1)
	isRegex := d.Arg(0) == "~" || strings.HasSuffix(strings.ToLower(d.Name), "match")
	isFiles := strings.HasPrefix(strings.ToLower(d.Name), "files")
	if isRegex && checkRegex(text) != "" {
		problem = "restrictions in this section now apply to more files: " + checkRegex(text)
		if text = regex.Widen(text); checkRegex(text) != "" {
			text = ".*"
		}
	}
	f.section = &section{from: d.Where(), loose: problem != "" || (f.section != nil && f.loose)}
	depth := strings.Count(strings.TrimSuffix(path.Clean(files.FullName(text)), "/"), "/")
	switch dir := path.Clean(files.FullName(cmp.Or(strings.TrimSuffix(text, "/*"), "/"))); {
	case isFiles && isRegex:
		f.names = append(slices.Clip(f.names), regex.InLastSegment(text))
		f.group = groupFiles
	case isFiles:
		f.names = append(slices.Clip(f.names), "/"+regex.FromGlob(text, "[^/]")+"$")
		f.group = groupFiles
	case isRegex:
		f.paths, f.order = []string{text}, 1000
	case strings.ContainsAny(dir, "*?["):
		f.paths = []string{"^" + regex.FromGlob(dir, "[^/]") + "(/|$)"}
		f.order = 1 + depth
	default:
		f.dir, f.order = dir, 1+depth // a <Files> section outside any directory has order 0
	}
	return f, problem
}

// requestsOf returns the requests for which a files rule serves a file that the section matches.
func (f *fileSection) requestsOf(r *rule) (m match, ok bool) {
	local, single := r.localName(), r.path+r.act.path != ""
	if m, ok = r.match, ruletext.Within(local, f.dir); !ok && !single && ruletext.Within(f.dir, local) {
		m, ok = r.intersect(match{prefix: path.Join(r.base(), pathAfterPrefix(f.dir, local))})
	}
	for i, text := range slices.Concat(f.paths, f.names) {
		more, possible := matchWhen(pathPredicate(text)), true
		if single {
			more = everything
			possible, _ = regexp.MatchString(text, local)
		} else if i < len(f.paths) {
			more, possible = matchBelow(text, strings.TrimSuffix(local, "/")+"/", strings.TrimSuffix(r.base(), "/")+"/")
		}
		if ok = ok && possible; ok {
			m, ok = m.intersect(more)
		}
	}
	return m, ok
}

// matchBelow translates a pattern for file names to URL paths, given that base maps to dir.
func matchBelow(text, dir, base string) (m match, possible bool) {
	rests := regex.Remainders(text, dir)
	_, alternates := regex.Groups(text)
	switch anchored := strings.HasPrefix(text, "^") && !alternates; {
	case slices.Contains(rests, ""):
		return everything, true
	case !anchored && slices.Equal(rests, regex.Remainders(text, base)):
		return matchWhen(pathPredicate(text)), true
	case !anchored:
		rests = append(rests, ".*(?:"+text+")")
	}
	return matchWhen(pathPredicate("^" + regexp.QuoteMeta(base) + "(?:" + strings.Join(rests, "|") + ")")), len(rests) > 0
}

// resolve returns the section with the requests that it matches, given the actions of a host.
func (f *fileSection) resolve(actions []rule) *section {
	in := *f.section
	var earlier []match
	for _, r := range actions {
		if r.act.kind == "files" {
			if m, ok := f.requestsOf(&r); ok {
				in.where = append(in.where, without([]match{m}, earlier)...)
			}
		}
		if r.act.forwards() {
			earlier = append(earlier, r.match)
		}
	}
	return &in
}

// resolveFileSections returns the file system sections that apply to a host, in merge order.
func (s *server) resolveFileSections(h *host) (all []*section) {
	sections := inherited(s, h, func(o *host) []fileSection { return o.fileSections })
	slices.SortStableFunc(sections, func(a, b fileSection) int { return cmp.Or(a.group-b.group, a.order-b.order) })
	for _, f := range sections {
		all = append(all, f.resolve(s.reachableActions(h)))
	}
	return all
}

// convertDirectory converts a file system section once the rules that serve files are known.
func (w *walker) convertDirectory(d *source.Directive, s scope) {
	parent := cmp.Or(s.directory, &fileSection{dir: "/"})
	w.afterListeners = append(w.afterListeners, func() {
		f, problem := parent.narrowTo(d, w.conv.files)
		if source.OneOf(d.Arg(len(d.Args)-1), `.ht* ^\.ht ^\.ht.* .htaccess .htpasswd`) || // quorate never serves dot files
			!w.server.anyHost(s.host, func(h *host) bool { return f.resolve(w.server.reachableActions(h)).where != nil }) {
			w.reportUnusedDirectory(d, s, f.dir == "/")
			return
		}
		s.host.fileSections = append(s.host.fileSections, f)
		s.context = "D"
		s.directory = &f
		s.section = f.section
		s.inLocation = true
		if unconvertedKind(d.Body...) == result.Needless {
			problem = ""
		}
		w.conv.report(d, ruleOutcome("see the enclosed directives", problem))
		for _, in := range d.Body {
			w.convertInDirectory(in, s)
		}
		w.discardConditions()
	})
}

// convertInDirectory converts a directive in a section whose files are served.
func (w *walker) convertInDirectory(d *source.Directive, s scope) {
	why := ""
	s.section.usesRewrite = s.section.usesRewrite || strings.HasPrefix(strings.ToLower(d.Name), "rewrite")
	switch w.recordScope(d, s); {
	case d.Is("RewriteEngine") && isOn(d.Arg(0)):
		s.section.rewriteEngineOn = true
	case d.Is("RewriteRule") && d.Arg(1) != "-" && !s.section.rewriteEngineOn:
		why = "not converted unless RewriteEngine On precedes it in this section"
	case source.OneOf(d.Name, "AllowOverride AllowOverrideList") && !strings.EqualFold(d.Arg(0), "None"):
		w.discardConditions()
		w.conv.NoteAccess(d, result.Opened, "", ".htaccess files are not read: move their directives into this section, set AllowOverride None and convert again")
		return
	case d.Section && s.directory.names != nil && strings.HasPrefix(strings.ToLower(d.Name), "files"):
		why = "httpd ignores a <Files> section inside another"
	case d.Is("SetHandler") && !strings.EqualFold(d.Arg(0), "None") && !forwardingHandler(d.Arg(0)):
		why = noteScripts
	case d.Is("Options") && slices.ContainsFunc(d.Args, func(o string) bool { return source.OneOf(o, "Indexes +Indexes MultiViews +MultiViews All") }):
		w.conv.Warn("%s: quorate lists no directories and negotiates no content", d.Where())
	case (s.directory.names != nil || s.directory.paths != nil) && source.OneOf(d.Name, "FallbackResource DirectoryIndex RewriteRule"):
		why = "not converted inside a section with a pattern: move it into a <Directory> and convert again"
	case d.Is("RewriteRule") && (isFileFallback(d, w.conditions) || leavesRequestUnchanged(d)):
		if d.Arg(1) != "-" {
			s.section.fallback = d
		}
		for _, c := range append(w.conditions, condition{d: d}) {
			w.conv.Note(c.d, result.Converted, "shared.rules[].fallback", "")
		}
		w.conditions = nil
		return
	case d.Is("RewriteRule"), s.section.loose && needsExactSection(d):
		why = "not converted inside a file system section: move it into the virtual host, using the URL path, and convert again"
	}
	if why == "" {
		w.convertAll([]*source.Directive{d}, s)
		return
	}
	w.discardConditions()
	w.reportUnverified(d, why)
}

// leavesRequestUnchanged reports whether a RewriteRule neither replaces the path nor sets a status.
func leavesRequestUnchanged(d *source.Directive) bool {
	return d.Arg(1) == "-" && readFlags(d.Arg(2)).status == ""
}

// needsExactSection reports whether a directive cannot be converted in a section that matches more
// files than it did in httpd.
func needsExactSection(d *source.Directive) bool {
	return !d.Section && !isAccessDirective(d) && !isFileDirective(d)
}

// reportUnusedDirectory adds the report entries for a section whose files are not served.
// anywhere means that it also matches the paths below httpd's built-in DocumentRoot.
func (w *walker) reportUnusedDirectory(d *source.Directive, s scope, anywhere bool) {
	w.conv.Note(d, result.Needless, "", "no request reaches these files")
	sharesHost := func(h *host) bool { return h == s.host || h == w.server.main || s.host == w.server.main }
	w.reportUnconverted(d, func(in *source.Directive) outcome {
		// Ignore "deny all", which every distribution sets for the file system root.
		isSelective := !in.Section && limitsAccess(in) && !deniesEverybody(in)
		if isSelective && slices.ContainsFunc(w.server.handlerProxies, sharesHost) {
			w.recordScope(in, scope{context: "L", host: s.host, section: &section{where: w.server.handled}})
			return opened("", "httpd also enforces this <"+d.Name+"> restriction on requests proxied with SetHandler; move the directive into a <Location> and convert again")
		}
		if in.Is("SetHandler") && forwardingHandler(in.Arg(0)) {
			return manual("", "not forwarded: replace this section with JkMount or ProxyPassMatch and convert again")
		}
		if anywhere && (strings.HasPrefix(strings.ToLower(in.Name), "redirect") || source.OneOf(in.Name, "RewriteRule FallbackResource DirectoryIndex")) {
			return manual("", "httpd applied this to the paths that it did not forward: move it into the virtual host and convert again")
		}
		return needless("no request reaches these files")
	})
}

// deniesEverybody reports whether a directive is "Require all denied" or "Deny from all".
func deniesEverybody(d *source.Directive) bool {
	if d.Is("Require") {
		return strings.EqualFold(d.Arg(1), "denied")
	}
	return d.Is("Deny") && strings.EqualFold(d.Arg(1), "all")
}

// forwardingHandler reports whether a handler sends requests to workers. PHP does not count as a worker.
func forwardingHandler(name string) bool {
	return strings.EqualFold(name, "jakarta-servlet") || (strings.HasPrefix(name, "proxy:") && !strings.Contains(name, "fcgi:"))
}

// isFileDirective reports whether a directive affects only local files.
func isFileDirective(d *source.Directive) bool {
	switch {
	case d.Is("AddType"):
		return !strings.Contains(d.Arg(0), "x-httpd-")
	case d.Is("AllowOverride"):
		return strings.EqualFold(d.Arg(0), "None")
	case d.Is("SSLOptions"):
		return len(d.Args) == 1 && strings.HasSuffix(d.Args[0], "StdEnvVars")
	}
	return source.OneOf(d.Name, `Options DirectorySlash IndexOptions AddCharset AddEncoding
		AddLanguage LanguagePriority ForceLanguagePriority`)
}
