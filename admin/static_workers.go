package admin

import (
	"context"
	"errors"
	"net/http"

	"github.com/quorate/quorate/fsm"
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
	// Together appends the commands to the Raft log atomically, as one entry. If dry is set, it
	// only validates them.
	Together func(ctx context.Context, now *fsm.State, commands []fsm.Command, by, source string, dry bool) (uint64, error)
}

// Added is the response to POST /api/v1/workers.
type Added struct {
	Index    uint64   `json:"index"` // log index of the change; 0 if the worker already existed unchanged
	Route    string   `json:"route"`
	URL      string   `json:"url"`
	Contexts []string `json:"contexts"`
	Replaced bool     `json:"replaced"` // an existing worker with this name was changed
	Trouble  string   `json:"trouble"`  // why the responding replica cannot reach the worker; empty if it can
	Also     []string `json:"also"`     // other static workers with the same address and application
	// FileDiffers reports that shared.workers in the responding replica's configuration file omits
	// this worker or defines it differently. Applying that file would revert the change.
	FileDiffers bool `json:"file_differs"`
	// Unconfirmed lists the replicas that are not known to have applied the change.
	Unconfirmed []string `json:"unconfirmed"`
}

// handleAddWorker serves POST /api/v1/workers.
func (s *Server) handleAddWorker(w http.ResponseWriter, r *http.Request) {
	who := callerOf(r).name
	item, ok := readBody(w, r)
	if !ok {
		return
	}
	s.settingsMu.Lock()
	defer s.settingsMu.Unlock()
	ctx, cancel := context.WithTimeout(r.Context(), 2*commandTimeout) // the worker is probed before and after the change
	defer cancel()
	out, err := s.cfg.Operate.Fixed.Add(ctx, item, r.URL.Query().Get("replace") == "true", who, changeSource(r, who))
	if err != nil {
		writeChangeError(w, err)
		return
	}
	if out.Unconfirmed = []string{}; out.Index > 0 {
		out.Unconfirmed = s.cfg.Operate.Unconfirmed(r.Context(), out.Index)
	}
	writeJSON(w, http.StatusOK, out)
}

// writeChangeError writes the error response for an operator change that failed.
func writeChangeError(w http.ResponseWriter, err error) {
	if no, ok := errors.AsType[*Refused](err); ok {
		writeError(w, http.StatusConflict, "refused", no.Detail)
		return
	}
	writeQueryError(w, "not agreed", err)
}
