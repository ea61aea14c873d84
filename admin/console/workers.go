package console

import (
	"cmp"
	"iter"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
)

const (
	maxWorkerRows   = 50 // workers per page
	maxGroups       = 12 // groups per page
	maxRowsPerGroup = 5  // workers shown per group
)

// workersPage is the worker table. The URL specifies its filter, order and grouping.
type workersPage struct {
	List   api.Workers
	Search search
	Usable int // available workers, before filtering
	Total  int // workers that match the filter
	Takes  int // matching workers that accept new sessions

	Closed []api.Intent      // cluster-wide drains and holds of the application being searched for
	Only   []groupFilter     // active group filters
	Kept   map[string]string // query parameters that the search form preserves
	States []choice
	By     []choice
	Heads  []columnHeader
	Groups []*workerGroup
	Pager  pager
}

// groupFilter is a parameter that limits the table to one group.
type groupFilter struct{ Parameter, What, Name string }

// choice is an option of a select element.
type choice struct {
	Value, Title string
	Chosen       bool
}

// columnHeader describes a column of the table.
type columnHeader struct {
	Title, Class string
	Sort, Order  string // Sort is the "sort" parameter; Order is "ascending", "descending" or "other"
	currentOnly  bool   // the column is omitted from historical views
	Sorted       bool
}

var (
	states    = []choice{{Title: "all"}, {Value: "off", Title: "not accepting new sessions"}, {Value: "held", Title: "drained or on hold"}}
	groupings = []choice{{Title: "none"}, {Value: "balancer", Title: "balancer"}, {Value: "domain", Title: "domain"},
		{Value: "zone", Title: "zone"}, {Value: "context", Title: "application"}}
	columnHeaders = []columnHeader{
		{Title: "Worker", Sort: "name", Order: "ascending"},
		{Title: "State", Sort: "state", Order: "other"},
		{Title: "Load factor", Sort: "load", Order: "ascending", Class: "number"},
		{Title: "In flight", Sort: "requests", Order: "descending", Class: "number", currentOnly: true},
		{Title: "Sessions", Sort: "sessions", Order: "descending", Class: "number less", currentOnly: true},
		{Title: "Requests/s", Sort: "rate", Order: "descending", Class: "number", currentOnly: true},
		{Title: "Errors", Sort: "errors", Order: "descending", Class: "number", currentOnly: true},
		{Title: "p50 / p99", Sort: "latency", Order: "descending", Class: "number", currentOnly: true},
		{Title: "Applications", Class: "number less"},
		{Title: "Actions", currentOnly: true},
	}
	// sortOrders maps the values of the "sort" parameter to comparison functions. Ties are sorted
	// by name.
	sortOrders = map[string]func(a, b *workerRow) int{
		"name":     func(*workerRow, *workerRow) int { return 0 },
		"state":    func(a, b *workerRow) int { return cmp.Compare(a.grade, b.grade) },
		"load":     func(a, b *workerRow) int { return cmp.Compare(a.Load, b.Load) },
		"requests": func(a, b *workerRow) int { return cmp.Compare(b.InFlight, a.InFlight) },
		"sessions": func(a, b *workerRow) int { return cmp.Compare(b.Hour.Sessions, a.Hour.Sessions) },
		"errors":   func(a, b *workerRow) int { return cmp.Compare(errorShare(b.Recent), errorShare(a.Recent)) },
		"rate":     func(a, b *workerRow) int { return cmp.Compare(b.Recent.Requests, a.Recent.Requests) },
		"latency":  func(a, b *workerRow) int { return cmp.Compare(b.Recent.P99, a.Recent.P99) },
	}
)

func (c *Console) loadWorkers(q *request) (any, error) {
	list, err := q.listWorkers()
	if err != nil {
		return nil, err
	}
	v := q.URL.Query()
	p := &workersPage{List: list, Search: parseSearch(v.Get("q"), contextsOf(list.Workers)), Kept: map[string]string{},
		States: markChosen(states, v.Get("state")), By: markChosen(groupings, v.Get("by"))}
	if !slices.ContainsFunc(list.Workers, func(w api.Worker) bool { return w.Zone != "" }) {
		p.By = slices.DeleteFunc(p.By, func(c choice) bool { return c.Value == "zone" })
	}
	for _, name := range []string{"at", "sort", "balancer", "domain", "zone", "like"} {
		if value := v.Get(name); value != "" {
			p.Kept[name] = value
		}
	}
	for i := range list.Workers {
		if list.Workers[i].Usable {
			p.Usable++
		}
	}
	for _, i := range list.Applications {
		if i.Context == p.Search.Context {
			p.Closed = append(p.Closed, i)
		}
	}
	rows := q.workerRows(&list)
	fits := p.applyGroupFilters(rows)
	rows = slices.DeleteFunc(rows, func(r *workerRow) bool { return !fits(r) || !p.Search.matchesRow(r) || !r.matchesState(v.Get("state")) })
	p.Total = len(rows)
	for _, r := range rows {
		if r.setGrade(); r.Takes {
			p.Takes++
		}
	}
	p.sortRows(rows)
	if !q.Acts() {
		p.Heads = slices.DeleteFunc(p.Heads, func(h columnHeader) bool { return h.Title == "Actions" })
	}
	by := ""
	for _, c := range p.By {
		if c.Chosen {
			by = c.Value
		}
	}
	if by == "" {
		rows, p.Pager = paginate(q, rows, maxWorkerRows)
		p.Groups = []*workerGroup{{Rows: rows}}
	} else {
		p.Groups, p.Pager = paginate(q, groupRows(rows, by, &p.Search), maxGroups)
		for _, g := range p.Groups {
			g.finish(q, by)
		}
	}
	return p, nil
}

// contextsOf iterates over the contexts of all workers.
func contextsOf(list []api.Worker) iter.Seq[*api.Context] {
	return func(yield func(*api.Context) bool) {
		for i := range list {
			for k := range list[i].Contexts {
				if !yield(&list[i].Contexts[k]) {
					return
				}
			}
		}
	}
}

// markChosen returns a copy of the options in which value is selected.
func markChosen(from []choice, value string) []choice {
	list := slices.Clone(from)
	for i := range list {
		list[i].Chosen = list[i].Value == value
	}
	return list
}

// applyGroupFilters records the active group filters and returns a predicate that reports whether a
// row passes them.
func (p *workersPage) applyGroupFilters(rows []*workerRow) func(*workerRow) bool {
	balancer := p.Kept["balancer"]
	domain := p.Kept["domain"]
	zone := p.Kept["zone"]
	like := p.Kept["like"]
	for _, o := range []groupFilter{{"balancer", "balancer", balancer}, {"domain", "domain", domain}, {"zone", "zone", zone},
		{"like", "workers with the same applications as", like}} {
		if o.Name != "" {
			p.Only = append(p.Only, o)
		}
	}
	model := slices.IndexFunc(rows, func(r *workerRow) bool { return r.Route == like })
	var same fleetKey
	if model >= 0 {
		same = fleetKeyOf(rows[model].Worker)
	}
	return func(r *workerRow) bool {
		inBalancer := balancer == "" || r.Balancer == balancer
		inDomain := domain == "" || r.Domain == domain
		inZone := zone == "" || r.Zone == zone
		isAlike := like == "" || (model >= 0 && fleetKeyOf(r.Worker) == same)
		return inBalancer && inDomain && inZone && isAlike
	}
}

// matchesState reports whether the row passes the state filter.
func (r *workerRow) matchesState(state string) bool {
	switch state {
	case "off":
		return !r.Takes
	case "held":
		return r.Hold != nil || slices.ContainsFunc(r.Contexts, func(c api.Context) bool { return c.Hold != nil })
	}
	return true
}

// sortRows sorts the rows and builds the column headers.
func (p *workersPage) sortRows(rows []*workerRow) {
	by := p.Kept["sort"]
	if sortOrders[by] == nil {
		by = "state"
	}
	slices.SortFunc(rows, func(a, b *workerRow) int {
		if first := sortOrders[by](a, b); first != 0 {
			return first
		}
		return textfmt.Natural(a.Route, b.Route)
	})
	for _, h := range columnHeaders {
		h.Sorted = h.Sort == by
		if !h.currentOnly || p.Kept["at"] == "" {
			p.Heads = append(p.Heads, h)
		}
	}
}
