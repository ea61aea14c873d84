package ajp

import (
	"slices"

	"github.com/quorate/quorate/internal/bytesconv"
)

// Attribute codes of a FORWARD_REQUEST. Do not add others: a worker that does not know a code would
// misread its value as further codes.
const (
	AttrRemoteUser  = 0x03
	AttrAuthType    = 0x04
	AttrQuery       = 0x05
	AttrRoute       = 0x06
	AttrCertificate = 0x07
	AttrCipher      = 0x08
	attrRequest     = 0x0a
	attrKeySize     = 0x0b
	AttrSecret      = 0x0c
	attrMethod      = 0x0d
	attrEnd         = 0xff
)

// Names of the request attributes that the proxy sends. Tomcat responds with 403 to any other name,
// unless its configuration allows that name. A client can never choose an attribute name.
const (
	RemotePort  = "AJP_REMOTE_PORT"
	LocalAddr   = "AJP_LOCAL_ADDR"
	SSLProtocol = "AJP_SSL_PROTOCOL"
)

// methodStored is the method code for a method without a code of its own. The method's name is then
// sent in an attribute.
const methodStored = 0xff

// codedMethods lists the methods in the order of their codes, which start at 1.
var codedMethods = []string{
	"OPTIONS", "GET", "HEAD", "POST", "PUT", "DELETE", "TRACE", "PROPFIND", "PROPPATCH",
	"MKCOL", "COPY", "MOVE", "LOCK", "UNLOCK", "ACL", "REPORT", "VERSION-CONTROL", "CHECKIN",
	"CHECKOUT", "UNCHECKOUT", "SEARCH", "MKWORKSPACE", "UPDATE", "LABEL", "MERGE", "BASELINE-CONTROL", "MKACTIVITY",
}

// methodCode returns the code of an upper-case method, or methodStored if it has none.
func methodCode(m string) byte {
	if i := slices.Index(codedMethods, m); i >= 0 {
		return byte(i + 1)
	}
	return methodStored
}

// headerCode returns the low byte of the two-byte AJP code (0xA0nn) for a request header name, or 0
// if the name has no code.
func headerCode(name string) byte {
	code, known := byte(0), ""
	switch len(name) {
	case 4:
		code, known = 0x0b, "host"
	case 6:
		switch name[0] | 0x20 {
		case 'a':
			code, known = 0x01, "accept"
		case 'c':
			code, known = 0x09, "cookie"
		case 'p':
			code, known = 0x0c, "pragma"
		}
	case 7:
		switch name[0] | 0x20 {
		case 'c':
			code, known = 0x0a, "cookie2"
		case 'r':
			code, known = 0x0d, "referer"
		}
	case 10:
		switch name[0] | 0x20 {
		case 'c':
			code, known = 0x06, "connection"
		case 'u':
			code, known = 0x0e, "user-agent"
		}
	case 12:
		code, known = 0x07, "content-type"
	case 13:
		code, known = 0x05, "authorization"
	case 14:
		switch name[0] | 0x20 {
		case 'a':
			code, known = 0x02, "accept-charset"
		case 'c':
			code, known = 0x08, "content-length"
		}
	case 15:
		switch name[7] | 0x20 {
		case 'e':
			code, known = 0x03, "accept-encoding"
		case 'l':
			code, known = 0x04, "accept-language"
		}
	}
	if code == 0 || !bytesconv.EqualLower(name, known) {
		return 0
	}
	return code
}

// responseHeaderNames lists the header names that SEND_HEADERS encodes as 0xA001 and up.
var responseHeaderNames = [...]string{
	"Content-Type", "Content-Language", "Content-Length", "Date", "Last-Modified", "Location",
	"Set-Cookie", "Set-Cookie2", "Servlet-Engine", "Status", "WWW-Authenticate",
}
