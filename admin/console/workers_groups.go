package console

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
)

// workerGroup is the section of the worker table for one balancer, domain, zone or application. It
// shows only a few workers, starting with those that accept no new sessions. An ungrouped table has a
// single unnamed group.
type workerGroup struct {
	Name         string
	Only         string // URL of the table filtered to this group; can be empty
	Total, Takes int
	Rows         []*workerRow // rows to show; until finish is called, only workers that accept no new sessions

	good        []*workerRow
	last        *api.Worker // last worker added, so that one with several virtual hosts is counted once
	lastCounted bool        // the last worker is already counted in Takes
}

// groupRows groups the rows, starting with the groups that accept no new sessions. When grouped by
// application, a worker appears in the group of each of its applications that matches the search.
func groupRows(rows []*workerRow, by string, s *search) (list []*workerGroup) {
	known := map[string]*workerGroup{}
	find := func(name string) *workerGroup {
		g := known[name]
		if g == nil {
			g = &workerGroup{Name: name}
			known[name] = g
			list = append(list, g)
		}
		return g
	}
	// The "before" slice caches the groups of the previous worker's applications. This saves
	// lookups, because most workers list the same applications in the same order.
	var before []*workerGroup
	for _, r := range rows {
		switch by {
		case "balancer":
			find(r.Balancer).add(r, r.Takes)
		case "domain":
			find(r.Domain).add(r, r.Takes)
		case "zone":
			find(r.Zone).add(r, r.Takes)
		default:
			for i := range r.Contexts {
				c := &r.Contexts[i]
				if len(r.Apps) > 0 && !s.matchesApp(c) {
					continue
				}
				if i >= len(before) {
					before = append(before, make([]*workerGroup, i+1-len(before))...)
				}
				if before[i] == nil || before[i].Name != c.Path {
					before[i] = find(c.Path)
				}
				before[i].add(r, c.Obstacles.IsAvailable())
			}
		}
	}
	slices.SortFunc(list, func(a, b *workerGroup) int {
		return cmp.Or(cmp.Compare(min(a.Takes, 1), min(b.Takes, 1)), textfmt.Natural(a.Name, b.Name))
	})
	return list
}

// add counts a worker and keeps its row unless the group is full.
func (g *workerGroup) add(r *workerRow, takes bool) {
	again := g.last == r.Worker
	if !again {
		g.last, g.lastCounted = r.Worker, false
		g.Total++
	}
	if takes && !g.lastCounted {
		g.lastCounted = true
		g.Takes++
	}
	side := &g.Rows
	if takes {
		side = &g.good
	}
	if !again && len(*side) < maxRowsPerGroup {
		*side = append(*side, r)
	}
}

// finish selects the rows to show. In an application's group, each row shows the status of that
// application on the worker.
func (g *workerGroup) finish(q *request, by string) {
	g.Rows = append(g.Rows, g.good...)
	g.Rows = g.Rows[:min(len(g.Rows), maxRowsPerGroup)]
	parameter := by
	if by == "context" {
		parameter = "q"
		this := search{text: g.Name, Path: g.Name, Context: g.Name}
		for i, r := range g.Rows {
			x := *r
			x.Apps, x.MoreApps = nil, 0
			this.collectApps(&x)
			x.setGrade()
			g.Rows[i] = &x
		}
	}
	if g.Name != "" {
		g.Only = q.With("by", "", "page", "", parameter, g.Name)
	}
}

// More returns the number of workers that the group omits.
func (g *workerGroup) More() int { return g.Total - len(g.Rows) }
