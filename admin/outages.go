package admin

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

// Outage is an application that lost its last worker through a failure.
type Outage struct {
	Context  string    `json:"context"`                // the context path
	Host     string    `json:"host,omitempty"`         // the host name in the application's [identity](sites.md#naming-an-application), if it has one
	Aliases  []string  `json:"aliases"`                // the first 100 host names
	More     int       `json:"more_aliases,omitempty"` // the number of further host names
	Balancer string    `json:"balancer"`               // the balancer of the last worker
	Worker   string    `json:"worker"`                 // the last worker
	Since    time.Time `json:"since"`                  // when that worker was removed
	Why      string    `json:"why"`                    // the cause, such as `its last worker, app-1, expired`

	SitePath string `json:"site_path,omitempty"` // the path of the declared site that the context served from outside that path
}

// Unavailable is an application whose clients cannot start a session, although it is not in
// maintenance mode.
type Unavailable struct {
	Context  string   `json:"context"`            // the context path
	Host     string   `json:"host,omitempty"`     // the host name in the application's [identity](sites.md#naming-an-application), if it has one
	Hosts    []string `json:"hosts"`              // examples of the affected hosts; can be empty
	Partial  bool     `json:"partial,omitempty"`  // the path is served for other hosts, clients or replicas
	Rule     string   `json:"rule,omitempty"`     // the rule that routes the affected requests, if any
	Balancer string   `json:"balancer,omitempty"` // the balancer that this rule selects, or that of a declared site without workers
	Replica  string   `json:"replica,omitempty"`  // set if only the named replica's clients are affected
	Workers  []string `json:"workers"`            // the workers that have the application, or had it last
	Why      string   `json:"why"`                // the cause, such as `app-1 held`
}

// Shortage is an item of shared.applications that has fewer available workers than its min_workers.
type Shortage struct {
	Context    string   `json:"context"`            // the context path of the item
	Hosts      []string `json:"hosts,omitempty"`    // its `hosts`, if set
	Balancer   string   `json:"balancer,omitempty"` // its `balancer`, if set
	Available  int      `json:"available"`          // the number of available workers
	MinWorkers int      `json:"min_workers"`        // the configured minimum
}

// Why describes the shortage, for example as "1 available, min_workers is 2".
func (s Shortage) Why() string {
	return strconv.Itoa(s.Available) + " available, min_workers is " + strconv.Itoa(s.MinWorkers)
}

// Forgotten is the response to POST /api/v1/contexts/forget.
type Forgotten struct {
	Index       uint64   `json:"index"`       // the log index of the change
	Context     string   `json:"context"`     // the context path
	Unconfirmed []string `json:"unconfirmed"` // the replicas that are [not known to have applied](#unconfirmed-changes) the change
}

// ForgetOutageRequest is the request to end the outage of an application.
type ForgetOutageRequest struct {
	Context string `json:"context" required:"true"` // the [application](sites.md#naming-an-application)
	Alias   string `json:"alias,omitempty"`         // ends only the outage on this host name
	Reason  string `json:"reason,omitempty"`
}

func (q *ForgetOutageRequest) validate() error {
	if q.Context == "" {
		return errNoContextPath(q.Context)
	}
	return checkReason(q.Reason)
}

func (s *Server) forgetOutage(c *call, q *ForgetOutageRequest) (Forgotten, error) {
	id, err := resolveApplication(c.state, q.Context, q.Alias)
	if err != nil {
		return Forgotten{}, err
	}
	path := id.Path
	q.Alias = id.Host
	if !hasOutage(c.state, path, q.Alias) {
		q.Alias, _ = c.state.SiteOfContext(q.Alias, path)
		path = outerOutagePath(c.state, path, q.Alias)
	}
	command := fsm.Command{Op: fsm.OpForget, Context: path, Alias: q.Alias}
	if err := checkOutage(c.state, path, q.Alias); err != nil {
		return Forgotten{}, err
	}
	if sites := sitesWithOutage(c.state, path); q.Alias == "" && len(sites) > 1 {
		return Forgotten{}, InvalidRequestError{Field: "context", Err: appid.Ambiguous(id, sites)}
	}
	index, err := c.propose(q.Reason, command)
	return Forgotten{Index: index, Context: string(path), Unconfirmed: c.unconfirmed(index)}, err
}

func hasOutage(st *fsm.State, path fsm.Path, alias string) bool {
	return slices.ContainsFunc(st.OutagesAt(path), func(o *fsm.Outage) bool { return o.HasAlias(alias) })
}

// outerOutagePath returns the path under which the outage of a site is stored, if its context is outside the
// site's path. Otherwise it returns the given path.
func outerOutagePath(st *fsm.State, path fsm.Path, alias string) fsm.Path {
	if alias == "" || hasOutage(st, path, alias) {
		return path
	}
	sitePaths := appid.SitePathsOf(st)
	for _, o := range st.Outages() {
		if o.HasAlias(alias) && sitePaths.Of(o.Balancer, o.Aliases, o.Path) == path {
			return o.Path
		}
	}
	return path
}

// checkOutage returns an error unless an application has an outage. An empty alias stands for any.
func checkOutage(st *fsm.State, path fsm.Path, alias string) error {
	id := appid.ID{Host: alias, Path: path}
	if hasOutage(st, path, alias) {
		return nil
	}
	for _, n := range st.Nodes() {
		if n.Context(alias, path) != nil {
			remove := textfmt.Command("quorate", "workers", "remove").Operands(string(n.Route))
			return endpoint.Errorf(endpoint.Refused, "%s still has a registered worker; if that worker is permanently lost, first run `%s`", id, remove).In("context")
		}
	}
	for _, a := range st.Settings().Applications {
		requiresWorkers := a.Context == string(path) && a.MinWorkers > 0
		if requiresWorkers && (len(a.Hosts) == 0 || id.Selects(a.Hosts, path)) {
			return endpoint.Errorf(endpoint.Refused, "%s has min_workers in shared.applications; remove that setting with `quorate config apply`", id).In("context")
		}
	}
	var known []appid.ID
	for _, o := range st.Outages() {
		known = append(known, appid.ID{Host: appid.MainHost(st, o.Aliases, o.Worker, ""), Path: o.Path})
	}
	hint := "no application has an outage"
	if len(known) > 0 {
		hint = "known names: " + appid.Suggest(id, known)
	}
	field := "context"
	if len(st.OutagesAt(path)) > 0 {
		field = "alias"
	}
	return endpoint.Errorf(endpoint.NotFound, "no outage of %q; %s", id, hint).In(field)
}

// sitesWithOutage returns a selector for each site that has an outage at a path.
func sitesWithOutage(st *fsm.State, path fsm.Path) (selectors []string) {
	for _, o := range st.OutagesAt(path) {
		host := cmp.Or(appid.MainHost(st, o.Aliases, o.Worker, ""), fsm.Lower(o.Aliases[0]))
		selectors = append(selectors, appid.ID{Host: host, Path: path}.String())
	}
	slices.Sort(selectors)
	return slices.Compact(selectors)
}
