package observation

import (
	"fmt"
	"slices"
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestConsecutiveRemovalsEndOnlyEarlierConditionsOfTheirSubjects(t *testing.T) {
	events := []api.Event{
		{Op: Lost, Route: "w1"},
		{Op: Slow, Route: "w2"},
		{Op: Lost, Route: "w3"},
		{Op: Lost, Peer: "lb-2"},
		{Op: Problem, Peer: "lb-2", Code: "disk_slow"},
		{Op: Gone, Route: "w1", Index: 1},
		{Op: Gone, Peer: "lb-2", Index: 2},
		{Op: Gone, Route: "w2", Index: 3},
		{Op: Gone, Route: "w1", Index: 4},
		{Op: Slow, Route: "w1"},
		{Op: Gone, Route: "w3", Index: 5},
	}
	var got []string
	open := Conditions{}
	for _, e := range open.Apply(events) {
		got = append(got, fmt.Sprint(Describe(&e.Begin), " until ", e.End.Index))
	}
	for _, e := range open.Sorted() {
		got = append(got, Describe(&e))
	}
	want := []string{"replica lb-2 unreachable until 2", "w1 unreachable until 1", "w2 slow until 3", "w3 unreachable until 5",
		"w1 slow", "problem disk_slow of lb-2"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
