package http1

import "github.com/quorate/quorate/internal/base/bytesconv"

// A Name identifies a header field that the proxy interprets.
type Name uint8

const (
	Other Name = iota // all other names

	// Framing and routing.
	Host
	ContentLength
	TransferEncoding
	Expect

	// Authentication.
	Authorization
	WWWAuthenticate
	ProxyAuthenticate

	// Hop-by-hop fields, which are never forwarded.
	Connection
	KeepAlive
	ProxyConnection
	ProxyAuthorization
	TE
	Trailer
	Upgrade
	HTTP2Settings

	Proxy // dropped, because CGI would turn it into the HTTP_PROXY variable (httpoxy)

	// Fields in which a trusted proxy describes the client and its original request.
	Forwarded
	XForwardedFor
	XForwardedHost
	XForwardedProto
	XForwardedPort
	XForwardedServer
	XForwardedOther // any other name with the prefix X-Forwarded-
	XRealIP
	XOriginalURL
	XRewriteURL
	XRequestID

	// Fields used for routing or in the access log.
	Cookie
	UserAgent
	Referer

	// Response fields.
	Date
	SetCookie
	Location
	ContentType
	Server

	// ClientCert is any field from which a worker reads the client's certificate or TLS session; see
	// isClientCertName.
	ClientCert
)

// NameOf returns the Name of the field name s, ignoring case.
func NameOf[T Text](s T) Name {
	if len(s) == 0 {
		return Other
	}
	c := bytesconv.ToLower(s[0])
	if c == 'x' {
		return nameOfXHeader(s)
	}
	if len(s) >= len("ssl-cipher") && (c == 's' && s[1]|0x20 == 's' || c == 'c' && s[1]|0x20 == 'l') && isClientCertName(s) {
		return ClientCert
	}
	n, known := Other, ""
	switch len(s) {
	case 2:
		n, known = TE, "TE"
	case 4:
		switch c {
		case 'h':
			n, known = Host, "Host"
		case 'd':
			n, known = Date, "Date"
		}
	case 5:
		n, known = Proxy, "Proxy"
	case 6:
		switch c {
		case 'c':
			n, known = Cookie, "Cookie"
		case 'e':
			n, known = Expect, "Expect"
		case 's':
			n, known = Server, "Server"
		}
	case 7:
		switch c {
		case 'u':
			n, known = Upgrade, "Upgrade"
		case 't':
			n, known = Trailer, "Trailer"
		case 'r':
			n, known = Referer, "Referer"
		}
	case 8:
		n, known = Location, "Location"
	case 9:
		n, known = Forwarded, "Forwarded"
	case 10:
		switch c {
		case 'c':
			n, known = Connection, "Connection"
		case 'u':
			n, known = UserAgent, "User-Agent"
		case 'k':
			n, known = KeepAlive, "Keep-Alive"
		case 's':
			n, known = SetCookie, "Set-Cookie"
		}
	case 12:
		n, known = ContentType, "Content-Type"
	case 13:
		n, known = Authorization, "Authorization"
	case 14:
		switch c {
		case 'c':
			n, known = ContentLength, "Content-Length"
		case 'h':
			n, known = HTTP2Settings, "HTTP2-Settings"
		}
	case 16:
		switch c {
		case 'p':
			n, known = ProxyConnection, "Proxy-Connection"
		case 'w':
			n, known = WWWAuthenticate, "WWW-Authenticate"
		}
	case 17:
		n, known = TransferEncoding, "Transfer-Encoding"
	case 18:
		n, known = ProxyAuthenticate, "Proxy-Authenticate"
	case 19:
		n, known = ProxyAuthorization, "Proxy-Authorization"
	}
	if n == Other || known[0]|0x20 != c {
		return Other
	}
	if name := bytesconv.UnsafeString(bytesconv.UnsafeBytes(s)); name != known && !bytesconv.EqualFold(name, known) {
		return Other
	}
	return n
}

// clientCertNames lists the fields of RFC 9440, and those that Tomcat's SSLValve and Undertow read or
// that httpd configurations derive from mod_ssl. An entry that ends in a hyphen is a prefix.
var clientCertNames = [...]string{"client-cert", "client-cert-chain",
	"ssl-client-", "ssl-cipher", "ssl-cipher-", "ssl-session-id", "ssl-protocol", "ssl-secure-protocol"}

// isClientCertName reports whether s is in clientCertNames, ignoring case and treating _ as -.
func isClientCertName[T Text](s T) bool {
	for _, name := range clientCertNames {
		if len(s) != len(name) && (len(s) < len(name) || name[len(name)-1] != '-') {
			continue
		}
		i := 0
		for i < len(name) && (bytesconv.ToLower(s[i]) == name[i] || s[i] == '_' && name[i] == '-') {
			i++
		}
		if i == len(name) {
			return true
		}
	}
	return false
}

// nameOfXHeader is NameOf for a field name that starts with x.
func nameOfXHeader[T Text](s T) Name {
	const prefix = "x-forwarded-"
	if len(s) >= len(prefix) && bytesconv.EqualLower(s[:len(prefix)], prefix) {
		s = s[len(prefix):]
		switch {
		case bytesconv.EqualLower(s, "for"):
			return XForwardedFor
		case bytesconv.EqualLower(s, "host"):
			return XForwardedHost
		case bytesconv.EqualLower(s, "proto"):
			return XForwardedProto
		case bytesconv.EqualLower(s, "port"):
			return XForwardedPort
		case bytesconv.EqualLower(s, "server"):
			return XForwardedServer
		}
		return XForwardedOther
	}
	switch {
	case bytesconv.EqualLower(s, "x-real-ip"):
		return XRealIP
	case bytesconv.EqualLower(s, "x-request-id"):
		return XRequestID
	case bytesconv.EqualLower(s, "x-rewrite-url"):
		return XRewriteURL
	case bytesconv.EqualLower(s, "x-original-url"):
		return XOriginalURL
	}
	return Other
}

// isDroppable reports whether a field is removed when Connection lists it. Fields that determine
// the framing or identify the client are kept, because a client could otherwise hide them from the
// worker by listing them.
func (n Name) isDroppable() bool {
	switch n {
	case Host, ContentLength, TransferEncoding, Cookie, SetCookie, Authorization,
		Forwarded, XForwardedFor, XForwardedHost, XForwardedProto, XForwardedPort, XForwardedServer, XForwardedOther,
		XRealIP, XOriginalURL, XRewriteURL, XRequestID, ClientCert:
		return false
	}
	return true
}
