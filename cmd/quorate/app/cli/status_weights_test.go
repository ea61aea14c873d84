package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin"
)

func TestStatusListsWeightOverrides(t *testing.T) {
	now := time.Now()
	var s admin.Status
	s.Workers.Weights = map[string]*admin.Weight{"app-3": {Percent: 10, By: "ops", Since: now.Add(-time.Hour)}}
	var b strings.Builder
	printStatus(&b, &s, nil, now, false)
	if want := "- app-3: weight 10% by ops for 1h.\n  To reset: quorate workers weight app-3 100%\n"; !strings.Contains(b.String(), want) {
		t.Errorf("status lacks %q:\n%s", want, &b)
	}
}

func TestPastStateListsWeightsAndHolds(t *testing.T) {
	list := admin.Workers{
		Workers:      []admin.Worker{{Route: "a", Status: "up", Usable: true, Weight: &admin.Weight{Percent: 10, By: "ops"}}},
		AwayWeights:  map[string]*admin.Weight{"b": {Percent: 20, By: "ops"}},
		Applications: []admin.Intent{{Context: "/shop", Hold: admin.Hold{Mode: "hold", By: "ops"}}},
	}
	var b strings.Builder
	if err := printState(&b, &list, "index 1", false); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"weight 10% by ops", "b is not registered: weight 20% by ops", "/shop on all workers: hold by ops"} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("state lacks %q:\n%s", want, &b)
		}
	}
}
