package selftest

import (
	"testing"

	"github.com/quorate/quorate/jepsen-lite/check"
)

func TestSummaryReportsCountsAndVerdict(t *testing.T) {
	for _, c := range []struct {
		sum  summary
		want string
	}{
		{summary{bugs: 2, without: []check.Result{check.Held, check.Held}}, "2 of 2 bugs found; without them 2 of 2 scenarios held\nheld"},
		{summary{bugs: 1, missed: 1}, "0 of 1 bugs found\nviolation"}, // no run without the bug took place
		{summary{bugs: 2, missed: 1, without: []check.Result{check.Held}}, "1 of 2 bugs found; without them 1 of 1 scenarios held\nviolation"},
		{summary{bugs: 1, without: []check.Result{check.Violated}}, "1 of 1 bugs found; without them 0 of 1 scenarios held\nviolation"},
		{summary{bugs: 1, without: []check.Result{check.Inconclusive}}, "1 of 1 bugs found; without them 0 of 1 scenarios held\ninconclusive"},
		{summary{bugs: 3, without: []check.Result{check.Held}}, "1 of 3 bugs found; without them 1 of 1 scenarios held\ninconclusive"}, // the self-test was interrupted after one bug
	} {
		if got := c.sum.String(); got != c.want {
			t.Errorf("%+v:\n%s\nwant\n%s", c.sum, got, c.want)
		}
	}
}
