package console

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// group has the first workers of a balancer, a domain or an application. Those to which no new user gets come
// first. A table without groups is one group without a name.
type group struct {
	Name         string
	Only         string // address of the table with this group alone; "" if there is none
	Total, Takes int
	Rows         []*row // until all are there, only those to which no new user gets

	good []*row
	last *admin.Worker // that was added. It can have an application on several virtual hosts
	took bool          // new users get to the last one
}

// groupsOf puts rows into groups, those first to which no new user gets. A worker is in the group of each of its
// applications that the search means, if they are what it is grouped by.
func groupsOf(rows []*row, by string, s *search) (list []*group) {
	known := map[string]*group{}
	find := func(name string) *group {
		g := known[name]
		if g == nil {
			g = &group{Name: name}
			known[name] = g
			list = append(list, g)
		}
		return g
	}
	var before []*group // of the last worker's applications: the next one mostly has the same in the same order
	for _, r := range rows {
		switch by {
		case "balancer":
			find(r.Balancer).add(r, r.Takes)
		case "domain":
			find(r.Domain).add(r, r.Takes)
		default:
			for i := range r.Contexts {
				c := &r.Contexts[i]
				if len(r.Apps) > 0 && !s.app(c) {
					continue
				}
				if i >= len(before) {
					before = append(before, make([]*group, i+1-len(before))...)
				}
				if before[i] == nil || before[i].Name != c.Path {
					before[i] = find(c.Path)
				}
				before[i].add(r, r.Usable && c.Effective == enabled)
			}
		}
	}
	slices.SortFunc(list, func(a, b *group) int {
		return cmp.Or(cmp.Compare(min(a.Takes, 1), min(b.Takes, 1)), textfmt.Natural(a.Name, b.Name))
	})
	return list
}

// add counts a worker, and keeps its row if there is room.
func (g *group) add(r *row, takes bool) {
	again := g.last == r.Worker
	if !again {
		g.last, g.took = r.Worker, false
		g.Total++
	}
	if takes && !g.took {
		g.took = true
		g.Takes++
	}
	side := &g.Rows
	if takes {
		side = &g.good
	}
	if !again && len(*side) < mostOfEach {
		*side = append(*side, r)
	}
}

// finish chooses the rows that the group shows. Those of an application say how it is on each worker.
func (g *group) finish(q *request, by string) {
	g.Rows = append(g.Rows, g.good...)
	g.Rows = g.Rows[:min(len(g.Rows), mostOfEach)]
	parameter := by
	if by == "context" {
		parameter = "q"
		this := search{text: g.Name, Path: g.Name, Context: g.Name}
		for i, r := range g.Rows {
			x := *r
			x.Apps, x.MoreApps = nil, 0
			this.apps(&x)
			x.setGrade()
			g.Rows[i] = &x
		}
	}
	if g.Name != "" {
		g.Only = q.With("by", "", "page", "", parameter, g.Name)
	}
}

// More counts the workers that the group does not show.
func (g *group) More() int { return g.Total - len(g.Rows) }
