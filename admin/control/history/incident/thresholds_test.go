package incident

import (
	"testing"

	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/history/observation"
)

func TestOnlyManyErrorsAffectAnApplication(t *testing.T) {
	for _, c := range []struct {
		minute     observation.Traffic
		isAffected bool
	}{
		{observation.Traffic{Requests: 10, ServerErrors: 4}, false},
		{observation.Traffic{Requests: 500, ServerErrors: 5}, true},
		{observation.Traffic{Requests: 501, ServerErrors: 5}, false},
		{observation.Traffic{Requests: 100, ClientErrors: 49}, false},
		{observation.Traffic{Requests: 100, ClientErrors: 51}, true},
	} {
		dir := newHistory(t)
		usual := observation.Traffic{Context: "/shop", Requests: 100, ClientErrors: 20}
		c.minute.Context = usual.Context
		historytest.Observe(t, dir, "lb1", "21:00:00").Count("21:00:00", usual).Count("21:01:00", c.minute)
		episodes := describeEpisodes(build(t, dir, "21:00:00", "21:02:00"))
		if (episodes != "") != c.isAffected {
			t.Errorf("%+v: episodes %q", c.minute, episodes)
		}
	}
}
