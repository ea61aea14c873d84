package console

import (
	"testing"

	"github.com/quorate/quorate/admin"
)

func TestClientHealthReportsWorstStateFirst(t *testing.T) {
	worker := func(route, status, path string) admin.Worker {
		return admin.Worker{Route: route, Status: status, Usable: status == "up", Contexts: []admin.Context{{Path: path, Effective: enabled}}}
	}
	workers := []admin.Worker{worker("app-1", "up", "/api"), worker("app-2", "unreachable", "/shop")}
	h := newClientHealth(workers, &admin.TrafficHistory{})
	if first := h.Tiles[0]; h.Word != "Outage" || first.Path != "/shop" || first.Class != "bad" || first.Reason() != "app-2 is unreachable" {
		t.Errorf("got %+v with the reason %q", h, first.Reason())
	}
	for errors, want := range map[float64]string{0: "Serving clients", 1: "Serving clients", 50: "Requests are failing"} {
		traffic := admin.TrafficHistory{All: []admin.Rate{{Requests: 100, Errors: errors}}}
		if got := newClientHealth(workers[:1], &traffic).Word; got != want {
			t.Errorf("%g%% errors: got %q, want %q", errors, got, want)
		}
	}
}
