package console

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
)

// overviewPage is the start page. It shows whether clients are being served, and then the health of
// the cluster, its problems and their remedies.
// A historical view shows as much of this as the replica recorded.
type overviewPage struct {
	Clients  clientHealth
	Health   health
	Status   api.Status
	Troubles []problemGroup
	Replicas []replicaRow
	First    *onboarding // registration instructions; set only while no worker is registered

	// Lost lists unhealthy workers, and Held lists drains and holds. More reports whether any list
	// on the page was truncated.
	Lost []api.WorkerTrouble
	Held []api.Intent
	More bool
}

// problemGroup holds all occurrences of one kind of problem.
type problemGroup struct {
	problem.Kind
	Cause  string
	Advice string // Markdown
	Cases  []api.Problem
	Help   []link
}

type link struct{ Text, URL string }

// replicaRow is a row of the replica table.
type replicaRow struct {
	api.Replica
	Self    bool   // the replica that serves this page
	URL     string // URL of its console, if the browser can reach it directly
	Behind  uint64 // number of log entries that the replica lags behind
	Reaches int    // number of workers it can reach
	CutOff  bool   // another replica reaches more workers
	MayStop bool
	Then    string // what would happen if the replica were stopped
}

func (c *Console) loadOverview(q *request) (any, error) {
	s, err := q.viewedStatus()
	if err != nil {
		return nil, err
	}
	const limit = 5
	lost, held := s.Workers.Trouble, s.Workers.Holds
	o := overviewPage{Health: c.healthOf(&s), Status: s, Troubles: q.groupProblems(&s), Replicas: q.replicaRows(&s),
		Lost: lost[:min(len(lost), limit)], Held: held[:min(len(held), limit)], More: max(len(lost), len(held)) > limit}
	list, err := q.listWorkers()
	if err != nil {
		return nil, err
	}
	o.Clients = c.clients.get(&list, q.Recent(), verdictsOf(&s))
	o.Clients.addProblems(s.Problems)
	if o.Clients.Colour != "bad" && slices.ContainsFunc(list.Workers, func(w api.Worker) bool { return w.Unobserved && w.Usable }) {
		o.Clients.health = health{"Unknown", "some", "No replica recorded whether the workers were reachable at that time."}
	}
	isEmpty := s.Workers.Total == 0 && o.Clients.Total == 0 && len(s.Workers.Failing) == 0
	if q.At == "" && s.Cluster.ID != "" && isEmpty {
		o.First = q.newOnboarding(&s)
	}
	return &o, nil
}

// groupProblems groups the problems by kind and cause, so that the advice appears only once. It has the names
// of the first problem.
func (q *request) groupProblems(s *api.Status) (list []problemGroup) {
	for _, p := range s.Problems {
		i := slices.IndexFunc(list, func(t problemGroup) bool { return t.Code == p.Code && t.Cause == p.Cause })
		if i < 0 {
			i = len(list)
			list = append(list, problemGroup{Kind: problem.For(p.Code, p.Cause), Cause: p.Cause, Advice: s.Advice(p), Help: q.helpLinks(&p)})
		}
		list[i].Cases = append(list[i].Cases, p)
	}
	slices.SortStableFunc(list, func(a, b problemGroup) int { return cmp.Compare(a.Severity, b.Severity) }) // errors before warnings
	return list
}

// helpPages maps problem codes to the pages that help to diagnose or fix them.
var helpPages = map[string][]string{
	problem.NoUsableWorker: {"/why", "/workers"},
	problem.AliasUnserved:  {"/why", "/workers"},
	problem.WorkerRefused:  {"/workers"},
	problem.OverLimit:      {"/workers", "/settings"},
	problem.ConfigDiffers:  {"/settings"},
	problem.FewVoters:      {"/settings"},
	problem.ZoneUndefined:  {"/settings"},
	problem.NoLeader:       {"/time"},
	problem.ChangesUndone:  {"/time"},
	problem.ClockSkew:      {"/time"},
}

// helpLinks returns links to the pages that help with a problem.
func (q *request) helpLinks(p *api.Problem) (list []link) {
	for _, page := range q.menu {
		switch {
		case !slices.Contains(helpPages[p.Code], page.Path):
		case page.Path == "/why":
			list = append(list, link{"Trace " + textfmt.Short(p.Context), q.To(page.Path, "url", aliasURL(p.Alias)+p.Context)})
		default:
			list = append(list, link{page.Title, q.To(page.Path)})
		}
	}
	return list
}

func aliasURL(alias string) string {
	if alias == "" || strings.HasPrefix(alias, "*") {
		return ""
	}
	return "http://" + alias
}

func (q *request) replicaRows(s *api.Status) (list []replicaRow) {
	fewest := s.Workers.Total
	for _, r := range s.Replicas {
		if r.Reachable {
			fewest = min(fewest, r.UnreachableWorkers)
		}
	}
	others := q.peerLinks(s)
	for _, r := range s.ReplicasByName() {
		row := replicaRow{Replica: r, Self: r.ID == s.Replica.ID, Reaches: max(0, s.Workers.Total-r.UnreachableWorkers), CutOff: r.UnreachableWorkers > fewest}
		// Peer reports can be a second old, so every replica appears slightly behind. Show the gap
		// only if it persists long enough to be reported as a problem.
		if slices.ContainsFunc(s.Problems, func(p api.Problem) bool { return p.Code == problem.Lagging && p.Replica == r.Name }) {
			row.Behind = s.Lag(r)
		}
		if i := slices.IndexFunc(others, func(o peerLink) bool { return o.id == r.ID && o.Tunnel == "" }); i >= 0 {
			row.URL = others[i].URL
		}
		row.MayStop, row.Then = q.MayStop(s, &r)
		list = append(list, row)
	}
	return list
}
