package admin

import (
	"context"
	"testing"
)

func TestOnlyRecentRequestsRefuseTheFinalization(t *testing.T) {
	possible := RoutingChange{Path: "/crm", Effect: "it changes", Remedy: "Do this."}
	observed := RoutingChange{Host: "www.example", Path: "/", Effect: "it changes", Remedy: "Do that.", Requests: 3}
	for _, changes := range []*RoutingChanges{nil, {}, {List: []RoutingChange{possible}}} {
		if err := changes.Refusal(); err != nil {
			t.Errorf("%+v: %v", changes, err)
		}
	}
	changes := &RoutingChanges{List: []RoutingChange{observed, possible}, Omitted: 2, ObservedSeconds: 90}
	a := newTestAPI(t, func(c *Config) {
		c.Finalize = func(context.Context, string, string, FinalizeRequest) (Finalized, error) {
			return Finalized{}, changes.Refusal()
		}
	})
	wantEqual(t, "the notes", a.call("POST /api/v1/upgrade/finalize", "").wantError(409, "").Notes, []string{
		"www.example/ (3 requests): it changes. Do that.",
		"*/crm (no recent request): it changes. Do this.",
		"2 further changes are not shown.",
		"The requests of the last 1m30s are counted on all replicas. Clients that ask less often can be missing.",
	})
}
