package api

import (
	"cmp"
	"fmt"
	"strings"
	"time"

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

// RolloutActionRequest is the request for an action on an existing rollout.
type RolloutActionRequest struct {
	Context  string `json:"context" required:"true"` // the [application](sites.md#naming-an-application)
	Balancer string `json:"balancer,omitempty"`      // the balancer; required if several have the application, but for `pause` and `rollback` only if several have a rollout
	Reason   string `json:"reason,omitempty"`
	Step     *int   `json:"step,omitempty"`  // if set, the response is 409 at any other step
	Force    bool   `json:"force,omitempty"` // act even if an application would become unavailable, as a rollback always does

	SkipJudgement bool `json:"skip_judgement,omitempty"` // only for `resume`: from now on, neither harm nor doubt stops the rollout
}

func (q *RolloutActionRequest) Validate() error { return checkReason(q.Reason) }

// RolloutResult is the response to an action on a rollout.
type RolloutResult struct {
	Rollout
	Index       uint64   `json:"index"`            // the log index of the change
	Unconfirmed []string `json:"unconfirmed"`      // the replicas that are [not known to have applied](#unconfirmed-changes) the change
	Impact      []string `json:"impact,omitempty"` // the applications that the change has [made unavailable](checking-changes.md#checking-the-impact-of-a-change)
}

// RolloutRequest is the body of POST /api/v1/rollouts/start.
type RolloutRequest struct {
	Context   string   `json:"context" required:"true"` // the [application](sites.md#naming-an-application)
	Alias     string   `json:"alias"`                   // restricts the rollout to this host name
	Balancer  string   `json:"balancer"`                // the balancer; required if several have the application
	To        string   `json:"to"`                      // the domain of the new version; either this or `to_workers` is required
	ToWorkers []string `json:"to_workers"`              // the workers of the new version
	Manual    bool     `json:"manual"`                  // each further step waits for a promotion
	Reason    string   `json:"reason"`
	// Deadline is the number of seconds after which the rollout is rolled back, unless it is complete. 0 means
	// no deadline.
	Deadline float64 `json:"deadline,omitempty"`
	// ReuseWorkers lets the rollout start although its workers have not registered the application again
	// since their version was replaced or rolled back.
	ReuseWorkers bool `json:"reuse_workers,omitempty"`
	// SkipJudgement lets the rollout continue despite harm or doubt.
	SkipJudgement bool `json:"skip_judgement,omitempty"`
	RolloutPlan
}

// maxDeadline is the longest deadline of a rollout, in seconds.
const maxDeadline = 366 * 24 * 3600

func (q *RolloutRequest) Validate() error {
	if q.Deadline < 0 || q.Deadline > maxDeadline {
		return InvalidField("deadline", "deadline is %v: must be 0 to %d seconds", q.Deadline, maxDeadline)
	}
	return checkReason(q.Reason)
}
