package server

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

// deployed counts what workers have deployed. With thousands of contexts that takes long, the status is asked for once
// a second, and mostly nothing was deployed since.
type deployed struct {
	by                     []deployment
	contexts, applications int // an application that several workers have counts once
}

// deployment is what one worker has. State is never changed, so after a change there is another first vhost.
type deployment struct {
	balancer string
	first    *fsm.VHost
}

// countDeployed counts again if something has changed since last, which may be nil.
func countDeployed(nodes []*route.Node, last *deployed) *deployed {
	d := &deployed{}
	for _, n := range nodes {
		if r := n.Record(); len(r.VHosts) > 0 {
			d.by = append(d.by, deployment{r.Config.Balancer, &r.VHosts[0]})
		}
	}
	if last != nil && slices.Equal(d.by, last.by) {
		return last
	}
	applications := map[place]bool{}
	for _, n := range nodes {
		r := n.Record()
		for _, v := range r.VHosts {
			d.contexts += len(v.Contexts)
			aliases := strings.Join(v.Aliases, " ")
			for _, c := range v.Contexts {
				applications[place{r.Config.Balancer, aliases, c.Path}] = true
			}
		}
	}
	d.applications = len(applications)
	return d
}
