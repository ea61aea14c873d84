package httpd

import (
	"slices"

	"github.com/quorate/quorate/config/migrate/internal/result"
)

const keyCache = "cache"

// withoutQuery selects the requests for which httpd invents a lifetime.
var withoutQuery = matchWhen(predicate{kind: "field", name: "query", regex: ".", not: true})

// deriveCacheRules sets the cache rules of a host. Exclusions come first, because CacheDisable overrides every CacheEnable.
func (c *converter) deriveCacheRules(s *server, h *host) {
	areas := c.cacheAreas(s, h)
	if len(areas) == 0 {
		return
	}
	for _, x := range s.cacheExclusions(h) {
		h.cacheRules = append(h.cacheRules, ruleWith(x.from, x.match, keyCache, "false"))
		i := slices.IndexFunc(areas, func(a cacheArea) bool { return a.overlaps(x.match) })
		if i >= 0 && x.why != "" {
			c.MarkManual(areas[i].from, "the cache stays off for the requests that "+x.from+" can affect, because "+x.why+": add a rule with cache for those that are public")
		}
	}
	for _, a := range areas {
		h.cacheRules = append(h.cacheRules, a.rules()...)
	}
}

// cacheExclusions returns the exclusions of a host, including those that it inherits.
func (s *server) cacheExclusions(h *host) []cacheExclusion {
	all := inherited(s, h, func(o *host) []cacheExclusion { return o.cache.excluded })
	if s.usesQuickHandler(h) {
		return all
	}
	for _, r := range s.rewritesOf(h) {
		if r.act.passthrough {
			all = append(all, cacheExclusion{match: r.match, from: r.from, why: "httpd's cache also depended on the rewritten path"})
		}
	}
	return all
}

// cacheAreas divides the requests that a host cached by their settings. The first area that matches a request applies.
func (c *converter) cacheAreas(s *server, h *host) []cacheArea {
	areas := inherited(s, h, func(o *host) []cacheArea { return o.cache.enabled })
	if s.usesQuickHandler(h) {
		areas = slices.DeleteFunc(areas, func(a cacheArea) bool { return a.inLocation })
	}
	if len(areas) == 0 {
		return nil
	}
	for _, in := range s.sectionsInMergeOrder(h) {
		if in.cache == (cacheSettings{}) {
			continue
		}
		var inside, outside []cacheArea
		for _, a := range areas {
			for _, m := range intersectAll([]match{a.match}, in.where) {
				inside = append(inside, cacheArea{match: m, cacheSettings: a.overriddenBy(in.cache), from: a.from})
			}
			if !in.covers(&a.match) {
				outside = append(outside, a)
			}
		}
		areas = slices.Concat(inside, outside)
		if len(areas) > maxIntersections {
			c.MarkManual(areas[0].from, noteTooManyAreas)
			return nil
		}
	}
	return areas
}

// rules returns the rules of an area. Only requests without a query get a ttl, as in httpd.
func (a cacheArea) rules() (all []rule) {
	var staleFor string
	if a.staleOnError != nil && !isOn(a.staleOnError.Arg(0)) {
		staleFor = "0s"
	}
	ttl := a.ttl()
	if ttl > 0 {
		for _, m := range intersectAll([]match{a.match}, []match{withoutQuery}) {
			all = append(all, cacheRule(a.from, m, result.Seconds(ttl), staleFor))
		}
	}
	return append(all, cacheRule(a.from, a.match, "", staleFor))
}

// cacheRule returns a rule that enables the cache. An empty setting keeps its default.
func cacheRule(from string, where match, ttl, staleFor string) rule {
	r := ruleWith(from, where, keyCache, "true")
	if ttl != "" || staleFor != "" {
		r.values[0].fields = []any{"ttl", ttl, "stale_for", staleFor}
	}
	return r
}
