package cache

import (
	"encoding/binary"
	"net/http"
	"strings"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/forwarded"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/rewrite"
	"github.com/quorate/quorate/proxy/route"
)

// A Request is what the cache reads of a client's request. The cache keeps no reference to it.
type Request struct {
	Headers
	Host, Target string // as the client has sent them
	Facts        *route.Request
	Rules        *route.Matched
	Origin       *forwarded.Origin
	RuleChanges  rewrite.Headers // to the worker's request, including those of a login
	Identity     rewrite.Headers // see route.Table.IdentityHeaders

	IsFromTrustedProxy bool
	IsAsset            bool // the path names a script, a style sheet, a font or an image
	HasBody            bool
	IsUpgrade          bool
	LogsIn             bool // with NTLM or Negotiate
	IsStopping         bool // another process has taken over the listeners
}

// examine appends the key of a request to v.key, and notes any credentials. It returns why the request cannot use the cache.
//
// The key holds whatever determines the worker's request, apart from the client's address and the headers that Vary
// must name. Applications often omit some of these from Vary, so the key has them too.
func (v *Visit) examine(r *Request) verdict {
	switch m := r.Facts.Method; {
	case m != http.MethodGet && m != http.MethodHead:
		return verdict{reason: method}
	case r.HasBody:
		return verdict{reason: requestBody}
	case r.IsUpgrade:
		return verdict{reason: upgrade}
	case r.Facts.Path.HasParams() || strings.IndexByte(r.path(), ';') >= 0:
		return verdict{reason: pathParameter}
	case r.LogsIn:
		return verdict{reason: connectionLogin}
	case r.IsStopping:
		return verdict{reason: stopping}
	}
	v.isIdentified = r.Facts.Certificate || r.Facts.Prefer != nil || r.Rules.Auth(0) != nil
	for _, part := range [...]string{r.Target, r.Host, r.Origin.Scheme(), r.Origin.Host, r.Origin.AskedPort} {
		v.key = appendPart(v.key, part)
	}
	v.key = binary.AppendUvarint(v.key, uint64(r.Facts.Port))
	v.key = r.Rules.AppendIdentity(v.key)
	for i := range r.Fields {
		if f := &r.Fields[i]; !v.examineHeader(r, f) {
			return because(requestHeader, r.name(f))
		}
	}
	return verdict{}
}

func (r *Request) path() string {
	path, _, _ := strings.Cut(r.Target, "?")
	return path
}

// appendPart appends a text with its length, so that no client can shift the border between two parts of a key.
func appendPart(key []byte, text string) []byte {
	return append(binary.AppendUvarint(key, uint64(len(text))), text...)
}

// A role is what a request header means for the cache.
type role uint8

const (
	unknown     role = iota
	harmless         // it matters only if Vary names it
	keyed            // it is part of the key
	negotiating      // it is part of the key, except for files
	conditional      // the cache evaluates it
	bypassing
)

var roles = []struct {
	name string
	role role
}{
	{"Accept", negotiating}, {"Accept-Language", negotiating}, {"Accept-Encoding", harmless},
	{"Origin", keyed}, {"X-Requested-With", keyed},
	{"If-None-Match", conditional}, {"If-Modified-Since", conditional},
	{"Range", bypassing}, {"If-Match", bypassing}, {"If-Unmodified-Since", bypassing},
	{"X-HTTP-Method-Override", bypassing}, {"X-HTTP-Method", bypassing}, {"X-Method-Override", bypassing},
	{"Upgrade-Insecure-Requests", harmless},
}

func roleOf(name string) role {
	if hasPrefixFold(name, "Sec-Fetch-") || hasPrefixFold(name, "Sec-CH-") {
		return harmless
	}
	for i := range roles {
		if r := &roles[i]; len(r.name) == len(name) && bytesconv.EqualFold(r.name, name) {
			return r.role
		}
	}
	return unknown
}

// namesCredential reports whether the name of a request header or a cookie suggests that it identifies a user.
func namesCredential(name string) bool {
	return mentions(name, "auth", "token", "key", "sess", "secret", "tenant", "user", "jwt")
}

// examineHeader reports whether a request with the header can use the cache.
func (v *Visit) examineHeader(r *Request, f *http1.Field) bool {
	name, value := r.name(f), r.value(f)
	isHopByHop := f.ID >= http1.Connection && f.ID <= http1.HTTP2Settings
	if f.Listed && !isHopByHop { // the worker would not get a header by which its response is stored
		return false
	}
	switch f.ID {
	case http1.Authorization, http1.ClientCert:
		v.isIdentified = true
	case http1.XForwardedHost, http1.XForwardedProto, http1.XForwardedPort, http1.XForwardedServer, http1.XForwardedOther,
		http1.XOriginalURL, http1.XRewriteURL:
		if r.IsFromTrustedProxy {
			v.key = appendPart(appendPart(v.key, name), value)
			v.isIdentified = v.isIdentified || (f.ID == http1.XForwardedOther && namesCredential(name))
		}
	case http1.Forwarded:
		if r.IsFromTrustedProxy {
			v.appendForwarded(value)
		}
	case http1.Other:
		return v.examineOtherHeader(r, name, value)
	}
	return true
}

// appendForwarded adds a Forwarded header to the key, without its addresses.
func (v *Visit) appendForwarded(value string) {
	for pair := range strings.FieldsFuncSeq(value, func(c rune) bool { return c == ',' || c == ';' || c == ' ' }) {
		if !hasPrefixFold(pair, "for=") && !hasPrefixFold(pair, "by=") {
			v.key = appendPart(appendPart(v.key, "Forwarded"), pair)
		}
	}
}

func (v *Visit) examineOtherHeader(r *Request, name, value string) bool {
	switch role := roleOf(name); {
	case role == bypassing:
		return false
	case role == conditional:
		v.isConditional = true
	case role == keyed, role == negotiating && !r.IsAsset:
		v.key = appendPart(appendLower(v.key, name), value)
	case role == unknown && bytesconv.EqualFold(name, "Cache-Control"):
		return !mentions(value, "no-store") // other directives would let any client take the cache's protection away
	case role == unknown && namesCredential(name):
		v.isIdentified = true
	}
	return true
}

// appendLower is appendPart for a header's name, which HTTP/1.1 and HTTP/2 spell differently.
func appendLower(key []byte, name string) []byte {
	key = appendPart(key, name)
	for i := len(key) - len(name); i < len(key); i++ {
		key[i] = bytesconv.ToLower(key[i])
	}
	return key
}

// appendVariant appends the request's values of the headers that a response varies by.
func appendVariant(key []byte, r *Request, names []string, policy *route.Policy) []byte {
	for _, name := range names {
		key = appendPart(append(key, 0), name)
		if name == "cookie" {
			for name, pair := range cookieLines(r.Facts.Cookies).all {
				if r.showsToApplication(name, pair, policy) {
					key = appendPart(append(key, 1), pair)
				}
			}
			continue
		}
		for value := range r.values(name) {
			key = appendPart(append(key, 1), value)
		}
	}
	return key
}
