package control

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
)

func (c *Call) ListRollouts(_ *endpoint.None) (api.Rollouts, error) {
	st := c.State()
	list := api.Rollouts{Rollouts: []api.Rollout{}, LiveVersions: stateview.AllLiveVersions(st)}
	for _, x := range st.Rollouts() {
		list.Rollouts = append(list.Rollouts, c.Observer.Rollout(st, x))
	}
	return list, nil
}

// ChangeRollout returns the handler of an action on an existing rollout.
func ChangeRollout(action fsm.RolloutAction) Handler[api.RolloutActionRequest, api.RolloutResult] {
	return func(c *Call, q *api.RolloutActionRequest) (api.RolloutResult, error) {
		if q.SkipJudgement && action != fsm.RolloutResume {
			return api.RolloutResult{}, api.InvalidField("skip_judgement", "skip_judgement applies only to start and resume")
		}
		x, err := findRollout(q, c.state)
		if err != nil {
			return api.RolloutResult{}, err
		}
		if err := checkRolloutBalancer(q, c, action, x); err != nil {
			return api.RolloutResult{}, err
		}
		before := c.Observer.Rollout(c.state, x)
		figures := fsm.Figures{
			New: fsm.Outcomes{Requests: before.New.Requests, Failures: before.New.Failures},
			Old: fsm.Outcomes{Requests: before.Old.Requests, Failures: before.Old.Failures},
		}
		command := x.Command(action, figures)
		command.Rollout.SkipsJudgement = q.SkipJudgement
		command.SetFailedWorkers(c.Observer.View().FailedFor(&command))
		change := c.plan(whatif.RolloutStep, withReason(q.Reason, command)...)
		// A rollback ends an emergency, so nothing but the lack of an old version may delay it.
		change.Force = q.Force || action == fsm.RolloutRollBack
		return c.commitRollout(change, before)
	}
}

// findRollout returns the rollout that q refers to.
func findRollout(q *api.RolloutActionRequest, st *fsm.State) (*fsm.Rollout, error) {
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
			api.ThereAre("there are no rollouts", rolloutChoices(st, st.Rollouts()))).In("context")
	}
	if len(found) > 1 {
		return nil, api.InvalidRequestError{Field: "context", Err: appid.Ambiguous(id, rolloutChoices(st, found))}
	}
	x := found[0]
	if q.Step != nil && *q.Step != x.Step {
		return nil, endpoint.Errorf(endpoint.Refused, "the rollout is now %s; check its figures, and repeat the action", x).In("step")
	}
	return x, nil
}

// checkRolloutBalancer refuses an action on x, the only rollout that q matches, if q could also mean another balancer's
// application. Staging's pipeline would otherwise act on production. A pause or rollback can be urgent, so it is
// refused only if no host name tells the two applications apart.
func checkRolloutBalancer(q *api.RolloutActionRequest, c *Call, action fsm.RolloutAction, x *fsm.Rollout) error {
	isUrgent := action == fsm.RolloutPause || action == fsm.RolloutRollBack
	if isUrgent && !appid.HasTwin(c.state, x) {
		return nil
	}
	id, err := resolveApplication(c.state, q.Context, "")
	if err != nil {
		return err
	}
	id, balancer := appid.Resolve(c.state, id, cmp.Or(q.Balancer, c.by.Balancer))
	if balancer == "" && appid.Qualifier(c.state, id, x.Balancer) != "" {
		return api.InvalidField("balancer", "%s is in several balancers, so specify one; its rollout is that of %s", id, appid.Choice(id.String(), x.Balancer))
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

// commitRollout commits an action, and returns the rollout after it.
func (c *Call) commitRollout(change *whatif.Change, before api.Rollout) (api.RolloutResult, error) {
	done, err := c.commit(change)
	if rejection, isRejected := errors.AsType[*api.Refused](err); isRejected {
		rejection.Hint = rolloutHint(c.state)
	}
	if err != nil {
		return api.RolloutResult{}, err
	}
	result := api.RolloutResult{Rollout: before, Index: done.index, Unconfirmed: c.Unconfirmed(done.index), Impact: change.Impact()}
	st, command := c.Raft.State().State, change.Commands[0]
	isStart := command.Rollout.ID == 0
	for _, x := range st.RolloutsAt(command.Rollout.Path) {
		sameTarget := x.Alias == command.Rollout.Alias && x.Balancer == command.Rollout.Balancer
		if x.ID == command.Rollout.ID || (isStart && sameTarget) {
			result.Rollout = c.Observer.Rollout(st, x)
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
