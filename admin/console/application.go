package console

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/overload"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/failuresource"
)

// applicationPage shows the traffic and the workers of one application, or of all at a context path.
type applicationPage struct {
	Name     string // the selector
	Path     string
	Hosts    []*application // one for each virtual host that has the path
	Recent   api.RecentRate
	Outcomes []outcomeRow
	Source   *failuresource.Source // where most failures come from, if the user may see that
	Rollouts []api.Rollout         // empty in a historical view
	Queues   []overload.Usage      // one for each item of shared.applications with a limit
	Charts   *charts               // nil in a historical view
	Workers  []applicationWorker
	Pager    pager
}

type applicationWorker struct {
	*workerRow
	App workerApp
}

func (c *Console) loadApplication(q *request) (any, error) {
	list, err := q.listWorkers()
	if err != nil {
		return nil, err
	}
	id := identityOf(list.Workers, appid.Parse(q.URL.Query().Get("path")))
	isSelected := contextFilter(list.Workers, id)
	p := &applicationPage{Name: id.String(), Path: string(id.Path)}
	q.Page.Title = cmp.Or(p.Name, q.Page.Title)
	p.Recent = q.Recent().Applications[p.Path]
	p.Hosts = slices.DeleteFunc(applicationsOn(groupIntoFleets(list.Workers), &list, q.Recent(), q.failing()), func(a *application) bool { return !isSelected(a.Context) })
	if len(p.Hosts) == 0 {
		return p, nil
	}
	query := counters.Query{Context: p.Path}
	if id.Host != "" {
		site := slices.MaxFunc(p.Hosts, func(a, b *application) int { return cmp.Compare(a.Host, b.Host) }) // not one that serves all hosts
		query.Host, p.Recent = site.Host, site.Recent
	}
	p.Outcomes = outcomeRows(p.Recent.Outcomes)
	if len(p.Hosts) == 1 {
		p.Source = q.findFailureSource(p.Hosts[0].failing)
	}
	if details := q.counters(query); details != nil {
		p.Charts = new(q.seriesCharts(details, "context", p.Name))
	}
	if q.At == "" {
		p.Queues = slices.DeleteFunc(slices.Clone(q.Status().Concurrency), func(u overload.Usage) bool {
			isOtherHost := id.Host != "" && u.Alias != "" && u.Alias != query.Host
			return !p.hasContext(u.Context) || isOtherHost
		})
	}
	var all []applicationWorker
	for _, row := range q.workerRows(&list) {
		if i := slices.IndexFunc(row.Contexts, func(c api.Context) bool { return !c.Displaced && isSelected(&c) }); i >= 0 {
			row.setGrade()
			all = append(all, applicationWorker{row, newWorkerApp(row.Worker, &row.Contexts[i])})
		}
	}
	if q.At == "" {
		p.Rollouts = slices.DeleteFunc(slices.Clone(q.Status().Rollouts), func(r api.Rollout) bool { return !p.isCoveredBy(&r, all) })
	}
	slices.SortFunc(all, func(a, b applicationWorker) int { return textfmt.Natural(a.Route, b.Route) })
	p.Workers, p.Pager = paginate(q, all, maxApplicationRows)
	return p, nil
}

// findFailureSource returns the path or client that accounts for a verdict, or nil.
func (q *request) findFailureSource(v *verdict) *failuresource.Source {
	if v == nil || q.checkRequestAccess() != nil {
		return nil
	}
	id := appid.ID{Host: v.Host, Path: fsm.Path(v.Context)}
	query := failuresource.Query(id, v.Cause, v.Errors)
	if query == nil {
		return nil
	}
	found, err := q.Requests(q.Context(), query)
	if err != nil {
		return nil
	}
	return failuresource.Find(id, found.Requests)
}

// identityPath returns the path in the identity of a context's application.
func identityPath(c *api.Context) fsm.Path { return fsm.Path(cmp.Or(c.SitePath, c.Path)) }

// identityOf returns the URL of a site for the name of its context, if that names no other application. Otherwise
// it returns id.
func identityOf(workers []api.Worker, id appid.ID) appid.ID {
	result := id
	for i := range workers {
		for _, c := range workers[i].Contexts {
			if !id.Selects(c.Aliases, fsm.Path(c.Path)) {
				continue
			}
			if c.SitePath == "" {
				return id
			}
			result = appid.ID{Host: c.Host, Path: fsm.Path(c.SitePath)}
		}
	}
	return result
}

// hasContext reports whether the workers have registered one of the page's applications at a path.
func (p *applicationPage) hasContext(path string) bool {
	return slices.ContainsFunc(p.Hosts, func(a *application) bool { return a.ContextPath() == path })
}

// contextFilter returns a predicate for the contexts that a selector matches. A wildcard alias counts
// only if no worker has a closer one.
func contextFilter(workers []api.Worker, id appid.ID) func(*api.Context) bool {
	var all []appid.Deployment
	for i := range workers {
		for _, c := range workers[i].Contexts {
			if identityPath(&c) == id.Path {
				all = append(all, appid.Deployment{Aliases: c.Aliases, Site: c.Host})
			}
		}
	}
	receivers := map[string]bool{}
	for _, d := range id.Receivers(all) {
		receivers[strings.Join(d.Aliases, ",")] = true
	}
	return func(c *api.Context) bool {
		if identityPath(c) != id.Path {
			return false
		}
		return id.Host == "" || c.Host == id.Host || receivers[strings.Join(c.Aliases, ",")]
	}
}

// isCoveredBy reports whether r is a rollout of the page's application, which has the given workers.
func (p *applicationPage) isCoveredBy(r *api.Rollout, workers []applicationWorker) bool {
	if !p.hasContext(r.Context) {
		return false
	}
	scope := fsm.Rollout{Alias: r.Alias}
	hasHost := slices.ContainsFunc(p.Hosts, func(a *application) bool { return a.Host == r.Alias || scope.Covers("", a.Aliases) })
	return hasHost && slices.ContainsFunc(workers, func(w applicationWorker) bool {
		return slices.Contains(r.Old.Workers, w.Route) || slices.Contains(r.New.Workers, w.Route)
	})
}
