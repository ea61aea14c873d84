package route

import (
	"math/bits"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/proxy/rewrite"
)

// Matched is the combined effect of shared.rules on one request. Each key is taken from the first
// matching rule that sets it. The zero value is ready to use and has no effect.
type Matched struct {
	Request  rewrite.Headers // changes to the request headers
	Response rewrite.Headers // changes to the response headers

	ruleForKey   [keyCount]*rule // the rule that provides each key, or nil
	effective    []*rule         // the matching rules that earlier rules do not fully shadow, in configuration order
	ambiguous    bool            // the path would match different rules without its empty segments
	hidesContext bool            // see backslashChangesContext

	table      *Table  // the table that matched; nil if no rule applies
	guards     []guard // further rules whose access keys apply; see accessKeys
	badRewrite *rule   // the rule whose rewrite_path or rewrite_query has an invalid result, or nil

	other    []*rule // scratch memory for the rules that match another form of the path
	path     []byte  // scratch memory for the rewritten path
	readings *[]byte // scratch memory for allSlashReadings; a pointer, because few requests need it
}

// Match finds the rules that apply to a request and stores them in m. Decide then uses those rules,
// so a request sees one consistent set even if the configuration changes while it is in flight. If
// a rule rewrites the path, Match replaces f.Path with the path to forward.
//
// m must be new or Reset, and remains in use as long as f does. Match does not allocate once the
// buffers of m have grown.
func (t *Table) Match(f *Request, m *Matched) {
	f.matched = m
	if len(t.rules) == 0 {
		return
	}
	f.disputed, f.rulePath = false, f.Path.Match
	m.effective = dropShadowed(t.matchingRules(f, f.Path.Match, m.effective))
	if f.Path.Collapsed != "" {
		m.other = dropShadowed(t.matchingRules(f, f.Path.Collapsed, m.other))
		m.ambiguous = !slices.Equal(m.effective, m.other)
	}
	if len(m.effective) == 0 {
		return
	}
	m.table = t
	var has keySet
	for _, r := range m.effective {
		for left := r.keys &^ has; left != 0; left &= left - 1 {
			m.ruleForKey[bits.TrailingZeros64(uint64(left))] = r
		}
		has |= r.keys
		m.Request, m.Response = m.Request.With(r.request), m.Response.With(r.response)
	}
	if m.ambiguous || m.respondsLocally() {
		return
	}
	if f.disputed {
		m.guardPath(f, &f.Path)
	}
	if m.rewrites() {
		m.rewrite(f)
	}
	if r := m.ruleForKey[keyReplacePrefix]; r != nil && r.RewritePath == "" {
		m.path = f.Path.replacePrefix(r, m.path)
	}
	m.hidesContext = f.Path.hasBackslash && t.backslashChangesContext(f, m)
}

// rewrites reports whether rewrite_path or rewrite_query applies to the request.
func (m *Matched) rewrites() bool {
	r := m.ruleForKey[keyReplacePrefix]
	return r != nil && r.RewritePath != "" || m.ruleForKey[keyRewriteQuery] != nil
}

// dropShadowed removes the rules whose keys are all set by earlier rules.
func dropShadowed(list []*rule) []*rule {
	var has keySet
	kept := list[:0]
	for _, r := range list {
		if r.keys&^has != 0 || r.hasNamedKeys {
			kept = append(kept, r)
		}
		has |= r.keys
	}
	clear(list[len(kept):])
	return kept
}

// Reset prepares m for the next request.
func (m *Matched) Reset() {
	if len(m.effective)+len(m.other) > 0 {
		clear(m.effective)
		clear(m.other)
		clear(m.guards)
		clear(m.Request)
		clear(m.Response)
		request, response, effective, other, guards, path := m.Request[:0], m.Response[:0], m.effective[:0], m.other[:0], m.guards[:0], m.path[:0]
		readings := m.readings
		*m = Matched{} // a literal with values would be built elsewhere and copied
		m.Request, m.Response, m.effective, m.other, m.guards, m.path = request, response, effective, other, guards, path
		m.readings = readings
	}
}

// Any reports whether any rule applies to the request.
func (m *Matched) Any() bool { return len(m.effective) > 0 }

// BodyBytes returns the matching rule's limit on the size of the request body, or the argument if
// no rule sets a limit. A limit of 0 means unlimited.
func (m *Matched) BodyBytes(otherwise int64) int64 {
	if r := m.ruleForKey[keyBodyBytes]; r != nil {
		return *r.BodyBytes
	}
	return otherwise
}

// ResponseTimeoutRule returns the name of the rule that sets the response timeout, or "".
func (m *Matched) ResponseTimeoutRule() string {
	if r := m.ruleForKey[keyResponseTimeout]; r != nil {
		return r.name()
	}
	return ""
}

// ResponseTimeout returns the matching rule's read timeout for the worker's response, or the
// argument if no rule sets a timeout.
func (m *Matched) ResponseTimeout(otherwise time.Duration) time.Duration {
	if r := m.ruleForKey[keyResponseTimeout]; r != nil {
		return time.Duration(r.ResponseTimeout) * time.Millisecond
	}
	return otherwise
}

// Traces reports whether the request can be traced.
func (m *Matched) Traces() bool {
	r := m.ruleForKey[keyTrace]
	return r == nil || *r.Trace
}

// SaysHTTPS reports whether a rule sets redirect_to_https, to either value. If so, the rule
// overrides the listener's setting.
func (m *Matched) SaysHTTPS() bool { return m.ruleForKey[keyRedirectToHTTPS] != nil }

// Replaced returns the path prefix that the client sees and the prefix that replaces it for the
// worker. Both are percent-encoded and have no trailing slash. They are empty if no prefix is
// replaced, and also if the rule matches one exact path, because the worker's other URLs are then
// unaffected.
func (m *Matched) Replaced() (public, worker string) {
	if r := m.ruleForKey[keyReplacePrefix]; r != nil && r.Path == "" && r.RewritePath == "" {
		return r.public, r.escaped
	}
	return "", ""
}

// RewritesResponse reports whether URLs and cookie paths in the worker's response are rewritten for the client.
func (m *Matched) RewritesResponse() bool {
	r := m.ruleForKey[keyRewriteResponse]
	return r == nil || *r.RewriteResponse
}

// ErrorPage returns the body for an error response that quorate generates, with its variables
// unexpanded.
func (m *Matched) ErrorPage(status int) (text string, ok bool) {
	r, i := m.findErrorPage(status)
	if r == nil {
		return "", false
	}
	return r.ErrorPages[i].Text, true
}

// findErrorPage returns the first rule that has a page for status, and the index of that page.
func (m *Matched) findErrorPage(status int) (*rule, int) {
	for _, r := range m.effective {
		for i := range r.ErrorPages {
			if r.ErrorPages[i].Status == status {
				return r, i
			}
		}
	}
	return nil, 0
}

// requiredBalancer returns the balancer to which a rule restricts the request, or "".
func (m *Matched) requiredBalancer() string {
	if m == nil || m.ruleForKey[keyAction] == nil {
		return ""
	}
	return m.ruleForKey[keyAction].balancer
}

// respondsLocally reports whether the action is a rejection or a redirect.
func (m *Matched) respondsLocally() bool {
	r := m.ruleForKey[keyAction]
	return r != nil && r.Action != "route" && r.Action != "files"
}

// ByRules reports whether the rules alone determine the response, and if so fills in d. This lets
// the proxy respond before it reads the request body. Match must have been called. ByRules leaves a
// path with empty segments to Decide, which also examines the contexts, unless a rule acts on the
// request before Decide is called.
func (d *Decision) ByRules(f *Request) bool {
	m := f.matched
	if len(m.effective) == 0 || f.Path.Collapsed != "" && !m.actsBeforeDecide() {
		return false
	}
	*d = Decision{}
	if m.ambiguous {
		d.respondLocally(EmptySegment, http.StatusBadRequest)
		return true
	}
	return d.byRules(f, m)
}

// actsBeforeDecide reports whether the request is rate-limited, authenticated or served from files.
func (m *Matched) actsBeforeDecide() bool {
	return m.RateLimit() != nil || m.Auth(0) != nil || m.ServesFiles()
}

func (d *Decision) byRules(f *Request, m *Matched) bool {
	https := m.ruleForKey[keyRedirectToHTTPS]
	switch action := m.ruleForKey[keyAction]; {
	case m.respondsLocally() && action.Action == "reject":
		d.reject(action)
	case m.respondsLocally():
		d.redirect(action, f)
	case https != nil && *https.RedirectToHTTPS && !f.HTTPS:
		d.byRule(https, ToHTTPS, http.StatusPermanentRedirect)
	case d.byAccessKeys(f, m):
	case m.badRewrite != nil:
		d.byRule(m.badRewrite, BadRewrite, http.StatusBadRequest)
	case m.hidesContext:
		d.respondLocally(BackslashAmbiguous, http.StatusBadRequest)
	}
	return d.Why != None
}

func (d *Decision) byRule(r *rule, why Reason, status int) {
	d.rule = r
	d.respondLocally(why, status)
}

func (d *Decision) redirect(r *rule, f *Request) {
	to, ok := r.expandRedirect(f)
	if !ok {
		d.byRule(r, BadRewrite, http.StatusBadRequest)
		return
	}
	d.byRule(r, Redirected, http.StatusFound)
	if r.Status >= 300 && r.Status <= 399 {
		d.Status = r.Status
	}
	d.Location = r.redirectLocation(to, &f.Path)
}

// redirectLocation applies keep_path to the expanded target of the rule's redirect.
func (r *rule) redirectLocation(to string, p *Path) string {
	if !r.KeepPath {
		return to
	}
	end := ""
	if i := strings.IndexAny(to, "?#"); i >= 0 {
		to, end = to[:i], to[i:]
	}
	// Extra leading slashes are trimmed below, because a Location that starts with "//" would
	// redirect to another host.
	if rest := p.afterPrefix(r.prefix); strings.HasPrefix(rest, "/") {
		to = strings.TrimSuffix(to, "/") + "/" + strings.TrimLeft(rest, "/")
	}
	switch {
	case end == "?": // a redirect target that ends in a bare "?" drops the request's query
		return to
	case strings.HasPrefix(end, "?"): // the rule's query replaces the request's
		return to + end
	}
	return to + p.Query() + end
}
