package http1

import "github.com/quorate/quorate/internal/bytesconv"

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

// spellings has the usual spelling of each Name that stands for a single field name.
var spellings = [...]string{
	Host: "Host", ContentLength: "Content-Length", TransferEncoding: "Transfer-Encoding", Expect: "Expect",
	Authorization: "Authorization", WWWAuthenticate: "WWW-Authenticate", ProxyAuthenticate: "Proxy-Authenticate",
	Connection: "Connection", KeepAlive: "Keep-Alive", ProxyConnection: "Proxy-Connection",
	ProxyAuthorization: "Proxy-Authorization", TE: "TE", Trailer: "Trailer", Upgrade: "Upgrade",
	HTTP2Settings: "HTTP2-Settings", Proxy: "Proxy", Forwarded: "Forwarded", XForwardedFor: "X-Forwarded-For",
	XForwardedHost: "X-Forwarded-Host", XForwardedProto: "X-Forwarded-Proto", XForwardedPort: "X-Forwarded-Port",
	XForwardedServer: "X-Forwarded-Server", XRealIP: "X-Real-IP", XOriginalURL: "X-Original-URL",
	XRewriteURL: "X-Rewrite-URL", XRequestID: "X-Request-Id", Cookie: "Cookie", UserAgent: "User-Agent",
	Referer: "Referer", Date: "Date", SetCookie: "Set-Cookie", Location: "Location", ContentType: "Content-Type",
	Server: "Server",
}

// nameHash differs for all spellings, and does not depend on their case. s must have at least two bytes.
func nameHash(s []byte) byte { return byte(len(s))*4 + (s[0]|0x20)*8 + (s[len(s)-2] | 0x20) }

var namesByHash = func() (names [256]Name) {
	for n, s := range spellings {
		if s != "" {
			names[nameHash([]byte(s))] = Name(n)
		}
	}
	return names
}()

// NameOf returns the Name of the field name s, ignoring case.
func NameOf[T Text](s T) Name { return nameOf(bytesconv.UnsafeBytes(s)) }

func nameOf(b []byte) Name {
	const forwarded = "x-forwarded-"
	if len(b) < 2 {
		return Other
	}
	s, n := bytesconv.UnsafeString(b), namesByHash[nameHash(b)]
	if known := spellings[n]; s == known || bytesconv.EqualFold(s, known) {
		return n
	}
	switch first, second := s[0]|0x20, s[1]|0x20; {
	case first == 'x' && len(s) >= len(forwarded) && s[len(forwarded)-1] == '-' && bytesconv.EqualLower(s[:len(forwarded)], forwarded):
		return XForwardedOther
	case ((first == 's' && second == 's') || (first == 'c' && second == 'l')) && isClientCertName(s):
		return ClientCert
	}
	return Other
}

// clientCertNames lists the fields of RFC 9440, and those that Tomcat's SSLValve and Undertow read or
// that httpd configurations derive from mod_ssl. An entry that ends in a hyphen is a prefix.
var clientCertNames = [...]string{"client-cert", "client-cert-chain",
	"ssl-client-", "ssl-cipher", "ssl-cipher-", "ssl-session-id", "ssl-protocol", "ssl-secure-protocol"}

// isClientCertName reports whether s is in clientCertNames, ignoring case and treating _ as -.
func isClientCertName(s string) bool {
	for _, name := range clientCertNames {
		if len(s) != len(name) && (len(s) < len(name) || name[len(name)-1] != '-') {
			continue
		}
		i := 0
		for i < len(name) && (bytesconv.ToLower(s[i]) == name[i] || (s[i] == '_' && name[i] == '-')) {
			i++
		}
		if i == len(name) {
			return true
		}
	}
	return false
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
