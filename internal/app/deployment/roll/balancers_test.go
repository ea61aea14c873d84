package roll

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/admin"
)

func TestRecordWithoutABalancerHasThoseOfItsRegisteredWorkers(t *testing.T) {
	s := &snapshot{byName: map[string]*admin.Worker{"stage-1": {Balancer: "staging"}, "prod-1": {Balancer: "production"}}}
	all := []admin.RollWorker{{Route: "stage-1"}, {Route: "prod-1"}, {Route: "absent"}}
	recorded := admin.Roll{Workers: all}
	recorded.Balancer = "staging"
	for name, c := range map[string]struct {
		record admin.Roll
		want   []string
	}{
		"a recorded balancer": {recorded, []string{"staging"}},
		"registered workers":  {admin.Roll{Workers: all}, []string{"production", "staging"}},
		"an absent worker":    {admin.Roll{Workers: all[2:]}, nil},
	} {
		if got := recordedBalancers(s, c.record); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
