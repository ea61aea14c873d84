package clusterstatus

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

// DeployCounts caches the numbers of contexts and applications. Counting thousands of contexts is
// slow, the status is requested every second, and deployments are rare.
type DeployCounts struct {
	keys                   []deploymentKey
	contexts, applications int // contexts are summed over all workers; applications are counted once each
}

// deploymentKey identifies the set of contexts on one worker. States are immutable, so any change
// yields a different pointer to the first virtual host.
type deploymentKey struct {
	balancer string
	first    *fsm.VHost
}

// appLocation identifies an application as clients address it.
type appLocation struct {
	balancer, aliases string
	path              fsm.Path
}

// CountDeployed counts the contexts and applications. It returns the previous result (the "last"
// argument, which can be nil) if no deployment has changed since.
func CountDeployed(nodes []*route.Node, last *DeployCounts) *DeployCounts {
	d := &DeployCounts{}
	for _, n := range nodes {
		if r := n.Record(); len(r.VHosts) > 0 {
			d.keys = append(d.keys, deploymentKey{r.Config.Balancer, &r.VHosts[0]})
		}
	}
	if last != nil && slices.Equal(d.keys, last.keys) {
		return last
	}
	applications := map[appLocation]bool{}
	for _, n := range nodes {
		r := n.Record()
		for _, v := range r.VHosts {
			d.contexts += len(v.Contexts)
			aliases := strings.Join(v.Aliases, " ")
			for _, c := range v.Contexts {
				applications[appLocation{r.Config.Balancer, aliases, c.Path}] = true
			}
		}
	}
	d.applications = len(applications)
	return d
}
