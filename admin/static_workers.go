package admin

import (
	"context"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
)

// Fixed holds the callbacks that manage static workers, which do not register through MCMP. A
// *Refused error results in a 409 response with its text.
type Fixed struct {
	// Add registers the worker that the item argument describes, as a JSON element of
	// shared.workers. An existing worker is changed only if the replace argument is true.
	Add func(ctx context.Context, item []byte, replace bool, by, source string) (api.Added, error)
	// Arrange returns the commands that make the static workers in the state match shared.workers
	// in the configuration text, and the resulting changes. The "next" argument holds the settings
	// that are applied in the same change.
	Arrange func(text []byte, now *fsm.State, next *fsm.Settings) ([]fsm.Command, []api.SettingChange, error)
	// Hazards returns a refusal for each worker in the configuration text that has no
	// hosts, and newly shares the requests of a named site.
	Hazards func(text []byte, before, after *fsm.State) []*endpoint.Error
	// Together appends commands that have passed PreviewCommands to the Raft log atomically, as one
	// entry. If dry is set, it only checks their size.
	Together func(ctx context.Context, commands []fsm.Command, dry bool) (uint64, error)
}

func (s *Server) addWorker(c *call, q *api.AddWorkerRequest) (api.Added, error) {
	s.settingsMu.Lock()
	defer s.settingsMu.Unlock()
	c.startTimeout() // the wait for the lock does not count
	result, err := s.cfg.Operate.Fixed.Add(c.ctx, q.Worker, q.Replace, c.user.name, c.source())
	if err != nil {
		return result, changeError(err)
	}
	result.Unconfirmed = c.unconfirmed(result.Index)
	return result, nil
}
