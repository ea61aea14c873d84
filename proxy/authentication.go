package proxy

import (
	"errors"
	"net/http"
	"slices"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/auth"
	"github.com/quorate/quorate/proxy/internal/local"
	"github.com/quorate/quorate/proxy/route"
)

// AuthProblem describes a file or service that keeps clients from authenticating.
type AuthProblem = auth.Problem

// AuthProblems lists this replica's current authentication problems.
func (p *Proxy) AuthProblems() []AuthProblem { return p.auth.Problems() }

// authenticate performs the authentications that the request has not passed yet.
func authenticate(x *exchange) *local.Response {
	if x.matched.Auth(0) == nil {
		return nil
	}
	x.running.await(awaitsAuthentication)
	r, rule := x.p.auth.Authenticate(x.p.shutdown.lifetime, authRequest(x))
	if r != nil && errors.Is(r.Cause, auth.ErrDenied) {
		x.reportRestriction(restrictLogin, rule.Rule)
	}
	return r
}

// checkHeaderFiles refuses a request that would reach a worker without a credential that a rule adds.
func checkHeaderFiles(x *exchange) *local.Response {
	for _, h := range x.matched.Request {
		if h.File != "" {
			if r := x.p.auth.CheckHeaderFile(h.File); r != nil {
				return r
			}
		}
	}
	return nil
}

// explainHeaderFiles assumes that the files are usable if it cannot read them, as in a replay. A
// fixed response does not need them.
func explainHeaderFiles(x *exchange, _ *Inspection) *local.Response {
	if x.p.cfg.Files == nil || x.matched.FixedResponse() != nil {
		return nil
	}
	return checkHeaderFiles(x)
}

// explainAuth lists the required authentications, and assumes that they succeed.
func explainAuth(x *exchange, in *Inspection) *local.Response {
	in.AuthClause = describeAuth(&x.matched)
	return nil
}

func describeAuth(m *route.Matched) (clause string) {
	for n := 0; m.Auth(n) != nil; n++ {
		clause += ", only after authentication by " + m.Auth(n).Rule
	}
	return clause
}

func authRequest(x *exchange) *auth.Request {
	return &auth.Request{Login: &x.login, Facts: &x.facts, Matched: &x.matched, Origin: &x.origin, Values: x.templateValues(), Client: authClient{x}}
}

// authClient implements auth.Client.
type authClient struct{ x *exchange }

func (c authClient) ForwardedHeaders() http.Header {
	c.x.startTrace()
	h, r := http.Header{}, &c.x.req
	for i := range r.Fields {
		if f := &r.Fields[i]; c.x.shouldForward(f, false) {
			h.Add(string(f.Name.Of(r.buf)), string(f.Value.Of(r.buf)))
		}
	}
	return h
}

func (c authClient) CanFollowSignIn() bool {
	r := &c.x.req
	wants := r.acceptedTypes()
	isRead := r.method == "GET" || r.method == "HEAD"
	return isRead && r.Upgrade.Len() == 0 && !wants.JSON()
}

// dropIdentityHeaders removes forged identity headers from the client's headers or trailers, which
// were parsed from b. The conditions of rules must not see them either.
func (x *exchange) dropIdentityHeaders(fields []http1.Field, b []byte) []http1.Field {
	return slices.DeleteFunc(fields, func(f http1.Field) bool {
		name := bytesconv.UnsafeString(f.Name.Of(b))
		forged := x.login.IdentityHeaders.Drops(name)
		if forged {
			x.reportRestriction(restrictIdentity, name)
		}
		return forged
	})
}
