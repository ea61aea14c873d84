package admin

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
)

// Rollouts is the response to GET /api/v1/rollouts.
type Rollouts struct {
	Rollouts []Rollout `json:"rollouts"`
}

// Rollout is a canary or blue/green deployment that has not been finished.
type Rollout struct {
	ID       int64  `json:"id"` // distinguishes successive rollouts of a context
	Context  string `json:"context"`
	Alias    string `json:"alias,omitempty"`
	Balancer string `json:"balancer"`
	Target   string `json:"target"`  // the domain of the new version, or its workers
	State    string `json:"state"`   // running, paused, complete or rolled_back; finished only in the response to that action
	Percent  int    `json:"percent"` // the new version's share of new sessions
	Step     int    `json:"step"`    // the number of steps started
	Manual   bool   `json:"manual"`
	RolloutPlan
	Since   time.Time `json:"since"`             // when the step started, or the rollout was rolled back
	By      string    `json:"by"`                // who started it or rolled it back; empty after an automatic rollback
	Reason  string    `json:"reason"`            // why
	Waiting string    `json:"waiting,omitempty"` // what the next step is waiting for

	New RolloutVersion `json:"new"`
	Old RolloutVersion `json:"old"`
}

// RolloutPlan holds the settings of shared.applications[].rollout. In a request, nil selects the default.
type RolloutPlan struct {
	Steps            []int    `json:"steps"`
	Interval         *float64 `json:"interval"` // in seconds
	MinRequests      *int     `json:"min_requests"`
	MaxErrorIncrease *float64 `json:"max_error_increase"`
	OnFailure        *string  `json:"on_failure"`
	PreviewClients   []string `json:"preview_clients"`
	PreviewCookie    *string  `json:"preview_cookie"`
}

// RolloutVersion describes one version in the current step or, once the analysis has ended, in the last.
type RolloutVersion struct {
	Workers  []string `json:"workers"`
	Requests int64    `json:"requests"`
	Failures int64    `json:"failures"`
}

// String returns a phrase such as "3 of 200 requests failed (1.5%)".
func (v RolloutVersion) String() string {
	if v.Requests == 0 {
		return "no requests"
	}
	return fmt.Sprintf("%d of %d requests failed (%.1f%%)", v.Failures, v.Requests, 100*float64(v.Failures)/float64(v.Requests))
}

// Progress returns a phrase such as "paused at 25% to green (step 2 of 4)".
func (r *Rollout) Progress() string {
	if r.State == "rolled_back" {
		return "rolled back from " + r.Target
	}
	return fmt.Sprintf("%s at %d%% to %s (step %d of %d)", r.State, r.Percent, r.Target, r.Step, len(r.Steps))
}

// rolloutActions lists the actions on an existing rollout. The drain role can only limit the damage.
var rolloutActions = map[string]struct {
	action fsm.RolloutAction
	role   string
}{
	"pause": {fsm.RolloutPause, roleDrain}, "rollback": {fsm.RolloutRollBack, roleDrain},
	"resume": {fsm.RolloutResume, roleAdmin}, "promote": {fsm.RolloutPromote, roleAdmin}, "finish": {fsm.RolloutFinish, roleAdmin},
}

func (s *Server) rolloutRoutes() []route {
	if s.cfg.Rollout == nil {
		return nil
	}
	table := []route{
		{pattern: "GET /api/v1/rollouts", role: roleView, handler: s.handleRollouts},
		{pattern: "POST /api/v1/rollouts/start", role: roleAdmin, maxBody: maxSmallBody, handler: s.handleStartRollout},
	}
	for name, x := range rolloutActions {
		table = append(table, route{pattern: "POST /api/v1/rollouts/" + name, role: x.role, maxBody: maxSmallBody,
			handler: func(w http.ResponseWriter, r *http.Request) { s.changeRollout(w, r, x.action) }})
	}
	return table
}

func (s *Server) handleRollouts(w http.ResponseWriter, r *http.Request) {
	if _, st, ok := s.beginCommand(w, r, commandTimeout); ok {
		list := Rollouts{[]Rollout{}}
		for _, x := range st.Rollouts() {
			list.Rollouts = append(list.Rollouts, s.cfg.Rollout(st, x))
		}
		writeJSON(w, http.StatusOK, list)
	}
}

func (s *Server) changeRollout(w http.ResponseWriter, r *http.Request, action fsm.RolloutAction) {
	var q struct {
		Context string `json:"context"`
		Reason  string `json:"reason"`
		Step    *int   `json:"step"` // if set, the action is refused at any other step
	}
	if !decodeBody(w, r, &q) || !checkReason(w, q.Reason) {
		return
	}
	ctx, st, ok := s.beginCommand(w, r, commandTimeout)
	if !ok {
		return
	}
	x := st.Rollout(contextPath(q.Context))
	if x == nil {
		var paths []string
		for _, x := range st.Rollouts() {
			paths = append(paths, string(x.Path))
		}
		writeFieldError(w, http.StatusNotFound, "not found", "no rollout of "+quote(q.Context)+"; "+ThereAre("there are no rollouts", paths), "context")
		return
	}
	if q.Step != nil && *q.Step != x.Step {
		writeFieldError(w, http.StatusConflict, "refused", "the rollout is now "+x.String(), "step")
		return
	}
	before := s.cfg.Rollout(st, x)
	figures := fsm.Figures{New: fsm.Outcomes{Requests: before.New.Requests, Failures: before.New.Failures}, Old: fsm.Outcomes{Requests: before.Old.Requests, Failures: before.Old.Failures}}
	s.proposeRollout(ctx, w, r, q.Reason, x.Command(action, figures), before)
}

// proposeRollout proposes c, and responds with the rollout after it.
func (s *Server) proposeRollout(ctx context.Context, w http.ResponseWriter, r *http.Request, reason string, c fsm.Command, before Rollout) {
	c.Gone = s.cfg.Failed(&c)
	index, ok := s.proposeAll(ctx, w, r, callerOf(r).name, reason, []fsm.Command{c})
	if !ok {
		return
	}
	result := RolloutResult{Rollout: before, Index: index, Unconfirmed: s.cfg.Operate.Unconfirmed(r.Context(), index)}
	_, st, ok := s.beginCommand(w, r, commandTimeout)
	if !ok {
		return
	}
	if x := st.Rollout(c.Rollout.Path); x != nil {
		result.Rollout = s.cfg.Rollout(st, x)
	} else {
		result.State, result.Waiting = "finished", ""
	}
	writeJSON(w, http.StatusOK, result)
}

// RolloutResult is the response to an action on a rollout.
type RolloutResult struct {
	Rollout
	Index       uint64   `json:"index"`
	Unconfirmed []string `json:"unconfirmed"` // replicas not known to have applied the action
}

// contextPath removes a trailing slash, as in shared.applications.
func contextPath(path string) fsm.Path {
	if path == "/" {
		return "/"
	}
	return fsm.Path(strings.TrimSuffix(path, "/"))
}
