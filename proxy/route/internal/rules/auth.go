package rules

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/proxy/internal/ratelimit"
	"github.com/quorate/quorate/proxy/rewrite"
	"github.com/quorate/quorate/proxy/route/internal/reason"
	"github.com/quorate/quorate/proxy/route/internal/urlpath"
)

// Auth is the auth key of a rule, with its defaults filled in. IdentityHeaders includes UserHeader.
type Auth struct {
	fsm.Auth
	Rule string // such as shared.rules[2]

	ServiceHeaders rewrite.Headers // the compiled RequestHeaders
}

// newAuth returns nil if the rule requires no authentication.
func newAuth(r *Rule) *Auth {
	a := Auth{r.Auth, r.Name(), rewrite.ForService(r.Auth.RequestHeaders, r.capturing)}
	switch a.Type {
	case "", "none":
		return nil
	case "basic":
		a.Realm = cmp.Or(a.Realm, "Restricted")
		a.UserHeader = cmp.Or(a.UserHeader, "X-Forwarded-User")
	}
	a.Timeout = cmp.Or(a.Timeout, 5000)
	a.IdentityHeaders = nil
	for _, name := range append(slices.Clip(r.Auth.IdentityHeaders), a.UserHeader) {
		isDuplicate := slices.ContainsFunc(a.IdentityHeaders, func(s string) bool { return strings.EqualFold(s, name) })
		if isDuplicate || ruletext.CheckIdentityHeader(name) != nil {
			continue
		}
		a.IdentityHeaders = append(a.IdentityHeaders, name)
		lower := strings.ToLower(name)
		namesUser := strings.HasSuffix(lower, "user") || strings.HasSuffix(lower, "username")
		if a.UserHeader == "" && namesUser {
			a.UserHeader = name
		}
	}
	return &a
}

func (r *Rule) describeAuth() string {
	switch a := &r.Auth; {
	case a.Type == "forward" && len(a.RequestHeaders) > 0:
		var names []string
		for _, h := range a.RequestHeaders {
			names = append(names, h.Name)
		}
		return "auth forward (only if " + a.URL + ", which also gets " + textfmt.Some(names, 3) + ", grants access)"
	case a.Type == "forward":
		return "auth forward (only if " + a.URL + " grants access)"
	case a.Type == "basic" && len(a.Users) > 0:
		return "auth basic (401 without the password of " + textfmt.Some(a.Users, 3) + " in " + a.File + ")"
	case a.Type == "basic":
		return "auth basic (401 without a password from " + a.File + ")"
	}
	return "auth none"
}

// identityHeadersOf computes Set.IdentityHeaders. Authorization is exempt, because its receiver
// verifies it, and other paths need the client's.
func identityHeadersOf(rules []Rule) (all rewrite.Headers) {
	add := func(name string) {
		if !all.Drops(name) && !strings.EqualFold(name, "Authorization") {
			all = append(all, &rewrite.Header{Name: name, Drop: true})
		}
	}
	for i := range rules {
		if a := rules[i].auth; a != nil {
			if all == nil {
				all = rewrite.Headers{}
			}
			for _, name := range a.IdentityHeaders {
				add(name)
			}
		}
		for _, h := range rules[i].request {
			if h.HasSubject() && ruletext.CheckSubjectHeader(h.Name) == nil {
				add(h.Name)
			}
		}
	}
	return all
}

// Auth returns the nth authentication that the request must pass, or nil if there are no more. There
// are several if the request reaches a path that another rule protects; see accessKeys.
func (m *Matched) Auth(n int) *Auth {
	for r := range m.accessRules(keyAuth) {
		if r.auth != nil {
			n--
			if n < 0 {
				return r.auth
			}
		}
	}
	return nil
}

// AuthURIs returns the targets for which an authentication service must grant access: the original
// one and, after rewrite_path, the rewritten one. Each path is in the form in which a worker
// interprets it, because /admin;x/y or /%61dmin would bypass the service's policies. A worker might
// or might not decode a %2F, or take %5C for a slash, so such a path is listed in each form.
func (m *Matched) AuthURIs(original, forwarded *urlpath.Path) []string {
	uris := appendAuthURIs(nil, original)
	if r := m.ruleForKey[keyReplacePrefix]; r != nil && r.RewritePath != "" {
		uris = appendAuthURIs(uris, forwarded)
	}
	return slices.Compact(uris)
}

// AuthURI encodes a decoded path and appends the query, which includes its question mark.
func AuthURI(path, query string) string { return urlpath.Escape(urlpath.EncodePath(path) + query) }

func appendAuthURIs(uris []string, p *urlpath.Path) []string {
	uris = append(uris, AuthURI(cmp.Or(p.Collapsed, p.Match), p.Query()))
	if p.HasBackslash() {
		target := string(urlpath.AppendWithSlashes(nil, p.Sent())) + p.Query()
		if slashed, why := urlpath.Parse(target, urlpath.Options{EncodedSlash: urlpath.SlashKeep}); why == reason.None {
			uris = appendAuthURIs(uris, &slashed)
		}
	}
	if urlpath.HasEncodedSlash(p.Target) {
		o := p.DerivedOptions(urlpath.SlashDecode)
		o.ResolveDots = true
		if decoded, why := urlpath.Parse(p.Target, o); why == reason.None {
			return appendAuthURIs(uris, &decoded)
		}
	}
	return uris
}

// A RateLimit is the compiled rate_limit key of a rule.
type RateLimit struct {
	ratelimit.Limit
	Header   string
	Rule     string // such as shared.rules[2]
	Exceeded error  // the cause of a rejection, for the access log
}

// newRateLimit returns nil if the rule sets no limit. The ID depends on the rule's conditions and
// limit but not on its position, so changes to other rules do not refill the buckets.
func newRateLimit(r *Rule) *RateLimit {
	l := r.RateLimit
	if l.Requests == 0 || l.Per == 0 {
		return nil
	}
	return &RateLimit{
		ID:       xxhash.Sum64String(fmt.Sprintln(r.describeMatchers(fsm.NoValues), r.When, l)), // the description omits secrets
		Interval: time.Duration(l.Per) * time.Millisecond / time.Duration(l.Requests),
		Burst:    cmp.Or(l.Burst, l.Requests),
		Header:   l.Header,
		Rule:     r.Name(),
		Exceeded: fmt.Errorf("rate limit of %s exceeded", r.Name()),
	}
}

func (r *Rule) describeRateLimit() string {
	l := r.RateLimit
	if l.Requests == 0 {
		return "rate_limit none"
	}
	period := textfmt.Duration(time.Duration(l.Per) * time.Millisecond)
	if l.Per%1000 != 0 {
		period = fmt.Sprint(l.Per, "ms")
	}
	return fmt.Sprintf("rate_limit %d per %s for each %s (429 after a burst of %d)", l.Requests,
		period, cmp.Or(l.Header, "client address"), cmp.Or(l.Burst, l.Requests))
}

// RateLimit returns the limit that applies to the request, or nil.
func (m *Matched) RateLimit() *RateLimit {
	if r := m.ruleForKey[keyRateLimit]; r != nil {
		return r.rateLimit
	}
	return nil
}
