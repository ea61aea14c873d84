package fsm

import (
	"slices"
	"strconv"
	"strings"
)

// A RolloutPlan holds the steps of a rollout, and the conditions for advancing and rolling back.
type RolloutPlan struct {
	Steps            []int // ascending percentages of new sessions, up to 100; empty in an Application without a plan
	Interval         int64 // the minimum duration of a step, in ms
	MinRequests      int   // the minimum number of requests to the new version in a step
	MaxErrorIncrease int   // the limit of the new version's error rate above the old one's, in parts per million
	HoldOnFailure    bool  // a rollback also moves the sessions of the new version

	// Testers start their sessions on the new version, even at 0%.
	PreviewClients []string // networks
	PreviewCookie  string   // NAME=VALUE
}

// DefaultRolloutPlan returns the plan for an application that has none.
func DefaultRolloutPlan() RolloutPlan {
	return RolloutPlan{Steps: []int{5, 25, 50, 100}, Interval: 5 * 60_000, MinRequests: 200, MaxErrorIncrease: 20_000}
}

// OnFailure returns "hold" or "drain".
func (p *RolloutPlan) OnFailure() string {
	if p.HoldOnFailure {
		return "hold"
	}
	return "drain"
}

// CheckRolloutSteps returns the reason why a list of steps is invalid, or "".
func CheckRolloutSteps(steps []int) string {
	hasValidEnds := len(steps) > 0 && steps[0] >= 1 && steps[len(steps)-1] == 100
	hasRepetition := len(slices.Compact(slices.Clone(steps))) < len(steps)
	if !hasValidEnds || !slices.IsSorted(steps) || hasRepetition {
		return "must be ascending percentages that end with 100, such as 5, 25, 100"
	}
	return ""
}

// CheckPreviewCookie returns the reason why a preview cookie is invalid, or "".
func CheckPreviewCookie(cookie string) string {
	name, value, _ := strings.Cut(cookie, "=")
	isComplete := name != "" && value != ""
	isForbidden := func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`",;\`, r) }
	if !isComplete || len(cookie) > maxName || strings.ContainsFunc(cookie, isForbidden) {
		return "must be NAME=VALUE in at most 255 ASCII characters, without spaces, quotes, commas or semicolons"
	}
	return ""
}

// MaxPreviewClients is the maximum length of RolloutPlan.PreviewClients.
const MaxPreviewClients = 100

// planFields lists the fields of the plan in a record of type R, in encoding order.
func planFields[R any](plan func(*R) *RolloutPlan) fieldTable[R] {
	const bad = "the plan of a rollout has an invalid value"
	return fieldTable[R]{
		newField("rollout.steps", func(r *R) *[]int { return &plan(r).Steps }, portsCodec, nil,
			validator(bad, func(steps []int) bool { return len(steps) == 0 || CheckRolloutSteps(steps) == "" })),
		newField("rollout.interval", func(r *R) *int64 { return &plan(r).Interval }, millisCodec, 0, validator(bad, notNegative[int64])),
		newField("rollout.min_requests", func(r *R) *int { return &plan(r).MinRequests }, intCodec, 0, validator(bad, notNegative[int])),
		newField("rollout.max_error_increase", func(r *R) *int { return &plan(r).MaxErrorIncrease }, intCodec.withText(func(ppm int) string { return strconv.Itoa(ppm) + "e-6" }), 0,
			validator(bad, notNegative[int])),
		newField("rollout.on_failure", func(r *R) *bool { return &plan(r).HoldOnFailure }, boolCodec, false, nil),
		newField("rollout.preview_clients", func(r *R) *[]string { return &plan(r).PreviewClients }, networksCodec, nil,
			validator(bad, func(list []string) bool { return len(list) <= MaxPreviewClients })),
		newField("rollout.preview_cookie", func(r *R) *string { return &plan(r).PreviewCookie }, textCodec, "", validator(bad, isShortName)),
	}
}
