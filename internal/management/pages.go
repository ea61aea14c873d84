// Package management knows the pages with which Tomcat and WildFly are managed. Tomcat protects them
// by the client's address, which a proxy replaces with its own. They are therefore forwarded only if
// an access rule for their path admits the client.
package management

import (
	"slices"
	"strings"
)

// An Application comes with an application server.
type Application struct {
	Path string // its context path
	word string // the part of Path that a pattern for it has
	// Only the pages are closed, so that another application can have the same context path.
	pages []string

	AdmitsLoopback bool // it is only a demonstration, which the replica's own host can use without a rule
	// NeedsNoAccessRule means that it does not rely on the client's address. Every rule that is about
	// it shows that the operator wants to publish it.
	NeedsNoAccessRule bool
}

// Applications lists all that have such pages.
var Applications = [...]Application{
	{Path: "/manager", word: "manager", pages: []string{"/html", "/text", "/status", "/jmxproxy"}},
	{Path: "/host-manager", word: "manager", pages: []string{"/html", "/text"}},
	{Path: "/examples", word: "examples", pages: []string{"/servlets", "/jsp", "/websocket", "/async"}, AdmitsLoopback: true},
	{Path: "/wildfly-services", word: "wildfly-services", pages: []string{"/ejb", "/naming", "/txn", "/common"}, NeedsNoAccessRule: true},
}

// Find returns the index of the application that has a page at a decoded path, or -1.
func Find(path string) int {
	if len(path) < len("/manager/html") {
		return -1
	}
	for i := range Applications {
		if a := &Applications[i]; a.Path[1] == path[1] && a.hasPage(path) {
			return i
		}
	}
	return -1
}

func (a *Application) hasPage(path string) bool {
	inside, isInside := strings.CutPrefix(path, a.Path)
	if !isInside {
		return false
	}
	for _, page := range a.pages {
		if rest, found := strings.CutPrefix(inside, page); found && (rest == "" || rest[0] == '/') {
			return true
		}
	}
	return false
}

// IsMentionedIn is a fast test whether any spelling of a path can be that of a page.
func IsMentionedIn(path string) bool {
	return slices.ContainsFunc(Applications[:], func(a Application) bool { return strings.Contains(path, a.word) })
}

// IsNamedBy reports whether a rule with the given pattern and paths is about a.
func (a *Application) IsNamedBy(pattern string, paths ...string) bool {
	return strings.Contains(pattern, a.word) || slices.ContainsFunc(paths, func(path string) bool {
		_, rest, found := strings.Cut(path, a.Path)
		return found && (rest == "" || strings.ContainsAny(rest[:1], "/*$"))
	})
}

// Rule returns the rule that opens the pages, with a placeholder for the clients.
func (a *Application) Rule() string {
	return "{path_prefix: " + a.Path + ", allow_clients: [NETWORK]}"
}
