package console

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/textfmt"
)

const (
	mostLines   = 50 // applications on a page
	mostFleets  = 8  // columns
	mostMissing = 20 // workers that lack applications
)

// applications is a matrix: which applications run on which fleets.
type applications struct {
	List    admin.Workers
	Search  search
	Total   int            // applications, before the search
	Lines   []*application // those that nobody can use first
	Fleets  []*fleet       // that have one of the lines, the largest first
	More    int            // fleets for which there is no column
	Pager   pager
	Missing []*admin.Worker // that lack applications, because of a limit
}

// application is a path on a virtual host, on all workers that have it.
type application struct {
	*admin.Context        // of the first worker
	Alias          string // one of its hosts, if the path is on other virtual hosts, too
	Total, Takes   int    // workers that have it; those of them to which new users get

	cells []cell
}

// cell is an application on a fleet.
type cell struct {
	*fleet
	Takes int // workers to which new users get
}

// Total counts the workers of the fleet.
func (c *cell) Total() int { return len(c.Workers) }

// On returns the cell of a column; nil if the fleet does not have the application.
func (a *application) On(f *fleet) *cell {
	i := slices.IndexFunc(a.cells, func(c cell) bool { return c.fleet == f })
	if i < 0 {
		return nil
	}
	return &a.cells[i]
}

// Closed is what operators want of an application on all workers; nil if nothing.
func (p *applications) Closed(a *application) *admin.Intent {
	for i := range p.List.Applications {
		if x := &p.List.Applications[i]; x.Context == a.Path && (x.Alias == "" || slices.Contains(a.Aliases, x.Alias)) {
			return x
		}
	}
	return nil
}

func (c *Console) applications(q *request) (any, error) {
	list, err := q.registered()
	if err != nil {
		return nil, err
	}
	fleets := fleetsOf(list.Workers)
	all := applicationsOn(fleets)
	paths := func(yield func(string) bool) {
		for _, a := range all {
			if !yield(a.Path) {
				return
			}
		}
	}
	p := &applications{List: list, Total: len(all), Search: searchFor(q.URL.Query().Get("q"), paths)}
	all = slices.DeleteFunc(all, func(a *application) bool {
		return p.Search.Text != "" && !p.Search.app(a.Context) && !p.Search.host(a.Context, nil)
	})
	p.Lines, p.Pager = part(q, all, mostLines)
	p.Fleets = slices.DeleteFunc(fleets, func(f *fleet) bool {
		return !slices.ContainsFunc(p.Lines, func(a *application) bool { return a.On(f) != nil })
	})
	if len(p.Fleets) == 1 {
		p.Fleets = nil // its column would repeat that of all workers
	}
	if p.More = len(p.Fleets) - mostFleets; p.More > 0 {
		p.Fleets = p.Fleets[:mostFleets]
	}
	for _, f := range p.Fleets {
		f.First = slices.MinFunc(f.Workers, func(a, b *admin.Worker) int { return textfmt.Natural(a.Route, b.Route) }).Route
	}
	for i := range list.Workers {
		if w := &list.Workers[i]; len(w.Missing) > 0 && len(p.Missing) < mostMissing {
			p.Missing = append(p.Missing, w)
		}
	}
	return p, nil
}

// applicationsOn lists what runs on fleets, first what no new user can use.
func applicationsOn(fleets []*fleet) (all []*application) {
	known := map[site]*application{}
	hosts := map[string]int{} // on how many virtual hosts a path is
	for _, f := range fleets {
		for at, c := range sites(f.Workers[0]) {
			a := known[at]
			if a == nil {
				a = &application{Context: c}
				known[at] = a
				all = append(all, a)
				hosts[c.Path]++
			}
			takes := f.Usable - f.off[at]
			a.cells = append(a.cells, cell{f, takes})
			a.Total += len(f.Workers)
			a.Takes += takes
		}
	}
	for _, a := range all {
		if hosts[a.Path] > 1 && len(a.Aliases) > 0 {
			a.Alias = a.Aliases[0]
		}
	}
	slices.SortStableFunc(all, func(a, b *application) int {
		return cmp.Or(cmp.Compare(min(a.Takes, 1), min(b.Takes, 1)), textfmt.Natural(a.Path, b.Path), textfmt.Natural(a.Alias, b.Alias))
	})
	return all
}
