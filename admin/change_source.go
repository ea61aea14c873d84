package admin

import (
	"net/http"
	"net/url"
	"strings"
	"unicode"
	"unicode/utf8"
)

// consoleHeader marks requests from the web console. Its value is the percent-encoded name that the
// user entered, and can be empty.
const consoleHeader = "X-Quorate-Console"

// changeSource returns the source that the history records for a change, such as "cli:ops".
func changeSource(r *http.Request, who string) string {
	if _, there := r.Header[consoleHeader]; there {
		return "console:" + who
	}
	if r.Header.Get(userHeader) != "" {
		return "cli:" + who
	}
	return "api:" + who
}

// consoleUserName returns the name that the console user entered, or "" if it is missing or cannot
// be stored in the Raft log.
func consoleUserName(r *http.Request) string {
	const limit = 100 // maximum name length in bytes
	name, err := url.PathUnescape(r.Header.Get(consoleHeader))
	isText := utf8.ValidString(name) && !strings.ContainsFunc(name, unicode.IsControl)
	if err != nil || len(name) > limit || !isText {
		return ""
	}
	return strings.TrimSpace(name)
}
