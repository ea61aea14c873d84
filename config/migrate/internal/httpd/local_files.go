package httpd

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/quorate/quorate/config/migrate/internal/result"
	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/ruletext"
)

// This file handles the content that httpd served itself: local files and error pages.

// alias maps a URL path to a file or directory on the httpd server.
type alias struct {
	d    *source.Directive
	host *host
	from string
	to   string
}

// localStatuses are the statuses of the responses that quorate generates itself.
var localStatuses = []int{400, 403, 404, 405, 408, 413, 414, 417, 431, 500, 501, 502, 503, 504, 505, 508}

const maxErrorPageBytes = 64 << 10

// handleErrorDocument converts ErrorDocument. A local URL path is resolved only after all
// directives have been visited, because Alias and DocumentRoot can come later.
func handleErrorDocument(w *walker, d *source.Directive, s scope) {
	const key = "shared.rules[].error_pages"
	status, page := d.Arg(0), strings.Join(d.Args[min(1, len(d.Args)):], " ")
	n, err := strconv.Atoi(status)
	add := func(at, text string) {
		s.section.others = append(s.section.others, rule{from: d.Where(), match: match{prefix: "/"}, key: "error_pages " + status,
			values: []ruleValue{{keys: []string{at, status}, value: text, quoted: at == "error_pages"}}})
		w.conv.Note(d, result.Converted, "shared.rules[]."+at, "")
	}
	switch {
	case err != nil || page == "":
		w.invalidValue(d, "a status code followed by a page")
	case !slices.Contains(localStatuses, n):
		w.conv.Note(d, result.Needless, "", "quorate never generates this status, and error pages from workers are forwarded unchanged")
	case strings.EqualFold(page, "default"), page == "/.noindex.html":
		w.conv.Note(d, result.Needless, "", "")
	case strings.Contains(page, "%{") || strings.Contains(page, "${"):
		w.conv.Note(d, result.Manual, key, "only the variables $client_ip, $scheme, $host and $request_id are supported")
	case strings.Contains(page, "://") && !strings.Contains(page, " "):
		w.conv.Note(d, result.Manual, key, "httpd redirected to this URL, but quorate can only serve a text or a file as an error page")
	case strings.HasPrefix(page, "/") && !strings.Contains(page, " "):
		w.deferred = append(w.deferred, func() {
			name := w.server.fileOf(s.host, page)
			text, err := w.conv.files.ReadFile(w.conv.files.FullName(name))
			switch {
			case name == "":
				w.conv.Note(d, result.Manual, key, "the file cannot be located, because no DocumentRoot is set")
			case err != nil:
				w.conv.Note(d, result.Manual, "shared.rules[].error_page_files", name+": "+source.Cause(err).Error())
			case len(text) > maxErrorPageBytes || !utf8.Valid(text) || strings.Contains(string(text), "<!--#"):
				w.conv.Note(d, result.Manual, "shared.rules[].error_page_files", name+": must be UTF-8 text of at most 64 KiB, without server-side includes")
			case strings.Contains(string(text), "$"): // an unescaped $ would start a variable
				add("error_pages", strings.ReplaceAll(string(text), "$", "$$"))
			default:
				add("error_page_files", w.conv.files.FullName(name))
			}
		})
	default:
		add("error_pages", strings.ReplaceAll(page, "$", "$$"))
	}
}

// fileOf returns the local file to which a virtual host maps a URL path, or "" if it is unknown.
func (s *server) fileOf(h *host, page string) string {
	for _, of := range []*host{h, s.main} {
		for _, a := range s.fileAliases {
			if a.host == of && ruletext.Within(page, a.from) {
				return path.Join(a.to, pathAfterPrefix(page, a.from))
			}
		}
	}
	if root := cmp.Or(h.documentRoot, s.main.documentRoot); root != "" {
		return path.Join(root, page)
	}
	return ""
}

func handleDocumentRoot(w *walker, d *source.Directive, s scope) {
	s.host.documentRoot = d.Arg(0)
	w.conv.Note(d, result.Needless, "", "quorate serves no files")
}

func handleAlias(w *walker, d *source.Directive, s scope) {
	if len(d.Args) < 2 || d.Is("AliasMatch") || d.Is("ScriptAliasMatch") {
		w.conv.Note(d, result.Needless, "", "applies only to local files")
		return
	}
	w.server.fileAliases = append(w.server.fileAliases, alias{d: d, host: s.host, from: d.Arg(0), to: d.Arg(1)})
}

// stockAliases are the aliases in the default configurations of Linux distributions.
var stockAliases = []string{"/icons", "/error", "/manual", "/cgi-bin", "/javascript", "/.noindex.html", "/icons/small"}

// reportLocalFiles reports the local files that httpd served and that quorate will not serve.
func (c *converter) reportLocalFiles(s *server) {
	for _, a := range s.fileAliases {
		served := !slices.Contains(stockAliases, strings.TrimRight(a.from, "/")) && !a.host.mcmp
		if served {
			for _, r := range s.rulesOf(a.host) {
				if r.key == keyAction && r.covers(&match{prefix: a.from}) {
					served = r.act.kind == "reject"
					break
				}
			}
		}
		if served {
			c.Note(a.d, result.Manual, "", "quorate serves no files: serve these from a worker or a separate web server")
			continue
		}
		c.Note(a.d, result.Needless, "", "applies only to local files")
	}
	var roots []string
	for _, h := range s.hosts {
		if h.documentRoot == "" || h.mcmp || h.d == nil {
			continue
		}
		for _, r := range s.rulesOf(h) {
			if r.key == keyAction && r.act.kind == "reject" && (r.act.status == "" || r.act.status == "404") {
				roots = append(roots, h.documentRoot)
				break
			}
		}
	}
	slices.Sort(roots)
	if roots = slices.Compact(roots); len(roots) > 3 {
		roots = append(roots[:3], "…")
	}
	if len(s.htaccessDirs) > 0 {
		c.Warn("httpd read .htaccess files in %s. Their redirects, [P] rules and access restrictions are not converted: move them into the virtual host and convert again", abbreviateList(s.htaccessDirs))
	}
	if len(roots) > 0 {
		c.Warn("quorate serves no files: serve the contents of %s from a worker or a separate web server", strings.Join(roots, ", "))
	}
}

// convertDirectory adds the report entries for a file system section such as <Directory>. Redirects
// and proxy rules in the section affect clients, so they are manual steps, unless a ProxyPass takes
// precedence for all paths.
func (w *walker) convertDirectory(d *source.Directive, s scope) {
	w.conv.Note(d, result.Needless, "", "applies only to local files")
	for _, in := range d.Body {
		switch {
		case in.Section:
			w.convertDirectory(in, s)
			continue
		// Ignore "deny all", which every distribution sets for the file system root.
		case limitsAccess(in) && !deniesEverybody(in):
			w.deferred = append(w.deferred, func() {
				if slices.ContainsFunc(w.server.handlerProxies, func(h *host) bool { return h == s.host || h == w.server.main || s.host == w.server.main }) {
					w.conv.Note(in, result.Manual, "shared.rules", result.RestrictionLost+"httpd also enforces this <"+d.Name+"> restriction on requests proxied with SetHandler; move the directive into a <Location> and convert again")
					return
				}
				w.conv.Note(in, result.Needless, "", "applies only to local files")
			})
			continue
		case redirectsOrProxies(in):
			w.deferred = append(w.deferred, func() {
				if w.servesFiles(s) {
					w.conv.Note(in, result.Manual, "shared.rules", "not converted inside a file system section: move it into the virtual host, using the URL path, and convert again")
					return
				}
				w.conv.Note(in, result.Needless, "", "a ProxyPass takes precedence for these paths")
			})
			continue
		case in.Is("AllowOverride") && !strings.EqualFold(in.Arg(0), "None"):
			w.deferred = append(w.deferred, func() {
				if w.servesFiles(s) && w.server.servesDirectory(d.Arg(0)) && !slices.Contains(w.server.htaccessDirs, d.Arg(0)) {
					w.server.htaccessDirs = append(w.server.htaccessDirs, d.Arg(0))
				}
			})
		}
		w.conv.Note(in, result.Needless, "", "applies only to local files")
	}
}

// deniesEverybody reports whether a directive is "Require all denied" or "Deny from all".
func deniesEverybody(d *source.Directive) bool {
	return d.Is("Require") && strings.EqualFold(d.Arg(1), "denied") || d.Is("Deny") && strings.EqualFold(d.Arg(1), "all")
}

// servesDirectory reports whether dir overlaps a DocumentRoot or the target of an Alias.
func (s *server) servesDirectory(dir string) bool {
	has := func(root string) bool {
		return root != "" && (ruletext.Within(root, dir) || ruletext.Within(dir, root))
	}
	return has(s.main.documentRoot) || slices.ContainsFunc(s.hosts, func(h *host) bool { return has(h.documentRoot) }) ||
		slices.ContainsFunc(s.fileAliases, func(a alias) bool { return has(a.to) })
}

// redirectsOrProxies reports whether a directive in a file system section redirects requests or
// forwards them to a worker.
func redirectsOrProxies(d *source.Directive) bool {
	switch {
	case d.Is("RewriteRule"):
		f := readFlags(d.Arg(2))
		return f.proxy || strings.HasPrefix(f.status, "3") || strings.Contains(d.Arg(1), "://")
	case d.Is("SetHandler"), d.Is("AddHandler"):
		return forwardingHandler(d.Arg(0))
	}
	return d.Is("Redirect") || d.Is("RedirectMatch") || d.Is("RedirectPermanent") || d.Is("RedirectTemp")
}

// forwardingHandler reports whether a handler sends requests to workers. PHP does not count as a worker.
func forwardingHandler(name string) bool {
	return strings.EqualFold(name, "jakarta-servlet") || strings.HasPrefix(name, "proxy:") && !strings.Contains(name, "fcgi:")
}

func handleAddHandler(w *walker, d *source.Directive, _ scope) {
	if forwardingHandler(d.Arg(0)) {
		w.conv.Note(d, result.Manual, "shared.rules", "not forwarded: rules match path prefixes, not file extensions")
		return
	}
	w.conv.Note(d, result.Needless, "", "")
}

// handleAddDefaultCharset reports AddDefaultCharset, which httpd also applies to the responses of
// workers.
func handleAddDefaultCharset(w *walker, d *source.Directive, s scope) {
	const effect = "text/html and text/plain responses without a charset no longer have one added: set the charset in the application"
	switch {
	case isOff(d.Arg(0)):
		w.conv.Note(d, result.Needless, "", "")
	case s.section == w.server.main.top && strings.EqualFold(d.Arg(0), "UTF-8"): // part of Red Hat's default configuration
		w.conv.Note(d, result.Converted, "", "see the warning about the charset")
		w.conv.Warn("%s: %s", d.Where(), effect)
	default:
		w.conv.Note(d, result.Manual, "", effect)
	}
}

// servesFiles reports whether any virtual host in scope s has paths that no ProxyPass forwards.
func (w *walker) servesFiles(s scope) bool {
	hosts := []*host{s.host}
	if s.host == w.server.main && len(w.server.hosts) > 0 {
		hosts = w.server.hosts
	}
	return slices.ContainsFunc(hosts, func(h *host) bool {
		for _, r := range w.server.proxiesOf(h) {
			if r.act.kind == "decline" || r.covers(&match{prefix: "/"}) {
				return !h.isMCMPOnly() && r.act.kind != "route"
			}
		}
		return !h.isMCMPOnly()
	})
}

// handleOutputFilter reports SetOutputFilter and the related directives.
func handleOutputFilter(w *walker, d *source.Directive, _ scope) {
	all := strings.ToUpper(strings.Join(d.Args, " "))
	switch {
	case strings.Contains(all, "DEFLATE"), strings.Contains(all, "BROTLI"), strings.Contains(all, "COMPRESS"):
		w.conv.Warn("responses are no longer compressed: enable compression on the workers")
		w.conv.Note(d, result.Needless, "", "see the warning about compression")
	case d.Is("AddOutputFilter") && strings.HasPrefix(all, "INCLUDES"):
		w.conv.Note(d, result.Needless, "", "applies only to local files")
	default:
		w.conv.Note(d, result.Manual, "", "quorate does not modify request or response bodies")
	}
}

// isFileDirective reports whether a directive affects only local files.
func isFileDirective(d *source.Directive) bool {
	return source.OneOf(d.Name, `Options AllowOverride DirectoryIndex DirectorySlash IndexOptions FallbackResource AddType AddCharset AddEncoding
		AddLanguage LanguagePriority ForceLanguagePriority`) || d.Is("SSLOptions") && strings.HasSuffix(strings.Join(d.Args, " "), "StdEnvVars") && len(d.Args) == 1
}
