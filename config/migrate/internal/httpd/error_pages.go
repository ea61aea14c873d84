package httpd

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/quorate/quorate/config/migrate/internal/source"
	"github.com/quorate/quorate/internal/oserr"
)

// localStatuses are the statuses of the responses that quorate generates itself.
var localStatuses = []int{400, 401, 403, 404, 405, 408, 413, 414, 417, 429, 431, 500, 501, 502, 503, 504, 505, 508}

const maxErrorPageBytes = 64 << 10

// handleErrorDocument converts ErrorDocument. A local URL path is resolved only after the
// routes, aliases and DocumentRoot of all hosts are known.
func handleErrorDocument(w *walker, d *source.Directive, s scope) outcome {
	const key = "shared.rules[].error_pages"
	status, page := d.Arg(0), strings.Join(d.Args[min(1, len(d.Args)):], " ")
	n, err := strconv.Atoi(status)
	add := func(at, text string) outcome {
		s.section.others = append(s.section.others, rule{from: d.Where(), prefix: "/", key: "error_pages " + status,
			values: []ruleValue{{keys: []string{at, status}, value: text, quoted: at == "error_pages"}}})
		return converted("shared.rules[]."+at, "")
	}
	switch {
	case err != nil || page == "":
		return invalid("a status code followed by a page")
	case n == 200:
		s.section.successPage = &successPage{from: d.Where(), text: page}
		return converted("shared.rules[].body", "the body of a Redirect or RewriteRule with this status")
	case !slices.Contains(localStatuses, n) && (!w.server.replacesErrors || n < 400):
		return needless("quorate never generates this status, and error pages from workers are forwarded unchanged")
	case strings.EqualFold(page, "default"), page == "/.noindex.html":
		return needless("")
	case strings.Contains(page, "%{") || strings.Contains(page, "${"):
		return manual(key, "only the variables $client_ip, $scheme, $host and $request_id are supported")
	case strings.Contains(page, "://") && !strings.Contains(page, " "):
		return manual(key, "httpd redirected to this URL, but quorate can only serve a text or a file as an error page")
	case strings.HasPrefix(page, "/") && !strings.Contains(page, " "):
		w.afterListeners = append(w.afterListeners, func() {
			name, text, problem := w.readErrorPage(d, s.host, page)
			switch {
			case problem != "":
				w.conv.report(d, manual("shared.rules[].error_page_files", problem))
			case strings.Contains(text, "$"): // an unescaped $ would start a variable
				w.conv.report(d, add("error_pages", strings.ReplaceAll(text, "$", "$$")))
			default:
				w.conv.report(d, add("error_page_files", name))
			}
		})
		return reportedElsewhere
	default:
		return add("error_pages", strings.ReplaceAll(page, "$", "$$"))
	}
}

// embeddedCode matches the start of a server-side include, of PHP code or of a JSP element.
var embeddedCode = regexp.MustCompile(`<!--#|<\?php|<\?=|<%`)

// readErrorPage returns the file for the URL path of an error page, or why quorate must not serve it.
func (w *walker) readErrorPage(d *source.Directive, h *host, page string) (name, text, problem string) {
	name = w.server.fileOf(h, page)
	if name == "" {
		return "", "", "the file cannot be located, because no DocumentRoot is set"
	}
	isDiverted := func(o *host) bool {
		r := actionFor(w.server.actionRules(o), page)
		return r.takesFromFiles() && !r.covers(&everything)
	}
	if !w.server.isStaticFile(name) || w.server.anyHost(h, isDiverted) {
		return "", "", "a worker or a script may have generated " + page + ", and quorate would publish its source: write a static error page whose name ends in .html"
	}
	name = w.conv.files.FullName(name)
	content, err := w.conv.files.ReadFile(name)
	if err != nil {
		return "", "", name + ": " + oserr.WithoutPath(err).Error()
	}
	if len(content) > maxErrorPageBytes || !utf8.Valid(content) || embeddedCode.Match(content) {
		return "", "", name + ": must be UTF-8 text of at most 64 KiB, without server-side includes or code"
	}
	// A route for all paths also takes the error page, which is rarely intended.
	isForwarded := func(o *host) bool { return actionFor(w.server.actionRules(o), page).act.kind == "route" }
	if w.server.anyHost(h, isForwarded) {
		w.conv.Warn("%s: httpd requested this error page from a worker, but quorate serves the file %s", d.Where(), name)
	}
	return name, string(content), ""
}

// handleProxyErrorOverride converts ProxyErrorOverride, which can list the statuses after On.
func handleProxyErrorOverride(w *walker, d *source.Directive, s scope) outcome {
	statuses := "none"
	if isOn(d.Arg(0)) {
		statuses = "all"
	}
	r := ruleWith(d.Where(), everything, keyReplaceErrors, statuses)
	if len(d.Args) > 1 {
		r.values = listValues(d.Args[1:], keyReplaceErrors)
	}
	s.section.others = append(s.section.others, r)
	if !r.isNeutral() {
		w.conv.Warn("an error page that replaces a worker's response keeps the worker's other headers")
	}
	return converted("shared.rules[]."+keyReplaceErrors, "")
}
