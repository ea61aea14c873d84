package errorrate

import (
	"reflect"
	"testing"

	"github.com/quorate/quorate/internal/worker/outcome"
)

func TestErrorsExcludeAbandonedRequestsAndALackOfWorkers(t *testing.T) {
	counts := outcome.Counts{
		outcome.Served: 1, outcome.ClientError: 2, outcome.WorkerError: 4, outcome.Overloaded: 8,
		outcome.Abandoned: 16, outcome.NoWorker: 32, outcome.Refused: 64, outcome.Local: 128,
	}
	var a Application
	a.SetOutcomes(counts)
	if want := (Application{Requests: 63, Errors: 12, Outcomes: counts}); !reflect.DeepEqual(a, want) {
		t.Errorf("got %+v, want %+v", a, want)
	}
}

func TestMinuteAddsEveryCountOfEveryReplica(t *testing.T) {
	served := func(n uint64) outcome.Counts { return outcome.Counts{outcome.Served: n} }
	a := Application{Unanswered: 3, Answered: 4, Streak: 5}
	a.SetClassified(outcome.Classified{All: served(6), Background: served(2), Exempt: served(1)})
	var got Minute
	got.Add(&a)
	got.Add(&a)
	want := Minute{Requests: outcome.Classified{All: served(12), Background: served(4), Exempt: served(2)},
		Unanswered: 6, Answered: 8, Streak: 10}
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
