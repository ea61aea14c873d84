package deploy

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/worker/eligibility"
)

func TestWaitEndsOnlyForALosingVersionWhoseWorkerIsBack(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		losingAlias string
		obstacles   eligibility.Obstacles
		want        bool
	}{
		"back":                  {"", 0, true},
		"back, with an alias":   {"www.a.example", 0, true},
		"another site has lost": {"b.example", 0, false},
		"down":                  {"", eligibility.Down, false},
		"unreachable":           {"", eligibility.Unreachable, false},
		"frozen":                {"", eligibility.Silent, false},
	} {
		r := releaser{awaited: holdTarget{Alias: "a.example", Path: "/shop"}}
		now := api.Readiness{Route: "old", Losing: []api.LosingVersion{{Context: "/shop", Alias: c.losingAlias}}}
		shop := api.Context{Path: "/shop", Aliases: []string{"a.example", "www.a.example"}, Hold: &api.Hold{}, Obstacles: eligibility.Held | c.obstacles}
		if got := r.staysOut(&now, []api.Worker{{Route: "old", Contexts: []api.Context{shop}}}); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
