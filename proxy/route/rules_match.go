package route

import (
	"math/bits"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/proxy/rewrite"
)

// Matched is what shared.rules say about one request: for each key, the first rule counts that matches the
// request and has that key. The zero value is ready, and says nothing.
type Matched struct {
	Request  rewrite.Headers // changes to the headers that the worker gets
	Response rewrite.Headers // changes to those that the client gets

	by      [keys]*rule // which rule counts for each key; nil: none
	acting  []*rule     // all that count for something, in their order
	unclear bool        // without its empty segments the path would have other rules

	other []*rule // memory for comparing
	path  []byte  // memory for the path that the worker gets
}

// Match finds the rules that concern a request. Decide goes by them. So all of a request has the same rules, also
// if they change before it ends. If the worker is to get another path, f.Path is that one from now on.
//
// m must be new or Reset. It is used as long as f is, and nothing is allocated once it has grown.
func (t *Table) Match(f *Facts, m *Matched) {
	f.matched = m
	if len(t.rules) == 0 {
		return
	}
	m.acting = acting(t.matching(f, f.Path.Match, m.acting))
	if f.Path.Collapsed != "" {
		m.other = acting(t.matching(f, f.Path.Collapsed, m.other))
		m.unclear = !slices.Equal(m.acting, m.other)
	}
	var has keySet
	for _, r := range m.acting {
		for left := r.keys &^ has; left != 0; left &= left - 1 {
			m.by[bits.TrailingZeros64(uint64(left))] = r
		}
		has |= r.keys
		m.Request, m.Response = m.Request.With(r.request), m.Response.With(r.response)
	}
	if r := m.by[keyReplacePrefix]; r != nil && !m.unclear && !m.answers() {
		m.path = f.Path.replace(r, m.path[:0])
	}
}

// acting leaves out the rules whose keys earlier ones have.
func acting(list []*rule) []*rule {
	var has keySet
	kept := list[:0]
	for _, r := range list {
		if r.keys&^has != 0 || r.named {
			kept = append(kept, r)
		}
		has |= r.keys
	}
	clear(list[len(kept):])
	return kept
}

// Reset makes m ready for the next request.
func (m *Matched) Reset() {
	if len(m.acting)+len(m.other) > 0 {
		clear(m.acting)
		clear(m.other)
		clear(m.Request)
		clear(m.Response)
		*m = Matched{Request: m.Request[:0], Response: m.Response[:0], acting: m.acting[:0], other: m.other[:0], path: m.path}
	}
}

// Any says whether a rule concerns the request.
func (m *Matched) Any() bool { return len(m.acting) > 0 }

// BodyBytes is how long the request's body may be, 0 for any length. otherwise is what counts without a rule.
func (m *Matched) BodyBytes(otherwise int64) int64 {
	if r := m.by[keyBodyBytes]; r != nil {
		return *r.BodyBytes
	}
	return otherwise
}

// ResponseTimeout is how long the worker may be silent. otherwise is what counts without a rule.
func (m *Matched) ResponseTimeout(otherwise time.Duration) time.Duration {
	if r := m.by[keyResponseTimeout]; r != nil {
		return time.Duration(r.ResponseTimeout) * time.Millisecond
	}
	return otherwise
}

// SaysHTTPS says whether a rule has redirect_to_https, true or false. Then that of the listener does not count.
func (m *Matched) SaysHTTPS() bool { return m.by[keyRedirectToHTTPS] != nil }

// Replaced returns how paths begin for the client, and how they begin for the worker instead. Both are escaped, without
// a slash at their end, and "" if paths stay. They also do if the rule is for one path alone: what else the worker
// has is where it was.
func (m *Matched) Replaced() (public, worker string) {
	if r := m.by[keyReplacePrefix]; r != nil && r.Path == "" {
		return r.public, r.escaped
	}
	return "", ""
}

// RewritesResponse reports whether URLs and cookie paths in the worker's response are rewritten for the client.
func (m *Matched) RewritesResponse() bool {
	r := m.by[keyRewriteResponse]
	return r == nil || *r.RewriteResponse
}

// ErrorPage returns the text for an answer that quorate gives itself. Its variables are not filled in.
func (m *Matched) ErrorPage(status int) (text string, ok bool) {
	r, i := m.page(status)
	if r == nil {
		return "", false
	}
	return r.ErrorPages[i].Text, true
}

// page finds the first rule with a page for a status, and which one of its pages that is.
func (m *Matched) page(status int) (*rule, int) {
	for _, r := range m.acting {
		for i := range r.ErrorPages {
			if r.ErrorPages[i].Status == status {
				return r, i
			}
		}
	}
	return nil, 0
}

// balancer is the one whose workers may get the request, "" for all.
func (m *Matched) balancer() string {
	if m == nil || m.by[keyAction] == nil {
		return ""
	}
	return m.by[keyAction].balancer
}

// answers says whether the action is an answer.
func (m *Matched) answers() bool {
	r := m.by[keyAction]
	return r != nil && r.Action != "route"
}

// ByRules fills in d and returns true if the rules answer the request, whatever workers there are. So that can be
// found out before the body is read. Call it after Match. If a path has empty segments only Decide knows.
func (d *Decision) ByRules(f *Facts) bool {
	if len(f.matched.acting) == 0 || f.Path.Collapsed != "" {
		return false
	}
	*d = Decision{}
	return d.byRules(f, f.matched)
}

func (d *Decision) byRules(f *Facts, m *Matched) bool {
	https, allow, certificate := m.by[keyRedirectToHTTPS], m.by[keyAllowClients], m.by[keyClientCertificate]
	switch action := m.by[keyAction]; {
	case m.answers() && action.Action == "reject":
		d.byRule(action, Rejected, orElse(action.Status, http.StatusNotFound))
	case m.answers():
		d.byRule(action, Redirected, http.StatusFound)
		if action.Status >= 300 && action.Status <= 399 {
			d.Status = action.Status
		}
		d.Location = action.location(&f.Path)
	case https != nil && *https.RedirectToHTTPS && !f.HTTPS:
		d.byRule(https, ToHTTPS, http.StatusPermanentRedirect)
	case allow != nil && !contains(allow.allowed, f.Client):
		d.byRule(allow, NotAllowed, http.StatusForbidden)
	case certificate != nil && certificate.ClientCertificate == "required" && !f.Certificate:
		d.byRule(certificate, NoCertificate, http.StatusForbidden)
	}
	return d.Why != None
}

func (d *Decision) byRule(r *rule, why Reason, status int) {
	d.rule = r
	d.refuse(why, status)
}

// location is where a redirect leads.
func (r *rule) location(p *Path) string {
	if !r.KeepPath {
		return r.To
	}
	to, end := r.To, ""
	if i := strings.IndexAny(to, "?#"); i >= 0 {
		to, end = to[:i], to[i:]
	}
	if rest := p.behind(r.prefix); strings.HasPrefix(rest, "/") { // two slashes could lead to another host
		to = strings.TrimSuffix(to, "/") + "/" + strings.TrimLeft(rest, "/")
	}
	switch {
	case end == "?": // no query
		return to
	case strings.HasPrefix(end, "?"): // its own one
		return to + end
	}
	return to + p.Query() + end
}
