package result

import "testing"

// The report starts with the manual steps. Items with the same note share an entry, except for lost
// restrictions.
func TestShortReportGroupsAndSortsEntries(t *testing.T) {
	r := &Result{Warnings: []string{"open to any address", "look"}, Items: []Item{
		{"a", 1, "Listen", "80", Converted, "traffic.listeners", "", Unchanged},
		{"a", 2, "User", "x", Needless, "", "", Unchanged},
		{"a", 3, "RewriteRule", "^/a /b", Manual, "", "rewriting", Unchanged},
		{"a", 4, "ProxyPass", "/x !", Manual, "shared.rules", "rejected", Unchanged},
		{"a", 5, "Require", "user a", Manual, "", "closed", Unchanged},
		{"a", 5, "LocationMatch", "/WEB-INF/", Manual, "", "at the begin", Unchanged},
		{"a", 5, "LocationMatch", "/old/", Manual, "", "at the begin", Unchanged},
		{"a", 6, "rewriterule", "^/c /d", Manual, "", "rewriting", Unchanged},
		{"b", 1, "RewriteRule", "^/e /f", Manual, "", "rewriting", Unchanged},
		{"b", 2, "Listen", "81", Converted, "traffic.listeners", "", Unchanged},
		{"b", 3, "If", "x", Manual, "shared.rules", RestrictionLost + "why", Opened},
		{"b", 4, "If", "x", Manual, "shared.rules", RestrictionLost + "why", Opened},
	}}
	const want = `b:3  !  If x                            -> shared.rules: open now (restriction lost): why
b:4  !  If x                            -> shared.rules: open now (restriction lost): why
a:5  !  Require user a                  -> no equivalent: closed
a:5  !  LocationMatch /WEB-INF/         -> no equivalent: at the begin
a:5  !  LocationMatch /old/             -> no equivalent: at the begin
a:4  !  ProxyPass /x !                  -> shared.rules: rejected
a:3  !  RewriteRule ^/a /b (and 2 more) -> no equivalent: rewriting
warning: open to any address
warning: look
a:1  ~  Listen 80 (and 1 more) -> traffic.listeners
2 converted, 9 to review manually, 1 not needed
`
	if got := r.Report(false); got != want {
		t.Errorf("\n%s\nwant\n%s", got, want)
	}
}
