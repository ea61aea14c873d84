package admin

import (
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/fsm"
)

// Outage is an application that lost its last worker through a failure.
type Outage struct {
	Context  string    `json:"context"`
	Aliases  []string  `json:"aliases"`                // at most MostAliases host names
	More     int       `json:"more_aliases,omitempty"` // number of omitted aliases
	Balancer string    `json:"balancer"`
	Worker   string    `json:"worker"` // the last worker
	Since    time.Time `json:"since"`  // when that worker was removed
	Why      string    `json:"why"`    // for example "its last worker, app-1, expired"
}

// Unavailable is an application whose clients cannot start a session, although it is not in
// maintenance mode.
type Unavailable struct {
	Context  string   `json:"context"`
	Hosts    []string `json:"hosts"`              // examples of the affected hosts; can be empty
	Partial  bool     `json:"partial,omitempty"`  // the path is served for other hosts, clients or replicas
	Rule     string   `json:"rule,omitempty"`     // the rule that routes the affected requests to Balancer
	Balancer string   `json:"balancer,omitempty"` // set only with Rule
	Replica  string   `json:"replica,omitempty"`  // set if only this replica's clients are affected
	Workers  []string `json:"workers"`            // the workers that have the application, or had it last
	Why      string   `json:"why"`
}

// Shortage is an item of shared.applications that has fewer available workers than its min_workers.
type Shortage struct {
	Context    string   `json:"context"`
	Hosts      []string `json:"hosts,omitempty"`
	Balancer   string   `json:"balancer,omitempty"`
	Available  int      `json:"available"`
	MinWorkers int      `json:"min_workers"`
}

// Why describes the shortage, for example as "1 available, min_workers is 2".
func (s Shortage) Why() string {
	return strconv.Itoa(s.Available) + " available, min_workers is " + strconv.Itoa(s.MinWorkers)
}

// Forgotten is the response to POST /api/v1/contexts/forget.
type Forgotten struct {
	Index       uint64   `json:"index"`
	Context     string   `json:"context"`
	Unconfirmed []string `json:"unconfirmed"` // replicas not known to have applied the change
}

// handleForget serves POST /api/v1/contexts/forget, which ends the outage of an application.
func (s *Server) handleForget(w http.ResponseWriter, r *http.Request) {
	var q struct {
		Context string `json:"context"`
		Alias   string `json:"alias"`
		Reason  string `json:"reason"`
	}
	if !decodeBody(w, r, &q) || !checkReason(w, q.Reason) {
		return
	}
	ctx, st, ok := s.beginCommand(w, r, commandTimeout)
	if !ok {
		return
	}
	if len(st.OutagesAt(fsm.Path(q.Context))) == 0 {
		q.Context = string(contextPath(q.Context))
	}
	command := fsm.Command{Op: fsm.OpForget, Context: fsm.Path(q.Context), Alias: q.Alias}
	if !checkForget(w, st, &command) {
		return
	}
	if index, ok := s.proposeAll(ctx, w, r, callerOf(r).name, q.Reason, []fsm.Command{command}); ok {
		writeJSON(w, http.StatusOK, Forgotten{Index: index, Context: q.Context, Unconfirmed: s.cfg.Operate.Unconfirmed(r.Context(), index)})
	}
}

// checkForget reports whether c would end an outage. If not, it writes the error response.
func checkForget(w http.ResponseWriter, st *fsm.State, c *fsm.Command) bool {
	path, outages := string(c.Context), st.OutagesAt(c.Context)
	var known []string
	switch why := st.NotYet(c); {
	case path == "" || path[0] != '/':
		writeFieldError(w, http.StatusBadRequest, "bad request", "context is "+quote(path)+": a context path must start with a slash", "context")
	case why != "":
		writeError(w, http.StatusConflict, "refused", why)
	case slices.ContainsFunc(outages, func(o *fsm.Outage) bool { return o.HasAlias(c.Alias) }):
		return true
	case len(outages) > 0:
		for _, o := range outages {
			known = append(known, o.Aliases...)
		}
		writeFieldError(w, http.StatusNotFound, "not found", path+" has no outage on the alias "+quote(c.Alias)+"; "+ThereAre("", known), "alias")
	case slices.ContainsFunc(st.Nodes(), func(n *fsm.Node) bool { return n.Context(c.Alias, c.Context) != nil }):
		writeFieldError(w, http.StatusConflict, "refused", path+" still has a registered worker; if that worker is permanently lost, first run `quorate workers remove NAME`", "context")
	case slices.ContainsFunc(st.Settings().Applications, func(a fsm.Application) bool { return a.Context == path && a.MinWorkers > 0 }):
		writeFieldError(w, http.StatusConflict, "refused", path+" has min_workers in shared.applications; remove that setting with `quorate config apply`", "context")
	default:
		for _, o := range st.Outages() {
			known = append(known, string(o.Path))
		}
		writeFieldError(w, http.StatusNotFound, "not found", "no outage of "+quote(path)+"; "+ThereAre("no application has an outage", slices.Compact(known)), "context")
	}
	return false
}
