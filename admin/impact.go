package admin

import (
	"slices"

	"github.com/quorate/quorate/fsm"
)

// impactOf returns the applications that an operator's commands would make unavailable.
func (s *Server) impactOf(st *fsm.State, commands ...fsm.Command) []string {
	return s.cfg.Impact(st, previewAsOperator(st, commands))
}

// previewAsOperator returns the state after an operator's commands.
func previewAsOperator(st *fsm.State, commands []fsm.Command) *fsm.State {
	commands = slices.Clone(commands)
	for i := range commands {
		commands[i].Origin = fsm.FromOperator
	}
	return st.PreviewAll(commands)
}
