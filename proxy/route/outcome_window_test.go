package route

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/worker/outcome"
)

func TestSessionsWaitOnlyIfUsersAndTheCheckFail(t *testing.T) {
	t.Parallel()
	for results, want := range map[string]bool{
		"500 fail":                true,
		"fail 500":                true,
		"fail 200 fail 500 500":   true,
		"fail pass 200 500 fail":  true,
		"500 poll fail":           true,
		"timeout fail":            true,
		"200 500 downloaded fail": true,
		"fail poll":               false,
		"500 500 500":             false,
		"fail fail fail":          false,
		"500 200 fail":            false,
		"500 fail 200":            false,
		"500 fail pass":           false,
		"500 pass fail":           false,
		"fail 200 fail 500 fail":  false,
	} {
		d := Decision{Context: new(Context)}
		r := d.Context
		for result := range strings.FieldsSeq(results) {
			switch result {
			case "200":
				d.Responded(200)
			case "downloaded":
				d.addToWindow(nil, Result{Kind: outcome.Served})
			case "timeout":
				d.addToWindow(nil, Result{Kind: outcome.NoResponse})
			case "500":
				d.Responded(500)
				d.addToWindow(nil, Result{Kind: outcome.WorkerError})
			case "poll":
				d.addToWindow(nil, Result{Kind: outcome.Abandoned})
			case "pass", "fail":
				r.RecordCheck(result == "pass")
			}
		}
		if got := r.FailsUsersAndCheck(); got != want {
			t.Errorf("after %s: FailsUsersAndCheck() = %t, want %t", results, got, want)
		}
	}
}

func TestWindowHoldsOnlyTheLatestNewSessions(t *testing.T) {
	t.Parallel()
	var w, sound outcomeWindow
	add := func(count int, r Result) {
		for range count {
			w.addNewSession(r)
		}
	}
	want := func(failsOften, deliversLess bool) {
		t.Helper()
		if w.failsOften() != failsOften || w.deliversLessThan(&sound) != deliversLess {
			t.Errorf("fails often: %t, delivers less: %t", w.failsOften(), w.deliversLessThan(&sound))
		}
	}
	add(6, Result{Kind: outcome.WorkerError})
	want(false, false)
	add(1, Result{Kind: outcome.NoResponse})
	want(true, false)
	add(4, Result{Kind: outcome.ClientError})
	want(true, true)
	add(historyLength-11, Result{Kind: outcome.Served, HasContent: true})
	want(true, true)
	add(1, Result{Kind: outcome.Served, HasContent: true})
	want(false, false)

	add(historyLength, Result{Kind: outcome.WorkerError, IsPage: true})
	w.ForgetOutcomes()
	want(false, false)
	if n := w.failedPages.among(historyLength); n != 0 {
		t.Errorf("%d failed pages remain", n)
	}
}
