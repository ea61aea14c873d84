package auth

import (
	"net/http"
	"slices"
	"strings"
	"time"
)

// UpdateCookies returns the Cookie header that a client would send instead of the given Cookie lines
// after it has received the Set-Cookie lines of one response. Cookies are told apart only by name,
// because a request does not show their domains and paths. A line that sets a cookie therefore takes
// precedence over a line that deletes it.
func UpdateCookies(cookies, setCookies []string) string {
	var pairs []string
	changed := map[string]bool{}
	for _, line := range slices.Backward(setCookies) {
		pair, attributes, _ := strings.Cut(line, ";")
		name := cookieName(pair)
		if !strings.Contains(pair, "=") {
			continue
		}
		changed[name] = true
		if !hasExpired(attributes) && !slices.ContainsFunc(pairs, func(later string) bool { return cookieName(later) == name }) {
			pairs = slices.Insert(pairs, 0, strings.TrimSpace(pair))
		}
	}
	var kept []string
	for pair := range strings.SplitSeq(strings.Join(cookies, ";"), ";") {
		if pair = strings.TrimSpace(pair); pair != "" && !changed[cookieName(pair)] {
			kept = append(kept, pair)
		}
	}
	return strings.Join(append(kept, pairs...), "; ")
}

func cookieName(pair string) string {
	name, _, _ := strings.Cut(pair, "=")
	return strings.TrimSpace(name)
}

// hasExpired reports whether the attributes of a Set-Cookie line delete the cookie.
func hasExpired(attributes string) bool {
	// The name and value are placeholders, because net/http refuses some that browsers accept.
	c, err := http.ParseSetCookie("a=b;" + attributes)
	if err != nil {
		return false
	}
	if c.MaxAge != 0 { // Max-Age takes precedence over Expires
		return c.MaxAge < 0
	}
	return !c.Expires.IsZero() && c.Expires.Before(time.Now())
}
