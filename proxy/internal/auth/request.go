package auth

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/loopdetect"
	"github.com/quorate/quorate/internal/ruletext"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/internal/local"
	"github.com/quorate/quorate/proxy/rewrite"
	"github.com/quorate/quorate/proxy/route"
)

// A Login is the part of a request's state that concerns authentication.
type Login struct {
	IdentityHeaders rewrite.Headers // the headers that the client must not send
	PublicPath      route.Path      // the path before rules rewrite it
	User            string          // the authenticated user; "" if there is none
	Type            string          // how the user was authenticated: Basic or Forward

	passed          int     // how many authentications have succeeded
	refreshedCookie *string // the Cookie header after the changes of services; nil if there are none
}

// RelaysCookies reports whether the response gets cookies of an authentication service.
func (l *Login) RelaysCookies() bool { return l.refreshedCookie != nil }

// A Request is what authentication reads and changes of a client's request.
type Request struct {
	*Login
	Facts   *route.Request
	Matched *route.Matched // receives the identity headers and the cookies of services
	Origin  *forwarded.Origin
	Values  ruletext.Values
	Client  Client
}

// A Client provides the details that only forward authentication needs.
type Client interface {
	// ForwardedHeaders returns copies of the headers that a worker would receive unchanged.
	ForwardedHeaders() http.Header
	// CanFollowSignIn reports whether the request may be a browser's navigation. Other clients need
	// a 401, because they cannot use a login page.
	CanFollowSignIn() bool
	// LogAttempt is called before a request to a service, whose headers it can change. The result is called
	// with the status of the response, or with 0 and an error.
	LogAttempt(url string, header http.Header) (end func(status int, err error))
}

// Authenticate performs the authentications that r has not passed yet. If one fails, it returns the
// response and the rule.
func (a *Authenticator) Authenticate(ctx context.Context, r *Request) (*local.Response, *route.Auth) {
	for ; r.Matched.Auth(r.passed) != nil; r.passed++ {
		var refusal *local.Response
		rule := r.Matched.Auth(r.passed)
		if rule.Type == "basic" {
			refusal = a.checkPassword(ctx, r, rule)
		} else {
			refusal = a.askService(ctx, r, rule, r.Matched.AuthURIs(&r.PublicPath, &r.Facts.Path)...)
		}
		if refusal != nil {
			return refusal, rule
		}
	}
	return nil, nil
}

// AuthorizeFile is called after Authenticate for an index file or a fallback. Every service must also
// grant that file's own path, even if it has already granted the requested one.
func (a *Authenticator) AuthorizeFile(ctx context.Context, r *Request, file route.Path) (refusal *local.Response) {
	for n := 0; n < r.passed && refusal == nil; n++ {
		if rule := r.Matched.Auth(n); rule.Type != "basic" {
			refusal = a.askService(ctx, r, rule, route.AuthURI(file.Match, r.PublicPath.Query()))
		}
	}
	return refusal
}

func (a *Authenticator) checkPassword(ctx context.Context, r *Request, rule *route.Auth) *local.Response {
	var credentials []string // several lines are malformed when joined; the worker might read the unverified one
	for value, at := r.Facts.Headers.HeaderValue("Authorization", 0); at > 0; value, at = r.Facts.Headers.HeaderValue("Authorization", at) {
		credentials = append(credentials, value)
	}
	user, err := a.Basic(ctx, &rule.Auth, strings.Join(credentials, ","))
	var cause error
	switch {
	case err == nil:
		r.User, r.Type = user, "Basic"
		r.setIdentityHeader(rule.UserHeader, user)
		return nil
	case errors.Is(err, ErrDenied):
		cause = fmt.Errorf("%s.auth: %w", rule.Rule, err)
	case !errors.Is(err, ErrNoCredentials):
		return unavailable(rule, err)
	}
	return &local.Response{Status: 401, Message: "Authentication is required.", Headers: []string{"WWW-Authenticate: " + Challenge(rule.Realm)}, Reason: local.AuthDenied, Cause: cause}
}

var errLoop = errors.New("the url leads back to the load balancer, at a path that requires forward authentication")

func (a *Authenticator) askService(ctx context.Context, r *Request, rule *route.Auth, uris ...string) *local.Response {
	if _, at := r.Facts.Headers.HeaderValue(loopdetect.Auth, 0); at > 0 {
		response := unavailable(rule, errLoop)
		response.Outcome = outcome.Refused // any client can send the header; in a real loop, the outer request fails
		return response
	}
	var granted *Response
	for _, uri := range uris {
		header := r.subrequestHeaders(uri)
		r.setServiceHeaders(header, rule, uri)
		end := r.Client.LogAttempt(rule.URL, header)
		response, err := a.Forward(ctx, &rule.Auth, header)
		if err != nil {
			end(0, err)
			return unavailable(rule, err)
		}
		end(response.Status, nil)
		if response.Status >= 300 {
			return r.relayDenial(rule, response)
		}
		if cookies := response.Header["Set-Cookie"]; len(cookies) > 0 {
			// A service that has refreshed a session may refuse the old cookie from now on.
			r.refreshedCookie = new(UpdateCookies(header["Cookie"], cookies))
			r.relayCookies(cookies)
		}
		granted = response
	}
	for _, name := range rule.IdentityHeaders {
		r.setIdentityHeader(name, granted.Header.Values(name)...)
	}
	if user := granted.Header.Get(rule.UserHeader); user != "" {
		r.User, r.Type = user, "Forward"
	}
	return nil
}

// relayCookies adds the cookies of a service that has refreshed its session to the response. Rules
// edit them like the cookies of the service's other responses.
func (r *Request) relayCookies(cookies []string) {
	const name = "Set-Cookie"
	if changes := r.Matched.Response; changes.Edits(name) {
		for i, cookie := range cookies {
			cookies[i] = string(changes.AppendEdited(nil, name, cookie, &r.Values))
		}
	}
	r.Matched.Response = append(r.Matched.Response, &rewrite.Header{Name: name, Lines: ruletext.Literals(cookies)})
}

// setIdentityHeader sets a header of the forwarded request. It takes precedence over
// request_headers, unless there are no values.
func (r *Request) setIdentityHeader(name string, values ...string) {
	changes := r.Matched.Request
	if len(values) > 0 {
		changes = slices.DeleteFunc(changes, func(h *rewrite.Header) bool { return strings.EqualFold(h.Name, name) })
	}
	r.Matched.Request = append(changes, &rewrite.Header{Name: name, Drop: true, Lines: ruletext.Literals(values)})
}

// withheldFromService lists the prefixes of the client's headers that an authentication service
// does not receive. They could misrepresent the request, or would alter the service's response.
var withheldFromService = []string{"x-forwarded-", "x-original-", "x-rewrite-url", "x-real-ip", "x-auth-request-redirect", "forwarded", "if-", "range", "accept-encoding"}

// subrequestHeaders returns the headers of the request to an authentication service. They are
// copies, because net/http can still use them after a timeout.
func (r *Request) subrequestHeaders(uri string) http.Header {
	h, o := r.Client.ForwardedHeaders(), r.Origin
	maps.DeleteFunc(h, func(name string, _ []string) bool {
		name = strings.ReplaceAll(strings.ToLower(name), "_", "-")
		return slices.ContainsFunc(withheldFromService, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	})
	if r.refreshedCookie != nil {
		h["Cookie"] = textfmt.NonEmpty(*r.refreshedCookie)
	}
	client := "unknown" // a hidden client must not gain the rights of the proxy that hides it
	if o.Addr.IsValid() {
		client = o.Address
	}
	for name, value := range map[string]string{"X-Forwarded-Method": r.Facts.Method, "X-Forwarded-Proto": o.Scheme(), "X-Forwarded-Host": o.Host,
		"X-Forwarded-Uri": uri, "X-Forwarded-For": client, "X-Real-Ip": client, "X-Request-Id": r.Values.RequestID, loopdetect.Auth: "1"} {
		h.Set(name, strings.Clone(value))
	}
	return h
}

// relayDenial returns a service's denial or redirect for the client, or redirects a browser to the
// sign-in page.
func (r *Request) relayDenial(rule *route.Auth, denial *Response) *local.Response {
	r.Matched.DropLifetimeChanges() // a cached redirect to the sign-in page would outlive the login
	var lines []string
	signIn := denial.Status == 401 && rule.SignInURL != "" && r.Client.CanFollowSignIn()
	for _, name := range slices.Sorted(maps.Keys(denial.Header)) {
		isRelayed := name == "Set-Cookie"
		if !isRelayed && !signIn {
			isRelayed = name != "Cache-Control" && ruletext.CheckResponseHeader(ruletext.Set, name) == nil
		}
		if isRelayed {
			for _, value := range denial.Header[name] {
				lines = append(lines, name+": "+value)
			}
		}
	}
	if signIn {
		// A path that starts with two slashes would be taken for another host after the login.
		uri := "/" + strings.TrimLeft(route.Escape(r.PublicPath.Target), "/")
		expand := strings.NewReplacer("$uri", url.QueryEscape(uri), "$url", url.QueryEscape(r.Origin.Scheme()+"://"+r.Origin.Host+uri))
		return &local.Response{Status: 302, Headers: append(lines, "Location: "+expand.Replace(rule.SignInURL)), Reason: local.AuthDenied}
	}
	response := &local.Response{Status: denial.Status, Message: string(denial.Body), Verbatim: true, Headers: lines, Reason: local.AuthDenied}
	if denial.Status != 401 && denial.Status >= 400 {
		response.Cause = fmt.Errorf("%s.auth: the service denied access", rule.Rule)
	}
	return response
}

// unavailable returns the response to a request that could not be authenticated through no fault of the client.
func unavailable(rule *route.Auth, err error) *local.Response {
	return &local.Response{Status: 503, Outcome: outcome.ProxyError, Message: "Authentication is temporarily unavailable.", Headers: []string{"Retry-After: 1"},
		Reason: local.AuthFailed, Cause: fmt.Errorf("%s.auth: %v", rule.Rule, err)}
}
