package proxy

import (
	"net/http"
	"slices"

	"github.com/quorate/quorate/internal/base/bytesconv"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/route"
)

// yieldCookies adapts quorate's cookies to the worker's response. It withdraws each that the response
// sets too, and warns if the affinity cookie has the name of one of the application's. x.resp must hold
// the headers.
func (x *exchange) yieldCookies(d *route.Decision) {
	if d.Policy.OwnCookie != "" && len(x.response.setCookie) > 0 {
		cacheable := isCacheable(&x.resp, x.upstreamBuf)
		withholdsBinding := x.withholdsBinding(d, cacheable)
		x.response.setCookie = d.ReviseCookies(x.response.setCookie, &x.facts, withholdsBinding, cacheable)
	}
	for i := range x.resp.Fields {
		f := &x.resp.Fields[i]
		if f.ID != http1.SetCookie {
			continue
		}
		own, isNewConflict := d.YieldCookie(x.response.setCookie, &x.facts, bytesconv.UnsafeString(f.Value.Of(x.upstreamBuf)))
		x.response.setCookie = own
		if isNewConflict {
			x.p.log.Warn("application sets the affinity cookie itself", "cookie", d.Policy.OwnCookie, "worker", d.Node.Route, "context", d.Path,
				"advice", "name it in route_cookie in shared.applications if it carries the route, or else choose another name for affinity_cookie")
		}
	}
}

// withholdsBinding reports whether the response must not bind the client to the worker, because it has
// failed or the client may be bound already. A response that sets a cookie may have started a session,
// so it always binds.
func (x *exchange) withholdsBinding(d *route.Decision, cacheable bool) bool {
	setsCookie := slices.ContainsFunc(x.resp.Fields, func(f http1.Field) bool { return f.ID == http1.SetCookie })
	if setsCookie {
		return false
	}
	if x.resp.Status >= 500 {
		return true
	}
	hasRoute := d.Wanted != ""
	return !hasRoute && x.mayHideCookies(cacheable)
}

// mayHideCookies reports whether the client can have cookies that the request lacks. A browser omits them
// from another site's form, and a cache removes them from requests for static files.
//
// A page that a browser gets is never such a file, even if it is cacheable. It must bind the client before
// its scripts make concurrent calls. An API client may see only cacheable responses, and needs a binding too.
func (x *exchange) mayHideCookies(cacheable bool) bool {
	method := x.facts.Method
	if x.req.isNavigation() {
		return method == http.MethodPost && x.req.mayBeCrossSite()
	}
	if method != http.MethodGet && method != http.MethodHead {
		return false
	}
	if isAssetPath(x.facts.Path.Match) {
		return true
	}
	authorization, _ := x.req.HeaderValue("Authorization", 0)
	return cacheable && authorization == "" && x.req.isFromBrowser()
}

// mayBeCrossSite reports whether another site can have caused a browser's request. Over plain HTTP, a browser
// does not say.
func (r *request) mayBeCrossSite() bool {
	site, _ := r.HeaderValue("Sec-Fetch-Site", 0)
	return site != "same-origin" && site != "same-site"
}

// isFromBrowser reports whether the request has the Fetch Metadata that browsers send to HTTPS URLs.
func (r *request) isFromBrowser() bool {
	mode, _ := r.HeaderValue("Sec-Fetch-Mode", 0)
	return mode != ""
}
