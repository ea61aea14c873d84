package admin

import (
	"context"
	"errors"
	"net/http"

	"github.com/quorate/quorate/fsm"
)

// Fixed is what operators need to register workers that do not do so by themselves. An error that is a *Refused is
// answered with 409 and its text.
type Fixed struct {
	// Add registers the worker that item describes, an item of shared.workers in JSON. It changes one that is there
	// only with replace.
	Add func(ctx context.Context, item []byte, replace bool, by, source string) (Added, error)
	// Arrange returns the commands that make the fixed workers of a state those of shared.workers in the text of a
	// configuration, and what they change. next are the settings that the cluster gets at the same time.
	Arrange func(text []byte, now *fsm.State, next *fsm.Settings) ([]fsm.Command, []SettingChange, error)
	// Together writes commands to the log as one entry, or none of them. With dry it only says whether it would.
	Together func(ctx context.Context, now *fsm.State, commands []fsm.Command, by, source string, dry bool) (uint64, error)
}

// Added is the answer to POST /api/v1/workers.
type Added struct {
	Index    uint64   `json:"index"` // of the change; 0 if the worker was there already
	Route    string   `json:"route"`
	URL      string   `json:"url"`
	Contexts []string `json:"contexts"`
	Replaced bool     `json:"replaced"` // a worker of that name was changed
	Trouble  string   `json:"trouble"`  // why the replica that answers cannot reach it; "": it can
	Also     []string `json:"also"`     // other workers that an operator gave this address, for the same application
	// FileDiffers: the file of that replica has shared.workers, and this worker is not there, or is another one. Who
	// applies that file takes the change back.
	FileDiffers bool `json:"file_differs"`
	// Unconfirmed names the replicas that have not applied the change, as far as is known.
	Unconfirmed []string `json:"unconfirmed"`
}

// add answers POST /api/v1/workers?replace=true.
func (s *Server) add(w http.ResponseWriter, r *http.Request) {
	who := callerOf(r).name
	item, ok := readBody(w, r)
	if !ok {
		return
	}
	s.settling.Lock()
	defer s.settling.Unlock()
	ctx, cancel := context.WithTimeout(r.Context(), 2*budget) // the worker is tried before and after
	defer cancel()
	out, err := s.c.Operate.Fixed.Add(ctx, item, r.URL.Query().Get("replace") == "true", who, sourceOf(r, who))
	if err != nil {
		notMade(w, err)
		return
	}
	if out.Unconfirmed = []string{}; out.Index > 0 {
		out.Unconfirmed = s.c.Operate.Unconfirmed(r.Context(), out.Index)
	}
	answer(w, http.StatusOK, out)
}

// notMade says why an operator's change was not made.
func notMade(w http.ResponseWriter, err error) {
	if no, ok := errors.AsType[*Refused](err); ok {
		refuse(w, http.StatusConflict, "refused", no.Detail)
		return
	}
	failed(w, "not agreed", err)
}
