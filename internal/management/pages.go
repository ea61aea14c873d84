// Package management knows the pages with which Tomcat and WildFly are managed. Tomcat protects them
// by the client's address, which a proxy replaces with its own. They are therefore forwarded only if
// a rule says who can use them.
package management

import "strings"

// An Application comes with an application server.
type Application struct {
	Path string // its context path
	// A rule is about the application if one of its paths contains Word.
	Word string
	// Only the pages are closed, so that another application can have the same context path.
	pages []string

	AdmitsLoopback bool // it is only a demonstration, which the replica's own host can use without a rule
	// NeedsNoAccessRule means that it does not rely on the client's address. Every rule that is about
	// it shows that the operator wants to publish it.
	NeedsNoAccessRule bool
}

// Applications lists all that have such pages.
var Applications = [...]Application{
	{Path: "/manager", Word: "manager", pages: []string{"/html", "/text", "/status", "/jmxproxy"}},
	{Path: "/host-manager", Word: "manager", pages: []string{"/html", "/text"}},
	{Path: "/examples", Word: "examples", pages: []string{"/servlets", "/jsp", "/websocket", "/async"}, AdmitsLoopback: true},
	{Path: "/wildfly-services", Word: "wildfly-services", pages: []string{"/ejb", "/naming", "/txn", "/common"}, NeedsNoAccessRule: true},
}

// Find returns the application that has a page at a decoded path, or nil.
func Find(path string) *Application {
	if len(path) < len("/manager/html") {
		return nil
	}
	for i := range Applications {
		if a := &Applications[i]; a.Path[1] == path[1] && a.hasPage(path) {
			return a
		}
	}
	return nil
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

// IsNamedIn reports whether a rule with the given paths and patterns is about a.
func (a *Application) IsNamedIn(paths ...string) bool {
	for _, path := range paths {
		if strings.Contains(path, a.Word) {
			return true
		}
	}
	return false
}

// Rule returns the rule that opens the pages, with a placeholder for the clients.
func (a *Application) Rule() string {
	return "{path_prefix: " + a.Path + ", allow_clients: [NETWORK]}"
}
