package route

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/internal/bytesconv"
	"github.com/quorate/quorate/proxy/rewrite"
)

// The affinity cookie must arrive wherever the session's cookie does. quorate does not know which of
// the application's cookies that is, so it follows all of them. A request does not show the attributes
// of its cookies, so the value repeats them as a number: ROUTEID=.api-1|.scope:5. A scope only grows,
// and a later value, even that of another application, keeps it.

const scopeMarker = entrySeparator + "scope:"

// A cookieScope is the set of places that a cookie reaches beyond those of a plain affinity cookie.
// Browsers store these numbers.
type cookieScope uint8

const (
	scopeLasting     cookieScope = 1 << iota // past a restart of the browser
	scopePartitioned                         // frames of other sites, where only partitioned cookies are allowed
	scopePlainHTTP                           // plain HTTP, although it was set over HTTPS
)

// lastingMaxAge is 400 days, the limit of browsers. The lifetime of the worker's cookie would not do:
// that of a brief one would end the affinity of a longer session.
const lastingMaxAge = "; Max-Age=34560000"

// alternateSuffix completes the name of the alternate affinity cookie, which counts if the request has no
// other. It is set where the configured name cannot be used: if a cookie of that name is not quorate's, and
// for another scheme. Only a Secure cookie can have SameSite=None or Partitioned, so one cookie cannot reach
// both plain HTTP and other sites.
const alternateSuffix = "_ALT"

// scopeOf returns the scope that the affinity cookie needs to follow a cookie of the response to f.
func (p *Policy) scopeOf(c cookieAttributes, f *Request) (scope cookieScope) {
	if c.hasLifetime {
		scope |= scopeLasting
	}
	if c.partitioned {
		scope |= scopePartitioned
	}
	if !c.secure && f.HTTPS && p.followsScheme() {
		scope |= scopePlainHTTP
	}
	return scope
}

// followsScheme reports whether the affinity cookie is Secure only because of the client's scheme.
func (p *Policy) followsScheme() bool { return p.secure == nil && !rewrite.RequiresSecure(p.OwnCookie) }

// cutScope splits the scope off the value of an affinity cookie that has no domain.
func cutScope(value string) (entries string, scope cookieScope) {
	entries, digits, _ := strings.Cut(value, scopeMarker)
	if len(digits) == 1 && digits[0] >= '0' && digits[0] <= '7' {
		scope = cookieScope(digits[0] - '0')
	}
	return entries, scope
}

// appendMarker appends the scope to the entries of an affinity cookie.
func (s cookieScope) appendMarker(to []byte) []byte {
	if s == 0 {
		return to
	}
	return strconv.AppendUint(append(to, scopeMarker...), uint64(s), 10)
}

// firstCookie returns the value of the request's first cookie with the given name, or "".
func (f *Request) firstCookie(name string) string {
	for _, line := range f.Cookies {
		if _, start, end := findCookie(line, name, 0); end > start {
			return bytesconv.TrimQuotes(line[start:end])
		}
	}
	return ""
}

// hasOwnCookie reports whether the request has a value of quorate's under the configured name.
func (f *Request) hasOwnCookie(p *Policy) bool {
	return strings.HasPrefix(f.firstCookie(p.OwnCookie), ".")
}

// affinityName returns the name under which the request has its affinity cookie, if it has one.
func (f *Request) affinityName(p *Policy) string {
	if !f.hasOwnCookie(p) && f.firstCookie(p.alternateCookie) != "" {
		return p.alternateCookie
	}
	return p.OwnCookie
}

// affinityScope returns the scope of the request's affinity cookies.
func (f *Request) affinityScope(p *Policy) (scope cookieScope) {
	for _, name := range [...]string{p.OwnCookie, p.alternateCookie} {
		for v := range f.affinityValues(name) {
			scope |= v.scope
		}
	}
	return scope
}

// A cookieForm is one of the Set-Cookie headers that together give an affinity cookie its scope.
type cookieForm struct {
	name        string
	scope       cookieScope
	secure      bool
	partitioned bool
}

// maxCookieForms counts a partitioned form, and one for each name.
const maxCookieForms = 3

// appendCookieForms appends the forms of the affinity cookie for the response r to f. All get the same
// value, so it does not matter which of them a browser stores and sends. The last one is the most
// widely sent, and never partitioned.
func (d *Decision) appendCookieForms(forms []cookieForm, f *Request, r *Response) []cookieForm {
	p := d.Policy
	first := cookieForm{name: p.OwnCookie, scope: f.affinityScope(p) | r.scope, secure: f.HTTPS}
	overrideIfSet(&first.secure, p.secure)
	first.secure = first.secure || rewrite.RequiresSecure(p.OwnCookie)
	// A cookie that was set over HTTP would become Secure, so it is left as it is if only its scope grows.
	isBound := d.Sticky && f.hasOwnCookie(p) && f.HTTPS && p.followsScheme()
	onlyGrows := isBound && first.scope != f.affinityScope(p) && first.scope&scopePlainHTTP == 0
	if r.takesName || d.isNameTaken(f) || onlyGrows {
		first.name = p.alternateCookie
	}
	if first.scope&scopePartitioned != 0 && first.secure {
		partitioned := first
		partitioned.partitioned = true
		forms = append(forms, partitioned)
	}

	alternate := first
	alternate.name = p.alternateCookie
	if first.scope&scopePlainHTTP != 0 && p.followsScheme() {
		alternate.secure = false
	}
	if first.name == alternate.name {
		return append(forms, alternate)
	}
	forms = append(forms, first)
	if alternate.secure != first.secure || f.firstCookie(alternate.name) != "" {
		forms = append(forms, alternate)
	}
	return forms
}

// lastUseForms returns those of the forms that the time of last use needs, which has only one name.
func lastUseForms(forms []cookieForm) []cookieForm {
	last := len(forms) - 1
	if last > 0 && !forms[last-1].partitioned {
		return slices.Delete(forms, last-1, last)
	}
	return forms
}

// appendLifetime appends the lifetime of a cookie in this form, if it has one.
func (form *cookieForm) appendLifetime(to []byte) []byte {
	if form.scope&scopeLasting == 0 {
		return to
	}
	return append(to, lastingMaxAge...)
}

// appendCookieAttributes appends the attributes of a cookie that follow its path, and a line feed.
func (p *Policy) appendCookieAttributes(to []byte, domain string, form *cookieForm) []byte {
	if domain != "" {
		to = append(to, "; Domain="...)
		to = append(to, domain...)
	}
	if form.secure {
		to = append(to, "; Secure"...)
	}
	to = append(to, "; HttpOnly"...)
	// The default lets the POST of an identity provider reach its session. The cookie only selects a
	// worker, and needs no protection from other sites. Browsers reject None without Secure.
	if sameSite := cmp.Or(p.sameSite, "None"); form.secure || sameSite != "None" {
		to = append(to, "; SameSite="...)
		to = append(to, sameSite...)
	}
	if form.partitioned {
		to = append(to, "; Partitioned"...)
	}
	return append(to, '\n')
}
