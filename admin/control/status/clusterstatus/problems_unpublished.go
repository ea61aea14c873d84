package clusterstatus

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/raftnode"
)

// Clients that keep asking for an application that is not published for them get 404. That is a problem if the
// application has no other users. Otherwise the operator may intend it, and it is a notice.

// unpublishedProblems reports the applications whose clients all get 404.
func unpublishedProblems(a *analysis) (list []api.Problem) {
	for _, x := range unpublishedIn(a.Members) {
		id := appid.Parse(x.Application)
		isSame := func(p api.Problem) bool { return p.Host == id.Host && p.Context == string(id.Path) }
		if len(list) < maxHostProblems && isUnused(a.Members, x.Application) && !slices.ContainsFunc(list, isSame) {
			list = append(list, api.Problem{Code: problem.ApplicationUnpublished, Host: id.Host, Alias: x.Host, Context: string(id.Path),
				Summary: "the clients of " + x.Host + string(id.Path) + " receive 404", Detail: describeUnpublished(x)})
		}
	}
	return list
}

// unpublishedNotices reports the other requests of that kind. It omits those for an IP address, which scanners send.
func unpublishedNotices(members []raftnode.Member) (list []string) {
	for _, x := range unpublishedIn(members) {
		_, err := netip.ParseAddr(x.Host)
		isName := err != nil && x.Host != ""
		if len(list) < maxHostProblems && isName && !isUnused(members, x.Application) {
			text := describeUnpublished(x)
			list = append(list, fmt.Sprintf("%s%s. %s If that is intended, add a `reject` or `redirect` rule for these requests.",
				strings.ToUpper(text[:1]), text[1:], x.Remedy))
		}
	}
	return list
}

func describeUnpublished(x raftnode.Unpublished) string {
	return fmt.Sprintf("clients keep asking for %s%s and receive 404, because %s", x.Host, appid.Parse(x.Application).Path, x.Cause)
}

// unpublishedIn returns the distinct findings of the reachable members.
func unpublishedIn(members []raftnode.Member) (list []raftnode.Unpublished) {
	for _, m := range members {
		for _, x := range m.Report.Unpublished {
			if m.Reachable && !slices.Contains(list, x) {
				list = append(list, x)
			}
		}
	}
	return list
}

// isUnused reports whether every reachable member confirms that an application has had no users. A standby replica
// serves none, although the application works.
func isUnused(members []raftnode.Member, application string) bool {
	return !slices.ContainsFunc(members, func(m raftnode.Member) bool { return m.Reachable && !slices.Contains(m.Report.Unused, application) })
}
