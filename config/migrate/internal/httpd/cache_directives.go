package httpd

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/quorate/quorate/config/migrate/internal/source"
)

// This file has the handlers of mod_cache's directives. cache_rules.go turns what they record into rules.

const cachePath = "shared.rules[].cache"

// hostCache holds what mod_cache does in one host, without what the host inherits.
type hostCache struct {
	quickHandler string // argument of CacheQuickHandler
	enabled      []cacheArea
	excluded     []cacheExclusion // see findCacheExclusions
}

// A cacheArea is a set of requests for which a CacheEnable applies, and their settings.
type cacheArea struct {
	match
	cacheSettings
	from       string // FILE:LINE of the CacheEnable
	inLocation bool
}

// cacheSettings holds the directives that a later section can override. A nil one is not set.
type cacheSettings struct {
	defaultExpire, ignoreNoLastMod, staleOnError *source.Directive
}

// The defaults of httpd and the limits of quorate.
const (
	defaultCacheExpire = time.Hour
	maxCacheTTL        = 365 * 24 * time.Hour
)

func (c cacheSettings) overriddenBy(later cacheSettings) cacheSettings {
	return cacheSettings{
		defaultExpire:   cmp.Or(later.defaultExpire, c.defaultExpire),
		ignoreNoLastMod: cmp.Or(later.ignoreNoLastMod, c.ignoreNoLastMod),
		staleOnError:    cmp.Or(later.staleOnError, c.staleOnError),
	}
}

// ttl returns the lifetime of a response without a lifetime and without a validator, or 0 if httpd did not store it.
func (c cacheSettings) ttl() time.Duration {
	if c.ignoreNoLastMod == nil || !isOn(c.ignoreNoLastMod.Arg(0)) {
		return 0
	}
	if c.defaultExpire == nil {
		return defaultCacheExpire
	}
	ttl, _ := parseDuration(c.defaultExpire.Arg(0)) // handleCacheDefaultExpire reports an invalid one
	return min(max(ttl, 0), maxCacheTTL)
}

// usesQuickHandler reports whether httpd consulted the cache before it selected the sections of a request.
func (s *server) usesQuickHandler(h *host) bool {
	return !isOff(cmp.Or(h.cache.quickHandler, s.main.cache.quickHandler))
}

// matchCachePrefix returns the requests for the URL of a CacheEnable or CacheDisable, which httpd compares as a
// string, not by segments. It returns false for anything but a plain path.
func matchCachePrefix(url string) (match, bool) {
	if !strings.HasPrefix(url, "/") || strings.Contains(url, "//") || strings.ContainsAny(url, "*?#%;$") {
		return match{}, false
	}
	if strings.HasSuffix(url, "/") {
		return match{prefix: url}, true
	}
	return match{prefix: url + "*"}, true
}

func handleCacheEnable(w *walker, d *source.Directive, s scope) outcome {
	hasURL := len(d.Args) == 2
	coversSection := len(d.Args) == 1 && s.inLocation
	if !hasURL && !coversSection {
		return invalid("a cache type followed by a path")
	}
	where := s.section.where
	if hasURL {
		prefix, ok := matchCachePrefix(d.Arg(1))
		if !ok {
			return manual(cachePath, "only a plain path is converted, so these requests are not cached: add a rule with cache")
		}
		where = intersectAll(where, []match{prefix})
	}
	return w.later(d, func() outcome {
		if s.inLocation && w.server.usesQuickHandler(s.host) {
			return manual(cachePath, "httpd ignored this in a section without CacheQuickHandler Off, so these requests are not cached")
		}
		for _, m := range where {
			s.host.cache.enabled = append(s.host.cache.enabled, cacheArea{match: m, from: d.Where(), inLocation: s.inLocation})
		}
		return converted(cachePath, "the cache is in memory, and a request with cookies needs a response with public or s-maxage")
	})
}

// handleCacheDisable only reports the directive, because findCacheExclusions must find it in any context.
func handleCacheDisable(_ *walker, _ *source.Directive, _ scope) outcome {
	return converted(cachePath, "")
}

func handleCacheDefaultExpire(w *walker, d *source.Directive, s scope) outcome {
	s.section.cache.defaultExpire = d
	lifetime, ok := parseDuration(d.Arg(0))
	if !ok {
		return invalid("a number of seconds")
	}
	return w.later(d, func() outcome {
		inEffect := w.server.main.top.cache.overriddenBy(s.host.top.cache).overriddenBy(s.section.cache)
		if lifetime > 0 && inEffect.ttl() == 0 {
			return manual(cachePath+".ttl", "where CacheIgnoreNoLastMod is off, httpd applied this only to responses with an ETag, "+
				"so there quorate stores only responses that state a lifetime: set ttl if all the others are public too")
		}
		return converted(cachePath+".ttl", "for anonymous requests without a query, also if the response has Last-Modified")
	})
}

func handleCacheIgnoreNoLastMod(_ *walker, d *source.Directive, s scope) outcome {
	s.section.cache.ignoreNoLastMod = d
	return converted(cachePath+".ttl", "")
}

func handleCacheStaleOnError(_ *walker, d *source.Directive, s scope) outcome {
	s.section.cache.staleOnError = d
	if isOn(d.Arg(0)) {
		return converted(cachePath+".stale_for", "the default serves a response for up to 10 minutes after it has expired")
	}
	return converted(cachePath+".stale_for", "")
}

func handleCacheQuickHandler(_ *walker, d *source.Directive, s scope) outcome {
	s.host.cache.quickHandler = d.Arg(0)
	return needless("access rules always apply to cached responses")
}

func handleCacheIgnoreHeaders(_ *walker, d *source.Directive, _ scope) outcome {
	switch {
	case ignoresOtherHeaders(d):
		return manual(cachePath, "quorate would store these headers and send them to other clients, so the cache stays off")
	case slices.ContainsFunc(d.Args, func(name string) bool { return strings.EqualFold(name, "Set-Cookie") }):
		return manual("", "quorate never stores a response with Set-Cookie: let the application set no cookie on public pages")
	}
	return needless("")
}

// ignoresOtherHeaders reports whether a CacheIgnoreHeaders names a header that quorate can store.
func ignoresOtherHeaders(d *source.Directive) bool {
	return slices.ContainsFunc(d.Args, func(name string) bool { return !source.OneOf(name, "None Set-Cookie") })
}
