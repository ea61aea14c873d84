package rewrite

import (
	"strings"

	"github.com/quorate/quorate/internal/bytesconv"
)

// Back rewrites the URLs and cookie paths of a response from the worker's view to the client's view.
type Back struct {
	// Public is the path prefix that the client sees, and Worker is the prefix that replaces it in
	// requests to the worker. Neither has a trailing slash. Both are "" if paths are not rewritten.
	Public, Worker string
	Host           string // Host header of the client's request
	Sent           string // Host header of the request to the worker
	Own            string // the worker's own address; if empty, URLs with that address are not rewritten
	Scheme, Asked  string // scheme and host of the URL that the client requested
	Session        string // name of the application's session cookie

	RequestPath     string // path of the request to the worker
	ForwardedPrefix string // X-Forwarded-Prefix value that the worker receives; empty if none
	Router          Router // optional; consulted only if ForwardedPrefix is set

	// HTTPSHost and HTTPSPort are the site's HTTPS address, used when a worker redirects a plain
	// HTTP client to https. HTTPSPort is "" for the default port.
	HTTPSHost, HTTPSPort string
}

// A Router knows which applications serve the paths of the client's host.
type Router interface {
	// LeadsToNeighbor reports whether the unchanged path belongs to another application than the one that has
	// responded: either a rule or a site publishes that path for it, or both paths lead to the same place in it.
	LeadsToNeighbor(prefixed, unchanged string) bool
}

// Needed reports whether a URL can differ between the worker's view and the client's view.
func (b *Back) Needed() bool { return b.Public != b.Worker || b.Sent != b.Host || b.Own != "" }

// appendURL appends a URL or an absolute path. Relative references and URLs of other sites are not changed.
func (b *Back) appendURL(to []byte, url string) []byte {
	at := authorityOffset(url)
	if at == 0 {
		if !strings.HasPrefix(url, "/") {
			return append(to, url...)
		}
		return b.appendPath(to, url, false)
	}
	end := len(url)
	if i := strings.IndexAny(url[at:], "/?#"); i >= 0 {
		end = at + i
	}
	host, path := url[at:end], url[end:]
	upgrades := at == len("https://") && b.Scheme != "https"
	switch {
	case sameHost(host, b.Host), sameHost(host, b.Asked), upgrades && b.isHTTPSAuthority(host):
		return b.appendPath(append(to, url[:end]...), path, false)
	case !sameHost(host, b.Sent) && !sameHost(host, b.Own), b.Asked == "":
		return append(to, url...)
	// Keep the https scheme. Replacing it with the client's http would cause a redirect loop.
	case upgrades:
		to = append(append(to, "https://"...), b.HTTPSHost...)
		if b.HTTPSPort != "" {
			to = append(append(to, ':'), b.HTTPSPort...)
		}
	default:
		to = append(append(append(to, b.Scheme...), "://"...), b.Asked...)
	}
	return b.appendPath(to, path, true)
}

func (b *Back) isHTTPSAuthority(host string) bool {
	if b.HTTPSPort == "" {
		return sameHost(host, b.HTTPSHost)
	}
	colon := strings.LastIndexByte(host, ':')
	return colon > 0 && host[colon+1:] == b.HTTPSPort && strings.EqualFold(host[:colon], b.HTTPSHost)
}

// appendPath appends a path with its query and fragment. internalHost means that the path is part of a URL with
// the worker's host instead of the client's.
func (b *Back) appendPath(to []byte, path string, internalHost bool) []byte {
	if b.Public == b.Worker || !hasPathPrefix(path, b.Worker) || b.isPublic(path, internalHost) {
		return append(to, path...)
	}
	start := len(to)
	to = b.appendPrefixed(to, path)
	// An application that knows its prefix omits it from the URLs of its neighbors, such as a login
	// service. Many applications ignore X-Forwarded-Prefix, however, and a response does not show which
	// kind has sent it. The path is therefore kept only if the configuration shows whose it is.
	mayKnowPrefix := b.ForwardedPrefix != "" && !internalHost
	if mayKnowPrefix && b.Router != nil && b.Router.LeadsToNeighbor(bytesconv.UnsafeString(to[start:]), path) {
		return append(to[:start], path...)
	}
	return to
}

// appendPrefixed appends a path that starts with the worker's prefix, with the public prefix in its place.
func (b *Back) appendPrefixed(to []byte, path string) []byte {
	rest := path[len(b.Worker):]
	if b.Public == "" {
		// Collapse the leading slashes, because browsers read //host as another site. They also
		// treat a backslash as a slash and ignore tabs.
		return append(append(to, '/'), strings.TrimLeft(rest, "/\\\t")...)
	}
	return append(append(to, b.Public...), rest...)
}

// isPublic reports whether the application has already written the public prefix into a path that also starts with
// the worker's prefix. An application knows the public prefix from X-Forwarded-Prefix or from its own configuration.
//
// Without that header, a path that starts with the public prefix can also be one of the worker's own paths. It is
// treated as such if the request was for a path with that prefix, or if the application does not even know its
// public host.
func (b *Back) isPublic(path string, internalHost bool) bool {
	prefix := strings.TrimSuffix(b.ForwardedPrefix, "/")
	if prefix == "" {
		if internalHost || hasPathPrefix(b.RequestPath, b.Public) {
			return false
		}
		prefix = b.Public
	}
	return len(prefix) > len(b.Worker) && hasPathPrefix(path, prefix)
}

// hasPathPrefix reports whether a path starts with the complete segments of prefix.
func hasPathPrefix(path, prefix string) bool {
	rest, ok := strings.CutPrefix(path, prefix)
	return ok && (rest == "" || strings.IndexByte("/?#;", rest[0]) >= 0)
}

// appendCookie appends the value of a Set-Cookie header with its Path attribute rewritten.
//
// If the application is at the worker's root, Path=/ can also be meant for the whole host, as for single sign-on.
// Therefore only the session cookie is narrowed to the public prefix.
func (b *Back) appendCookie(to []byte, cookie string) []byte {
	cookieName, _, _ := strings.Cut(cookie, "=")
	cookieName = strings.Trim(cookieName, " \t")
	if IsHostCookie(cookieName) {
		return append(to, cookie...)
	}
	for first, more := true, true; more; first = false {
		var attribute string
		attribute, cookie, more = strings.Cut(cookie, ";")
		name, path, _ := strings.Cut(attribute, "=")
		path = strings.Trim(path, " \t\"")
		switch {
		case first || !strings.EqualFold(strings.Trim(name, " \t"), "path") || !strings.HasPrefix(path, "/"):
			to = append(to, attribute...)
		case path == "/" && b.Worker == "":
			if cookieName == b.Session {
				path = b.Public // no trailing slash, so that the cookie also applies to the bare prefix
			}
			to = append(append(append(to, name...), '='), path...)
		default:
			to = b.appendPath(append(append(to, name...), '='), path, false)
		}
		if more {
			to = append(to, ';')
		}
	}
	return to
}

// IsHostCookie reports whether a cookie name has the prefix __Host-. Browsers accept such a cookie only with Path=/
// and Secure.
func IsHostCookie(name string) bool { return hasPrefixFold(name, "__Host-") }

// RequiresSecure reports whether browsers accept a cookie of this name only with the Secure attribute.
func RequiresSecure(name string) bool { return IsHostCookie(name) || hasPrefixFold(name, "__Secure-") }

func hasPrefixFold(s, prefix string) bool {
	return len(s) >= len(prefix) && strings.EqualFold(s[:len(prefix)], prefix)
}

// authorityOffset returns where the host starts in http://host/path and //host/path, or 0 if the URL has no host.
func authorityOffset(url string) int {
	for _, start := range []string{"http://", "https://", "//"} {
		if len(url) > len(start) && hasPrefixFold(url, start) {
			return len(start)
		}
	}
	return 0
}

// sameHost compares hosts with their ports. Default ports may be omitted.
func sameHost(a, b string) bool {
	return a != "" && strings.EqualFold(withoutDefaultPort(a), withoutDefaultPort(b))
}

func withoutDefaultPort(host string) string {
	return strings.TrimSuffix(strings.TrimSuffix(host, ":80"), ":443")
}
