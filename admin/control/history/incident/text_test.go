package incident

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/internal/worker/outcome"
)

func TestSummaryDoubtsUnobservedTimesOnlyWithoutFindings(t *testing.T) {
	for want, applications := range map[string][]Application{
		"1 application was affected.":                              {{Name: "/shop"}},
		"5 requests got an error without reaching an application.": {{Failed: 2, ClientErrors: 3}},
		"No application was seen to be affected while replicas were observing. If none was running in between, all applications were unavailable.": nil,
	} {
		r := &Report{Observers: []observation.Span{{Replica: "lb1"}}, Unobserved: []Interval{{}}, Applications: applications}
		wantEqual(t, "summary", presenter{r, time.UTC}.Summary(), want)
	}
}

func TestTextHasEveryPartOfTheReport(t *testing.T) {
	at := historytest.At
	counts := Counts{Requests: 9, Failed: 9, Outcomes: outcome.Counts{outcome.NoWorker: 9}, Latency: Latency{Slow: 1}, unknownAbandoned: 2}
	outage := Interval{at("21:01:00"), at("21:02:00")}
	seen := func(clock, op string) []Precedent {
		return []Precedent{{api.Event{Time: at(clock), Op: op, Route: "w1", Position: -1}, []string{"lb1", "lb2"}}}
	}
	r := &Report{
		From: at("21:00:00"), To: at("21:03:00"), Context: "/shop",
		Observers: []observation.Span{{Replica: "lb1", From: at("21:00:00"), To: at("21:03:00")}, {Replica: "lb2", From: outage.From, To: outage.To}},
		Traffic:   []Traffic{{Name: "/shop", Counts: counts, Minutes: minutesOf(Minute{Start: outage.From})}},
		Applications: []Application{{Name: "/shop", Counts: counts, OmittedEpisodes: 1, Episodes: []Episode{{
			Interval: outage, IsOutage: true, What: "unavailable",
			BeforeStart: seen("21:01:00", observation.Lost), BeforeEnd: seen("21:02:00", observation.Back),
		}}}},
		Holds:      []Hold{{Route: "w2", Mode: "drain", Since: at("12:00:00").AddDate(0, 0, -1)}},
		Conditions: []Condition{{Interval: outage, What: "w1 slow", SeenBy: []string{"lb1"}}},
		Changes: []api.Event{
			{Time: outage.From, Op: observation.Start, Replica: "lb2", Position: -1},
			{Time: outage.To, Op: observation.Leader, Peer: "lb1", Replica: "lb2", Position: -1},
		},
		OmittedApplications: 2, OmittedHolds: 3, OmittedConditions: 4, OmittedChanges: 5,
	}
	want := `Report for 2026-11-24 21:00:00 to 21:03:00 UTC (3m)
Observed by lb1, lb2.
Limited to what can concern /shop.
No observations or request counts from lb2: 21:00:00 to 21:01:00 (1m), and 1 later gap.
3 applications were affected.

/shop, 21:01:00 to 21:02:00 (1m): unavailable
  In those minutes, no requests were recorded

APPLICATION  REQUESTS  FAILED  SLOW  P50  P99  OUTCOMES
/shop        9         9       1     -    -    9 no_worker
  21:01:00   0         0       0     -    -    ` + `
no_worker: ` + outcome.NoWorker.Meaning() + `.

/shop: 9 of 9 requests failed, and the clients of 2 gave up, and 1 was slow
  21:01:00 to 21:02:00 (1m): unavailable
    Before the start:
      21:01:00  w1 became unreachable; seen by lb1, lb2
    Before the end:
      21:02:00  w1 became reachable; seen by lb1, lb2
  and 1 more
and 2 more

Drains and holds from before the period
  2026-11-23 12:00:00  w2 drained
  and 3 more

Observations
  21:01:00 to 21:02:00 (1m): w1 slow (seen by lb1)
  and 4 more

Changes
  21:01:00  lb2 started
  21:02:00  lb1 became leader
  and 5 more
`
	wantEqual(t, "text", reportText(t, r), want)
}

func TestTextHasNoControlCharactersFromNames(t *testing.T) {
	const name = "/shop\x1b[2J"
	counts := Counts{Requests: 9, Failed: 9}
	for part, r := range map[string]*Report{
		"table": {Traffic: []Traffic{{Name: name, Counts: counts, Minutes: minutesOf(Minute{})}}},
		"lines": {Holds: []Hold{{Context: name}}},
	} {
		var text strings.Builder
		err := r.WriteText(&text, time.UTC)
		if got := text.String(); err != nil || !strings.Contains(got, "/shop") || strings.Contains(got, "\x1b") {
			t.Errorf("%s: got %q, %v", part, got, err)
		}
	}
}
