package control

import (
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
)

// checkShare returns an error if a deploy token's commands would give its balancer more than half of what the
// other balancers leave of a cluster-wide limit. Unlike a fixed quota, that suits any number of teams.
//
// The caller must hold deployMu until it has proposed the commands, so that concurrent requests count each other.
func (c *Call) checkShare(commands []fsm.Command) error {
	before, err := c.readConfirmed()
	if err != nil {
		return err
	}
	if err := c.checkScope(before, commands); err != nil { // an operator can have set a hold during the wait for deployMu
		return err
	}
	was := before.Usages(c.by.Balancer)
	for i, u := range before.PreviewAll(commands).Usages(c.by.Balancer) {
		share := (u.Limit - u.Others + 1) / 2
		if u.Own > was[i].Own && u.Own > share {
			return endpoint.Errorf(endpoint.Refused, "the balancer %s would have %d %s, but its share of the cluster's limit is %d; "+
				"finish or release some of them, or ask an operator to make this change", c.by.Balancer, u.Own, u.What, share)
		}
	}
	return nil
}
