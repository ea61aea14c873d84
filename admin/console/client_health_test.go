package console

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin"
)

func TestClientHealthNamesWorstApplicationAndReason(t *testing.T) {
	for _, c := range []struct {
		name, second     string  // the second argument is the status of app-2, the only worker of /news
		errors           float64 // percentage for /shop
		closed           string
		headline, reason string
	}{
		{"healthy", "up", 0.5, "", "good Clients are being served: All applications are healthy.", ""},
		{"few errors", "up", 2, "", "some Clients are being served: /shop is degraded.", "2% of requests fail on app-1"},
		{"many errors", "up", 50, "", "bad Some clients are not being served: /shop is failing.", "50% of requests fail on app-1"},
		{"crash", "unreachable", 0, "", "bad Some clients are not being served: /news is down. /shop is degraded.", "app-2 is unreachable"},
		{"drain", "draining", 0, "", "bad Some clients are not being served: /news is down.", "app-2 is draining"},
		{"maintenance", "up", 0, "/news", "some Some clients are not being served: /news is in maintenance mode.", "taken out of service by ops"},
	} {
		shop, news := admin.Context{Path: "/shop", Effective: enabled}, admin.Context{Path: "/news", Effective: enabled}
		list := admin.Workers{Workers: []admin.Worker{
			{Route: "app-1", Status: "up", Usable: true, Contexts: []admin.Context{shop}},
			{Route: "app-2", Status: c.second, Usable: c.second == "up", Contexts: []admin.Context{shop, news}},
		}, Applications: []admin.Intent{{Context: c.closed, Hold: admin.Hold{By: "ops"}}}}
		if c.second == "draining" {
			list.Workers[1].Hold = &admin.Hold{Mode: "drain"}
		}
		rate := admin.Rate{Requests: 100, Errors: c.errors}
		recent := admin.RecentTraffic{Applications: map[string]admin.RecentRate{"/shop": {Rate: rate, Failing: []string{"app-1"}}}}
		h := newClientHealth(applicationsOn(groupIntoFleets(list.Workers), &list, recent), rate)
		if got := strings.TrimSpace(h.Colour + " " + h.Word + ": " + h.Rest); got != c.headline || h.Grid[0].Reason() != c.reason {
			t.Errorf("%s: got %q with the reason %q", c.name, got, h.Grid[0].Reason())
		}
	}
}
