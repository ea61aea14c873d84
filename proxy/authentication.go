package proxy

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/base/bytesconv"
	"github.com/quorate/quorate/internal/base/loopdetect"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/auth"
	"github.com/quorate/quorate/proxy/rewrite"
	"github.com/quorate/quorate/proxy/route"
)

// authState is the part of a request's state that concerns authentication.
type authState struct {
	identityHeaders rewrite.Headers // the headers that the client must not send
	publicPath      route.Path      // the path before rules rewrite it
	authPassed      int             // how many authentications have succeeded
	user            string          // the authenticated user; "" if there is none
	authType        string          // how the user was authenticated, for AJP
	refreshedCookie *string         // the Cookie header after the changes of authentication services; nil if there are none
}

// AuthProblem describes a file or service that keeps clients from authenticating.
type AuthProblem = auth.Problem

// AuthProblems lists this replica's current authentication problems.
func (p *Proxy) AuthProblems() []AuthProblem { return p.auth.Problems() }

// dropIdentityHeaders removes forged identity headers. It must precede rule matching, so that the
// conditions of rules do not see them either.
func (x *exchange) dropIdentityHeaders() {
	x.req.Fields = x.withoutIdentityHeaders(x.req.Fields, x.req.buf)
}

// dropIdentityTrailers removes forged identity headers from the complete trailer section.
func (x *exchange) dropIdentityTrailers() {
	c := &x.body.chunks
	c.Fields = x.withoutIdentityHeaders(c.Fields, c.Trailers)
}

// withoutIdentityHeaders removes the identity headers from the client's headers or trailers, which
// were parsed from b.
func (x *exchange) withoutIdentityHeaders(fields []http1.Field, b []byte) []http1.Field {
	return slices.DeleteFunc(fields, func(f http1.Field) bool {
		name := bytesconv.UnsafeString(f.Name.Of(b))
		forged := x.identityHeaders.Drops(name)
		if forged {
			x.reportRestriction(restrictIdentity, name)
		}
		return forged
	})
}

// refuseByAuth performs the authentications that the request has not passed yet. If one fails, it
// responds and returns true. No part of the body must have been read yet, so a client that expects
// 100 Continue does not upload in vain.
func (p *Proxy) refuseByAuth(x *exchange) bool {
	for ; ; x.authPassed++ {
		a := x.matched.Auth(x.authPassed)
		if a == nil {
			return false
		}
		x.body.init()
		if a.Type == "basic" {
			if p.refuseByBasicAuth(x, a) {
				return true
			}
		} else if p.refuseByForwardAuth(x, a, x.matched.AuthURIs(&x.publicPath, &x.facts.Path)...) {
			return true
		}
	}
}

// refuseFileByAuth is like refuseByAuth for an index file or a fallback. Every authentication
// service must also grant that file's own path, even if it has already granted the requested one.
func (p *Proxy) refuseFileByAuth(x *exchange, file route.Path) bool {
	if p.refuseByAuth(x) {
		return true
	}
	for n := range x.authPassed {
		if a := x.matched.Auth(n); a.Type != "basic" && p.refuseByForwardAuth(x, a, route.AuthURI(file.Match, x.publicPath.Query())) {
			return true
		}
	}
	return false
}

// describeAuth returns a clause for `quorate why` that lists the required authentications, or "".
func (x *exchange) describeAuth() (clause string) {
	for n := 0; x.matched.Auth(n) != nil; n++ {
		clause += ", only after authentication by " + x.matched.Auth(n).Rule
	}
	return clause
}

func (p *Proxy) refuseByBasicAuth(x *exchange, a *route.Auth) bool {
	var credentials []string // several lines are malformed when joined; the worker might read the unverified one
	for i := range x.req.Fields {
		if f := &x.req.Fields[i]; f.ID == http1.Authorization {
			credentials = append(credentials, x.req.text(f.Value))
		}
	}
	user, err := p.auth.Basic(p.shutdown.lifetime, &a.Auth, strings.Join(credentials, ","))
	switch {
	case err == nil:
		x.user, x.authType = user, "Basic"
		x.setIdentityHeader(a.UserHeader, user)
		return false
	case errors.Is(err, auth.ErrDenied):
		x.result.cause = fmt.Errorf("%s.auth: %w", a.Rule, err)
		x.reportRestriction(restrictLogin, a.Rule)
	case !errors.Is(err, auth.ErrNoCredentials):
		p.writeAuthError(x, a, err)
		return true
	}
	p.stats.countLocalResponse(localAuthDenied)
	x.writeLocalResponse(401, "Authentication is required.", false, "WWW-Authenticate: "+auth.Challenge(a.Realm))
	return true
}

var errAuthLoop = errors.New("the url leads back to the load balancer, at a path that requires forward authentication")

func (p *Proxy) refuseByForwardAuth(x *exchange, a *route.Auth, uris ...string) bool {
	if f, _ := x.req.nextHeader(loopdetect.Auth, 0); f != nil {
		p.writeAuthError(x, a, errAuthLoop)
		return true
	}
	var r *auth.Response
	for _, uri := range uris {
		var err error
		header := x.subrequestHeaders(uri)
		if r, err = p.auth.Forward(p.shutdown.lifetime, &a.Auth, header); err != nil {
			p.writeAuthError(x, a, err)
			return true
		}
		if r.Status >= 300 {
			p.stats.countLocalResponse(localAuthDenied)
			x.relayDenial(a, r)
			return true
		}
		if cookies := r.Header["Set-Cookie"]; len(cookies) > 0 {
			// A service that has refreshed a session may refuse the old cookie from now on.
			x.refreshedCookie = new(auth.UpdateCookies(header["Cookie"], cookies))
			x.relayCookies(cookies)
		}
	}
	for _, name := range a.IdentityHeaders {
		x.setIdentityHeader(name, r.Header.Values(name)...)
	}
	if user := r.Header.Get(a.UserHeader); user != "" {
		x.user, x.authType = user, "Forward"
	}
	return false
}

// relayCookies adds the cookies of a service that has refreshed its session to the response. Rules
// edit them like the cookies of the service's other responses.
func (x *exchange) relayCookies(cookies []string) {
	const name = "Set-Cookie"
	if changes := x.matched.Response; changes.Edits(name) {
		v := x.templateValues()
		for i, cookie := range cookies {
			cookies[i] = string(changes.AppendEdited(nil, name, cookie, &v))
		}
	}
	x.matched.Response = append(x.matched.Response, &rewrite.Header{Name: name, Lines: ruletext.Literals(cookies)})
}

// setIdentityHeader sets a header of the forwarded request. It takes precedence over
// request_headers, unless there are no values.
func (x *exchange) setIdentityHeader(name string, values ...string) {
	changes := x.matched.Request
	if len(values) > 0 {
		changes = slices.DeleteFunc(changes, func(h *rewrite.Header) bool { return strings.EqualFold(h.Name, name) })
	}
	x.matched.Request = append(changes, &rewrite.Header{Name: name, Drop: true, Lines: ruletext.Literals(values)})
}

// withheldFromService lists the prefixes of the client's headers that an authentication service
// does not receive. They could misrepresent the request, or would alter the service's response.
var withheldFromService = []string{"x-forwarded-", "x-original-", "x-rewrite-url", "x-real-ip", "x-auth-request-redirect", "forwarded", "if-", "range", "accept-encoding"}

// subrequestHeaders returns the headers of the request to an authentication service. They are
// copies, because net/http can still use them after a timeout.
func (x *exchange) subrequestHeaders(uri string) http.Header {
	h, o := http.Header{}, &x.origin
	for i := range x.req.Fields {
		f := &x.req.Fields[i]
		name := string(f.Name.Of(x.req.buf))
		lower := strings.ReplaceAll(strings.ToLower(name), "_", "-")
		if x.shouldForward(f, false) && !slices.ContainsFunc(withheldFromService, func(prefix string) bool { return strings.HasPrefix(lower, prefix) }) {
			h.Add(name, string(f.Value.Of(x.req.buf)))
		}
	}
	if x.refreshedCookie != nil {
		h["Cookie"] = textfmt.NonEmpty(*x.refreshedCookie)
	}
	client := "unknown" // a hidden client must not gain the rights of the proxy that hides it
	if o.Addr.IsValid() {
		client = o.Address
	}
	for name, value := range map[string]string{"X-Forwarded-Method": x.req.method, "X-Forwarded-Proto": o.Scheme(), "X-Forwarded-Host": o.Host,
		"X-Forwarded-Uri": uri, "X-Forwarded-For": client, "X-Real-Ip": client, "X-Request-Id": x.req.id, loopdetect.Auth: "1"} {
		h.Set(name, strings.Clone(value))
	}
	return h
}

// relayDenial sends a service's denial or redirect to the client, or redirects a browser to the
// sign-in page.
func (x *exchange) relayDenial(a *route.Auth, r *auth.Response) {
	x.matched.DropLifetimeChanges() // a cached redirect to the sign-in page would outlive the login
	var lines []string
	signIn := r.Status == 401 && a.SignInURL != "" && x.canFollowSignIn()
	for _, name := range slices.Sorted(maps.Keys(r.Header)) {
		if name == "Set-Cookie" || !signIn && name != "Cache-Control" && ruletext.CheckResponseHeader(ruletext.Set, name) == nil {
			for _, value := range r.Header[name] {
				lines = append(lines, name+": "+value)
			}
		}
	}
	if signIn {
		// A path that starts with two slashes would be taken for another host after the login.
		uri := "/" + strings.TrimLeft(route.Escape(x.publicPath.Target), "/")
		expand := strings.NewReplacer("$uri", url.QueryEscape(uri), "$url", url.QueryEscape(x.origin.Scheme()+"://"+x.origin.Host+uri))
		x.writeLocalResponse(302, "", false, append(lines, "Location: "+expand.Replace(a.SignInURL))...)
		return
	}
	if r.Status != 401 && r.Status >= 400 {
		x.result.cause = fmt.Errorf("%s.auth: the service denied access", a.Rule)
	}
	x.writeResponse(r.Status, string(r.Body), false, lines...)
}

// canFollowSignIn reports whether the request may be a browser's navigation. Other clients need the
// 401, because they cannot use a login page.
func (x *exchange) canFollowSignIn() bool {
	wants := x.req.acceptedTypes()
	return x.req.Upgrade.Len() == 0 && !wants.JSON() && (x.req.method == "GET" || x.req.method == "HEAD")
}

// writeAuthError responds to a request that could not be authenticated through no fault of the client.
func (p *Proxy) writeAuthError(x *exchange, a *route.Auth, err error) {
	p.stats.countLocalResponse(localAuthFailed)
	x.result.cause = fmt.Errorf("%s.auth: %v", a.Rule, err)
	x.writeLocalResponse(503, "Authentication is temporarily unavailable.", false, "Retry-After: 1")
}
