package server

import (
	"github.com/quorate/quorate/cmd/quorate/app/deadworkers"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/mcmp"
)

// openDeadWorkers keeps the workers out of service that were dead when this replica stopped.
func (s *Server) openDeadWorkers() error {
	s.deadWorkers = &deadworkers.Tracker{
		Proxy:     s.proxy,
		Started:   s.start,
		HeardFrom: func(r fsm.JVMRoute) (mcmp.Heard, bool) { return s.mcmp.HeardFrom(r) },
		Peers:     s.replica.Peers,
		Index:     s.routedIndex,

		ConfirmRunning: func(r fsm.JVMRoute) { s.mcmp.ConfirmRunning(r) },
	}
	s.deadWorkersFile = s.deadWorkers.Restore(s.cfg.Replica.DataDir, s.log)
	return nil
}

// routedIndex returns the index of the state from which the routing table was built.
func (s *Server) routedIndex() uint64 {
	s.catchUp.mu.Lock()
	defer s.catchUp.mu.Unlock()
	return s.catchUp.routed
}
