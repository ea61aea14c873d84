package replay

import (
	"strings"
	"testing"

	tea "charm.land/bubbletea/v2"

	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/raftnode/archive"
)

func TestStepperNavigatesHistory(t *testing.T) {
	a, err := archive.OpenReader(historytest.Sample(t))
	if err != nil {
		t.Fatal(err)
	}
	s := newStepper(a, false)
	s.jumpTo(history.Moment{Index: history.LastIndex(a)})
	press := func(keys ...string) string {
		for _, k := range keys {
			msg := tea.KeyPressMsg{Text: k}
			switch k {
			case "right":
				msg = tea.KeyPressMsg{Code: tea.KeyRight}
			case "left":
				msg = tea.KeyPressMsg{Code: tea.KeyLeft}
			case "enter":
				msg = tea.KeyPressMsg{Code: tea.KeyEnter}
			}
			s.Update(msg)
		}
		return s.View().Content
	}
	for _, step := range []struct {
		keys string
		want []string
	}{
		{"", []string{"at index 8412, 2026-11-24 21:09:40 UTC  (8390 to 8412)", "FORGET app-9 http://10.0.1.29:8080 (and 1 more)", "~ app-4        load  -1  down"}},
		{"right", []string{"at index 8412", "no later changes"}},
		{"left", []string{"at index 8410", "EXPIRE app-9 unreachable for 5m", "- app-9        load 100  removed"}},
		{"left", []string{"at index 8409", `DRAIN app-3 "kernel update"`, "~ app-3        load  -1  draining"}},
		{"left", []string{"at index 8403", "+     /shop                enabled"}},
		{"g 8 3 9 1 enter", []string{"at index 8391", "+ app-2        load  94  unknown"}},
		{"/ p p - 4 enter", []string{`filter: "pp-4"`, "at index 8391"}},
		{"right", []string{"at index 8394", "+ app-4"}},
		{"right", []string{"at index 8412", "~ app-4"}},
		{"/ enter left", []string{"at index 8410"}},
		{"g s o o n enter", []string{"at index 8410", `"soon": must be an index`}},
		{"g 9 9 9 9 enter", []string{"at index 8410", "index 9999: the history ends at 8412"}},
		{"home", nil},
		{"left", []string{"at index 8390", "no earlier changes"}},
	} {
		if step.keys == "home" {
			s.Update(tea.KeyPressMsg{Code: tea.KeyHome})
			continue
		}
		view := press(strings.Fields(step.keys)...)
		for _, want := range step.want {
			if !strings.Contains(view, want) {
				t.Errorf("after %q there is no %q:\n%s", step.keys, want, view)
			}
		}
	}
	if _, cmd := s.Update(tea.KeyPressMsg{Text: "q"}); cmd == nil {
		t.Error("q does not end it")
	}
}
