package proxy

import (
	"net/http"
	"net/netip"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/route"
)

// addCookies determines quorate's cookies for the worker's response, whose headers x.resp must hold. It
// omits each that the response sets too, and warns if the affinity cookie has the name of one of the
// application's.
func (x *exchange) addCookies(d *route.Decision) {
	response := route.Response{Failed: x.resp.Status >= 500, MayHideCookies: d.Wanted == "" && x.mayHideCookies()}
	for setCookie := range x.workerCookies {
		if d.ReadCookie(&response, &x.facts, setCookie) {
			x.p.log.Warn("application sets the affinity cookie itself", "cookie", d.Policy.OwnCookie, "worker", d.Node.Route, "context", d.Path,
				"advice", "name it in route_cookie in shared.applications if it carries the route, or else choose another name for affinity_cookie")
		}
	}
	own := d.AppendCookies(x.response.setCookie[:0], &x.facts, response)
	for setCookie := range x.workerCookies {
		own = route.YieldCookie(own, setCookie)
	}
	x.response.setCookie = own
}

// workerAddress returns the address of u that a request must use, or zero if any will do. An affinity cookie names only
// a worker, so the client's address selects one of a static worker's several addresses.
func (x *exchange) workerAddress(u *upstream) netip.Addr {
	if x.attempt.decision.Policy.OwnCookie == "" {
		return netip.Addr{}
	}
	return u.pool.AddressFor(x.facts.Client)
}

// workerCookies yields the Set-Cookie values of the worker's response.
func (x *exchange) workerCookies(yield func(setCookie string) bool) {
	for i := range x.resp.Fields {
		f := &x.resp.Fields[i]
		if f.ID == http1.SetCookie && !yield(bytesconv.UnsafeString(f.Value.Of(x.upstreamBuf))) {
			return
		}
	}
}

// mayHideCookies reports whether the client can have cookies that the request lacks. A browser omits them
// from another site's form, and a cache removes them from requests for static files.
//
// A page that a browser gets is never such a file, even if it is cacheable. It must bind the client before
// its scripts make concurrent calls. An API client may see only cacheable responses, and needs a binding too.
func (x *exchange) mayHideCookies() bool {
	method := x.facts.Method
	if x.req.isNavigation() {
		return method == http.MethodPost && x.req.mayBeCrossSite()
	}
	if method != http.MethodGet && method != http.MethodHead {
		return false
	}
	if x.isAsset {
		return true
	}
	authorization, _ := x.req.HeaderValue("Authorization", 0)
	return authorization == "" && x.req.isFromBrowser() && isCacheable(&x.resp, x.upstreamBuf)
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
