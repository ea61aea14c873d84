package console

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/outcome"
)

const (
	maxApplicationRows = 50 // applications per page
	maxFleets          = 8  // maximum number of fleet columns
	maxMissing         = 20 // maximum length of applicationsPage.Missing
)

// applicationsPage is a matrix of applications and fleets (groups of workers that run the same
// applications).
type applicationsPage struct {
	List         api.Workers
	Search       search
	Total        int            // number of applications before filtering
	Lines        []*application // table rows, worst first
	Fleets       []*fleet       // table columns: the fleets that share a listed application, largest first
	More         int            // number of fleets without a column
	Pager        pager
	Unrouted     []*unroutedContext // the first contexts that shared.sites keeps requests from
	MoreUnrouted int
	Missing      []*api.Worker // workers with applications that were rejected for exceeding a limit
}

// application is a context path on a virtual host, aggregated over all workers.
type application struct {
	*api.Context        // the application as reported by its first worker
	Alias        string // a host name to tell it apart; set only if other virtual hosts have the same path
	unnamedAlias string // the Alias of the workers without a site at the same path, with which those for all hosts share their requests
	contextPath  string // set if Path is that of a declared site, and the context is outside it
	Total, Takes int    // number of workers that run the application, and of those accepting new sessions

	State       appState
	Recent      api.RecentRate   // the last minute's traffic
	Closed      *api.Intent      // the drain or hold on all workers; nil if there is none
	Outage      *api.Outage      // set if the application has lost its last worker
	Shortage    *api.Shortage    // set if it has fewer workers than min_workers
	Unavailable *api.Unavailable // set if some or all of its clients are not served
	Waiting     int              // the requests that wait for a worker

	hasVanished bool     // it has left its last worker gracefully, but still has clients
	failing     *verdict // set if the status reports the application as failing or affected
	notes       []workerNote
	key         appKey
	cells       []fleetCell
}

// fleetCell is the status of an application on a fleet.
type fleetCell struct {
	*fleet
	Takes int // number of workers that accept new sessions
}

// Total counts the workers of the fleet.
func (c *fleetCell) Total() int { return len(c.Workers) }

// Name returns the selector for the application. It has a host name only if the path is ambiguous.
func (a *application) Name() string {
	if a.Alias == "" {
		return a.Path
	}
	return a.Host + a.Path
}

// SelectorHost returns the host name with which an action names exactly this application: that of its identity, or *
// for the workers for all hosts. Any other application needs one only if it shares its path.
func (a *application) SelectorHost() string {
	if a.Host == "" && slices.Contains(a.Aliases, "*") && !fsm.Path(a.Path).IsTCP() {
		return cmp.Or(a.unnamedAlias, "*")
	}
	return cmp.Or(a.Host, a.Alias)
}

// ContextPath returns the path that the workers have registered.
func (a *application) ContextPath() string { return cmp.Or(a.contextPath, a.Path) }

// nameBySite gives an application whose context is outside the path of its site the URL of that site as its name.
func (a *application) nameBySite() {
	if a.SitePath == "" {
		return
	}
	named := *a.Context
	named.Path = a.SitePath
	a.contextPath = a.Path
	a.Context = &named
	a.Alias = a.Host
}

// HostParts splits the list of aliases at the points where a line can break.
func (a *application) HostParts() []string { return strings.SplitAfter(a.Hosts(), ",") }

// On returns the cell for fleet f, or nil if f does not run the application.
func (a *application) On(f *fleet) *fleetCell {
	i := slices.IndexFunc(a.cells, func(c fleetCell) bool { return c.fleet == f })
	if i < 0 {
		return nil
	}
	return &a.cells[i]
}

func (c *Console) loadApplications(q *request) (any, error) {
	list, err := q.listWorkers()
	if err != nil {
		return nil, err
	}
	fleets := groupIntoFleets(list.Workers)
	all := applicationsOn(fleets, &list, q.Recent(), q.failing())
	contexts := func(yield func(*api.Context) bool) {
		for _, a := range all {
			if !yield(a.Context) {
				return
			}
		}
	}
	p := &applicationsPage{List: list, Total: len(all), Search: parseSearch(q.URL.Query().Get("q"), contexts)}
	all = slices.DeleteFunc(all, func(a *application) bool {
		return p.Search.Text != "" && !p.Search.matchesApp(a.Context) && !p.Search.matchesHost(a.Context, nil)
	})
	slices.SortStableFunc(all, worstFirst)
	p.Lines, p.Pager = paginate(q, all, maxApplicationRows)
	// The column of a fleet that shares no application would only repeat the "All workers" column.
	listed := map[*fleet]bool{}
	for _, a := range p.Lines {
		for _, cell := range a.cells {
			listed[cell.fleet] = listed[cell.fleet] || len(a.cells) > 1
		}
	}
	p.Fleets = slices.DeleteFunc(fleets, func(f *fleet) bool { return !listed[f] })
	if p.More = len(p.Fleets) - maxFleets; p.More > 0 {
		p.Fleets = p.Fleets[:maxFleets]
	}
	for _, f := range p.Fleets {
		f.First = slices.MinFunc(f.Workers, func(a, b *api.Worker) int { return textfmt.Natural(a.Route, b.Route) }).Route
	}
	for i := range list.Workers {
		if w := &list.Workers[i]; len(w.Missing) > 0 && len(p.Missing) < maxMissing {
			p.Missing = append(p.Missing, w)
		}
	}
	unrouted := unroutedContextsOn(list.Workers)
	p.Unrouted = unrouted[:min(len(unrouted), maxApplicationRows)]
	p.MoreUnrouted = len(unrouted) - len(p.Unrouted)
	return p, nil
}

// applicationsOn lists the applications of the fleets and those without workers, in no particular
// order.
func applicationsOn(fleets []*fleet, list *api.Workers, recent api.RecentTraffic, failing []verdict) (all []*application) {
	size := 0
	for _, f := range fleets {
		size += len(f.Workers[0].Contexts)
	}
	// There can be tens of thousands of applications, so they share a few allocations.
	all = make([]*application, 0, size)
	memory, cells := make([]application, size), make([]fleetCell, size)
	known := make(map[appKey]*application, size)
	oneVHost := len(list.Outages)+len(list.Shortages)+len(list.Unavailable) == 0
	for _, f := range fleets {
		for at, c := range workerApps(f.Workers[0]) {
			if c.Displaced {
				continue // it is listed as not routed
			}
			a := known[at]
			if i := len(all); a == nil {
				a = &memory[i]
				a.Context = c
				a.key = at
				a.cells = cells[i : i : i+1]
				a.nameBySite()
				known[at] = a
				all = append(all, a)
				oneVHost = oneVHost && at.hosts == all[0].key.hosts && c.SitePath == ""
			}
			takes := f.Usable - f.off[at]
			a.cells = append(a.cells, fleetCell{f, takes})
			a.Total += len(f.Workers)
			a.Takes += takes
		}
	}
	all = withShortages(withVacantSites(all, list), list)
	for _, f := range failing {
		isListed := func(a *application) bool { return a.Path == f.Context && a.Host == f.Host }
		if (f.Cause == outcome.Vanished || f.waiting > 0) && !slices.ContainsFunc(all, isListed) {
			all = append(all, &application{Context: &api.Context{Path: f.Context, Host: f.Host, Aliases: textfmt.NonEmpty(f.Host)}, hasVanished: true})
			oneVHost = false
		}
	}
	if !oneVHost {
		addDistinguishingAliases(all)
	}
	unavailable := indexUnavailable(list.Unavailable)
	failingByName := map[string]*verdict{}
	for i := range failing {
		failingByName[failing[i].Host+failing[i].Context] = &failing[i]
	}
	for _, a := range all {
		a.Unavailable = unavailable.find(a)
		a.assess(list, &recent, failingByName)
	}
	return all
}

// addDistinguishingAliases sets Alias in the applications that share their path with another one.
func addDistinguishingAliases(all []*application) {
	users := make(map[string]int, len(all)) // by path
	unnamed := map[string]string{}          // by path
	for _, a := range all {
		users[a.Path]++
		if a.contextPath != "" {
			users[a.contextPath]++
		}
	}
	for _, a := range all {
		if users[a.Path] > 1 && len(a.Aliases) > 0 {
			a.Alias = cmp.Or(a.Host, a.Aliases[0])
			if a.Host == "" && a.Alias != "*" {
				unnamed[a.Path] = a.Alias
			}
		}
	}
	for _, a := range all {
		a.unnamedAlias = unnamed[a.Path]
	}
}

// worstFirst orders applications by state. Within a state, those with traffic precede idle ones.
func worstFirst(a, b *application) int {
	if a.State != b.State {
		return cmp.Compare(a.State, b.State)
	}
	if (a.Recent.Requests > 0) != (b.Recent.Requests > 0) {
		return cmp.Compare(b.Recent.Requests, a.Recent.Requests)
	}
	return cmp.Or(textfmt.Natural(a.Path, b.Path), textfmt.Natural(a.Alias, b.Alias))
}
