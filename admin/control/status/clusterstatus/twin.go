package clusterstatus

import (
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
)

// HasTwin reports whether a reliable worker, which is none of the others, has the same applications as the given
// worker, in the same balancer and domain and under the same names. No client then depends on the worker, and the
// preview of its drain need not compare two routing tables.
func (w View) HasTwin(worker fsm.JVMRoute, others ...string) bool {
	s := w.Table.State()
	n := s.Node(worker)
	if n == nil || n.Removed != 0 {
		return false
	}
	unhealthy := mergeHealth(w.Members, w.Now)
	for _, twin := range s.Nodes() {
		isCandidate := twin != n && twin.Removed == 0 && !slices.Contains(others, string(twin.Route))
		if !isCandidate || !haveSameApplications(s, n, twin) {
			continue
		}
		if status := w.clusterStatus(s, twin, unhealthy); status.isReliableEverywhere() {
			return true
		}
	}
	return false
}

func haveSameApplications(s *fsm.State, a, b *fsm.Node) bool {
	if a.Config.Balancer != b.Config.Balancer || a.Config.Domain != b.Config.Domain {
		return false
	}
	hasSamePath := func(x, y fsm.Context) bool { return x.Path == y.Path }
	return slices.EqualFunc(a.VHosts, b.VHosts, func(x, y fsm.VHost) bool {
		return slices.Equal(x.Aliases, y.Aliases) && slices.EqualFunc(x.Contexts, y.Contexts, hasSamePath) &&
			appid.MainHost(s, x.Aliases, a.Route, a.Config.Host) == appid.MainHost(s, y.Aliases, b.Route, b.Config.Host)
	})
}

// isReliableEverywhere reports whether all contexts of the worker have the highest grade.
func (s *workerStatus) isReliableEverywhere() bool {
	for i := range s.node.VHosts {
		v := &s.node.VHosts[i]
		for k := range v.Contexts {
			if s.obstacles(v, &v.Contexts[k]).grade() != reliable {
				return false
			}
		}
	}
	return true
}
