package rules

import (
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestCopyOfARuleGetsItsOwnCounter(t *testing.T) {
	reject := fsm.Rule{Action: "reject"}
	old := compile(reject)
	f, _ := requestWithHeaders("/a")
	var m Matched
	old.Match(f, &m)
	m.Count()

	s := Compile(&fsm.Settings{Rules: []fsm.Rule{reject, reject}}, old.List)
	got := s.Counters()
	if got[0].Requests != 1 || got[1].Requests != 0 {
		t.Errorf("the rule has %d requests and its copy %d, want 1 and 0", got[0].Requests, got[1].Requests)
	}
}
