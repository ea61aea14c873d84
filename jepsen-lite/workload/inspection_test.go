package workload

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// scriptedWitness answers 503 until a given time, and then serves its answers in turn.
type scriptedWitness struct {
	from        time.Time
	answers     []string
	full        []string
	later       []string // if not nil, replaces answers once Why is called
	why         string
	unavailable bool
	requests    int
}

func (w *scriptedWitness) Request(context.Context, Probe) (string, error) {
	if time.Now().Before(w.from) {
		return "503", nil
	}
	w.requests++
	return w.answers[w.requests%len(w.answers)], nil
}

func (w *scriptedWitness) FullWorkers(context.Context) []string { return w.full }

func (w *scriptedWitness) Why(context.Context, Probe) (string, error) {
	if w.later != nil {
		w.answers = w.later
	}
	return w.why, nil
}

func (w *scriptedWitness) ReportsUnavailable(context.Context, string) (bool, error) {
	return w.unavailable, nil
}

func TestInspectWaitsForConvergenceAndRecordsWhatStaysWrong(t *testing.T) {
	both := []string{"w1", "w2"}
	for name, c := range map[string]struct {
		witness scriptedWitness
		delay   time.Duration
		right   bool
		want    []string // the claim and the answers of each operation
	}{
		"late but in time":       {scriptedWitness{answers: both, why: "w2"}, ConvergeWithin / 2, true, []string{"/w1 w2", "w2/w1 w2", "available/available"}},
		"lasting 503":            {scriptedWitness{answers: both}, time.Hour, false, []string{"/503"}},
		"worker left out":        {scriptedWitness{answers: both[:1]}, 0, false, []string{"/w1"}},
		"full worker left out":   {scriptedWitness{answers: both[:1], full: both[1:], why: "w1"}, 0, true, []string{"/w1", "w1/w1", "available/available"}},
		"another worker is full": {scriptedWitness{answers: both[:1], full: both[:1]}, 0, false, []string{"/w1"}},
		"further worker":         {scriptedWitness{answers: []string{"w3", "w1", "w2"}}, 0, false, []string{"/w1 w2 w3"}},
		"rare further worker":    {scriptedWitness{answers: append([]string{"w1", "w3"}, slices.Repeat(both, 12)...)}, 0, false, []string{"/w1 w2 w3"}},
		"false reports":          {scriptedWitness{answers: both, why: "404", unavailable: true}, 0, false, []string{"/w1 w2", "404/w1 w2", "unavailable/available"}},
	} {
		right, got := inspect(t, &c.witness, c.delay, Probe{Who: "visitor", Path: "/shop/", App: "/shop", Want: both})
		if right != c.right || !slices.Equal(got, c.want) {
			t.Errorf("%s: Inspect returned %t and recorded %q; want %t and %q", name, right, got, c.right, c.want)
		}
	}
}

// A replica can move its new sessions between other zones in a steady state.
func TestInspectComparesWhyWithCurrentAnswers(t *testing.T) {
	both := []string{"w1", "w2"}
	for name, c := range map[string]struct {
		witness scriptedWitness
		right   bool
		want    []string
	}{
		"sessions move":                  {scriptedWitness{answers: both[1:], later: both[:1], why: "w1"}, true, []string{"/w2", "w1/w1"}},
		"sessions stay":                  {scriptedWitness{answers: both[1:], why: "w1"}, false, []string{"/w2", "w1/w2"}},
		"sessions move to a wrong place": {scriptedWitness{answers: both[1:], later: []string{"w3"}, why: "w3"}, false, []string{"/w2", "w3/w2"}},
	} {
		right, got := inspect(t, &c.witness, 0, Probe{Who: "visitor", Path: "/shop/", Want: both, Remote: both})
		if right != c.right || !slices.Equal(got, c.want) {
			t.Errorf("%s: Inspect returned %t and recorded %q; want %t and %q", name, right, got, c.right, c.want)
		}
	}
}

// inspect calls Inspect in virtual time, with a witness that starts to serve after a delay. It returns
// the result, and the claim and the answers of each recorded operation.
func inspect(t *testing.T, w *scriptedWitness, delay time.Duration, p Probe) (right bool, recorded []string) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		record, err := history.Create(dir, history.About{})
		if err != nil {
			t.Fatal(err)
		}
		defer record.Close()
		w.from = time.Now().Add(delay)
		right = Inspect(t.Context(), record, "lb1", w, p)
	})
	_, operations, err := history.Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range operations {
		recorded = append(recorded, fmt.Sprintf("%s/%s", o.Claim, o.Saw))
	}
	return right, recorded
}
