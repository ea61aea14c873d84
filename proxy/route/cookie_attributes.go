package route

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// cookieAttributes are the attributes of a Set-Cookie value that decide where the cookie goes. They are
// parsed as by browsers, because net/http ignores several usual forms of Expires and Max-Age.
type cookieAttributes struct {
	secure      bool
	partitioned bool
	hasLifetime bool
	hasExpired  bool // the value deletes the cookie
}

// parseCookieAttributes implements RFC 6265, sections 5.2 and 5.3.
func parseCookieAttributes(setCookie string) (c cookieAttributes) {
	_, attributes, _ := strings.Cut(setCookie, ";")
	hasMaxAge := false // it takes precedence over Expires
	for attribute := range strings.SplitSeq(attributes, ";") {
		name, value, _ := strings.Cut(attribute, "=")
		switch name = strings.TrimSpace(name); {
		case strings.EqualFold(name, "Secure"):
			c.secure = true
		case strings.EqualFold(name, "Partitioned"):
			c.partitioned = true
		case strings.EqualFold(name, "Max-Age"):
			if seconds, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64); err == nil {
				hasMaxAge = true
				c.hasLifetime = true
				c.hasExpired = seconds <= 0
			}
		case strings.EqualFold(name, "Expires") && !hasMaxAge:
			if end, ok := parseCookieDate(value); ok {
				c.hasLifetime = true
				c.hasExpired = end.Before(time.Now())
			}
		}
	}
	return c
}

var (
	cookieDateToken = regexp.MustCompile(`[[:alnum:]:]+`)
	monthNames      = strings.Fields("jan feb mar apr may jun jul aug sep oct nov dec")
)

// parseCookieDate finds the time, day, month and year in any order (RFC 6265, section 5.1.1).
func parseCookieDate(text string) (_ time.Time, ok bool) {
	var clock time.Time
	day := -1
	month := -1
	year := -1
	for _, token := range cookieDateToken.FindAllString(strings.ToLower(text), -1) {
		number, err := strconv.Atoi(token)
		switch {
		case strings.Contains(token, ":") && clock.IsZero():
			clock, _ = time.Parse("15:4:5", token)
		case err == nil && day < 0 && len(token) <= 2:
			day = number
		case err == nil && year < 0:
			year = number
		case month < 0 && len(token) >= 3:
			month = slices.Index(monthNames, token[:3])
		}
	}
	if clock.IsZero() || day < 0 || month < 0 || year < 0 {
		return time.Time{}, false
	}
	if year < 70 {
		year += 2000
	} else if year < 100 {
		year += 1900
	}
	return time.Date(year, time.Month(month+1), day, clock.Hour(), clock.Minute(), clock.Second(), 0, time.UTC), true
}
