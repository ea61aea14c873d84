package observation

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin"
)

func TestFlappingIsCoalescedAndEndsInTheTrueState(t *testing.T) {
	for _, changes := range []int{flapChanges - 1, 200, 201} {
		var c Coalescer
		conditions := Conditions{}
		var recorded []admin.Event
		for n := range 3*changes + 60 {
			var observed []admin.Event
			if n%3 == 0 && n < 3*changes {
				observed = []admin.Event{[]admin.Event{lost("w1"), back("w1")}[n/3%2]}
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
		if e := conditions.Find(lost("w1")); (e != nil) != (changes%2 == 1) || e != nil && e.Flapping {
			t.Errorf("%d changes: at the end, the condition is %+v", changes, e)
		}
		want := fmt.Sprintf("after %d further changes", changes-flapChanges)
		if last := recorded[len(recorded)-1]; changes > flapChanges && !strings.Contains(last.Detail, want) {
			t.Errorf("%q lacks %q", last.Detail, want)
		}
	}
}
