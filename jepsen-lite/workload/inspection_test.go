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

func (w *scriptedWitness) Why(context.Context, Probe) (string, error) { return w.why, nil }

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
		dir := t.TempDir()
		synctest.Test(t, func(t *testing.T) {
			record, err := history.Create(dir, history.About{})
			if err != nil {
				t.Fatal(err)
			}
			defer record.Close()
			c.witness.from = time.Now().Add(c.delay)
			if right := Inspect(t.Context(), record, "lb1", &c.witness, Probe{Who: "visitor", Path: "/shop/", App: "/shop", Want: both}); right != c.right {
				t.Errorf("%s: Inspect returned %t", name, right)
			}
		})
		_, operations, err := history.Read(dir)
		var got []string
		for _, o := range operations {
			got = append(got, fmt.Sprintf("%s/%s", o.Claim, o.Saw))
		}
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: recorded %q, %v; want %q", name, got, err, c.want)
		}
	}
}
