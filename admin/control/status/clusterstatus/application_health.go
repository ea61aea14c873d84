package clusterstatus

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// clusterHealth holds the unhealthy applications of each worker, merged from the reports of all
// reachable replicas that serve clients.
type clusterHealth map[fsm.JVMRoute]map[vhostContext]*mergedHealth

// vhostContext identifies a context within a worker.
type vhostContext struct {
	vhost int
	path  fsm.Path
}

type mergedHealth struct {
	api.ContextHealth
	alias     string
	obstacles across
	barredOn  int // the number of replicas on which a TCP worker is barred
	standbyOn int // the number of replicas on which it is a standby
}

// healthSeverity orders the states from least to most severe.
var healthSeverity = []string{route.HealthOutlier, route.HealthEjected, route.HealthUnhealthy}

func mergeHealth(members []raftnode.Member, now time.Time) clusterHealth {
	merged := clusterHealth{}
	serving := slices.DeleteFunc(slices.Clone(members), func(m raftnode.Member) bool { return !m.Reachable || isIgnored(&m, members) })
	for _, m := range serving {
		for _, u := range m.Report.Unhealthy {
			if merged[u.Route] == nil {
				merged[u.Route] = map[vhostContext]*mergedHealth{}
			}
			key := vhostContext{u.VHost, u.Context}
			h := cmp.Or(merged[u.Route][key], &mergedHealth{alias: u.Alias})
			merged[u.Route][key] = h
			since := now.Add(-m.ReportAge - time.Duration(u.Age)*time.Millisecond).UTC()
			if slices.Index(healthSeverity, u.State) > slices.Index(healthSeverity, h.State) {
				h.State = u.State
				h.Reason = u.Reason
				h.Since = since
				h.Replicas = nil
			}
			if u.State == h.State {
				h.Replicas = append(h.Replicas, m.Name)
			}
			h.AllFailing = h.AllFailing || u.AllFailing
			o := eligibility.OfHealth(u.State, u.AllFailing)
			h.obstacles.some |= o.If(!m.Report.IsUnreachable(u.Route)) // otherwise the check says nothing about the application
			// Every replica runs the health checks, but only a replica with traffic can eject a worker.
			h.obstacles.addToAll(o & eligibility.Ejected)
			if len(h.Replicas) >= len(serving) {
				h.obstacles.addToAll(eligibility.OfHealth(h.State, h.AllFailing))
			}
			h.addRole(&u, len(serving))
			h.Available = h.obstacles.all == 0
		}
	}
	return merged
}

// addRole adds what one of the serving replicas reports about the role of a TCP worker.
func (h *mergedHealth) addRole(u *raftnode.Unhealthy, serving int) {
	if u.Barred {
		h.barredOn++
		h.obstacles.some |= eligibility.Barred
	}
	if u.Standby {
		h.standbyOn++
	}
	h.obstacles.addToAll(eligibility.Barred.If(h.barredOn >= serving))
	h.Standby = h.standbyOn == len(h.Replicas)
}

// annotate returns the contexts of n with their health. It does not modify the list, which is in the
// order of n.VHosts.
func (c clusterHealth) annotate(n *fsm.Node, contexts []api.Context) []api.Context {
	if c[n.Route] == nil {
		return contexts
	}
	contexts = slices.Clone(contexts)
	i := 0
	for _, v := range n.VHosts {
		for k := range v.Contexts {
			if h := c[n.Route][vhostContext{v.ID, v.Contexts[k].Path}]; h != nil {
				contexts[i].Health = &h.ContextHealth
			}
			i++
		}
	}
	return contexts
}
