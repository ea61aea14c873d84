package check

import (
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
)

func TestAcknowledgedOperatorCommandsMustBeLogged(t *testing.T) {
	// order adds an acknowledged operator command.
	order := func(s *runBuilder, what string) {
		s.add(history.Operation{Kind: history.Order, Who: "operator", Via: "lb2", What: what})
	}
	entry := func(s *runBuilder, c fsm.Command) {
		c.Origin, c.Route, c.By = fsm.FromOperator, "w1", "operator"
		s.addEntry(c)
	}
	held := func(s *runBuilder) {
		entry(s, fsm.Command{Op: fsm.OpHold, Context: "/shop"})
		order(s, "hold w1 /shop")
	}
	for _, x := range []checkerCase{
		{name: "in the log", build: func(s *runBuilder) {
			held(s)
			entry(s, fsm.Command{Op: fsm.OpDrain})
			order(s, "drain w1")
		}},
		{"not in the log", "lost an acknowledged operator command: operator hold w2 /shop through lb2", func(s *runBuilder) { held(s); order(s, "hold w2 /shop") }, nil},
		{"once in the log, and acknowledged twice", "operator hold w1 /shop through lb2 at 12:00:11.000", func(s *runBuilder) { held(s); order(s, "hold w1 /shop") }, nil},
		{"of the whole worker", "operator hold w1 through lb2", func(s *runBuilder) { held(s); order(s, "hold w1") }, nil},
	} {
		x.run(t, checkOperators)
	}
	expectOnEmptyRun(t, checkOperators, LeftOut)
}
