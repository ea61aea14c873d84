package console

import (
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/textfmt"
)

// maxWorkerApps is the number of applications per page on a worker's page.
const maxWorkerApps = 100

// workerPage shows whether one worker receives traffic and, if not, the cause and the remedy.
type workerPage struct {
	*workerRow // nil if the worker is unknown
	Name       string
	Known      bool
	List       *api.Workers
	Next       string // suggested next step
	Replicas   []replicaView
	Charts     *charts        // nil in a historical view
	Table      []workerAppRow // applications that match the search
	Search     search
	Pager      pager
}

// workerAppRow is an application on a worker's page, with the targets of its buttons.
type workerAppRow struct {
	workerApp
	Release api.Intent // set if the application has a drain or hold
}

// replicaView is one replica's view of a worker.
type replicaView struct {
	Replica  string
	Reaches  bool
	Known    bool // whether reachability is known; if false, ignore Reaches
	InFlight int64
	Counters *counters.Worker // nil if the replica did not respond
}

func (c *Console) loadWorker(q *request) (any, error) {
	list, err := q.listWorkers()
	if err != nil {
		return nil, err
	}
	p := &workerPage{Name: q.PathValue("route"), List: &list}
	q.Page.Title = p.Name
	rows := q.workerRows(&list)
	i := slices.IndexFunc(rows, func(r *workerRow) bool { return r.Route == p.Name })
	if i < 0 {
		return p, nil
	}
	p.workerRow, p.Known = rows[i], true
	p.setGrade()
	p.Next = nextStep(p.Worker)
	names := map[string]bool{}
	maps.Copy(names, p.Reachable)
	for name := range p.Hour.InFlight {
		names[name] = true
	}
	details := q.counters(counters.Query{Worker: p.Name})
	totals := map[string]*counters.Worker{}
	for _, r := range details {
		names[r.Name], totals[r.Name] = true, r.Worker
	}
	if details != nil {
		p.Charts = new(q.seriesCharts(details, "worker", p.Name))
	}
	for _, name := range slices.SortedFunc(maps.Keys(names), textfmt.Natural) {
		reaches, known := p.Reachable[name]
		p.Replicas = append(p.Replicas, replicaView{name, reaches, known, p.Hour.InFlight[name], totals[name]})
	}
	p.Search = parseSearch(q.URL.Query().Get("q"), contextsOf([]api.Worker{*p.Worker}))
	var fit []workerApp
	for i := range p.Contexts {
		if c := &p.Contexts[i]; p.Search.Text == "" || p.Search.matchesApp(c) || p.Search.matchesHost(c, nil) {
			fit = append(fit, newWorkerApp(p.Worker, c))
		}
	}
	slices.SortStableFunc(fit, func(a, b workerApp) int { return textfmt.Natural(a.Path, b.Path) })
	fit, p.Pager = paginate(q, fit, maxWorkerApps)
	holds := c.Status().Workers.Holds
	for _, app := range fit {
		row := workerAppRow{workerApp: app}
		if app.Hold != nil {
			row.Release = releaseOf(holds, p.Worker, app.Context)
		}
		p.Table = append(p.Table, row)
	}
	return p, nil
}

// nextStep returns the suggested next step for a worker.
func nextStep(w *api.Worker) string {
	if w.Awaited && w.Hold == nil {
		return "A running worker returns by itself, normally with its next STATUS. If it does not, check what listens at its address."
	}
	if len(w.Unasked) > 0 {
		return "Check the network to " + strings.Join(w.Unasked, ", ") + " before you stop or remove the worker, which may still be in use."
	}
	isOutOfService := w.Status == "draining" || w.Status == "held"
	if w.Type == fsm.TypeTCP && isOutOfService {
		return "You can stop the worker once its connections have closed. Release it to return it to service."
	}
	return nextSteps[w.Status]
}

// nextSteps maps a worker's status to the suggested next step.
var nextSteps = map[string]string{
	"new":         "The worker receives requests once it reports its load factor, usually within seconds.",
	"slow":        "The worker is hung, or all of its threads are busy. Check its log, or start another worker.",
	"down":        "The worker is running but does not accept requests. Check its log.",
	"suspect":     "Check the network between the worker and the replicas that cannot reach it.",
	"unreachable": "Restart the worker or correct its address. If it has been decommissioned, remove it.",
	"draining":    "You can stop the worker once its sessions are idle and no requests are in flight. Release it to return it to service.",
	"held":        "You can stop the worker once no requests are in flight. Release it to return it to service.",
}

// CounterHeads returns the headers of the columns with a worker's counters.
func (q *request) CounterHeads() []string {
	return []string{"Connections in use", "2xx", "4xx", "5xx", "Retried elsewhere", "Failed connects", "Sent", "Received"}
}
