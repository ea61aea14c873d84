package check

import (
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/history"
)

func TestOperators(t *testing.T) {
	// order is an order that the replica acknowledged.
	order := func(s *story, what string) {
		s.add(history.Operation{Kind: history.Order, Who: "operator", Via: "lb2", What: what})
	}
	entry := func(s *story, c fsm.Command) {
		c.Origin, c.Route, c.By = fsm.FromOperator, "w1", "operator"
		s.entry(c)
	}
	held := func(s *story) {
		entry(s, fsm.Command{Op: fsm.OpHold, Context: "/shop"})
		order(s, "hold w1 /shop")
	}
	for _, x := range []tale{
		{name: "in the log", happened: func(s *story) {
			held(s)
			entry(s, fsm.Command{Op: fsm.OpDrain})
			order(s, "drain w1")
		}},
		{"not in the log", "lost an acknowledged operator command: operator hold w2 /shop through lb2", func(s *story) { held(s); order(s, "hold w2 /shop") }, nil},
		{"once in the log, and acknowledged twice", "operator hold w1 /shop through lb2 at 12:00:11.000", func(s *story) { held(s); order(s, "hold w1 /shop") }, nil},
		{"of the whole worker", "operator hold w1 through lb2", func(s *story) { held(s); order(s, "hold w1") }, nil},
	} {
		x.try(t, operators)
	}
	quietly(t, operators, LeftOut)
}
