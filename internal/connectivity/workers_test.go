package connectivity

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestReachingMoreRequiresAStrictSuperset(t *testing.T) {
	trio := func() Picture { return mesh("abc", "") }
	unchecked := trio().losing("a", "w1")
	unchecked[1].Unchecked, unchecked[2].Unchecked = []fsm.JVMRoute{"w1"}, []fsm.JVMRoute{"w2"}
	for name, c := range map[string]struct {
		picture Picture
		want    string
	}{
		"all reach all":            {trio(), ""},
		"the others reach all":     {trio().losing("a", "w1"), "b c"},
		"the worker is down":       {trio().losing("abc", "w1"), ""},
		"one reaches a superset":   {trio().losing("ac", "w1", "w2").losing("b", "w2"), "b"},
		"more, but not a superset": {trio().losing("a", "w1", "w2").losing("bc", "w3"), ""},
		"silent, or a witness":     {trio().losing("a", "w1").silent("b").witness("c"), ""},
		"not checked yet":          {unchecked, ""},
	} {
		if got := strings.Join(c.picture.ReachingMore("a", c.picture[0].Unreachable), " "); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
