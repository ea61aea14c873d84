package admin

import (
	"net/http"
	"net/url"
	"strings"
	"unicode"
	"unicode/utf8"
)

// consoleHeader is there when a page of the console asks. It has the name that the user has typed, with escapes as in
// a URL, or nothing.
const consoleHeader = "X-Quorate-Console"

// sourceOf is the source of a change in the history.
func sourceOf(r *http.Request, who string) string {
	if _, there := r.Header[consoleHeader]; there {
		return "console:" + who
	}
	if r.Header.Get(userHeader) != "" {
		return "cli:" + who
	}
	return "api:" + who
}

// typedName is the name that a user of the console has given, "" if there is none or the log cannot have it.
func typedName(r *http.Request) string {
	const most = 100 // bytes
	name, err := url.PathUnescape(r.Header.Get(consoleHeader))
	if err != nil || len(name) > most || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) {
		return ""
	}
	return strings.TrimSpace(name)
}
