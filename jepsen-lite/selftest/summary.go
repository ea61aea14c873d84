package selftest

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/jepsen-lite/check"
)

// summary accumulates the results of the self-test.
type summary struct {
	bugs    int            // number of bugs to test
	missed  int            // number of bugs that were not detected
	without []check.Result // for each detected bug, the result of the same seeds without the bug
}

// result returns check.Held if all bugs were detected and the same seeds passed without the bugs.
func (s *summary) result() check.Result {
	switch {
	case s.missed > 0 || slices.Contains(s.without, check.Violated):
		return check.Violated
	case len(s.without) < s.bugs || slices.Contains(s.without, check.Inconclusive):
		return check.Inconclusive
	}
	return check.Held
}

// String returns the final lines of the output.
func (s *summary) String() string {
	line := fmt.Sprintf("%d of %d bugs found", len(s.without), s.bugs)
	if tried := len(s.without); tried > 0 {
		held := len(slices.DeleteFunc(slices.Clone(s.without), func(r check.Result) bool { return r != check.Held }))
		line += fmt.Sprintf("; without them %d of %d scenarios held", held, tried)
	}
	return line + "\n" + string(s.result())
}
