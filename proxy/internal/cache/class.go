package cache

import (
	"strings"

	"github.com/quorate/quorate/proxy/route"
)

// A class says how much a request can tell a worker about its user. Classes never share entries, so a user who is
// signed in does not get the page for visitors.
type class uint8

const (
	anonymous   class = iota // no cookies but those of quorate
	withCookies              // other cookies
	identified               // a session or credentials
	numClasses
)

var classNames = [numClasses]string{"without cookies", "with cookies", "with a session or credentials"}

// classify returns the class of a request to an application with the given policy, and the cookie that decides it, if any.
func (v *Visit) classify(r *Request, policy *route.Policy) (c class, cookie string) {
	if v.isIdentified {
		return identified, ""
	}
	for name, pair := range cookieLines(r.Facts.Cookies).all {
		if !r.showsToApplication(name, pair, policy) {
			continue
		}
		if name == policy.Cookie || namesCredential(name) {
			return identified, name
		}
		if c == anonymous {
			c, cookie = withCookies, name
		}
	}
	return c, cookie
}

// cookieLines holds the values of Cookie headers.
type cookieLines []string

// all yields the name and the whole text of each cookie.
func (lines cookieLines) all(yield func(name, pair string) bool) {
	for _, rest := range lines {
		for rest != "" {
			var pair string
			pair, rest, _ = strings.Cut(rest, ";")
			pair = strings.TrimSpace(pair)
			name, _, _ := strings.Cut(pair, "=")
			if pair != "" && !yield(name, pair) {
				return
			}
		}
	}
}

// showsToApplication reports whether a cookie reaches the worker, and can mean something to it.
func (r *Request) showsToApplication(name, pair string, policy *route.Policy) bool {
	return !policy.IsOwnCookie(pair) && !r.ignores(name)
}

// ignores reports whether ignore_cookies removes a cookie. It cannot if a rule or a login changes the Cookie header.
func (r *Request) ignores(name string) bool {
	for _, pattern := range r.Rules.Cache().IgnoreCookies {
		prefix, isPrefix := strings.CutSuffix(pattern, "*")
		if name == pattern || (isPrefix && strings.HasPrefix(name, prefix)) {
			return !r.rulesChange("Cookie")
		}
	}
	return false
}

// rulesChange reports whether the rules or a login change a header of the worker's request.
func (r *Request) rulesChange(name string) bool { return r.RuleChanges.Covers(name) }

// keptCookies returns the Cookie header without the ignored cookies, and whether there were any.
func (r *Request) keptCookies() (kept []string, isChanged bool) {
	for name, pair := range cookieLines(r.Facts.Cookies).all {
		if r.ignores(name) {
			isChanged = true
		} else {
			kept = append(kept, pair)
		}
	}
	if len(kept) > 1 {
		kept = []string{strings.Join(kept, "; ")}
	}
	return kept, isChanged
}

// ReplacesIgnoredCookie reports whether a Set-Cookie value names a cookie that the client has and the worker has not
// seen. The client must not get that value, because a new session would replace its own.
func (r *Request) ReplacesIgnoredCookie(setCookie string) bool {
	set, _, _ := strings.Cut(setCookie, "=")
	for name := range cookieLines(r.Facts.Cookies).all {
		if name == strings.TrimSpace(set) {
			return r.ignores(name)
		}
	}
	return false
}
