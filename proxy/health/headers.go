package health

import (
	"net/http"
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
)

// HeaderLines formats the configured headers of a health check for an HTTP request.
func HeaderLines(headers []fsm.Header) string {
	var lines strings.Builder
	for _, h := range headers {
		lines.WriteString(h.Name + ": " + h.Value + "\r\n")
	}
	return lines.String()
}

// addLines adds the fields of some header lines to h.
func addLines(h http.Header, lines string) {
	for line := range strings.Lines(lines) {
		name, value, _ := strings.Cut(line, ":")
		h.Add(name, strings.TrimSpace(value))
	}
}

// withUserAgent adds the default User-Agent to header lines that have none.
func withUserAgent(lines string) string {
	if strings.Contains("\n"+strings.ToLower(lines), "\nuser-agent:") {
		return lines
	}
	return "User-Agent: quorate\r\n" + lines
}

// declaresHTTPS reports whether the headers state that the client uses HTTPS.
func declaresHTTPS(headers []fsm.Header) bool {
	return slices.ContainsFunc(headers, func(h fsm.Header) bool {
		return strings.EqualFold(h.Name, "X-Forwarded-Proto") && strings.EqualFold(h.Value, "https")
	})
}
