package check

import (
	"fmt"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// checkOperators verifies that every acknowledged drain or hold command is in the log. Comparing
// counts is sufficient, because each command is logged even if it changes nothing.
func checkOperators(f *analysis) Verdict {
	if !f.finished {
		return unfinishedVerdict()
	}
	logged := map[messageKey]int{}
	for i := range f.Log {
		for _, c := range f.Log[i].Commands {
			if c.Origin == fsm.FromOperator {
				logged[c.messageKey]++
			}
		}
	}
	checked := 0
	var findings []string
	for o := range f.operationsOf(history.Order) {
		op, on, _ := strings.Cut(o.What, " ")
		if o.Outcome != history.OK || (op != "drain" && op != "hold") {
			continue
		}
		checked++
		worker, path, _ := strings.Cut(on, " ")
		said := messageKey{worker, history.MessageText(strings.ToUpper(op), false, []string{path}, 0)}
		if logged[said]--; logged[said] < 0 {
			findings = append(findings, fmt.Sprintf("all replicas have lost an acknowledged operator command: %s", o))
		}
	}
	return newVerdict(checked, "acknowledged operator commands", findings).orLeftOut("no operator drained or held a worker")
}
