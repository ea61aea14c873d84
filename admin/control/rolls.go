package control

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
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

func (s *Server) listRolls(c *call, _ *endpoint.None) (api.Rolls, error) {
	st, err := c.latestState()
	if err != nil {
		return api.Rolls{}, err
	}
	list := api.Rolls{Rolls: []api.Roll{}, Recorded: true}
	for _, r := range st.Rolls() {
		list.Rolls = append(list.Rolls, s.cfg.Roll(r))
	}
	return list, nil
}

// startRoll stores the record of a rolling deployment.
func (s *Server) startRoll(c *call, q *api.RollStartRequest) (api.RollResult, error) {
	if err := resolveRollKey(&q.RollKey, c.state); err != nil {
		return api.RollResult{}, err
	}
	if _, err := q.Command(); err != nil {
		return api.RollResult{}, err
	}
	if recordOf(q, c.state, q.Replaces).Run == 0 && !appid.Exists(c.state, q.ID()) {
		return api.RollResult{}, unknownApplication(c.state, q.ID())
	}
	if q.ToBalancer == "" {
		if err := checkRollBalancer(q, c.state); err != nil {
			return api.RollResult{}, err
		}
	}
	if err := c.checkRollScope(q); err != nil {
		return api.RollResult{}, err
	}
	if q.ToBalancer != "" {
		if err := s.checkMove(c.state, q); err != nil {
			return api.RollResult{}, err
		}
	}
	if q.DryRun {
		_, err := previewRoll(q, c.state)
		return api.RollResult{}, err
	}
	return changeRoll(c, q)
}

// checkRollScope is checkScope for the command of q.
func (c *call) checkRollScope(q *api.RollStartRequest) error {
	command, err := q.Command()
	if err != nil {
		return err
	}
	return c.checkScope(command)
}

// previewRoll returns the state with the record of q.
func previewRoll(q *api.RollStartRequest, st *fsm.State) (*fsm.State, error) {
	command, err := q.Command()
	if err != nil {
		return nil, err
	}
	command.Origin = fsm.FromOperator
	next, result := fsm.Preview(st, command)
	if result.Code != fsm.OK {
		return nil, endpoint.Errorf(endpoint.Refused, "%s", result.Mess)
	}
	return next, nil
}

// recordOf returns the record of a run at the path of q, or an empty one.
func recordOf(q *api.RollStartRequest, st *fsm.State, run int64) *fsm.Roll {
	for _, r := range st.Rolls() {
		if string(r.Path) == q.Context && r.Run == run {
			return r
		}
	}
	return new(fsm.Roll)
}

// checkMove refuses a change of the balancer that would affect clients. One that has begun can always
// continue or go back.
func (s *Server) checkMove(st *fsm.State, q *api.RollStartRequest) error {
	from, to := fsm.Lower(q.Balancer), fsm.Lower(q.ToBalancer)
	if from == "" || from == to {
		return api.InvalidField("balancer", "balancer is %q: must be the balancer that the workers leave for %q", q.Balancer, q.ToBalancer)
	}
	next, err := previewRoll(q, st)
	if err != nil {
		return err
	}
	earlier := recordOf(q, st, q.Replaces)
	continuesMove := earlier.Balancer == from && earlier.ToBalancer == to
	reversesMove := earlier.Balancer == to && earlier.ToBalancer == from
	if continuesMove || reversesMove {
		return nil
	}
	if why := s.cfg.CheckMove(next, recordOf(q, next, q.Run)); why != "" {
		return endpoint.Errorf(endpoint.Refused, "the workers cannot move to the balancer %s: %s", to, why)
	}
	return nil
}

// checkRollBalancer sets the default of q.Balancer. It refuses workers of several balancers, unless an operator has
// listed them or an earlier run had them.
func checkRollBalancer(q *api.RollStartRequest, st *fsm.State) error {
	r, err := q.ToRoll(q.Workers)
	if err != nil {
		return err
	}
	earlier := recordOf(q, st, q.Replaces)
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

// changeRoll proposes a change to the record.
func changeRoll[Q rollRequest](c *call, q Q) (api.RollResult, error) {
	if err := resolveRollKey(q.Key(), c.state); err != nil {
		return api.RollResult{}, err
	}
	command, err := q.Command()
	if err != nil {
		return api.RollResult{}, err
	}
	index, err := c.propose("", command)
	return api.RollResult{Index: index}, err
}
