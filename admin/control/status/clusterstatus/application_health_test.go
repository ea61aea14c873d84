package clusterstatus

import (
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

func TestContextShowsTheHealthThatOneReplicaReports(t *testing.T) {
	for state, isAvailable := range map[string]bool{route.HealthUnhealthy: true, route.HealthEjected: false} {
		in := inputOf(shop.app(fsm.OpEnable, "w1", "a.example", "/api").state(t))
		in.Members[1].Report.Unhealthy = []raftnode.Unhealthy{{Route: "w1", VHost: 1, Context: "/shop", State: state, Reason: "500", Age: 1000}}
		list, cache := in.Workers(raftnode.Applied{State: in.State}, nil)
		wantEqual(t, "/api", list.Workers[0].Contexts[0].Health, nil)
		wantEqual(t, "/shop", list.Workers[0].Contexts[1].Health,
			&api.ContextHealth{State: state, Reason: "500", Since: testTime.Add(-time.Second), Replicas: []string{"lb2"}, Available: isAvailable})
		wantEqual(t, "cached workers", len(cache), 2)

		in.Members[1].Report.Unhealthy = nil
		list, _ = in.Workers(raftnode.Applied{State: in.State}, cache)
		wantEqual(t, "after the recovery", list.Workers[0].Contexts[1].Health, nil)
	}
}
