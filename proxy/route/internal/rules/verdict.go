package rules

import (
	"cmp"
	"net/http"
	"net/netip"
	"strings"

	"github.com/quorate/quorate/proxy/route/internal/reason"
	"github.com/quorate/quorate/proxy/route/internal/urlpath"
)

// A Verdict is the response that the rules give instead of a worker. It is zero if they give none.
type Verdict struct {
	Rule   *Rule
	Why    reason.Reason
	Status int
}

// Judge returns the verdict of the rules for a client. If it is a redirect, Rule.Redirect completes it.
func (m *Matched) Judge(client netip.Addr, otherClient *netip.Addr, isHTTPS, hasCertificate bool) Verdict {
	https := m.httpsRule()
	switch action := m.ruleForKey[keyAction]; {
	case m.respondsLocally() && action.Action == "reject":
		return action.rejection()
	case m.respondsLocally():
		return action.verdict(reason.Redirected, http.StatusFound)
	case https != nil && *https.RedirectToHTTPS && !isHTTPS:
		return https.verdict(reason.ToHTTPS, http.StatusPermanentRedirect)
	}
	for r := range m.accessRules(keyAction) {
		if r != m.ruleForKey[keyAction] && r.Rejects() { // the request's own fixed response follows the other checks
			return r.rejection()
		}
	}
	for r := range m.accessRules(keyAllowClients) {
		if !containsAddr(r.allowed, client) || (otherClient != nil && !containsAddr(r.allowed, *otherClient)) {
			return r.verdict(reason.NotAllowed, http.StatusForbidden)
		}
	}
	for r := range m.accessRules(keyClientCertificate) {
		if r.ClientCertificate == "required" && !hasCertificate {
			return r.verdict(reason.NoCertificate, http.StatusForbidden)
		}
	}
	if m.badRewrite != nil {
		return m.badRewrite.verdict(reason.BadRewrite, http.StatusBadRequest)
	}
	return Verdict{}
}

// httpsRule returns the rule that decides about a redirect to HTTPS, or nil. A login that applies as a guard brings the
// redirect of the requests that it is meant for, so that no client is asked for a password over plain HTTP.
func (m *Matched) httpsRule() *Rule {
	for _, g := range m.guards {
		if g.toHTTPS != nil {
			return g.toHTTPS
		}
	}
	return m.ruleForKey[keyRedirectToHTTPS]
}

func (r *Rule) verdict(why reason.Reason, status int) Verdict {
	return Verdict{Rule: r, Why: why, Status: status}
}

func (r *Rule) rejection() Verdict {
	return r.verdict(reason.Rejected, cmp.Or(r.Status, http.StatusNotFound))
}

// Redirect returns the final verdict of a rule that redirects f, and the target.
func (r *Rule) Redirect(f *Request) (v Verdict, location string) {
	to, ok := r.expandRedirect(f)
	if !ok {
		return r.verdict(reason.BadRewrite, http.StatusBadRequest), ""
	}
	status := http.StatusFound
	if r.Status >= 300 && r.Status <= 399 {
		status = r.Status
	}
	return r.verdict(reason.Redirected, status), r.redirectLocation(to, &f.Path)
}

// redirectLocation applies keep_path to the expanded target of the rule's redirect.
func (r *Rule) redirectLocation(to string, p *urlpath.Path) string {
	if !r.KeepPath {
		return to
	}
	end := ""
	if i := strings.IndexAny(to, "?#"); i >= 0 {
		to, end = to[:i], to[i:]
	}
	// Extra leading slashes are trimmed below, because a Location that starts with "//" would
	// redirect to another host.
	if rest := p.AfterPrefix(r.prefix); strings.HasPrefix(rest, "/") {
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
