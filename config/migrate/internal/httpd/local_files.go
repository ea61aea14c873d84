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
	"github.com/quorate/quorate/internal/base/ruletemplate"
)

// What httpd served itself: local files, and its error pages.

// alias leads a path to a folder or a file of httpd's machine.
type alias struct {
	d    *source.Directive
	host *host
	from string
	to   string
}

// ownStatuses are those of answers that quorate gives itself.
var ownStatuses = []int{400, 403, 404, 405, 408, 413, 414, 417, 431, 500, 501, 502, 503, 504, 505, 508}

// maxPage is how long an error page may be, in bytes.
const maxPage = 64 << 10

// errorDocument converts an ErrorDocument when all files are read: it may name a local file by its path.
func errorDocument(w *walk, d *source.Directive, s scope) {
	const key = "shared.rules[].error_pages"
	status, page := d.Arg(0), strings.Join(d.Args[min(1, len(d.Args)):], " ")
	n, err := strconv.Atoi(status)
	add := func(at, text string) {
		s.in.others = append(s.in.others, rule{from: d.Where(), match: match{prefix: "/"}, key: "error_pages " + status,
			parts: []part{{at: []string{at, status}, value: text, text: at == "error_pages"}}})
		w.c.Note(d, result.Converted, "shared.rules[]."+at, "")
	}
	switch {
	case err != nil || page == "":
		w.wrong(d, "a status code followed by a page")
	case !slices.Contains(ownStatuses, n):
		w.c.Note(d, result.Needless, "", "quorate never generates this status, and error pages from workers are forwarded unchanged")
	case strings.EqualFold(page, "default"), page == "/.noindex.html":
		w.c.Note(d, result.Needless, "", "")
	case strings.Contains(page, "%{") || strings.Contains(page, "${"):
		w.c.Note(d, result.Manual, key, "only the variables $client_ip, $scheme, $host and $request_id are supported")
	case strings.Contains(page, "://") && !strings.Contains(page, " "):
		w.c.Note(d, result.Manual, key, "httpd redirected to this URL, but quorate can only serve a text or a file as an error page")
	case strings.HasPrefix(page, "/") && !strings.Contains(page, " "):
		w.later = append(w.later, func() {
			name := w.s.fileOf(s.host, page)
			text, err := w.c.files.ReadFile(w.c.files.FullName(name))
			switch {
			case name == "":
				w.c.Note(d, result.Manual, key, "the file cannot be located, because no DocumentRoot is set")
			case err != nil:
				w.c.Note(d, result.Manual, "shared.rules[].error_page_files", name+": "+source.Cause(err).Error())
			case len(text) > maxPage || !utf8.Valid(text) || strings.Contains(string(text), "<!--#"):
				w.c.Note(d, result.Manual, "shared.rules[].error_page_files", name+": must be UTF-8 text of at most 64 KiB, without server-side includes")
			case strings.Contains(string(text), "$"): // it would begin a variable
				add("error_pages", strings.ReplaceAll(string(text), "$", "$$"))
			default:
				add("error_page_files", w.c.files.FullName(name))
			}
		})
	default:
		add("error_pages", strings.ReplaceAll(page, "$", "$$"))
	}
}

// fileOf returns the local file that a path of a host leads to, "" if that is not known.
func (s *server) fileOf(h *host, page string) string {
	for _, of := range []*host{h, s.main} {
		for _, a := range s.aliasesOf {
			if a.host == of && ruletemplate.Within(page, a.from) {
				return path.Join(a.to, rest(page, a.from))
			}
		}
	}
	if root := cmp.Or(h.root, s.main.root); root != "" {
		return path.Join(root, page)
	}
	return ""
}

func documentRoot(w *walk, d *source.Directive, s scope) {
	s.host.root = d.Arg(0)
	w.c.Note(d, result.Needless, "", "quorate serves no files")
}

func aliases(w *walk, d *source.Directive, s scope) {
	if len(d.Args) < 2 || d.Is("AliasMatch") || d.Is("ScriptAliasMatch") {
		w.c.Note(d, result.Needless, "", "applies only to local files")
		return
	}
	w.s.aliasesOf = append(w.s.aliasesOf, alias{d: d, host: s.host, from: d.Arg(0), to: d.Arg(1)})
}

// stock are aliases that distributions have in each httpd.
var stock = []string{"/icons", "/error", "/manual", "/cgi-bin", "/javascript", "/.noindex.html", "/icons/small"}

// localFiles reports which local files were served, and are no more.
func (c *converter) localFiles(s *server) {
	for _, a := range s.aliasesOf {
		served := !slices.Contains(stock, strings.TrimRight(a.from, "/")) && !a.host.mcmp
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
		if h.root == "" || h.mcmp || h.d == nil {
			continue
		}
		for _, r := range s.rulesOf(h) {
			if r.key == keyAction && r.act.kind == "reject" && (r.act.status == "" || r.act.status == "404") {
				roots = append(roots, h.root)
				break
			}
		}
	}
	slices.Sort(roots)
	if roots = slices.Compact(roots); len(roots) > 3 {
		roots = append(roots[:3], "…")
	}
	if len(s.overrides) > 0 {
		c.Warn("httpd read .htaccess files in %s. Their redirects, [P] rules and access restrictions are not converted: move them into the virtual host and convert again", some(s.overrides))
	}
	if len(roots) > 0 {
		c.Warn("quorate serves no files: serve the contents of %s from a worker or a separate web server", strings.Join(roots, ", "))
	}
}

// folder reports a section for local files. A line in it that leads elsewhere counted for users, unless a ProxyPass takes all
// paths.
func (w *walk) folder(d *source.Directive, s scope) {
	w.c.Note(d, result.Needless, "", "applies only to local files")
	for _, in := range d.Body {
		switch {
		case in.Section:
			w.folder(in, s)
			continue
		case limitsAccess(in) && !deniesEverybody(in): // every distribution denies the file system root
			w.later = append(w.later, func() {
				if slices.ContainsFunc(w.s.handlerProxies, func(h *host) bool { return h == s.host || h == w.s.main || s.host == w.s.main }) {
					w.c.Note(in, result.Manual, "shared.rules", result.NowOpen+"httpd also enforces this <"+d.Name+"> restriction on requests proxied with SetHandler; move the directive into a <Location> and convert again")
					return
				}
				w.c.Note(in, result.Needless, "", "applies only to local files")
			})
			continue
		case leadsElsewhere(in):
			w.later = append(w.later, func() {
				if w.servesFiles(s) {
					w.c.Note(in, result.Manual, "shared.rules", "not converted inside a file system section: move it into the virtual host, using the URL path, and convert again")
					return
				}
				w.c.Note(in, result.Needless, "", "a ProxyPass takes precedence for these paths")
			})
			continue
		case in.Is("AllowOverride") && !strings.EqualFold(in.Arg(0), "None"):
			w.later = append(w.later, func() {
				if w.servesFiles(s) && w.s.served(d.Arg(0)) && !slices.Contains(w.s.overrides, d.Arg(0)) {
					w.s.overrides = append(w.s.overrides, d.Arg(0))
				}
			})
		}
		w.c.Note(in, result.Needless, "", "applies only to local files")
	}
}

// deniesEverybody reports whether a directive is "Require all denied" or "Deny from all".
func deniesEverybody(d *source.Directive) bool {
	return d.Is("Require") && strings.EqualFold(d.Arg(1), "denied") || d.Is("Deny") && strings.EqualFold(d.Arg(1), "all")
}

// served says whether users could ask for files in a folder.
func (s *server) served(folder string) bool {
	has := func(root string) bool {
		return root != "" && (ruletemplate.Within(root, folder) || ruletemplate.Within(folder, root))
	}
	return has(s.main.root) || slices.ContainsFunc(s.hosts, func(h *host) bool { return has(h.root) }) ||
		slices.ContainsFunc(s.aliasesOf, func(a alias) bool { return has(a.to) })
}

// leadsElsewhere says whether a line for a folder redirects users, or sends their requests to a worker.
func leadsElsewhere(d *source.Directive) bool {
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

func addHandler(w *walk, d *source.Directive, _ scope) {
	if forwardingHandler(d.Arg(0)) {
		w.c.Note(d, result.Manual, "shared.rules", "not forwarded: rules match path prefixes, not file extensions")
		return
	}
	w.c.Note(d, result.Needless, "", "")
}

// defaultCharset reports AddDefaultCharset, which httpd also applies to the responses of workers.
func defaultCharset(w *walk, d *source.Directive, s scope) {
	const effect = "text/html and text/plain responses without a charset no longer have one added: set the charset in the application"
	switch {
	case off(d.Arg(0)):
		w.c.Note(d, result.Needless, "", "")
	case s.in == w.s.main.top && strings.EqualFold(d.Arg(0), "UTF-8"): // Red Hat ships this line
		w.c.Note(d, result.Converted, "", "see the warning about the charset")
		w.c.Warn("%s: %s", d.Where(), effect)
	default:
		w.c.Note(d, result.Manual, "", effect)
	}
}

// servesFiles says whether a host of a scope has paths that no ProxyPass takes.
func (w *walk) servesFiles(s scope) bool {
	hosts := []*host{s.host}
	if s.host == w.s.main && len(w.s.hosts) > 0 {
		hosts = w.s.hosts
	}
	return slices.ContainsFunc(hosts, func(h *host) bool {
		for _, r := range w.s.proxiesOf(h) {
			if r.act.kind == "decline" || r.covers(&match{prefix: "/"}) {
				return !h.onlyWorkers() && r.act.kind != "route"
			}
		}
		return !h.onlyWorkers()
	})
}

// filters converts SetOutputFilter and its like.
func filters(w *walk, d *source.Directive, _ scope) {
	all := strings.ToUpper(strings.Join(d.Args, " "))
	switch {
	case strings.Contains(all, "DEFLATE"), strings.Contains(all, "BROTLI"), strings.Contains(all, "COMPRESS"):
		w.c.Warn("responses are no longer compressed: enable compression on the workers")
		w.c.Note(d, result.Needless, "", "see the warning about compression")
	case d.Is("AddOutputFilter") && strings.HasPrefix(all, "INCLUDES"):
		w.c.Note(d, result.Needless, "", "applies only to local files")
	default:
		w.c.Note(d, result.Manual, "", "quorate does not modify request or response bodies")
	}
}

// aboutFiles says whether a directive is only about local files.
func aboutFiles(d *source.Directive) bool {
	return source.OneOf(d.Name, `Options AllowOverride DirectoryIndex DirectorySlash IndexOptions FallbackResource AddType AddCharset AddEncoding
		AddLanguage LanguagePriority ForceLanguagePriority`) || d.Is("SSLOptions") && strings.HasSuffix(strings.Join(d.Args, " "), "StdEnvVars") && len(d.Args) == 1
}
