package proxy

import (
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
		setsCookie := slices.ContainsFunc(x.resp.Fields, func(f http1.Field) bool { return f.ID == http1.SetCookie })
		x.response.setCookie = d.ReviseCookies(x.response.setCookie, &x.facts, x.resp.Status >= 500 && !setsCookie, isCacheable(&x.resp, x.upstreamBuf))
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
