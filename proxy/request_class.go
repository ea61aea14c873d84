package proxy

import (
	"strings"

	"github.com/quorate/quorate/internal/worker/outcome"
	"github.com/quorate/quorate/proxy/route"
)

// class returns what the request's outcome shows about its application.
func (x *exchange) class() outcome.Class {
	switch {
	case x.attempt.decision.Exempt && x.result.attempts == 0: // no rule excuses a wait for a worker or a slot
		return outcome.Background
	case x.attempt.decision.Exempt:
		return outcome.Exempt
	case x.caching != nil && x.result.outcome == outcome.Local: // hits must not hide the failures of the workers
		return outcome.Background
	case x.isAsset, x.isMonitor():
		return outcome.Background
	}
	return outcome.Primary
}

// isPage reports whether the request is for a page or an API call of an HTTP application.
func (x *exchange) isPage() bool { return !x.facts.IsTCP() && x.class() == outcome.Primary }

// isAssetPath reports whether a path names a style sheet, a script, its source map, an image or a font.
func isAssetPath(path string) bool {
	return route.FileKindOf(path) != route.NoFile || strings.HasSuffix(path, ".map")
}

// isMonitor reports whether a program asks for the target of the application's health check. Its path can
// also be a page that users open, or an API that programs call.
func (x *exchange) isMonitor() bool {
	c := x.attempt.decision.Context
	if c == nil {
		return false
	}
	check := c.Application().Check()
	if !check.IsEnabled() {
		return false
	}
	path, query, _ := strings.Cut(check.Path, "?")
	if path != x.facts.Path.Match {
		return false
	}
	_, sentQuery, _ := strings.Cut(x.facts.Path.Target, "?")
	if !beginsWithParameters(sentQuery, query) {
		return false
	}
	switch x.facts.Method {
	case "GET", "HEAD", "OPTIONS": // HAProxy checks with OPTIONS by default
		return !x.req.isNavigation()
	}
	return false
}

// beginsWithParameters reports whether a query begins with the given parameters, which can be empty. Monitors
// append one of their own to bypass caches.
func beginsWithParameters(query, parameters string) bool {
	if parameters == "" {
		return true
	}
	rest, found := strings.CutPrefix(query, parameters)
	return found && (rest == "" || rest[0] == '&')
}

// isNavigation reports whether a browser opens a page. Browsers send Sec-Fetch-Mode only to HTTPS and
// loopback URLs, and Upgrade-Insecure-Requests with every navigation. Accept proves nothing, because
// scripts and Java's HTTP client ask for HTML too.
func (r *request) isNavigation() bool {
	if mode, next := r.HeaderValue("Sec-Fetch-Mode", 0); next > 0 {
		return mode == "navigate"
	}
	upgrade, _ := r.HeaderValue("Upgrade-Insecure-Requests", 0)
	return upgrade == "1"
}
