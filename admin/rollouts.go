package admin

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/internal/textfmt"
)

// Rollouts is the response to GET /api/v1/rollouts.
type Rollouts struct {
	Rollouts     []Rollout     `json:"rollouts"`                // all rollouts that have not been finished
	LiveVersions []LiveVersion `json:"live_versions,omitempty"` // the results of earlier rollouts, also for applications without workers
}

// Rollout is a canary or blue/green deployment that has not been finished.
type Rollout struct {
	ID          int64  `json:"id"`                  // distinguishes successive rollouts of a context
	Context     string `json:"context"`             // the context path of the application
	Alias       string `json:"alias,omitempty"`     // the host name to which the rollout is restricted
	Application string `json:"application"`         // the [selector](sites.md#naming-an-application) by which actions refer to this rollout
	Balancer    string `json:"balancer"`            // the balancer of the application
	Qualifier   string `json:"qualifier,omitempty"` // the balancer, if commands must name it because another has the same application
	Target      string `json:"target"`              // the domain of the new version, or its workers
	State       string `json:"state"`               // `running`, `paused`, `complete` or `rolled_back`; `finished` only in the response to `finish`
	Percent     int    `json:"percent"`             // the new version's share of new sessions
	Step        int    `json:"step"`                // the number of steps started
	Manual      bool   `json:"manual"`              // each further step waits for a promotion
	RolloutPlan
	Since   time.Time `json:"since"`             // when the step started, or the rollout was rolled back
	By      string    `json:"by"`                // who started it or rolled it back; empty after an automatic rollback
	Reason  string    `json:"reason"`            // why it was started or rolled back
	Waiting string    `json:"waiting,omitempty"` // what the next step is waiting for
	Doubt   string    `json:"doubt,omitempty"`   // why the [judgement](deploying.md#how-a-version-is-judged) speaks against the next step
	// ActualPercent is the new version's share of new sessions, if that differs from `percent` because one
	// version has no available worker.
	ActualPercent *int       `json:"actual_percent,omitempty"`
	Deadline      *time.Time `json:"deadline,omitempty"` // when it is rolled back unless it is complete

	DoubtSince    time.Time `json:"doubt_since,omitzero"`     // since when there has been a doubt
	SkipJudgement bool      `json:"skip_judgement,omitempty"` // neither harm nor doubt stops it
	Overrule      string    `json:"overrule,omitempty"`       // the command that continues despite a doubt or a rollback

	OtherApplications []string `json:"other_applications,omitempty"` // the applications of the new version's workers that the rollout does not cover
	Warnings          []string `json:"warnings,omitempty"`           // how new visitors [bypass the rollout](problems.md#version_exposed), with the remedies in Markdown; not in the status

	New RolloutVersion `json:"new"` // the new version
	Old RolloutVersion `json:"old"` // the old version
}

// RolloutPlan holds the settings of shared.applications[].rollout. In a request, nil selects the default.
type RolloutPlan struct {
	Steps            []int    `json:"steps"`              // the percentages of new sessions, ending with 100
	Interval         *float64 `json:"interval"`           // the minimum duration of a step, in seconds
	MinRequests      *int     `json:"min_requests"`       // the minimum number of requests to the new version in a step
	MaxErrorIncrease *float64 `json:"max_error_increase"` // how far the new version's error rate can exceed the old one's, from 0 to 1
	OnFailure        *string  `json:"on_failure"`         // whether the new version keeps its sessions after a rollback (`drain`), or not (`hold`)
	PreviewClients   []string `json:"preview_clients"`    // the networks of testers, whose sessions start on the new version
	PreviewCookie    *string  `json:"preview_cookie"`     // a cookie, as `NAME=VALUE`, that marks a tester
}

// RolloutVersion describes one version in the current step or, once the analysis has ended, in the last.
type RolloutVersion struct {
	Workers  []string `json:"workers"`  // the workers of the version
	Requests int64    `json:"requests"` // its requests in the current step
	Failures int64    `json:"failures"` // how many of them failed, or were rejected by a limit

	// These counts are not kept once a rollout is complete or rolled back.
	ClientErrors int64 `json:"client_errors,omitempty"` // the 4xx responses
	Slow         int64 `json:"slow,omitempty"`          // the requests that took far longer than usual for the old version
	Hung         int64 `json:"hung,omitempty"`          // the slow requests that had no response for at least ten seconds
	Diverted     int64 `json:"diverted,omitempty"`      // the further requests that found no free slot, and went to the old version
}

// String returns a phrase such as "3 of 200 requests failed (1.5%)".
func (v RolloutVersion) String() string {
	if v.Requests == 0 {
		return "no requests"
	}
	parts := []string{fmt.Sprintf("%d of %d requests failed (%.1f%%)", v.Failures, v.Requests, 100*float64(v.Failures)/float64(v.Requests))}
	for _, x := range []struct {
		count int64
		what  string
	}{{v.ClientErrors, "got 4xx"}, {v.Slow - v.Hung, "slow"}, {v.Hung, "hung"}, {v.Diverted, "more went to the old version"}} {
		if x.count > 0 {
			parts = append(parts, fmt.Sprint(x.count, " ", x.what))
		}
	}
	return strings.Join(parts, ", ")
}

// Share returns the percentage of new sessions that the new version receives.
func (r *Rollout) Share() int { return *cmp.Or(r.ActualPercent, &r.Percent) }

// Substitution explains why the share differs from the percentage of the step, or returns "".
func (r *Rollout) Substitution() string {
	switch {
	case r.ActualPercent == nil:
		return ""
	case *r.ActualPercent == 0:
		return "the new version has no available worker, so it receives no new sessions"
	}
	return "the old version has no available worker, so the new one receives all new sessions"
}

// Name returns the selector of the rollout.
func (r *Rollout) Name() string { return cmp.Or(r.Application, r.Context) }

// Progress returns a phrase such as "paused at 25% to green (step 2 of 4)".
func (r *Rollout) Progress() string {
	if r.State == "rolled_back" {
		return "rolled back from " + r.Target
	}
	text := fmt.Sprintf("%s at %d%% to %s (step %d of %d)", r.State, r.Percent, r.Target, r.Step, len(r.Steps))
	if r.SkipJudgement {
		text += " without judgement"
	}
	return text
}

// Commands returns the commands with which an operator can continue and go back, by their purpose.
func (r *Rollout) Commands() map[string]string {
	command := func(action string) string {
		return textfmt.Command("quorate", "rollout", action).Operands(r.Name()).Flag("--balancer", r.Qualifier).String()
	}
	const goOn, end = "To continue", "To end it"
	goBack := "To undo it"
	if (r.Step > 0 && len(r.Old.Workers) == 0) || r.Share() > r.Percent {
		goBack += ", once an old worker is available"
	}
	commands := map[string]string{goBack: command("rollback")}
	switch {
	case r.State == "rolled_back":
		commands = map[string]string{end: command("finish")}
	case r.Step > 0 && len(r.New.Workers)+len(r.Old.Workers) == 0:
		return map[string]string{end: command("finish")}
	case r.State == "complete":
		commands[end] = command("finish")
	case r.Doubt != "":
	case r.State == "paused":
		commands[goOn] = command("resume")
	case r.Manual:
		commands[goOn] = command("promote")
	case len(r.New.Workers) > 0:
		commands[goOn+" now"] = command("promote")
	}
	if r.Overrule != "" {
		commands[goOn+" anyway"] = r.Overrule
	}
	return commands
}

func (s *Server) listRollouts(c *call, _ *endpoint.None) (Rollouts, error) {
	st, err := c.latestState()
	if err != nil {
		return Rollouts{}, err
	}
	list := Rollouts{Rollouts: []Rollout{}, LiveVersions: allLiveVersions(st)}
	for _, x := range st.Rollouts() {
		list.Rollouts = append(list.Rollouts, s.cfg.Rollout(st, x))
	}
	return list, nil
}

// RolloutActionRequest is the request for an action on an existing rollout.
type RolloutActionRequest struct {
	Context  string `json:"context" required:"true"` // the [application](sites.md#naming-an-application)
	Balancer string `json:"balancer,omitempty"`      // the balancer; required if several have the application, but for `pause` and `rollback` only if several have a rollout
	Reason   string `json:"reason,omitempty"`
	Step     *int   `json:"step,omitempty"`  // if set, the response is 409 at any other step
	Force    bool   `json:"force,omitempty"` // act even if an application would become unavailable, as a rollback always does

	SkipJudgement bool `json:"skip_judgement,omitempty"` // only for `resume`: from now on, neither harm nor doubt stops the rollout
}

func (q *RolloutActionRequest) validate() error { return checkReason(q.Reason) }

// changeRollout returns the handler of an action on an existing rollout.
func (s *Server) changeRollout(action fsm.RolloutAction) handler[RolloutActionRequest, RolloutResult] {
	return func(c *call, q *RolloutActionRequest) (RolloutResult, error) {
		if q.SkipJudgement && action != fsm.RolloutResume {
			return RolloutResult{}, invalidField("skip_judgement", "skip_judgement applies only to start and resume")
		}
		x, err := q.find(c.state)
		if err != nil {
			return RolloutResult{}, err
		}
		if err := q.checkBalancer(c, action, x); err != nil {
			return RolloutResult{}, err
		}
		before := s.cfg.Rollout(c.state, x)
		figures := fsm.Figures{
			New: fsm.Outcomes{Requests: before.New.Requests, Failures: before.New.Failures},
			Old: fsm.Outcomes{Requests: before.Old.Requests, Failures: before.Old.Failures},
		}
		command := x.Command(action, figures)
		command.Rollout.SkipsJudgement = q.SkipJudgement
		command.SetFailedWorkers(s.cfg.Failed(&command))
		// A rollback ends an emergency, so nothing but the lack of an old version may delay it.
		return s.proposeRollout(c, q.Reason, command, before, q.Force || action == fsm.RolloutRollBack)
	}
}

// find returns the rollout that q refers to.
func (q *RolloutActionRequest) find(st *fsm.State) (*fsm.Rollout, error) {
	id, err := resolveApplication(st, q.Context, "")
	if err != nil {
		return nil, err
	}
	id, balancer := appid.Resolve(st, id, q.Balancer)
	found := slices.DeleteFunc(appid.SelectRollouts(st, id), func(r *fsm.Rollout) bool {
		return balancer != "" && !strings.EqualFold(balancer, r.Balancer)
	})
	if len(found) == 0 {
		return nil, endpoint.Errorf(endpoint.NotFound, "no rollout of %s; %s", appid.InBalancer(strconv.Quote(q.Context), q.Balancer),
			ThereAre("there are no rollouts", rolloutChoices(st, st.Rollouts()))).In("context")
	}
	if len(found) > 1 {
		return nil, InvalidRequestError{Field: "context", Err: appid.Ambiguous(id, rolloutChoices(st, found))}
	}
	x := found[0]
	if q.Step != nil && *q.Step != x.Step {
		return nil, endpoint.Errorf(endpoint.Refused, "the rollout is now %s; check its figures, and repeat the action", x).In("step")
	}
	return x, nil
}

// checkBalancer refuses an action on x, the only rollout that q matches, if q could also mean another balancer's
// application. Staging's pipeline would otherwise promote production.
func (q *RolloutActionRequest) checkBalancer(c *call, action fsm.RolloutAction, x *fsm.Rollout) error {
	protectsUsers := action == fsm.RolloutPause || action == fsm.RolloutRollBack
	id, err := resolveApplication(c.state, q.Context, "")
	if err != nil || protectsUsers {
		return err
	}
	id, balancer := appid.Resolve(c.state, id, cmp.Or(q.Balancer, c.user.balancer))
	if balancer == "" && appid.Qualifier(c.state, id, x.Balancer) != "" {
		return invalidField("balancer", "%s is in several balancers, so specify one; its rollout is that of %s", id, appid.Choice(id.String(), x.Balancer))
	}
	return nil
}

// rolloutChoices returns the arguments that select each rollout.
func rolloutChoices(st *fsm.State, list []*fsm.Rollout) (choices []string) {
	for _, r := range list {
		choices = append(choices, appid.Choice(appid.OfRollout(st, r).String(), appid.RolloutQualifier(st, r)))
	}
	return choices
}

// proposeRollout proposes a command, and returns the rollout after it. Unless force is set, it refuses
// a command that would make an application unavailable.
func (s *Server) proposeRollout(c *call, reason string, command fsm.Command, before Rollout, force bool) (RolloutResult, error) {
	if err := c.checkScope(command); err != nil {
		return RolloutResult{}, err
	}
	command.Origin = fsm.FromOperator
	impact := s.impactOf(c.state, command)
	if len(impact) > 0 && !force {
		return RolloutResult{}, endpoint.Errorf(endpoint.Refused, "this would leave %s without a worker for new sessions; start, repair or release another worker first, roll back and start a rollout of one host, or add --force to promote or finish",
			textfmt.Some(impact, 10))
	}
	index, err := c.propose(reason, command)
	if e, ok := errors.AsType[*endpoint.Error](err); ok && e.Code == endpoint.Refused {
		e.Hint = rolloutHint(c.state)
	}
	if err != nil {
		return RolloutResult{}, err
	}
	result := RolloutResult{Rollout: before, Index: index, Unconfirmed: c.unconfirmed(index), Impact: impact}
	c.startTimeout()
	st, err := c.latestState() // this replica has applied the command, so a quorum is not needed again
	if err != nil {
		return result, err
	}
	isStart := command.Rollout.ID == 0
	for _, x := range st.RolloutsAt(command.Rollout.Path) {
		sameTarget := x.Alias == command.Rollout.Alias && x.Balancer == command.Rollout.Balancer
		if x.ID == command.Rollout.ID || (isStart && sameTarget) {
			result.Rollout = s.cfg.Rollout(st, x)
			return result, nil
		}
	}
	result.State = "finished"
	result.Waiting = ""
	result.Overrule = ""
	return result, nil
}

// rolloutHint returns the way out after the state has rejected an action on a rollout.
func rolloutHint(st *fsm.State) string {
	if len(st.Rollouts()) > 0 {
		return "Run `quorate rollout status` for the commands to continue and to go back"
	}
	return "Run `quorate rollout status` to see which workers have the live version, and `quorate rollout set-live` to change that without a rollout"
}

// RolloutResult is the response to an action on a rollout.
type RolloutResult struct {
	Rollout
	Index       uint64   `json:"index"`            // the log index of the change
	Unconfirmed []string `json:"unconfirmed"`      // the replicas that are [not known to have applied](#unconfirmed-changes) the change
	Impact      []string `json:"impact,omitempty"` // the applications that the change has [made unavailable](sites.md#checking-the-impact-of-a-change)
}
