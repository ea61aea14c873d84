package config

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/net/publicsuffix"
)

// routeCookies are cookies that well-known applications set themselves, and that carry the route.
var routeCookies = []string{"AUTH_SESSION_ID"}

// checkApplicationCookies validates the cookie names of the application at path.
func (l *loader) checkApplicationCookies(path string, a *Application) {
	key := path + ".affinity_cookie"
	l.rejectSessionCookieName(key, a.AffinityCookie)
	switch name := a.AffinityCookie; {
	case name == "SESSION":
		l.addError(key, "is the cookie of Spring Session, which quorate would overwrite: choose another name, such as ROUTEID", "")
	case name != "" && name == a.RouteCookie:
		l.addError(key, "is also the route_cookie, which the application sets itself", "remove this setting, or choose another name, such as ROUTEID")
	case slices.Contains(routeCookies, name):
		l.warn(key, "is a cookie that the application sets itself: write route_cookie: "+name+" instead")
	}
}

// rejectSessionCookieName refuses an affinity cookie that would overwrite the session ID.
func (l *loader) rejectSessionCookieName(key, name string) {
	if name == l.cfg.Shared.Affinity.Cookie.Or("JSESSIONID") {
		l.addError(key, "is the applications' session cookie: choose another name", "")
	}
}

// canonicalCookieDomain returns a domain as browsers compare it. They ignore a leading dot.
func canonicalCookieDomain(domain string) string {
	return canonicalHost(strings.TrimPrefix(domain, "."))
}

// checkCookieDomainSyntax returns the reason why s cannot be the Domain attribute of a cookie, or "".
func checkCookieDomainSyntax(s string) string {
	if s == "" {
		return ""
	}
	domain := canonicalCookieDomain(s)
	if _, err := netip.ParseAddr(domain); err == nil {
		return "must be a domain name, not an IP address"
	}
	if strings.HasPrefix(domain, "*.") {
		return "must be a domain name without *., because it always includes its subdomains"
	}
	if !isHost(domain) || strings.HasSuffix(domain, ".") {
		return "must be a domain name such as example.org, without a scheme, port or path"
	}
	if suffix, _ := publicsuffix.PublicSuffix(domain); suffix == domain {
		return "must be a domain name such as example.org: browsers reject cookies for a single label or a public suffix"
	}
	return ""
}

// checkCookieDomain validates and normalizes the affinity_cookie_domain of the application at path.
func (l *loader) checkCookieDomain(path string, a *Application) {
	if a.CookieDomain == "" || l.hasError(path) {
		return
	}
	key := path + ".affinity_cookie_domain"
	a.CookieDomain = canonicalCookieDomain(a.CookieDomain)
	cookie := cmp.Or(a.AffinityCookie, l.staticCookieOf(a))
	switch {
	case cookie == "":
		l.addError(key, "requires an affinity cookie", "set affinity_cookie in this item, or for the application's static workers")
	case strings.HasPrefix(strings.ToLower(cookie), "__host-"):
		l.addError(key, "cannot apply to "+cookie+", because browsers reject a __Host- cookie with a domain", "choose another name for affinity_cookie")
	case len(a.Hosts) > 0 && !a.hasHostInCookieDomain():
		l.warn(key, "contains none of this item's hosts, so their cookies get no domain")
	}
}

// staticCookieOf returns the affinity cookie of a static worker that has the context of a, or "".
func (l *loader) staticCookieOf(a *Application) string {
	isContext := func(path string) bool { return strings.TrimSuffix(path, "/") == strings.TrimSuffix(a.Context, "/") }
	for i := range l.cfg.Shared.Workers {
		w := &l.cfg.Shared.Workers[i]
		isInOtherBalancer := a.Balancer != "" && w.Balancer != "" && w.Balancer != a.Balancer
		if w.AffinityCookie != "" && !isInOtherBalancer && slices.ContainsFunc(w.Contexts, isContext) {
			return w.AffinityCookie
		}
	}
	return ""
}

// hasHostInCookieDomain reports whether one of a.Hosts matches a name within a.CookieDomain.
func (a *Application) hasHostInCookieDomain() bool {
	return slices.ContainsFunc(a.Hosts, func(host string) bool {
		host = canonicalHost(host)
		parent, isWildcard := strings.CutPrefix(host, "*")
		coversDomain := isWildcard && strings.HasSuffix(a.CookieDomain, parent)
		return coversDomain || strings.HasSuffix("."+host, "."+a.CookieDomain)
	})
}
