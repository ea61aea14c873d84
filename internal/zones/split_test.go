package zones

import (
	"reflect"
	"testing"
)

func TestSplitWithoutHealthyWorkersAtHomeFollowsTheCapacity(t *testing.T) {
	for _, c := range []struct {
		name   string
		supply Supply
		want   Split
	}{
		{"no workers", Supply{}, Split{}},
		{"no worker has a zone", Supply{Weights: Weights{"": 2}}, Split{Shares: []Share{{"", 1}}}},
		{"only other zones", Supply{Weights: Weights{"dc2": 1, "dc3": 3}}, Split{Shares: []Share{{"dc2", 0.25}, {"dc3", 0.75}}}},
		{"failing at home", Supply{Weights: Weights{"": 4, "dc1": 1, "dc2": 3}, Failing: map[string]bool{"dc1": true}},
			Split{Capacity: 0.25, Demand: 0.25, Failing: true, Shares: []Share{{"", 0.5}, {"dc1", 0.125}, {"dc2", 0.375}}}},
	} {
		if got := newSplit("dc1", c.supply, nil, 1); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestZoneOnTrialReceivesHalfOfItsFairShare(t *testing.T) {
	supply := Supply{Weights: Weights{"dc1": 6, "dc2": 1, "dc3": 1}, OnTrial: map[string]bool{"dc2": true}}
	got := newSplit("dc1", supply, map[string]float64{"dc1": 100}, 0)
	want := Split{Capacity: 0.75, Demand: 1, Kept: 1, Shares: []Share{{"dc1", 15.0 / 16}, {"dc2", 1.0 / 16}}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
