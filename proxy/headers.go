package proxy

import (
	"cmp"
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/base/ruletemplate"
	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/rewrite"
	"github.com/quorate/quorate/proxy/route"
)

// appendRequest appends the head for a worker, and counts its lines. The order is: first line,
// Host, the client's headers that pass, then those that quorate writes: the length of the body,
// Connection, TE, Expect, the client's address and the id. A worker never sees the client's own
// framing.
func (p *Proxy) appendRequest(x *exchange, to []byte, d *route.Decision, u *upstream, c *upConn) ([]byte, int) {
	r, in, b := &x.req, x.in, &x.body
	target, stripped := stripped(x, d)
	to = append(to, x.method...)
	to = append(to, ' ')
	to = append(to, target...)
	to = append(to, " HTTP/1.1\r\n"...)
	first := len(to)
	to = http1.AppendField(to, "Host", x.hostFor(u))
	lines := 1

	var same http1.Copier
	for i := range r.Fields {
		if f := &r.Fields[i]; x.passes(f, d.Strip) {
			lines++
			to = same.Add(to, in, f)
		}
	}
	to = same.End(to, in)
	for _, line := range stripped {
		to = http1.AppendField(to, "Cookie", []byte(line))
		lines++
	}

	switch {
	case b.present && b.whole && !hasTrailers(&b.chunks):
		to = http1.AppendLength(to, int64(b.end-b.start))
		lines++
	case b.chunked:
		to = append(to, "Transfer-Encoding: chunked\r\n"...)
		var announced int
		to, announced = appendTrailerHeader(to, r.Fields, in)
		lines += 1 + announced
	case b.present, r.HasLength:
		to = http1.AppendLength(to, max(0, r.Length))
		lines++
	}
	switch {
	case x.upgrade != "":
		to = append(to, "Connection: Upgrade\r\nUpgrade: "...)
		to = append(append(to, x.upgrade...), "\r\n"...)
		lines += 2
	case c.Exchanges == 0 && (x.t.Limits.Headers == 0 || lines+reserved < x.t.Limits.Headers):
		// Tomcat then says how long it keeps the connection.
		to = append(to, "Connection: keep-alive\r\n"...)
		lines++
	}
	if r.TrailersOK && x.upgrade == "" { // TE is for the next server alone (RFC 9110, section 10.1.4)
		to = append(to, "Connection: TE\r\nTE: trailers\r\n"...)
		lines += 2
	}
	if x.expects() {
		to = append(to, "Expect: 100-continue\r\n"...)
		lines++
	}
	to, lines = p.appendPassed(x, d, to, lines)
	if p.c.Upstream.XForwarded {
		to, lines = x.origin.AppendXForwarded(to, p.c.Name, lines)
	}
	if p.c.Upstream.Forwarded || x.origin.ForwardedWrong() {
		to = x.origin.AppendForwarded(to)
		lines++
	}
	to = http1.AppendField(to, "X-Request-Id", x.id)
	lines++
	if changes := x.matched.Request; len(changes) > 0 {
		v := x.values()
		to, lines = changes.Request(to, first, lines, &v)
	}
	return append(to, "\r\n"...), lines
}

// hostFor is the Host that a worker gets, unless a rule sets it.
func (x *exchange) hostFor(u *upstream) string {
	if host := view(x.req.Host.Of(x.in)); host != "" && (u.ajp || x.p.c.Upstream.PreserveHost) {
		return host
	}
	return u.address
}

// stripped is the target for the worker and, if the session is removed, the Cookie lines without
// it.
func stripped(x *exchange, d *route.Decision) (target string, cookies []string) {
	if !d.Strip {
		return x.facts.Path.Target, nil
	}
	target, cookies = route.StripSession(&x.facts.Path, x.facts.Cookies, d.Policy)
	if strings.HasPrefix(target, "//") { // of "/;id/x"
		target = "/" + strings.TrimLeft(target, "/")
	}
	return target, cookies
}

// reserved is the number of lines that may follow Connection: two for TE, Expect, five of X-Forwarded,
// Forwarded, X-Request-Id, loop.Passed.
const reserved = 11

// passes says whether a header of the client is sent on as it is.
func (x *exchange) passes(f *http1.Field, strip bool) bool {
	if f.Listed {
		return false
	}
	if f.Underscore && !x.p.c.Underscores {
		x.restrictedHeader(restrictUnderscore, f)
		return false
	}
	switch f.ID {
	case http1.Other, http1.Authorization, http1.UserAgent, http1.Referer, http1.ContentType, http1.Date:
		return true
	case http1.Host, http1.ContentLength, http1.TransferEncoding, http1.Connection, http1.KeepAlive,
		http1.ProxyConnection, http1.ProxyAuthorization, http1.TE, http1.Trailer, http1.Upgrade, http1.HTTP2Settings,
		http1.Expect, http1.Proxy, http1.XRequestID:
		return false
	case http1.Cookie:
		return !strip
	case http1.XForwardedFor, http1.XForwardedServer, http1.XForwardedHost, http1.XForwardedProto, http1.XForwardedPort:
		return x.fromTrustedProxy(f) && !x.p.c.Upstream.XForwarded // otherwise they are written anew
	case http1.Forwarded:
		return x.fromTrustedProxy(f) && x.origin.Agreed && !x.p.c.Upstream.Forwarded
	case http1.XForwardedOther, http1.XRealIP, http1.XOriginalURL, http1.XRewriteURL, http1.ClientCert:
		return x.fromTrustedProxy(f)
	}
	return true
}

// changed returns the buffer with the head r of an answer as the client is to get it. r was parsed from b. Rules
// change headers, and addresses become those by which the client reaches the worker u. nil: quorate answers.
func (x *exchange) changed(r *http1.Response, b []byte, u *upstream) []byte {
	m := &x.matched
	leads := r.Status == 201 || r.Status/100 == 3 && r.Status != 304
	if !m.Any() && (u == nil || x.p.c.Upstream.PreserveHost && !leads) {
		return b
	}
	v := x.values()
	a := rewrite.Answer{Headers: m.Response}
	if u != nil && m.RewritesResponse() {
		a.Back = rewrite.Back{Host: view(x.req.Host.Of(x.in)), Scheme: x.origin.Scheme(), Asked: x.origin.Host, Session: u.node.SessionCookie()}
		a.Back.Sent = cmp.Or(m.Request.Value("Host", &v), x.hostFor(u))
		a.Back.Public, a.Back.Worker = m.Replaced()
		if a.Back.Public != a.Back.Worker {
			a.Back.RequestPath, a.Back.ForwardedPrefix = x.facts.Path.Sent(), x.forwardedPrefix(&v)
		}
		a.Back.HTTPSHost, a.Back.HTTPSPort = x.httpsAuthority()
		if leads {
			a.Back.Own = u.address
		}
	}
	if len(a.Headers) == 0 && !a.Back.Needed() {
		return b
	}
	x.changes = a.Head(r, b, x.changes[:0], &v)
	return x.changes
}

// forwardedPrefix returns the X-Forwarded-Prefix that the worker receives from a rule or from a trusted proxy.
func (x *exchange) forwardedPrefix(v *ruletemplate.Values) string {
	const name = "X-Forwarded-Prefix"
	if x.peer.Trusted && !x.matched.Request.Drops(name) {
		for i := range x.req.Fields {
			if f := &x.req.Fields[i]; f.ID == http1.XForwardedOther && !f.Listed && strings.EqualFold(view(f.Name.Of(x.in)), name) {
				return view(f.Value.Of(x.in))
			}
		}
	}
	return x.matched.Request.FirstLine(name, v)
}

// httpsAuthority returns where a client that uses plain HTTP reaches the same site with https. The port is "" for
// the default port. A client that has connected directly also reaches the listener with TLS directly.
func (x *exchange) httpsAuthority() (host, port string) {
	if x.origin.Direct() && x.p.httpsPort != "443" {
		port = x.p.httpsPort
	}
	return forwarded.HostOf(x.origin.Host), port
}

// date is the value of Date for one second.
type date struct {
	second int64
	value  []byte
}

// dateNow is the value of Date for an answer whose worker has sent none (RFC 9110, section 6.6.1).
func (p *Proxy) dateNow() []byte {
	now := time.Now()
	d := p.date.Load()
	if second := now.Unix(); d == nil || d.second != second {
		d = &date{second, []byte(now.UTC().Format(http.TimeFormat))}
		p.date.Store(d)
	}
	return d.value
}
