package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/cli/view"
)

func TestStatusListsWeightOverrides(t *testing.T) {
	now := time.Now()
	var s api.Status
	s.Workers.Weights = map[string]*api.Weight{"app-3": {Percent: 10, By: "ops", Since: now.Add(-time.Hour)}}
	var b strings.Builder
	printStatus(&b, &s, nil, now, false)
	if want := "- app-3: weight 10% by ops for 1h.\n  To reset: quorate workers weight app-3 100%\n"; !strings.Contains(b.String(), want) {
		t.Errorf("status lacks %q:\n%s", want, &b)
	}
}

func TestPastStateListsWeightsAndHolds(t *testing.T) {
	list := api.Workers{
		Workers:      []api.Worker{{Route: "a", Status: "up", Usable: true, Weight: &api.Weight{Percent: 10, By: "ops"}}},
		AwayWeights:  map[string]*api.Weight{"b": {Percent: 20, By: "ops"}},
		Applications: []api.Intent{{Context: "/shop", Hold: api.Hold{Mode: "hold", By: "ops"}}},
	}
	var b strings.Builder
	if err := view.PrintState(&b, &list, "index 1", false); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"weight 10% by ops", "b is not registered: weight 20% by ops", "/shop on all workers: hold by ops"} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("state lacks %q:\n%s", want, &b)
		}
	}
}
