package check

import (
	"testing"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

func TestAlarmsMustMatchWhatClientsReceived(t *testing.T) {
	type result struct {
		outcome history.Outcome
		status  int
		took    time.Duration
	}
	var (
		served      = result{history.OK, 200, 0}
		serverError = result{history.Refused, 500, 0}
		notFound    = result{history.Refused, 404, 0}
		limited     = result{history.Refused, 429, 0}
		cutOff      = result{history.Unknown, 200, 0}
		hung        = result{history.GaveUp, 0, 5 * time.Second}
		leftEarly   = result{history.GaveUp, 0, 50 * time.Millisecond}
	)
	const runSeconds, onset = 300, 100
	start := newRunBuilder().clock
	at := func(second int) time.Time { return start.Add(time.Duration(second) * time.Second) }
	// One request through lb1 ends in each second. From the onset, the given number of them have the result.
	clients := func(bad result, count int, more ...history.Operation) func(*runBuilder) {
		return func(s *runBuilder) {
			for second := range runSeconds {
				r := served
				if second >= onset && second < onset+count {
					r = bad
				}
				s.history = append(s.history, history.Operation{Kind: history.Visit, Who: "visitor", What: "GET /shop/", Via: "lb1",
					Outcome: r.outcome, Status: r.status, Began: at(second).Add(-r.took), Ended: at(second)})
			}
			s.history = append(s.history, more...)
		}
	}
	// A replica has the alarm between two times, in seconds after the onset.
	reports := func(alarm history.Operation, from, to int) func(*Run) {
		return func(r *Run) {
			for second := range runSeconds {
				o := history.Operation{Via: alarm.Via}
				if second >= onset+from && second < onset+to {
					o = alarm
				}
				o.Kind, o.Began, o.Ended = history.Alarms, at(second), at(second).Add(step)
				r.Operations = append(r.Operations, o)
			}
		}
	}
	failing := history.Operation{Via: "lb1", Failing: []string{"/shop"}}
	lagging := reports(history.Operation{Via: "lb1", Lagging: true}, 0, 80)
	silent := reports(failing, 0, 0)
	down := history.Operation{Kind: history.Down, Who: "lb1", Began: at(onset), Ended: at(onset + 80)}
	const missing, invented = "has no problem for /shop", "reports /shop as failing"
	for _, x := range []checkerCase{
		{"healthy", "", clients(served, 0), silent},
		{"reported errors", "", clients(serverError, 80), reports(failing, 15, 140)},
		{"reported hang", "", clients(hung, 80), reports(failing, 55, 80)},
		{"reported outage", "", clients(serverError, 80), reports(history.Operation{Via: "lb1", Unavailable: []string{"/shop"}}, 5, 80)},
		{"brief errors", "", clients(serverError, 15), silent},
		{"unreported errors", missing, clients(serverError, 30), silent},
		{"unreported cut-off responses", missing, clients(cutOff, 30), silent},
		{"unreported undeployment", missing, clients(notFound, 30), silent},
		{"undeployment with another status", missing, clients(result{history.Refused, 410, 0}, 30), silent},
		{"deployment that a lagging replica has missed", "", clients(notFound, 80), lagging},
		{"unreported errors of a lagging replica", missing, clients(serverError, 80), lagging},
		{"late report of errors", missing, clients(serverError, 80), reports(failing, 25, 140)},
		{"late report of a hang", missing, clients(hung, 80), reports(failing, 62, 80)},
		{"early end", missing, clients(serverError, 80), reports(failing, 15, 60)},
		{"wrong application", missing, clients(serverError, 80), reports(history.Operation{Via: "lb1", Unavailable: []string{"/api"}}, 0, 80)},
		{"cause on another replica", "", clients(serverError, 80), reports(history.Operation{Via: "lb2", Failing: []string{"/shop"}}, 40, 60)},
		{"alarm before its cause", invented, clients(serverError, 80), reports(failing, -10, 140)},
		{"late end", invented, clients(serverError, 80), reports(failing, 15, 155)},
		{"alarm for two errors", invented, clients(serverError, 2), reports(failing, 15, 20)},
		{"alarm for a rate limit", invented, clients(limited, 80), reports(failing, 15, 80)},
		{"alarm for clients that leave", invented, clients(leftEarly, 80), reports(failing, 15, 80)},
		{"alarm for a stopped replica", invented, clients(cutOff, 80, down), reports(failing, 85, 90)},
	} {
		x.run(t, checkAlarms)
	}
	expectOnEmptyRun(t, checkAlarms, LeftOut)
}
