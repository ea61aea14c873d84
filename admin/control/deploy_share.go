package control

import (
	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
)

// checkShare returns an error if a deploy token's commands would give its balancer more than half of what the
// other balancers leave of a cluster-wide limit. Unlike a fixed quota, that suits any number of teams.
//
// The caller must hold Server.deployMu until it has proposed the commands, so that concurrent requests count each other.
func (c *call) checkShare(commands []fsm.Command) error {
	before, err := c.server.cfg.Operate.ReadConfirmed(c.ctx)
	if err != nil {
		return endpoint.WithCode(err, endpoint.NoQuorum)
	}
	was := before.Usages(c.user.balancer)
	for i, u := range whatif.After(before, commands).Usages(c.user.balancer) {
		share := (u.Limit - u.Others + 1) / 2
		if u.Own > was[i].Own && u.Own > share {
			return endpoint.Errorf(endpoint.Refused, "the balancer %s would have %d %s, but its share of the cluster's limit is %d; "+
				"finish or release some of them, or ask an operator to make this change", c.user.balancer, u.Own, u.What, share)
		}
	}
	return nil
}
