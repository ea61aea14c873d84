package clusterstatus

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/raftnode"
)

// askInVain lets the clients of lb2 ask for a.example/shop under a host name. The given replicas have not served it.
func askInVain(host string, unusedOn ...string) func(*Input) {
	return func(in *Input) {
		in.Members[1].Report.Unpublished = []raftnode.Unpublished{{Application: "a.example/shop", Host: host, Cause: "w1 lists others", Remedy: "List it."}}
		for i := range in.Members {
			if m := &in.Members[i]; slices.Contains(unusedOn, m.Name) {
				m.Report.Unused = []string{"a.example/shop"}
			}
		}
	}
}

func TestUnpublishedApplicationIsAProblemOnlyWithoutOtherUsers(t *testing.T) {
	all := []string{"lb1", "lb2", "lb3"}
	for name, c := range map[string]struct {
		host                string
		unusedOn            []string
		isProblem, isNotice bool
	}{
		"no users":                        {"www.example", all, true, false},
		"no users, by address":            {"192.0.2.1", all, true, false},
		"users on another replica":        {"www.example", all[1:], false, true},
		"a scanner on a standby replica":  {"192.0.2.1", all[1:], false, false},
		"users on the same replica":       {"www.example", nil, false, true},
		"no host name beside other users": {"", nil, false, false},
	} {
		in := problemCase{"", shop, askInVain(c.host, c.unusedOn...)}.input(t)
		status := Build(in)
		isProblem := slices.ContainsFunc(status.Problems, func(p api.Problem) bool { return p.Code == problem.ApplicationUnpublished })
		isNotice := slices.ContainsFunc(status.Notices, func(text string) bool { return strings.Contains(text, "w1 lists others. List it.") })
		if isProblem != c.isProblem || isNotice != c.isNotice {
			t.Errorf("%s: got the problems %v and the notices %q", name, status.Problems, status.Notices)
		}
	}
}
