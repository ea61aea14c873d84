package admin

import (
	"github.com/quorate/quorate/admin/control/whatif"
	"github.com/quorate/quorate/fsm"
)

// impactOf returns the applications that an operator's commands would make unavailable.
func (s *Server) impactOf(st *fsm.State, commands ...fsm.Command) []string {
	return s.cfg.Impact(st, whatif.After(st, commands))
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
