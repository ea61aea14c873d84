package observation

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestFlappingIsCoalescedAndEndsInTheTrueState(t *testing.T) {
	for _, changes := range []int{flapChanges - 1, 200, 201} {
		var c Coalescer
		conditions := Conditions{}
		var recorded []api.Event
		for n := range 3*changes + 60 {
			var observed []api.Event
			if n%3 == 0 && n < 3*changes {
				observed = []api.Event{[]api.Event{lost("w1"), back("w1")}[n/3%2]}
				observed[0].Time = second(n)
			}
			news := c.Filter(second(n), 1, observed)
			recorded, conditions = append(recorded, news...), conditions.After(news)
			if e := conditions.Find(lost("w1")); n == 300 && (e == nil || !e.Flapping) {
				t.Errorf("%d changes: in the middle, the condition is %+v", changes, e)
			}
		}
		if len(recorded) != min(changes, flapChanges+1) {
			t.Errorf("%d changes: %d events", changes, len(recorded))
		}
		if e := conditions.Find(lost("w1")); (e != nil) != (changes%2 == 1) || (e != nil && e.Flapping) {
			t.Errorf("%d changes: at the end, the condition is %+v", changes, e)
		}
		want := fmt.Sprintf("after %d further changes", changes-flapChanges)
		if last := recorded[len(recorded)-1]; changes > flapChanges && !strings.Contains(last.Detail, want) {
			t.Errorf("%q lacks %q", last.Detail, want)
		}
	}
}

func TestFlappingEventsStateWhatWasOmitted(t *testing.T) {
	var c Coalescer
	var got []api.Event
	for n := range 10 {
		e := []api.Event{lost("w1"), {Op: Back, Route: "w1", Detail: "after 1s"}}[n%2]
		e.Time, e.Index = second(n), uint64(n)
		got = append(got, c.Filter(e.Time, e.Index, []api.Event{e})...)
	}
	got = append(got, c.Filter(second(29), 50, nil)...)
	wantEqual(t, "events", got[flapChanges-1:], []api.Event{
		{Op: Lost, Route: "w1", Time: second(6), Index: 6, Flapping: true, Detail: "refused; flapping, so further changes are omitted"},
		{Op: Back, Route: "w1", Time: second(29), Index: 50, Detail: "steady for 20s, after 3 further changes in 3s"},
	})
	c.Filter(second(9).Add(flapWindow), 50, nil)
	wantEqual(t, "remembered conditions", len(c.recent), 0)
}

func TestElectionsAndRepeatedEndsDoNotFlap(t *testing.T) {
	for _, op := range []string{Leader, Back} {
		events := slices.Repeat([]api.Event{{Op: op, Peer: "lb2", Time: epoch}}, flapChanges+1)
		wantEqual(t, op, new(Coalescer).Filter(epoch, 1, events), events)
	}
}
