package proxy

import (
	"strings"

	"github.com/quorate/quorate/internal/base/loopdetect"
	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/route"
)

// appendRequest appends the request headers for an HTTP worker, and also returns the number of
// header lines. It writes the request line, Host, the forwarded client headers, and then the
// generated ones: framing, Connection, TE, Expect, the forwarding headers and the request ID. The
// client's own framing headers are never forwarded, which prevents request smuggling.
func (p *Proxy) appendRequest(x *exchange, to []byte, d *route.Decision, u *upstream, c *workerConn) ([]byte, int) {
	r, in, b := &x.req, x.req.buf, &x.body
	target, stripped := upstreamTarget(x, d)
	to = append(to, x.req.method...)
	to = append(to, ' ')
	to = append(to, target...)
	to = append(to, " HTTP/1.1\r\n"...)
	first := len(to)
	to = http1.AppendField(to, "Host", x.hostFor(u))
	lines := 1

	var same http1.Copier
	for i := range r.Fields {
		if f := &r.Fields[i]; x.shouldForward(f, d.Strip) {
			lines++
			to = same.Add(to, in, f)
		}
	}
	to = same.End(to, in)
	for _, line := range stripped {
		to = http1.AppendField(to, "Cookie", []byte(line))
		lines++
	}
	if t := x.peer.TLS; t != nil && t.HeaderLines > 0 && x.peerIsClient() {
		to = append(to, t.Headers...)
		lines += t.HeaderLines
	}

	switch {
	case b.present && b.complete && !hasTrailers(&b.chunks):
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
	case c.Exchanges == 0 && (x.tuning.Limits.Headers == 0 || lines+maxLinesAfterConnection < x.tuning.Limits.Headers):
		// Keep-alive is the default, but requesting it explicitly makes Tomcat report its
		// keep-alive timeout.
		to = append(to, "Connection: keep-alive\r\n"...)
		lines++
	}
	if r.TrailersOK && x.upgrade == "" { // TE is hop-by-hop (RFC 9110, section 10.1.4)
		to = append(to, "Connection: TE\r\nTE: trailers\r\n"...)
		lines += 2
	}
	if x.body.expectsContinue() {
		to = append(to, "Expect: 100-continue\r\n"...)
		lines++
	}
	if p.clusterName() != "" {
		to = append(x.appendPassed(append(to, loopdetect.Passed+": "...), d), "\r\n"...)
		lines++
	}
	if x.tuning.upstream.XForwarded {
		to, lines = x.origin.AppendXForwarded(to, p.cfg.Name, lines)
	}
	if x.tuning.upstream.Forwarded || x.origin.ForwardedWrong() {
		to = x.origin.AppendForwarded(to)
		lines++
	}
	to = http1.AppendField(to, "X-Request-Id", x.req.id)
	lines++
	if changes := x.matched.Request; len(changes) > 0 {
		v := x.templateValues()
		to, lines = changes.Request(to, first, lines, &v)
	}
	return append(to, "\r\n"...), lines
}

// hostFor returns the Host header for u, before rules are applied.
func (x *exchange) hostFor(u *upstream) string {
	if host := x.req.host(); host != "" && (u.ajp || x.tuning.upstream.PreserveHost) {
		return host
	}
	return u.address
}

// upstreamTarget returns the request target for the worker. If d strips the session ID, it also
// returns the Cookie headers without that ID.
func upstreamTarget(x *exchange, d *route.Decision) (target string, cookies []string) {
	if !d.Strip {
		return x.facts.Path.Target, nil
	}
	target, cookies = route.StripSession(&x.facts.Path, x.facts.Cookies, d.Policy)
	if strings.HasPrefix(target, "//") { // removing the session ID from "/;jsessionid=1/x" leaves "//x"
		target = "/" + strings.TrimLeft(target, "/")
	}
	return target, cookies
}

// maxLinesAfterConnection is the number of header lines that appendRequest can add after the
// Connection header: two for TE, five X-Forwarded headers, and one each for Expect, Forwarded,
// X-Request-Id and loopdetect.Passed.
const maxLinesAfterConnection = 11

// shouldForward reports whether the client's header f is forwarded unchanged. The strip argument is
// true if the session cookie is being removed.
func (x *exchange) shouldForward(f *http1.Field, strip bool) bool {
	if f.Listed {
		return false
	}
	if f.Underscore && !x.p.cfg.Underscores && f.ID != http1.ClientCert {
		x.reportDroppedHeader(restrictUnderscore, f)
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
		return x.fromTrustedProxy(f) && !x.tuning.upstream.XForwarded // with XForwarded enabled, quorate generates these headers itself
	case http1.Forwarded:
		return x.fromTrustedProxy(f) && x.origin.Agreed && !x.tuning.upstream.Forwarded
	case http1.XForwardedOther, http1.XRealIP, http1.XOriginalURL, http1.XRewriteURL:
		return x.fromTrustedProxy(f)
	case http1.ClientCert:
		if !x.trustsCertHeaders() {
			x.reportDroppedHeader(restrictClientCert, f)
			return false
		}
	}
	return true
}

func (x *exchange) trustsCertHeaders() bool { return x.peer.Trusted && x.tuning.TrustClientCertHeaders }

// peerIsClient reports whether the TLS session and certificate of the connection are the client's,
// and not a front-end load balancer's. A load balancer that is trusted to set the certificate headers
// sends none for an anonymous client, so their absence does not make it the client.
func (x *exchange) peerIsClient() bool { return !x.origin.Behind && !x.trustsCertHeaders() }

// httpsAuthority returns the host and port at which a plain HTTP client can reach the same site
// over HTTPS. A client that connected directly gets the port of the TLS listener. The port is "" if
// it is the default.
func (x *exchange) httpsAuthority() (host, port string) {
	if x.origin.Direct() && x.p.clients.httpsPort != "443" {
		port = x.p.clients.httpsPort
	}
	return forwarded.HostOf(x.origin.Host), port
}
