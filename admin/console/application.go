package console

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/counters"
	"github.com/quorate/quorate/internal/base/overload"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// applicationPage shows the traffic and the workers of one context path, on all virtual hosts.
type applicationPage struct {
	Path    string
	Hosts   []*application // one for each virtual host that has the path
	Recent  admin.Rate
	Queues  []overload.Usage // one for each item of shared.applications with a limit
	Charts  *charts          // nil in a historical view
	Workers []applicationWorker
	Pager   pager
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
	p := &applicationPage{Path: q.URL.Query().Get("path")}
	q.Page.Title, p.Recent = cmp.Or(p.Path, q.Page.Title), q.Recent().Applications[p.Path].Rate
	p.Hosts = slices.DeleteFunc(applicationsOn(groupIntoFleets(list.Workers), &list, q.Recent(), q.failing()), func(a *application) bool { return a.Path != p.Path })
	if len(p.Hosts) == 0 {
		return p, nil
	}
	if details := q.counters(counters.Query{Context: p.Path}); details != nil {
		p.Charts = new(q.seriesCharts(details, "context", p.Path))
	}
	if q.At == "" {
		p.Queues = slices.DeleteFunc(slices.Clone(q.Status().Concurrency), func(u overload.Usage) bool { return u.Context != p.Path })
	}
	var all []applicationWorker
	for _, row := range q.workerRows(&list) {
		if i := slices.IndexFunc(row.Contexts, func(c admin.Context) bool { return c.Path == p.Path }); i >= 0 {
			row.setGrade()
			all = append(all, applicationWorker{row, newWorkerApp(row.Worker, &row.Contexts[i])})
		}
	}
	slices.SortFunc(all, func(a, b applicationWorker) int { return textfmt.Natural(a.Route, b.Route) })
	p.Workers, p.Pager = paginate(q, all, maxApplicationRows)
	return p, nil
}
