package clusterstatus

import (
	"slices"
	"sync"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/proxy/route"
)

// mainHostOf returns the host name in the identity of the applications on one of a worker's virtual hosts.
func mainHostOf(s *fsm.State, n *fsm.Node, vhost int) string {
	for _, v := range n.VHosts {
		if v.ID == vhost {
			return appid.MainHost(s, v.Aliases, n.Route, n.Config.Host)
		}
	}
	return ""
}

// addSelectors sets Application in the problems that have only an identity. The two differ for an application
// without a host name, whose path alone would also select the sites at that path.
func addSelectors(t *route.Table, problems []api.Problem) {
	pathsOfSites := sync.OnceValue(func() map[fsm.Path]bool {
		paths := map[fsm.Path]bool{}
		for d := range t.Deployments() {
			if id := d.Context.ID(); id.Host != "" {
				paths[id.Path] = true
			}
		}
		return paths
	})
	for i, p := range problems {
		if p.Context == "" || p.Application != "" {
			continue
		}
		id := appid.ID{Host: p.Host, Path: fsm.Path(p.Context)}
		if id.Host == "" && pathsOfSites()[id.Path] {
			id.Host = appid.DefaultHost
		}
		problems[i].Application = id.String()
	}
}

// AffectedApplications returns the sorted identities of the applications that have a problem, by problem code. It
// includes those that share a problem with the application that the problem names.
func AffectedApplications(state *fsm.State, s *api.Status) map[string][]appid.ID {
	byCode := map[string][]appid.ID{}
	add := func(code, host, path string) {
		byCode[code] = append(byCode[code], appid.ID{Host: host, Path: fsm.Path(path)})
	}
	for _, p := range s.Problems {
		if p.Context != "" {
			add(p.Code, p.Host, p.Context)
		}
	}
	for _, u := range s.Workers.Unavailable {
		add(problem.NoUsableWorker, u.Host, u.Context)
	}
	for _, f := range s.Workers.Failing {
		add(problem.ApplicationFailing, f.Host, f.Context)
	}
	for _, x := range reportedShortages(state, &s.Workers) {
		add(problem.FewWorkers, shortageID(x).Host, x.Context)
	}
	for code, ids := range byCode {
		slices.SortFunc(ids, appid.ID.Compare)
		byCode[code] = slices.Compact(ids)
	}
	return byCode
}
