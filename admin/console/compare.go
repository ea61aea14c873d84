package console

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/textfmt"
)

// comparePage shows the differences between two points in time and the events between them.
type comparePage struct {
	api.Changes
	Shown   bool // the page includes load factor changes
	Took    string
	Groups  []changeGroup
	More    int // number of omitted changes
	Between []eventRow
	Earlier string // point in time from which older events can be listed; set if Between is truncated
}

// changeGroup holds the changes to one worker, or the cluster-wide changes.
type changeGroup struct {
	Name string // empty for cluster-wide changes
	Rows []difference
}

type difference struct {
	api.Difference
	Cause *eventRow
}

// Class returns the CSS class that colours the change.
func (d difference) Class() string {
	return map[string]string{"added": "good", "removed": "bad"}[d.Change]
}

// Between returns the field values of the form that selects two points in time.
func (q *request) Between(from, to string) any { return struct{ From, To string }{from, to} }

// maxDifferences is the number of changes that the page shows. The API returns all of them.
const maxDifferences = 500

func (c *Console) loadCompare(q *request) (any, error) {
	if old, ok := q.Body.(*comparePage); ok {
		// A live update reuses the first result, so that a comparison with "now" keeps referring to
		// the time at which the page was opened.
		return old, nil
	}
	v := q.URL.Query()
	from := v.Get("from")
	from = cmp.Or(from, q.At, "1h")
	p := &comparePage{Shown: v.Get("loads") == "true"}
	var err error
	if p.Changes, err = c.Changes(from, v.Get("to"), p.Shown, q.disclosure()); err != nil {
		return nil, err
	}
	p.Took = textfmt.Duration(p.To.Time.Sub(p.From.Time))
	before, err := c.StatusAt(cmp.Or(p.From.At, p.From.Time.Format(time.RFC3339Nano)))
	after := c.Status()
	if err == nil && p.To.At != "" {
		after, err = c.StatusAt(p.To.At)
	}
	if err != nil {
		return nil, err
	}
	p.Changes.Changes = append(observedChanges(&before, &after), p.Changes.Changes...)
	slices.SortStableFunc(p.Changes.Changes, func(a, b api.Difference) int { return textfmt.Natural(a.Route, b.Route) })
	for i, d := range p.Changes.Changes {
		if i == maxDifferences {
			p.More = len(p.Changes.Changes) - i
			break
		}
		if n := len(p.Groups); n == 0 || p.Groups[n-1].Name != d.Route {
			p.Groups = append(p.Groups, changeGroup{Name: d.Route})
		}
		row := difference{Difference: d}
		if d.Cause != nil {
			row.Cause = &eventRow{*d.Cause, q}
		}
		g := &p.Groups[len(p.Groups)-1]
		g.Rows = append(g.Rows, row)
	}
	past, err := c.History(api.HistoryQuery{Until: p.To.At, Since: p.From.Time.Add(time.Millisecond).Format(time.RFC3339Nano), Loads: p.Shown})
	p.Between, p.Earlier = q.eventRows(past.Events), past.Earlier
	return p, err
}

// observedChanges lists the differences that are not in the Raft log: the leader, new replicas, and the
// reachability of replicas and workers.
func observedChanges(before, after *api.Status) (list []api.Difference) {
	add := func(route, detail string) {
		list = append(list, api.Difference{Change: "changed", Route: route, Detail: detail})
	}
	// A status has no replicas if this replica was not running at that time.
	if len(before.Replicas) > 0 && len(after.Replicas) > 0 && before.Cluster.Leader != after.Cluster.Leader {
		add("", "leader: "+cmp.Or(before.Cluster.Leader, "none")+" -> "+cmp.Or(after.Cluster.Leader, "none"))
	}
	reachability := map[bool]string{true: "reachable", false: "unreachable"}
	for _, a := range after.Replicas {
		if len(before.Replicas) > 0 && !slices.ContainsFunc(before.Replicas, func(b api.Replica) bool { return b.ID == a.ID }) {
			list = append(list, api.Difference{Change: "added", Detail: "replica " + a.Name})
		}
		if slices.ContainsFunc(before.Replicas, func(b api.Replica) bool { return b.Name == a.Name && b.Reachable != a.Reachable }) {
			add("", "replica "+a.Name+": "+reachability[!a.Reachable]+" -> "+reachability[a.Reachable])
		}
	}
	earlier := map[string]string{}
	for _, w := range before.Workers.Trouble {
		earlier[w.Route] = w.Status
	}
	for _, w := range after.Workers.Trouble {
		if earlier[w.Route] != w.Status {
			add(w.Route, "now "+w.Status+": "+w.Why)
		}
		delete(earlier, w.Route)
	}
	for route, status := range earlier {
		add(route, "no longer "+status)
	}
	return list
}
