package route

import (
	"net/http"
	"testing"
	"time"
)

func TestCookieLifetimeIsReadAsByBrowsers(t *testing.T) {
	lasting := cookieAttributes{hasLifetime: true}
	expired := cookieAttributes{hasLifetime: true, hasExpired: true}
	for attributes, want := range map[string]cookieAttributes{
		"Expires=Wed, 05-Jan-68 10:00:00 GMT":          lasting,
		"Expires=Wednesday, 05-Jan-68 10:00:00 GMT":    lasting,
		"Expires=Wed, 5 Jan 2128 10:00:00 GMT":         lasting,
		"Expires=Wed Jan 05 2128 10:00:00 GMT+0000":    lasting,
		"Expires=Wed Jan  5 00:00:00 2128":             lasting,
		"max-age = 600":                                lasting,
		"Max-Age=0600; Expires=Thu, 01 Jan 1970 0:0:0": lasting,
		"Expires=Thu, 01-Jan-70 00:00:01 GMT":          expired,
		"Expires=Wed, 5 Jan 2128 10:00:00; Max-Age=-1": expired,
		"Expires=Session; Max-Age=; Path=/Secure":      {},
		"Expires=Wed, 5 Jan 2128":                      {},
		"SECURE;partitioned":                           {secure: true, partitioned: true},
	} {
		if got := parseCookieAttributes("Secure=1;" + attributes); got != want {
			t.Errorf("%s: got %+v, want %+v", attributes, got, want)
		}
	}
}

// Every date of HTTP has the same meaning in a cookie.
func FuzzCookieDate(f *testing.F) {
	f.Add("Thu, 01 Jan 1970 00:00:10 GMT")
	f.Fuzz(func(t *testing.T, text string) {
		got, _ := parseCookieDate(text)
		want, err := time.Parse(http.TimeFormat, text)
		if err == nil && want.Year() >= 100 && want.Format(http.TimeFormat) == text && !got.Equal(want) {
			t.Errorf("got %s", got)
		}
	})
}
