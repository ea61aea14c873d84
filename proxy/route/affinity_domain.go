package route

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/rewrite"
)

// With affinity_cookie_domain, a browser can have several affinity cookies of one name and path: a
// host-only cookie from before the setting, and one for each domain that the setting has had. A request
// does not show their attributes, so a cookie with a domain repeats it at the end of its value:
// ROUTEID=.api-1|.domain:shop.example.
//
// The cookie with the widest domain takes precedence, because all hosts see it. A narrower one is
// replaced with a cookie for the configured domain, and deleted. A cookie is never narrowed: it keeps its
// domain if the setting is removed, or if an application without the setting adds its entry. Deleting it
// would end the sessions on the domain's other hosts.

const domainMarker = entrySeparator + "domain:"

// An affinityValue is the value of one affinity cookie of a request.
type affinityValue struct {
	entries string
	scope   cookieScope
	domain  string // "" for a host-only cookie
}

// affinityValues yields the request's cookies with the given name, in order.
func (f *Request) affinityValues(name string) iter.Seq[affinityValue] {
	return func(yield func(affinityValue) bool) {
		for _, line := range f.Cookies {
			for _, start, end := findCookie(line, name, 0); end > start; _, start, end = findCookie(line, name, end) {
				entries, domain, _ := strings.Cut(bytesconv.TrimQuotes(line[start:end]), domainMarker)
				if !f.allowsCookieDomain(name, domain) {
					domain = ""
				}
				entries, scope := cutScope(entries)
				if !yield(affinityValue{entries, scope, domain}) {
					return
				}
			}
		}
	}
}

// cutEntry splits the first entry off the value of an affinity cookie, which must not be empty.
func cutEntry(value string) (entry, rest string) {
	end := strings.Index(value[1:], entrySeparator) + 1
	if end == 0 {
		return value, ""
	}
	return value[:end], value[end+1:]
}

// appendEntries appends the entries of v, as far as the capacity of list allows.
func (v affinityValue) appendEntries(list []string) []string {
	for rest := v.entries; rest != "" && len(list) < cap(list); {
		var entry string
		entry, rest = cutEntry(rest)
		list = append(list, entry)
	}
	return list
}

// entriesByDomain implements affinityEntries for a request with a cookie that has a scope or a domain.
func (f *Request) entriesByDomain(name string, memory *[maxAffinityEntries]string) []string {
	widest := f.widestCookieDomain(name)
	entries := memory[:0]
	for v := range f.affinityValues(name) {
		if v.domain == widest {
			entries = v.appendEntries(entries)
		}
	}
	for v := range f.affinityValues(name) {
		if v.domain != widest {
			entries = v.appendEntries(entries)
		}
	}
	return entries
}

// allowsCookieDomain reports whether the client accepts a cookie with this name and Domain attribute in
// the response (RFC 6265, section 5.1.3).
func (f *Request) allowsCookieDomain(name, domain string) bool {
	if !strings.Contains(domain, ".") || rewrite.IsHostCookie(name) {
		return false
	}
	host, _, _ := strings.Cut(cmp.Or(f.PublicHost, f.host), ":")
	start := len(host) - len(domain)
	if start < 0 || !strings.EqualFold(host[start:], domain) {
		return false
	}
	return start == 0 || host[start-1] == '.'
}

// widerDomain returns the wider of two domains of one host. "" stands for the host alone.
func widerDomain(a, b string) string {
	if a == "" || (b != "" && len(b) < len(a)) {
		return b
	}
	return a
}

// widestCookieDomain returns the widest domain of the request's cookies with the given name, or "".
func (f *Request) widestCookieDomain(name string) (widest string) {
	for v := range f.affinityValues(name) {
		widest = widerDomain(widest, v.domain)
	}
	return widest
}

// cookieDomain returns the Domain attribute of the affinity cookies in the response, or "".
func (d *Decision) cookieDomain(f *Request) string {
	name, configured := f.affinityName(d.Policy), d.Policy.cookieDomain
	existing := f.widestCookieDomain(name)
	if !f.allowsCookieDomain(name, configured) {
		return existing
	}
	return widerDomain(existing, configured)
}

// mustWidenCookie reports whether the response's cookies have a domain, but no cookie for that domain
// has an entry for d.Node yet.
func (d *Decision) mustWidenCookie(f *Request) bool {
	domain := d.cookieDomain(f)
	if domain == "" {
		return false
	}
	isOwnEntry := func(entry string) bool { return entry[1:] == d.Node.Route }
	for v := range f.affinityValues(f.affinityName(d.Policy)) {
		var memory [maxAffinityEntries]string
		if v.domain == domain && slices.ContainsFunc(v.appendEntries(memory[:0]), isOwnEntry) {
			return false
		}
	}
	return true
}

// appendNarrowerDeletions appends Set-Cookie values that delete a cookie in each scope that is narrower
// than domain: for the host alone, and for the domains of the request's affinity cookies. They must
// precede the cookie that replaces it, because some clients do not distinguish a host-only cookie from
// one whose domain is that host.
func (d *Decision) appendNarrowerDeletions(to []byte, f *Request, name, path, domain string, form *cookieForm) []byte {
	if domain == "" {
		return to
	}
	to = d.appendDeletion(to, name, path, "", form)
	for v := range f.affinityValues(f.affinityName(d.Policy)) {
		if v.domain != "" && v.domain != domain {
			// A browser rarely has two such domains, and a forged request must not inflate the response.
			return d.appendDeletion(to, name, path, v.domain, form)
		}
	}
	return to
}

// appendDeletion appends a Set-Cookie value and a line feed that delete one cookie.
func (d *Decision) appendDeletion(to []byte, name, path, domain string, form *cookieForm) []byte {
	to = append(to, name...)
	to = append(to, "=; Max-Age=0; Path="...)
	to = append(to, path...)
	return d.Policy.appendCookieAttributes(to, domain, form)
}
