package check

import (
	"testing"

	"github.com/quorate/quorate/jepsen-lite/history"
)

func TestScriptMustComeIntactFromAWorkerThatMayLendIt(t *testing.T) {
	borrow := func(s *runBuilder) *history.Operation {
		return s.add(history.Operation{Kind: history.Script, Who: "script-client", What: "/shop", Via: "lb1", Session: "0.w2", Worker: "w1", Want: "w1"})
	}
	miss := func(s *runBuilder) {
		for range minMissingScripts {
			o := borrow(s)
			o.Status = 404
			o.Outcome = history.Refused
		}
	}
	for _, x := range []checkerCase{
		{"lent", "", func(s *runBuilder) { borrow(s) }, nil},
		{"from another balancer", "must stay hidden", func(s *runBuilder) { borrow(s).Want = "" }, nil},
		{"altered", "was altered", func(s *runBuilder) { borrow(s).Saw = history.Altered }, nil},
		{"never lent", "none got its script", miss, nil},
		{"not always lent", "", func(s *runBuilder) {
			miss(s)
			borrow(s)
		}, nil},
		{"from a drained worker", "", func(s *runBuilder) {
			s.addMessage("w1", "DISABLE /shop", "lb1")
			borrow(s)
		}, nil},
		{"from a stopped worker", "must not receive requests", func(s *runBuilder) {
			s.addMessage("w1", "STOP /shop", "lb1")
			borrow(s)
		}, nil},
	} {
		x.run(t, checkScripts)
	}
	expectOnEmptyRun(t, checkScripts, LeftOut)
}
