package errorrate

import (
	"encoding/json"
	"testing"
)

func TestVersionWeightsEveryCountOfEveryGroup(t *testing.T) {
	one := Tally{1, 2, 3, 4, 5, 6}
	v := Version{Drawn: one}
	v.ByAddress[Buckets-1], v.BySession[0] = one, one
	sum := v
	sum.Add(&v, 3)
	sum.Blend(0.5, &v)
	want := Tally{3, 6, 9, 12, 15, 18}
	if sum.Drawn != want || sum.Others() != want || sum.BySession[0] != want || sum.All() != want.Times(2) {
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
