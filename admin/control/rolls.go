package control

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
)

// resolveRollKey replaces the context and the alias with those under which the record is stored.
func resolveRollKey(k *api.RollKey, st *fsm.State) error {
	id, err := resolveApplication(st, k.Context, k.Alias)
	if err != nil {
		return err
	}
	for _, r := range st.Rolls() {
		if r.Run != k.Run {
			continue
		}
		if stored := (appid.ID{Host: r.Alias, Path: r.Path}); stored == k.ID() {
			return nil
		} else if stored != id {
			return endpoint.Errorf(endpoint.NotFound, "run %d is a rolling deployment of %s, not of %s", k.Run, stored, id).In("context")
		}
	}
	k.Context, k.Alias = string(id.Path), id.Host
	return nil
}

func (c *Call) ListRolls(_ *endpoint.None) (api.Rolls, error) {
	st := c.State()
	list := api.Rolls{Rolls: []api.Roll{}, Recorded: true}
	for _, r := range st.Rolls() {
		list.Rolls = append(list.Rolls, c.Observer.Roll(r))
	}
	return list, nil
}

// StartRoll stores the record of a rolling deployment.
func (c *Call) StartRoll(q *api.RollStartRequest) (api.RollResult, error) {
	if err := resolveRollKey(&q.RollKey, c.state); err != nil {
		return api.RollResult{}, err
	}
	if _, err := q.Command(); err != nil {
		return api.RollResult{}, err
	}
	if whatif.RollOf(c.state, fsm.Path(q.Context), q.Replaces).Run == 0 && !appid.Exists(c.state, q.ID()) {
		return api.RollResult{}, unknownApplication(c.state, q.ID())
	}
	if err := checkRollBalancer(q, c.state); err != nil {
		return api.RollResult{}, err
	}
	command, err := q.Command()
	if err != nil {
		return api.RollResult{}, err
	}
	change := c.plan(0, command)
	change.DryRun = q.DryRun
	if q.DryRun || q.ToBalancer != "" {
		change.Kind = whatif.RollStart
	}
	done, err := c.commit(change)
	return api.RollResult{Index: done.index}, err
}

// checkRollBalancer sets the default of q.Balancer. It refuses workers of several balancers, unless an operator has
// listed them or an earlier run had them.
func checkRollBalancer(q *api.RollStartRequest, st *fsm.State) error {
	if q.ToBalancer != "" {
		if q.Balancer == "" || fsm.Lower(q.Balancer) == fsm.Lower(q.ToBalancer) {
			return api.InvalidField("balancer", "balancer is %q: must be the balancer that the workers leave for %q", q.Balancer, q.ToBalancer)
		}
		return nil
	}
	r, err := q.ToRoll(q.Workers)
	if err != nil {
		return err
	}
	earlier := whatif.RollOf(st, fsm.Path(q.Context), q.Replaces)
	switch names := st.BalancersOf(r); {
	case len(names) == 0:
		q.Balancer = cmp.Or(q.Balancer, earlier.Balancer)
	case q.Balancer != "" && !slices.Equal(names, []string{fsm.Lower(q.Balancer)}):
		return api.InvalidField("balancer", "balancer is %q, but the workers are in %s: list only its workers", q.Balancer, strings.Join(names, ", "))
	case len(names) == 1:
		q.Balancer = names[0]
	case earlier.Balancer != "" && slices.Equal(names, st.BalancersOf(earlier)): // a worker has returned in another one
		q.Balancer = earlier.Balancer
	case !q.Explicit && len(st.BalancersOf(earlier)) < 2:
		return api.InvalidField("balancer", "%s is in several balancers, so select the workers of one with --balancer or --worker; %s", q.ID(), api.ThereAre("", names))
	}
	return nil
}

type rollRequest interface {
	Key() *api.RollKey
	Command() (fsm.Command, error)
}

// ChangeRoll proposes a change to the record.
func ChangeRoll[Q rollRequest](c *Call, q Q) (api.RollResult, error) {
	if err := resolveRollKey(q.Key(), c.state); err != nil {
		return api.RollResult{}, err
	}
	command, err := q.Command()
	if err != nil {
		return api.RollResult{}, err
	}
	index, err := c.Commit("", command)
	return api.RollResult{Index: index}, err
}
