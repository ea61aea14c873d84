package route

import (
	"cmp"
	"path"
	"strings"

	"github.com/quorate/quorate/internal/management"
	"github.com/quorate/quorate/proxy/route/internal/rules"
)

// slashSpellings replaces what a worker can be configured to take for a slash.
var slashSpellings = strings.NewReplacer("%2F", "/", "%2f", "/", `\`, "/")

// closedApplication returns the server's own application whose page the worker would receive, unless the client
// can use it. Otherwise it returns nil. m can be nil.
func closedApplication(f *Request, m *rules.Matched) *management.Application {
	received := cmp.Or(f.Path.Collapsed, f.Path.Match)
	if f.Path.HasBackslash() || strings.IndexByte(received, '%') >= 0 {
		received = path.Clean(slashSpellings.Replace(received))
	}
	a := management.Find(received)
	if a == nil || m.Opens(a) || (a.AdmitsLoopback && f.Client.IsLoopback() && f.OtherClient == nil) {
		return nil
	}
	return a
}

// ClosedPath returns the context path of the server's own application, if Why is ManagementPage.
func (d *Decision) ClosedPath() string { return d.closed.Path }
