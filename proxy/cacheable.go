package proxy

import (
	"iter"
	"net/http"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/internal/cache"
)

// isCacheable reports whether a shared cache may reuse a response, which was parsed from b, for other
// requests (RFC 9111, sections 3 and 4.2). A 304 response updates the headers of a stored one.
func isCacheable(r *http1.Response, b []byte) bool {
	hasLifetime := r.Status == http.StatusNotModified || slices.ContainsFunc(r.Fields, func(f http1.Field) bool {
		name := bytesconv.UnsafeString(f.Name.Of(b))
		return strings.EqualFold(name, "Expires") || strings.EqualFold(name, "Last-Modified")
	})
	for directive := range cacheDirectives(r, b) {
		key, seconds, _ := strings.Cut(directive, "=")
		switch {
		case forbidsSharing(directive), strings.EqualFold(directive, "no-cache"):
			return false
		case strings.EqualFold(key, "public"):
			hasLifetime = true
		case strings.EqualFold(key, "max-age"), strings.EqualFold(key, "s-maxage"):
			hasLifetime = hasLifetime || seconds != "0"
		}
	}
	return hasLifetime
}

// isPrivate reports whether a response, which was parsed from b, forbids shared caches to store it.
func isPrivate(r *http1.Response, b []byte) bool {
	for directive := range cacheDirectives(r, b) {
		if forbidsSharing(directive) {
			return true
		}
	}
	return false
}

func forbidsSharing(directive string) bool {
	return strings.EqualFold(directive, "private") || strings.EqualFold(directive, "no-store")
}

// cacheDirectives yields the items of the Cache-Control headers of r, which was parsed from b.
func cacheDirectives(r *http1.Response, b []byte) iter.Seq[string] {
	return cache.Headers{Fields: r.Fields, Buffer: b}.Items("Cache-Control")
}

// overridesCacheControl reports whether a CDN obeys a header instead of Cache-Control (RFC 9213). Without a lifetime,
// Surrogate-Control only asks for processing, such as that of Edge Side Includes.
func overridesCacheControl(name, value string) bool {
	const suffix = "-Cache-Control"
	isTargeted := len(name) > len(suffix) && strings.EqualFold(name[len(name)-len(suffix):], suffix)
	return isTargeted || (strings.EqualFold(name, "Surrogate-Control") && strings.Contains(value, "max-age"))
}
