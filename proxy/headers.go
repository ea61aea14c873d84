package proxy

import (
	"strings"

	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/route"
)

// hostFor returns the Host header for u, before rules are applied.
func (x *exchange) hostFor(u *upstream) string {
	if host := x.req.host(); host != "" && (u.protocol.keepsHost || x.tuning.upstream.PreserveHost) {
		return host
	}
	return u.address
}

// upstreamTarget returns the request target for the worker. If d strips the session ID, it also
// returns the Cookie headers without that ID. A lender gets no cookies at all.
func upstreamTarget(x *exchange, d *route.Decision) (target string, cookies []string) {
	if !d.Strip {
		return x.facts.Path.Target, nil
	}
	target, cookies = route.StripSession(&x.facts.Path, x.facts.Cookies, d.Policy)
	if d.ToLender {
		cookies = nil
	}
	if strings.HasPrefix(target, "//") { // removing the session ID from "/;jsessionid=1/x" leaves "//x"
		target = "/" + strings.TrimLeft(target, "/")
	}
	return target, cookies
}

// shouldForward reports whether the client's header f is forwarded unchanged. The strip argument is
// true if the session cookie is being removed.
func (x *exchange) shouldForward(f *http1.Field, strip bool) bool {
	if f.Listed {
		return false
	}
	if f.Underscore && !x.p.cfg.Underscores {
		isExempt := f.ID == http1.ClientCert || x.forwardsAsMetadata(f)
		if !isExempt {
			x.reportDroppedHeader(restrictUnderscore, f)
			return false
		}
	}
	switch f.ID {
	case http1.Other, http1.UserAgent, http1.Referer, http1.ContentType, http1.Date:
		return true
	case http1.Host, http1.ContentLength, http1.TransferEncoding, http1.Connection, http1.KeepAlive,
		http1.ProxyConnection, http1.ProxyAuthorization, http1.TE, http1.Trailer, http1.Upgrade, http1.HTTP2Settings,
		http1.Expect, http1.Proxy, http1.XRequestID:
		return false
	case http1.Authorization:
		return !x.attempt.decision.ToLender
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
