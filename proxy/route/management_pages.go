package route

import (
	"cmp"
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/quorate/quorate/internal/management"
	"github.com/quorate/quorate/proxy/route/internal/rules"
)

// slashSpellings replaces what a worker can be configured to take for a slash.
var slashSpellings = strings.NewReplacer("%2F", "/", "%2f", "/", `\`, "/")

// closedApplication returns the index of the server's own application whose page the worker would receive,
// unless the client can use it. Otherwise it returns -1. m can be nil.
func closedApplication(f *Request, m *rules.Matched) int {
	received := cmp.Or(f.Path.Collapsed, f.Path.Match)
	mayHideSlash := f.Path.HasBackslash() || strings.IndexByte(received, '%') >= 0
	if mayHideSlash && management.Find(received) < 0 && management.IsMentionedIn(received) { // the last two avoid allocations
		received = path.Clean(slashSpellings.Replace(received))
	}
	i := management.Find(received)
	if i < 0 {
		return -1
	}
	if a := &management.Applications[i]; m.Opens(a, f.forRules()) || (a.AdmitsLoopback && f.isFromOwnHost()) {
		return -1
	}
	return i
}

// isFromOwnHost reports whether the client runs on the replica's host. The client of a local front end that is not
// trusted has a loopback address too, but it uses a public name or gets a forwarding header.
func (f *Request) isFromOwnHost() bool {
	address, _ := netip.ParseAddr(strings.Trim(f.host, "[]"))
	if !f.Client.IsLoopback() || !(address.IsLoopback() || f.host == "localhost") {
		return false
	}
	return f.Headers == nil || !slices.ContainsFunc(frontEndHeaders, func(name string) bool {
		_, next := f.Headers.HeaderValue(name, 0)
		return next > 0
	})
}

var frontEndHeaders = []string{"X-Forwarded-For", "X-Real-IP", "Forwarded", "Via"}

// ClosedPath returns the context path of the server's own application, if Why is ManagementPage.
func (d *Decision) ClosedPath() string { return management.Applications[d.closed].Path }
