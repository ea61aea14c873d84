package counters

import (
	"reflect"
	"testing"
)

func TestDisruptionsBeyondTheLimitShareOneItem(t *testing.T) {
	var got Disruptions
	for _, m := range []Move{{"a", 1, 1, 7}, {"b", 1, 1, 9}, {"c", 1, 2, 8}, {"a", 0, 1, 0}} {
		got.AddMove(m, 1)
	}
	for i, status := range []int{403, 413, 429, 403} {
		got.AddRefusal(Refusal{RefusalCause{Status: status}, 1, int64(i + 1)}, 1)
	}
	want := Disruptions{[]Move{{"a", 1, 2, 7}, {"", 2, 3, 8}}, []Refusal{{RefusalCause{Status: 403}, 2, 1}, {RefusalCause{}, 2, 2}}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestSumOfMovesKeepsTheEarliestKnownTime(t *testing.T) {
	for _, c := range []struct{ first, second, want int64 }{{0, 5, 5}, {5, 0, 5}, {5, 7, 5}, {7, 5, 5}} {
		var sum Disruptions
		sum.AddMove(Move{"a", 1, 1, c.first}, 1)
		sum.AddMove(Move{"a", 1, 1, c.second}, 1)
		if want := (Disruptions{[]Move{{"a", 2, 2, c.want}}, nil}); !reflect.DeepEqual(sum, want) {
			t.Errorf("%+v: got %+v", c, sum)
		}
	}
}
