package incident

import (
	"testing"

	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/internal/worker/outcome"
)

func TestSymptomRespectsTheClassesOfRequests(t *testing.T) {
	failed, served := outcome.Counts{outcome.WorkerError: 20}, outcome.Counts{outcome.Served: 5000}
	both := outcome.Counts{outcome.WorkerError: 20, outcome.Served: 5000}
	for name, c := range map[string]struct {
		traffic observation.Traffic
		want    string
	}{
		"rare failures":          {observation.Traffic{Outcomes: both}, ""},
		"only assets are served": {observation.Traffic{Outcomes: both, Background: served}, "many failed requests"},
		"expected failures":      {observation.Traffic{Outcomes: failed, Exempt: failed}, ""},
		"pages hang":             {observation.Traffic{Outcomes: outcome.Counts{outcome.Hung: 20}}, "many clients gave up before the response"},
	} {
		c.traffic.Requests = c.traffic.Outcomes.Total()
		var minute Counts
		minute.add(countsOf(&c.traffic))
		if got := minute.symptom(0, false); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
