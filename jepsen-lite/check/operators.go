package check

import (
	"fmt"
	"strings"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
)

// operators counts the orders to drain or to hold. Each has an entry of its own in the log, even if it
// changes nothing.
func operators(f *facts) Verdict {
	if !f.finished {
		return unfinished()
	}
	logged := map[told]int{}
	for i := range f.Log {
		for _, c := range f.Log[i].Commands {
			if c.Origin == fsm.FromOperator {
				logged[c.told]++
			}
		}
	}
	looked := 0
	var findings []string
	for i := range f.Operations {
		o := &f.Operations[i]
		op, on, _ := strings.Cut(o.What, " ")
		if o.Kind != history.Order || o.Outcome != history.OK || op != "drain" && op != "hold" {
			continue
		}
		looked++
		worker, path, _ := strings.Cut(on, " ")
		said := told{worker, history.MessageText(strings.ToUpper(op), false, []string{path}, 0)}
		if logged[said]--; logged[said] < 0 {
			findings = append(findings, fmt.Sprintf("all replicas have lost an acknowledged operator command: %s", o))
		}
	}
	return verdict(looked, "acknowledged operator commands", findings).unless("no operator drained or held a worker")
}
