package cache

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/internal/planted"
	"github.com/quorate/quorate/proxy/http1"
	"github.com/quorate/quorate/proxy/rewrite"
)

// This file decides from a worker's headers whether its response is stored, and for how long.

// directives holds the Cache-Control of a response. A duration is negative if its directive is absent.
type directives struct {
	forbidding                            string // the directive that forbids storing, or ""
	isPublic, mustRevalidate, isImmutable bool
	maxAge, sharedMaxAge, whileUpdating   time.Duration
}

func directivesOf(h Headers) directives {
	d := directives{maxAge: -1, sharedMaxAge: -1, whileUpdating: -1}
	for item := range h.Items("Cache-Control") {
		name, value, _ := strings.Cut(item, "=")
		switch name = strings.ToLower(strings.TrimSpace(name)); name {
		case "private", "no-store", "no-cache":
			d.forbidding = name
		case "public":
			d.isPublic = true
		case "must-revalidate", "proxy-revalidate":
			d.mustRevalidate = true
		case "immutable":
			d.isImmutable = true
		case "max-age":
			d.maxAge = shorter(d.maxAge, value)
		case "s-maxage":
			d.sharedMaxAge = shorter(d.sharedMaxAge, value)
		case "stale-while-revalidate":
			d.whileUpdating = shorter(d.whileUpdating, value)
		}
	}
	return d
}

// shorter returns the duration of a directive that can be repeated. An invalid value counts as 0.
func shorter(earlier time.Duration, seconds string) time.Duration {
	d, _ := parseSeconds(strings.Trim(seconds, `"`))
	if earlier >= 0 {
		return min(earlier, d)
	}
	return d
}

// parseSeconds parses delta-seconds (RFC 9111, section 1.2.2).
func parseSeconds(text string) (_ time.Duration, isValid bool) {
	if text == "" || strings.Trim(text, "0123456789") != "" {
		return 0, false
	}
	n, _ := strconv.ParseUint(text, 10, 31) // the largest value after an overflow
	return time.Duration(n) * time.Second, true
}

// forbidsSharing returns the header and the directive that keep a response out of all shared caches, or "".
func forbidsSharing(h Headers) string {
	for _, name := range [...]string{"Cache-Control", "CDN-Cache-Control", "Surrogate-Control"} {
		for item := range h.Items(name) {
			if hasPrefixFold(item, "private") || hasPrefixFold(item, "no-store") {
				return name + ": " + item
			}
		}
	}
	return ""
}

// statedLifetime returns the lifetime that a response states, or a negative value.
func statedLifetime(h Headers, d *directives, now time.Time) time.Duration {
	if d.sharedMaxAge >= 0 {
		return d.sharedMaxAge
	}
	text, hasExpires := h.first("Expires")
	if d.maxAge >= 0 || !hasExpires {
		return d.maxAge
	}
	expires, err := http.ParseTime(text)
	if err != nil {
		return 0
	}
	text, _ = h.first("Date")
	if date, err := http.ParseTime(text); err == nil {
		now = date // the worker's clock need not agree with this one
	}
	return min(max(expires.Sub(now), 0), maxLifetime)
}

const maxLifetime = (1<<31 - 1) * time.Second

// ageOf returns how long other caches have kept a response. An invalid Age makes it stale (RFC 9111, section 4.2.1).
func ageOf(h Headers) (age time.Duration) {
	for text := range h.values("Age") {
		d, isValid := parseSeconds(text)
		if !isValid {
			return maxLifetime
		}
		age = max(age, d)
	}
	return age
}

// A freshness says how long a response can be used.
type freshness struct {
	born, expires time.Time
	whileUpdating time.Duration // after expires, if a request is fetching the next response
	mayBeStale    bool
	isLongLived   bool // the URL is meant to keep its content forever
}

// minLongLifetime is the lifetime from which a file counts as immutable.
const minLongLifetime = 30 * 24 * time.Hour

// judge returns the freshness of a response with the given status and headers, or why it must not be stored.
func (v *Visit) judge(r *Request, code int, h Headers, now time.Time) (freshness, verdict) {
	d := directivesOf(h)
	if objection := objectionTo(code, h, &d); objection.reason != NoReason {
		return freshness{}, objection
	}
	lifetime := statedLifetime(h, &d, now)
	isShared := ((d.isPublic || planted.SharedSession.On()) && lifetime >= 0) || d.sharedMaxAge >= 0
	if class, cookie := v.classify(r, v.policy); class != anonymous && !isShared {
		if cookie == "" {
			return freshness{}, because(notPublic, "credentials")
		}
		return freshness{}, because(notPublic, "the cookie "+cookie)
	}
	if lifetime < 0 && slices.Contains(statusesWithTTL, code) {
		if pragma, _ := h.first("Pragma"); mentions(pragma, "no-cache") {
			return freshness{}, because(forbidden, "Pragma: no-cache")
		}
		lifetime = cmp.Or(time.Duration(r.Rules.Cache().TTL)*time.Millisecond, -1)
	}
	age := ageOf(h)
	f := freshness{born: now.Add(-age), expires: now.Add(lifetime - age), isLongLived: d.isImmutable || lifetime >= minLongLifetime}
	f.mayBeStale = !d.mustRevalidate && d.sharedMaxAge < 0
	if f.mayBeStale {
		f.whileUpdating = max(d.whileUpdating, 0)
	}
	if lifetime < 0 || lifetime+f.whileUpdating <= age {
		return freshness{}, verdict{reason: noLifetime}
	}
	return f, verdict{}
}

// statusesWithTTL are the stored statuses that may get a lifetime which they do not state (RFC 9110, section 15.1).
var statusesWithTTL = []int{http.StatusOK, http.StatusNonAuthoritativeInfo, http.StatusNoContent, http.StatusMovedPermanently, http.StatusPermanentRedirect}

// objectionTo returns why a response is not stored for any request.
func objectionTo(code int, h Headers, d *directives) verdict {
	isRedirect := (code >= http.StatusMovedPermanently && code <= http.StatusSeeOther) || code == http.StatusTemporaryRedirect || code == http.StatusPermanentRedirect
	if (code/100 != 2 && !isRedirect) || code == http.StatusPartialContent {
		return because(status, strconv.Itoa(code))
	}
	for i := range h.Fields {
		f := &h.Fields[i]
		switch name := h.name(f); {
		case f.ID == http1.SetCookie:
			cookie, _, _ := strings.Cut(h.value(f), "=")
			return because(setCookie, cookie)
		case f.ID == http1.Trailer, f.ID == http1.ContentType && hasPrefixFold(h.value(f), "text/event-stream"):
			return verdict{reason: stream}
		case isKept(h, f) && mentions(name, "token", "sess", "secret", "authoriz", "authenticat", "cookie", "csrf", "xsrf"):
			return because(credential, name)
		}
	}
	if d.forbidding != "" {
		return because(forbidden, "Cache-Control: "+d.forbidding)
	}
	if directive := forbidsSharing(h); directive != "" {
		return because(forbidden, directive)
	}
	return verdict{}
}

// isKept reports whether a header of a worker's response belongs to its entry (RFC 9111, section 3.1).
func isKept(h Headers, f *http1.Field) bool {
	name := h.name(f)
	return http1.AnswerPasses(f) && !strings.EqualFold(name, "Age") && !hasPrefixFold(name, "Proxy-")
}

// varyOf returns the sorted names, in lower case, of the request headers on which a response depends.
func varyOf(r *Request, h Headers) (names []string, _ verdict) {
	for name := range h.Items("Vary") {
		if name == "*" || r.isGenerated(name) {
			return nil, because(vary, name)
		}
		names = append(names, strings.Clone(strings.ToLower(name)))
	}
	if h.has("Content-Encoding") {
		names = append(names, "accept-encoding")
	}
	if r.IsAsset && !isFile(r, h) { // the key of other paths has these headers already
		names = append(names, "accept", "accept-language")
	}
	slices.Sort(names)
	return slices.Compact(names), verdict{}
}

// isFile reports whether a response is a static file, as opposed to a page that the application has generated.
func isFile(r *Request, h Headers) bool { return r.IsAsset && h.has("Last-Modified") }

// isGenerated reports whether quorate can give the worker a value of a header that the client has not sent.
func (r *Request) isGenerated(name string) bool {
	switch http1.NameOf(name) {
	case http1.XForwardedFor, http1.Forwarded, http1.XRealIP, http1.XRequestID, http1.ClientCert:
		return true
	}
	writes := func(h *rewrite.Header) bool { return h.Covers(name) && h.Writes() }
	return r.Identity.Covers(name) || slices.ContainsFunc(r.RuleChanges, writes)
}
