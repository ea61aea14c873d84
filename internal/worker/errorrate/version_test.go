package errorrate

import (
	"encoding/json"
	"testing"
)

func TestVersionWeightsEveryCountOfEveryGroup(t *testing.T) {
	one := Tally{1, 2, 3, 4, 5, 6, 7}
	v := Version{Drawn: one}
	v.ByAddress[Buckets-1], v.BySession[0] = one, one
	sum := v
	sum.Add(&v, 3)
	sum.Blend(0.5, &v)
	want := Tally{3, 6, 9, 12, 15, 18, 21}
	if sum.Drawn != want || sum.Others() != want || sum.BySession[0] != want || sum.All() != want.Times(2) || sum.Requests() != 6 {
		t.Errorf("got %+v and %+v", sum.Drawn, sum.Others())
	}
}

func TestTallyHasTheEncodingOfRelease040(t *testing.T) {
	released, err := json.Marshal(Counts{Requests: 5, Failures: 2})
	if err != nil {
		t.Fatal(err)
	}
	var got Tally
	if err := json.Unmarshal(released, &got); err != nil || got != (Tally{Requests: 5, Failures: 2}) {
		t.Errorf("%s: got %+v, %v", released, got, err)
	}
}

func TestEachResultIncludesTheWorseOnes(t *testing.T) {
	tally := Tally{Requests: 100, Failures: 1, Hung: 2, ClientErrors: 4, Redirects: 8, Slow: 18, Diverted: 32}
	for r, want := range map[Result]Counts{Failed: {100, 1}, Hung: {100, 3}, ClientError: {100, 7}, Redirected: {100, 15}, Slow: {132, 63}} {
		if got := tally.AtMost(r); got != want {
			t.Errorf("result %d: got %v, want %v", r, got, want)
		}
	}
}
