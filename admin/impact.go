package admin

import (
	"cmp"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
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

// PreviewCommands returns the state after the commands, and an error for the first that it rejects.
func PreviewCommands(st *fsm.State, commands []fsm.Command) (after *fsm.State, refusal error) {
	for _, c := range commands {
		next, result := fsm.Preview(st, c)
		if why := cmp.Or(st.NotYet(&c), result.Mess); why != "" && refusal == nil {
			refusal = &api.Refused{Detail: strings.Join(textfmt.NonEmpty(string(c.Route), why), ": ")}
		}
		st = next
	}
	return st, refusal
}

// SetAuthor marks the commands as those of an operator who has sent them to a replica.
func SetAuthor(commands []fsm.Command, replica, by, source string) {
	for i := range commands {
		c := &commands[i]
		c.Origin = fsm.FromOperator
		c.Replica = replica
		c.Source = source
		c.By = by
	}
}
