package control

import (
	"slices"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
)

func (c *Call) ForgetHosts(q *api.ForgetHostsRequest) (api.ForgottenHosts, error) {
	var names []string
	for _, host := range q.Hosts {
		names = append(names, fsm.CanonicalHost(host))
	}
	sorted := slices.Compact(slices.Sorted(slices.Values(names)))
	command := fsm.ForgetHosts(sorted...)
	for i, name := range names {
		if !c.state.HasHost(name) {
			known := api.ThereAre("the list is empty", c.state.Hosts())
			return api.ForgottenHosts{}, endpoint.Errorf(endpoint.NotFound, "the host name %q is not remembered; %s", q.Hosts[i], known).In("hosts")
		}
	}
	index, err := c.Commit(q.Reason, command)
	return api.ForgottenHosts{Index: index, Hosts: sorted, Unconfirmed: c.Unconfirmed(index)}, err
}
