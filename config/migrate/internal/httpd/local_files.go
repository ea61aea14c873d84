package httpd

import (
	"cmp"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/ruletext"
)

// This file converts the directives that map URL paths to local files.

const noteScripts = "quorate runs no scripts: add a web server for CGI and PHP as a static worker"

func handleDocumentRoot(w *walker, d *source.Directive, s scope) outcome {
	s.host.documents = &rule{from: d.Where(), match: everything, key: keyAction, act: &action{kind: "files", root: path.Clean(w.conv.files.FullName(d.Arg(0)))}}
	return w.reportFiles(d, s, "")
}

// documentRule returns the rule for the requests that httpd leaves to the DocumentRoot.
func (s *server) documentRule(h *host) rule {
	return *cmp.Or(h.documents, s.main.documents, &rule{match: everything, key: keyAction, act: &action{kind: "reject", afterAccessCheck: true}})
}

// stockAliases are the aliases in the default configurations of Linux distributions.
var stockAliases = []string{"/icons", "/error", "/manual", "/cgi-bin", "/javascript", "/.noindex.html", "/icons/small", "/poweredby.png", "/system_noindex_logo.png"}

// isStockAlias reports whether an alias comes with a Linux distribution, or with mod_cluster's own httpd below /opt.
func isStockAlias(prefix, target string) bool {
	if strings.HasPrefix(target, "/opt/") {
		return prefix == "/cgi-bin" && path.Base(target) == "cgi-bin"
	}
	return slices.Contains(stockAliases, prefix) && (strings.HasPrefix(target, "/usr/") || strings.HasPrefix(target, "/var/www/"))
}

// hasExtension matches robots.txt, but not the directories .well-known and v1.0.
var hasExtension = regexp.MustCompile(`[^/]\.[a-zA-Z]\w*$`)

// handleAlias converts Alias, ScriptAlias and their variants with a pattern.
func handleAlias(w *walker, d *source.Directive, s scope) outcome {
	isStockInMain := s.host == w.server.main && isStockAlias(strings.TrimRight(d.Arg(0), "/"), d.Arg(1))
	stock := isStockInMain || strings.HasPrefix(d.Arg(0), "^/manual")
	mayRunScripts := !d.Is("AliasMatch") && strings.HasPrefix(d.Arg(0), "/cgi-bin")
	if s.host.isMCMPOnly() || (stock && !mayRunScripts) {
		return needless("part of httpd's default configuration")
	}
	p := pattern{prefix: d.Arg(0)}
	file := d.Arg(1)
	keep := true
	problem := ""
	if strings.HasSuffix(strings.ToLower(d.Name), "match") {
		p, problem = readPattern(d.Arg(0))
		file, keep = p.mapPrefix(p.toTemplate(file, nil), p.match)
	} else if _, err := w.conv.files.ReadFile(w.conv.files.FullName(file)); err == nil || (hasExtension.MatchString(file) && hasExtension.MatchString(p.prefix)) {
		p.match, keep = match{path: p.prefix}, false
	} else if hasExtension.MatchString(file) && w.conv.files.ListDir(file) == nil {
		problem = "it is unknown whether the target is a file or a directory: convert on the old server, or end a directory with /"
	}
	r := rule{from: d.Where(), match: p.match, key: keyAction, act: &action{kind: "reject", afterAccessCheck: true}}
	switch {
	case len(d.Args) < 2 || problem != "" || p.matches() == nil:
		return manual("shared.rules", cmp.Or(problem, "move the directive out of the section, with a URL path, and convert again"))
	case stock, strings.HasPrefix(strings.ToLower(d.Name), "script"):
		problem = noteScripts
	default:
		problem = r.setFiles(w.conv.files.FullName(file), keep)
	}
	if r.path != "" && !hasExtension.MatchString(r.path) && d.Is("Alias") { // paths below the file do not reach the DocumentRoot
		s.host.aliases = append(s.host.aliases, rule{from: r.from, prefix: strings.TrimSuffix(r.path, "/") + "/", key: keyAction, act: &action{kind: "reject", afterAccessCheck: true}})
	}
	s.host.aliases = append(s.host.aliases, r)
	if stock { // the scripts can lie below the DocumentRoot
		return needless("part of httpd's default configuration; these requests receive 404")
	}
	return w.reportFiles(d, s, problem)
}

// setFiles makes r serve one file or, if keep is true, the files below a directory.
func (r *rule) setFiles(name string, keep bool) (problem string) {
	switch {
	case !keep && sourceFile.MatchString(name):
		return "these requests now receive 404, because quorate would publish the source of " + name + ": add a rule with rewrite_path that forwards them to a worker"
	case strings.Contains(name, "$"):
		return "file names are converted only if a directory replaces a path prefix: write a rule with rewrite_path and action: files"
	case keep:
		r.match = r.inWholeSegments()
		r.act = &action{kind: "files", root: path.Clean(name), replace: "/"}
	case r.path != "":
		r.act = &action{kind: "files", root: path.Dir(name), replace: "/" + name[strings.LastIndex(name, "/")+1:]}
	default:
		r.act = &action{kind: "files", root: path.Dir(name), path: "/" + name[strings.LastIndex(name, "/")+1:]}
	}
	return ""
}

// localName returns the file or directory to which a files rule maps r.base().
func (r *rule) localName() string {
	return path.Join(r.act.root, cmp.Or(r.act.path, r.act.replace, r.base()))
}

// fileOf returns the local file to which a virtual host maps a URL path, or "" if it is unknown.
func (s *server) fileOf(h *host, page string) string {
	for _, r := range slices.Concat(h.aliases, s.main.aliases, []rule{s.documentRule(h)}) {
		if r, ok := r.narrowTo(match{path: page}); ok && r.act.kind == "files" {
			return r.localName()
		}
	}
	return ""
}

// reachableActions returns the action rules of a host without those that earlier rules shadow.
func (s *server) reachableActions(h *host) (all []rule) {
	for _, r := range s.actionRules(h) {
		requests := r.match
		if h.tls.on == nil {
			requests.scheme = "http"
		}
		if !slices.ContainsFunc(all, func(o rule) bool { return o.covers(&requests) }) {
			all = append(all, r)
		}
	}
	return all
}

// hostsInheriting returns the hosts that serve clients and inherit from h, which can include h.
func (s *server) hostsInheriting(h *host) (all []*host) {
	for _, p := range s.ports {
		for _, o := range p.hosts {
			if (o == h || h == s.main) && !slices.Contains(all, o) {
				all = append(all, o)
			}
		}
	}
	return all
}

// anyHost reports whether the test holds for a host that serves clients and inherits from h.
func (s *server) anyHost(h *host, test func(*host) bool) bool {
	return slices.ContainsFunc(s.hostsInheriting(h), test)
}

// reportFiles adds the report entry for a directive that maps paths to files, unless other
// directives take precedence for all those paths.
func (w *walker) reportFiles(d *source.Directive, s scope, problem string) outcome {
	w.afterListeners = append(w.afterListeners, func() {
		isReached := func(h *host) bool {
			return slices.ContainsFunc(w.server.reachableActions(h), func(r rule) bool { return r.from == d.Where() })
		}
		if w.server.anyHost(s.host, isReached) {
			w.conv.report(d, ruleOutcome("", problem))
			return
		}
		w.conv.Note(d, result.Needless, "", "no request reaches these files")
	})
	return reportedElsewhere
}

// warnOfBuiltInDocumentRoot warns if httpd served the paths of an exclusion from its built-in DocumentRoot.
func (w *walker) warnOfBuiltInDocumentRoot(d *source.Directive, s scope) {
	isLeftToDocuments := func(h *host) bool {
		return cmp.Or(h.documents, w.server.main.documents) == nil &&
			slices.ContainsFunc(w.server.reachableActions(h), func(r rule) bool { return r.from == d.Where() && *r.act == action{kind: "reject"} })
	}
	w.afterListeners = append(w.afterListeners, func() {
		if w.server.anyHost(s.host, isLeftToDocuments) {
			w.conv.Warn("excluded paths receive 404, but without a DocumentRoot httpd looked for them in its built-in one, such as /var/www/html: " +
				"if they are files, add a DocumentRoot and convert again")
		}
	})
}

func handleDirectoryIndex(w *walker, d *source.Directive, s scope) outcome {
	if s.section.indexes != nil { // the lists of one section accumulate
		d = &source.Directive{File: d.File, Line: d.Line, Name: d.Name, Args: slices.Concat(s.section.indexes.Args, d.Args)}
	}
	s.section.indexes = d
	return needless("the first static file in the list becomes the index of rules with action: files")
}

// index returns the first static file of the section's DirectoryIndex, or "" if it has no such directive.
func (s *section) index() string {
	if s.indexes == nil {
		return ""
	}
	return append(slices.DeleteFunc(slices.Clone(s.indexes.Args), func(name string) bool { return !staticIndex.MatchString(name) }), "none")[0]
}

// directoriesOf returns the requests for a directory that m does not match, although it matches their index.
func directoriesOf(m match, index string) []match {
	if dir, ok := strings.CutSuffix(strings.TrimSuffix(m.path+m.prefix, "*"), "/"+index); ok {
		m.path, m.prefix = dir+"/", ""
		return []match{m}
	}
	for i, p := range m.when {
		if !p.isPath() || p.not {
			continue
		}
		matchesOnlyIndexOf := func(dir string) bool {
			matchesIndex, _ := regexp.MatchString(p.regex, dir+index)
			matchesDirectory, _ := regexp.MatchString(p.regex, dir)
			return matchesIndex && !matchesDirectory
		}
		if matchesOnlyIndexOf(m.base() + "x/") {
			m.when = slices.Replace(slices.Clone(m.when), i, i+1, pathPredicate("/$"))
			return []match{m}
		}
		if matchesOnlyIndexOf(m.base()) {
			m.path = m.base()
			m.prefix = ""
			m.when = slices.Delete(slices.Clone(m.when), i, i+1)
			return []match{m}
		}
	}
	return nil
}

// withDirectoryIndexes extends the response headers of an index to the requests for its directory.
func (s *server) withDirectoryIndexes(h *host, sections []*section) (all []*section) {
	var served, others []match
	for _, r := range s.reachableActions(h) {
		if r.act.kind == "files" {
			served = append(served, without([]match{r.match}, others)...)
		} else if r.act.forwards() {
			others = append(others, r.match)
		}
	}
	byIndex := map[string][]match{}
	for _, in := range slices.Backward(sections) {
		if index := in.index(); index != "" {
			byIndex[index] = append(byIndex[index], intersectAll(in.where, served)...)
			served = without(served, in.where)
		}
	}
	byIndex["index.html"] = append(byIndex["index.html"], served...)
	for _, in := range sections {
		dirs := section{from: in.from, group: in.group, response: in.response}
		for _, index := range slices.Sorted(maps.Keys(byIndex)) {
			for _, m := range in.where {
				dirs.where = append(dirs.where, intersectAll(directoriesOf(m, index), byIndex[index])...)
			}
		}
		all = append(all, in)
		if dirs.where != nil {
			all = append(all, &dirs)
		}
	}
	return all
}

// fallbackPage returns the page of a FallbackResource or of an equivalent RewriteRule.
func fallbackPage(d *source.Directive) string {
	if d.Is("RewriteRule") {
		return d.Arg(1)
	}
	return d.Arg(0)
}

var staticIndex = regexp.MustCompile(`^\w[\w.-]*\.(html?|txt|json|xml)$`)

func handleFallbackResource(w *walker, d *source.Directive, s scope) outcome {
	s.section.fallback = d
	return converted("shared.rules[].fallback", "")
}

// isFileFallback reports whether a RewriteRule replaces all missing files with one file.
func isFileFallback(d *source.Directive, conditions []condition) bool {
	f := readFlags(d.Arg(2))
	isInternal := f.status == "" && !f.proxy
	hasFixedTarget := d.Arg(1) != "-" && !strings.ContainsAny(d.Arg(1), "$%:?")
	if !isInternal || !hasFixedTarget || !anyPath.MatchString(d.Arg(0)) {
		return false
	}
	testsFile := func(c condition) bool { return c.pattern == "-f" }
	testsSomethingElse := func(c condition) bool { return c.variable != requestedFile || !c.not || c.or }
	return slices.ContainsFunc(conditions, testsFile) && !slices.ContainsFunc(conditions, testsSomethingElse)
}

// handleAddHandler records the extensions of scripts in AddHandler and AddType, whose source code must not be served.
func handleAddHandler(w *walker, d *source.Directive, _ scope) outcome {
	isScriptType := strings.HasPrefix(d.Arg(0), "application/x-httpd-")
	isScriptHandler := d.Is("AddHandler") && !source.OneOf(d.Arg(0), "type-map default-handler")
	for _, extension := range d.Args[min(1, len(d.Args)):] {
		if isScriptType || isScriptHandler {
			w.server.scripts = appendNew(w.server.scripts, regexp.QuoteMeta(strings.TrimPrefix(extension, ".")))
			w.conv.Warn("%s: no host serves paths with the extensions of this handler from files or a JkMount", d.Where())
		}
	}
	if forwardingHandler(d.Arg(0)) {
		return manual("shared.rules", "not forwarded: replace this directive with JkMount or ProxyPassMatch and convert again")
	}
	return needless("applies only to local files")
}

// completeFileRules gives each files rule the index and fallback of its sections, and precedes it
// with rules that keep it from serving source code.
func (s *server) completeFileRules(actions []rule, sections []*section) (all []rule) {
	isStatic := func(page string) bool { return s.isStaticFile(page) && !actionFor(actions, page).takesFromFiles() }
	for at, r := range actions {
		if r.act.kind != "files" {
			all = append(all, r)
			continue
		}
		if refusal, ok := s.rejectSources(r); ok {
			all = append(all, refusal)
		}
		var parts []match
		for i, in := range slices.Backward(sections) {
			if in.indexes == nil && in.fallback == nil {
				continue
			}
			for _, o := range slices.Backward(sections[:i]) { // an earlier section can supply the other setting
				suppliesIndexes := in.indexes == nil && o.indexes != nil
				suppliesFallback := in.fallback == nil && o.fallback != nil
				if suppliesIndexes || suppliesFallback {
					parts = append(parts, intersectAll(in.where, o.where)...)
				}
			}
			parts = append(parts, in.where...)
		}
		for _, m := range append(parts, everything) {
			part, ok := r.narrowTo(m)
			if m.covers(&r.match) {
				part, ok = r, true
			}
			if ok {
				part.setIndexAndFallback(&r, sections, isStatic)
				all = append(all, rejectForwardedIndex(part, actions[:at])...)
				all = append(all, part)
			}
		}
	}
	return all
}

// setIndexAndFallback applies the sections that cover r, which is a part of the rule whole.
func (r *rule) setIndexAndFallback(whole *rule, sections []*section, isStatic func(page string) bool) {
	a, page := *r.act, ""
	for _, in := range sections {
		if !in.covers(&r.match) {
			continue
		}
		a.index = cmp.Or(in.index(), a.index)
		if in.fallback != nil {
			page = fallbackPage(in.fallback)
		}
	}
	r.act = &a
	if page == "" || strings.EqualFold(page, "disabled") || r.path+a.path != "" {
		return
	}
	if !strings.HasPrefix(page, "/") {
		page = path.Join(r.base(), page)
	}
	// The page can lie outside the rule's own paths if a ProxyPass exclusion has narrowed them.
	if file := path.Join(whole.localName(), pathAfterPrefix(page, whole.base())); whole.act.replace == "" && isStatic(page) {
		a.fallback = page
	} else if ruletext.Within(page, whole.base()) && isStatic(page) {
		a.fallback = strings.TrimPrefix(file, a.root)
	} else {
		r.problem = "missing files receive 404, because the fallback " + page + " is not a static file in this directory"
	}
}

// writeAllowedDirectories lists the directories that the rules read from.
func (c *converter) writeAllowedDirectories(rules []rule) {
	var all []string
	for _, r := range rules {
		if r.act != nil && r.act.root != "" {
			all = appendNew(all, r.act.root)
			c.Hint("copy the directories in traffic.allowed_directories to every replica. Unlike httpd, quorate serves no scripts, directory listings or dot files, " +
				"accepts only GET and HEAD, applies a fallback to every missing file and has built-in media types: see docs/static-files.md")
		} else if r.key == keyAuth && !r.isNeutral() {
			all = appendNew(all, path.Dir(r.values[1].value))
			c.Warn("anyone who can change the rules can publish the files in traffic.allowed_directories: keep htpasswd files in a directory of their own")
		}
	}
	all = slices.DeleteFunc(all, func(dir string) bool { return !path.IsAbs(dir) && !filepath.IsAbs(dir) })
	if len(all) > 0 {
		c.Doc.List("traffic.allowed_directories", all, "the directories that the rules refer to")
	}
}

// handleOutputFilter converts SetOutputFilter and the related directives.
func handleOutputFilter(w *walker, d *source.Directive, s scope) outcome {
	switch filters := strings.Join(d.Args, " "); {
	case otherFilter.MatchString(filters) && d.Is("AddOutputFilter"):
		return needless("applies only to local files, which are served unchanged")
	case otherFilter.MatchString(filters) || !compressionFilter.MatchString(filters):
		return manual("", "quorate does not modify request or response bodies")
	default:
		s.section.others = append(s.section.others, ruleWith(d.Where(), everything, "compress", "true"))
		w.conv.Warn("traffic.compression, not httpd's list of types, determines which responses are compressed")
		return converted("shared.rules[].compress", "")
	}
}

var (
	compressionFilter = regexp.MustCompile(`(?i)deflate|brotli|compress|gzip`)
	otherFilter       = regexp.MustCompile(`(?i)includes|substitute|proxy-html|sed\b|rate_limit`)
)
