package control

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
)

func (c *Call) SetLiveVersion(q *api.LiveVersionRequest) (api.LiveVersionResult, error) {
	v, err := requestedLiveVersion(q, c.state)
	if err != nil {
		return api.LiveVersionResult{}, err
	}
	change := c.plan(whatif.SetLive, withReason(q.Reason, fsm.SetLiveVersion(v))...)
	change.Force = q.Force
	done, err := c.commit(change)
	if err != nil {
		return api.LiveVersionResult{}, err
	}
	result := api.LiveVersionResult{Index: done.index, Unconfirmed: c.Unconfirmed(done.index), Impact: change.Impact()}
	st := c.Raft.State().State
	for _, stored := range st.LiveVersionsAt(v.Path) {
		if stored.Alias == v.Alias && stored.Balancer == v.Balancer && stored.Unnamed == v.Unnamed {
			result.LiveVersion = stateview.LiveVersionOf(st, stored, st.Nodes())
		}
	}
	return result, nil
}

// requestedLiveVersion returns the requested record. It names the application as a rollout would, or as its earlier
// record does if it has no workers.
func requestedLiveVersion(q *api.LiveVersionRequest, st *fsm.State) (*fsm.LiveVersion, error) {
	rollout := api.RolloutRequest{Context: q.Context, Balancer: q.Balancer, To: q.To, ToWorkers: q.ToWorkers}
	r, err := rolloutTarget(&rollout, st)
	if err != nil {
		return nil, err
	}
	v := &fsm.LiveVersion{Target: fsm.WorkerSet{Domains: textfmt.NonEmpty(q.To), Names: r.NewWorkers}}
	if stored := unusedLiveVersion(st, r, q.Balancer); stored != nil {
		r.Alias = stored.Alias
		r.Balancer = stored.Balancer
		r.Unnamed = stored.Unnamed
		r.ByListedNames = stored.ByListedNames
	} else if _, err := selectApplication(&rollout, st, r); err != nil {
		return nil, err
	}
	v.Path = r.Path
	v.Alias = r.Alias
	v.Balancer = r.Balancer
	v.Unnamed = r.Unnamed
	v.ByListedNames = r.ByListedNames
	return v, nil
}

// unusedLiveVersion returns the only record with the path and alias of r, if its application has no workers.
func unusedLiveVersion(st *fsm.State, r *fsm.Rollout, balancer string) *fsm.LiveVersion {
	found := slices.DeleteFunc(slices.Clone(st.LiveVersionsAt(r.Path)), func(v *fsm.LiveVersion) bool {
		return appid.OfLiveVersion(st, v).Host != r.Alias || cmp.Or(balancer, v.Balancer) != v.Balancer
	})
	if len(found) != 1 {
		return nil
	}
	isAmbiguous := balancer == "" && st.IsInOtherBalancer(r.Path, r.Alias, found[0].Balancer)
	if isAmbiguous || slices.ContainsFunc(st.Nodes(), func(n *fsm.Node) bool { return found[0].ContextOn(n) != nil }) {
		return nil
	}
	return found[0]
}
