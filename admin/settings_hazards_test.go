package admin

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
)

func TestHazardsRequireForce(t *testing.T) {
	hazards := []*endpoint.Error{
		{Code: endpoint.Refused, Detail: "a is open", Hint: "Close a"},
		{Code: endpoint.Refused, Detail: "b is open", Hint: "Close b"},
	}
	const first, second = "after this change, a is open. Close a", "after this change, b is open. Close b"
	const needsForce = "this change has the hazards above, so it requires --force"
	for name, c := range map[string]struct {
		hazards int
		request api.SettingsRequest
		hint    string // of the refusal
		want    api.Settings
	}{
		"none":             {},
		"one":              {hazards: 1, hint: "Close a. " + forceHint},
		"two":              {hazards: 2, hint: "Close a. --dry-run lists further hazards, and " + forceHint},
		"forced":           {hazards: 2, request: api.SettingsRequest{Force: true}, want: api.Settings{Doubts: []string{first, second}}},
		"a dry run":        {hazards: 1, request: api.SettingsRequest{DryRun: true}, want: api.Settings{Doubts: []string{first, needsForce}, NeedsForce: true}},
		"a forced dry run": {hazards: 1, request: api.SettingsRequest{DryRun: true, Force: true}, want: api.Settings{Doubts: []string{first}}},
	} {
		a := newTestAPI(t, func(config *Config) {
			config.Operate.Hazards = func(before, after *fsm.State) []*endpoint.Error {
				wantEqual(t, "the holds before", len(before.Intents()), 0)
				wantEqual(t, "the holds after", len(after.Intents()), 1)
				return hazards[:c.hazards]
			}
		})
		var got api.Settings
		before := a.cluster.state()
		after := whatif.After(before, []fsm.Command{{Op: fsm.OpHold, Route: "app-1"}})
		err := a.checkHazards(before, after, nil, &c.request, &got)
		var refusal error
		if c.hint != "" {
			refusal = &endpoint.Error{Code: endpoint.Refused, Detail: "after this change, a is open", Hint: c.hint}
		}
		wantEqual(t, name, err, refusal)
		wantEqual(t, name, got, c.want)
	}
}
