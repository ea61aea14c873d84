package console

import (
	"cmp"
	"iter"
	"slices"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/textfmt"
)

const (
	mostRows   = 50 // workers on a page
	mostGroups = 12 // groups on a page
	mostOfEach = 5  // workers that a group shows
)

// workers is the table of all workers. The address says which ones, in which order, and how they are grouped.
type workers struct {
	List   admin.Workers
	Search search
	Usable int // of all
	Total  int // how many fit
	Takes  int // to how many of these new users get

	Closed []admin.Intent    // what operators want of the application on all workers
	Only   []only            // groups that the table is limited to
	Kept   map[string]string // parameters that the form keeps
	States []choice
	By     []choice
	Heads  []head
	Groups []*group
	Pager  pager
}

// only is a group that the table is limited to by a parameter.
type only struct{ Parameter, What, Name string }

// choice is an option of a list in the form.
type choice struct {
	Value, Title string
	Chosen       bool
}

// head is that of a column.
type head struct {
	Title, Class string
	Sort, Order  string // parameter to sort by it, and the order then: ascending, descending, other
	now          bool   // the past has none
	Sorted       bool
}

var (
	states    = []choice{{Title: "all"}, {Value: "off", Title: "not accepting new sessions"}, {Value: "held", Title: "drained or on hold"}}
	groupings = []choice{{Title: "none"}, {Value: "balancer", Title: "balancer"}, {Value: "domain", Title: "domain"},
		{Value: "context", Title: "application"}}
	heads = []head{
		{Title: "Worker", Sort: "name", Order: "ascending"},
		{Title: "State", Sort: "state", Order: "other"},
		{Title: "Load factor", Sort: "load", Order: "ascending", Class: "number"},
		{Title: "In flight", Sort: "requests", Order: "descending", Class: "number", now: true},
		{Title: "Sessions", Sort: "sessions", Order: "descending", Class: "number less", now: true},
		{Title: "Errors", Sort: "errors", Order: "descending", Class: "number", now: true},
		{Title: "Applications", Class: "number less"},
		{Title: "Actions", now: true},
	}
	// orders are those of the table, by the parameter sort. What is equal is in the order of the names.
	orders = map[string]func(a, b *row) int{
		"name":     func(*row, *row) int { return 0 },
		"state":    func(a, b *row) int { return cmp.Compare(a.grade, b.grade) },
		"load":     func(a, b *row) int { return cmp.Compare(a.Load, b.Load) },
		"requests": func(a, b *row) int { return cmp.Compare(b.InFlight, a.InFlight) },
		"sessions": func(a, b *row) int { return cmp.Compare(b.Hour.Sessions, a.Hour.Sessions) },
		"errors":   func(a, b *row) int { return cmp.Compare(b.Hour.Errors, a.Hour.Errors) },
	}
)

func (c *Console) workers(q *request) (any, error) {
	list, err := q.registered()
	if err != nil {
		return nil, err
	}
	v := q.URL.Query()
	p := &workers{List: list, Search: searchFor(v.Get("q"), contextsOf(list.Workers)), Kept: map[string]string{},
		States: choose(states, v.Get("state")), By: choose(groupings, v.Get("by"))}
	for _, name := range []string{"at", "sort", "balancer", "domain", "like"} {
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
	rows := q.rows(&list)
	fits := p.limit(rows)
	rows = slices.DeleteFunc(rows, func(r *row) bool { return !fits(r) || !p.Search.keeps(r) || !r.is(v.Get("state")) })
	p.Total = len(rows)
	for _, r := range rows {
		if r.setGrade(); r.Takes {
			p.Takes++
		}
	}
	p.sort(rows)
	if !q.Acts() {
		p.Heads = slices.DeleteFunc(p.Heads, func(h head) bool { return h.Title == "Actions" })
	}
	by := ""
	for _, c := range p.By {
		if c.Chosen {
			by = c.Value
		}
	}
	if by == "" {
		rows, p.Pager = part(q, rows, mostRows)
		p.Groups = []*group{{Rows: rows}}
	} else {
		p.Groups, p.Pager = part(q, groupsOf(rows, by, &p.Search), mostGroups)
		for _, g := range p.Groups {
			g.finish(q, by)
		}
	}
	return p, nil
}

// contextsOf goes through the paths of all applications.
func contextsOf(list []admin.Worker) iter.Seq[string] {
	return func(yield func(string) bool) {
		for i := range list {
			for k := range list[i].Contexts {
				if !yield(list[i].Contexts[k].Path) {
					return
				}
			}
		}
	}
}

// choose marks the option that was chosen.
func choose(from []choice, value string) []choice {
	list := slices.Clone(from)
	for i := range list {
		list[i].Chosen = list[i].Value == value
	}
	return list
}

// limit notes to which groups the table is limited, and returns a func that says whether a row is in them.
func (p *workers) limit(rows []*row) func(*row) bool {
	balancer, domain, like := p.Kept["balancer"], p.Kept["domain"], p.Kept["like"]
	for _, o := range []only{{"balancer", "balancer", balancer}, {"domain", "domain", domain}, {"like", "workers with the same applications as", like}} {
		if o.Name != "" {
			p.Only = append(p.Only, o)
		}
	}
	model := slices.IndexFunc(rows, func(r *row) bool { return r.Route == like })
	var same set
	if model >= 0 {
		same = setOf(rows[model].Worker)
	}
	return func(r *row) bool {
		return (balancer == "" || r.Balancer == balancer) && (domain == "" || r.Domain == domain) &&
			(like == "" || model >= 0 && setOf(r.Worker) == same)
	}
}

// is says whether a row has one of the states of the form.
func (r *row) is(state string) bool {
	switch state {
	case "off":
		return !r.Takes
	case "held":
		return r.Hold != nil || slices.ContainsFunc(r.Contexts, func(c admin.Context) bool { return c.Hold != nil })
	}
	return true
}

// sort puts the rows in order, and makes the heads of the columns.
func (p *workers) sort(rows []*row) {
	by := p.Kept["sort"]
	if orders[by] == nil {
		by = "state"
	}
	slices.SortFunc(rows, func(a, b *row) int {
		if first := orders[by](a, b); first != 0 {
			return first
		}
		return textfmt.Natural(a.Route, b.Route)
	})
	for _, h := range heads {
		if h.Sorted = h.Sort == by; !h.now || p.Kept["at"] == "" {
			p.Heads = append(p.Heads, h)
		}
	}
}
