package admin

import (
	"context"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/endpoint"
)

// Fixed holds the callbacks that manage static workers, which do not register through MCMP. A
// *Refused error results in a 409 response with its text.
type Fixed struct {
	// Add registers the worker that the item argument describes, as a JSON element of
	// shared.workers. An existing worker is changed only if the replace argument is true.
	Add func(ctx context.Context, item []byte, replace bool, by, source string) (Added, error)
	// Arrange returns the commands that make the static workers in the state match shared.workers
	// in the configuration text, and the resulting changes. The "next" argument holds the settings
	// that are applied in the same change.
	Arrange func(text []byte, now *fsm.State, next *fsm.Settings) ([]fsm.Command, []SettingChange, error)
	// Hazards returns a refusal for each worker in the configuration text that has no
	// hosts, and newly shares the requests of a named site.
	Hazards func(text []byte, before, after *fsm.State) []*endpoint.Error
	// Together appends commands that have passed PreviewCommands to the Raft log atomically, as one
	// entry. If dry is set, it only checks their size.
	Together func(ctx context.Context, commands []fsm.Command, dry bool) (uint64, error)
}

// Added is the response to POST /api/v1/workers.
type Added struct {
	Index    uint64   `json:"index"`              // the log index of the change; 0 if the worker already existed unchanged
	Route    string   `json:"route"`              // the name of the worker
	URL      string   `json:"url"`                // its URL
	Contexts []string `json:"contexts"`           // its context paths
	Replaced bool     `json:"replaced"`           // an existing worker with this name was changed
	Trouble  string   `json:"trouble"`            // a warning: why this replica cannot reach the worker; empty if it can
	Also     []string `json:"also"`               // a warning: other static workers with the same address and application
	Warnings []string `json:"warnings,omitempty"` // the sites whose requests a worker without `hosts` can receive
	// FileDiffers is a warning that `shared.workers` in this replica's configuration file omits the
	// worker or defines it differently. Applying that file would revert the change.
	FileDiffers bool     `json:"file_differs"`
	Unconfirmed []string `json:"unconfirmed"` // the replicas that are [not known to have applied](#unconfirmed-changes) the change
}

// AddWorkerRequest is the request to add a static worker.
type AddWorkerRequest struct {
	Replace bool   `query:"replace" json:"-"`                         // allows changing a worker of the same name
	Worker  []byte `body:"application/json" json:"-" required:"true"` // one item of [`shared.workers`](configuration.md#sharedworkers)
}

func (s *Server) addWorker(c *call, q *AddWorkerRequest) (Added, error) {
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
