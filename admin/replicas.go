package admin

import (
	"context"
	"errors"
	"net/http"
)

// Membership is what operators do with the replicas. An error that is a *Refused is answered with
// its text.
type Membership struct {
	Remove   func(ctx context.Context, replica string) (Removed, error) // by name or id
	Transfer func(ctx context.Context, replica string) (Leads, error)   // "": to any voter
}

// Removed is the answer to DELETE /api/v1/replicas/{replica}: which replica was removed, and how
// many are left.
type Removed struct {
	ID               string `json:"id"`
	Name             string `json:"name"`
	Voters           int    `json:"voters"`
	WantedVoters     int    `json:"wanted_voters"`
	FailureTolerance int    `json:"failure_tolerance"`
}

// Leads is the answer to POST /api/v1/transfer?to={replica}: which replica leads now.
type Leads struct {
	ID   string  `json:"id"`
	Name string  `json:"name"`
	Term uint64  `json:"term"`
	Took float64 `json:"took"` // seconds; 0: it led already
}

// Refused says why the membership did not change.
type Refused struct {
	Detail  string
	Hint    string // what would help, or ""
	Unknown bool   // there is no such replica
}

func (r *Refused) Error() string { return r.Detail }

func (s *Server) remove(w http.ResponseWriter, r *http.Request) {
	who := callerOf(r).name
	reason, ok := readReason(w, r)
	if !ok {
		return
	}
	source := sourceOf(r, who)
	left, err := s.c.Members.Remove(context.WithValue(r.Context(), askedKey{}, asked{source, reason}), r.PathValue("replica"))
	if err == nil {
		s.c.Log.Info("replica removed as asked", "name", left.Name, "id", left.ID, "by", source, "reason", reason)
	}
	changed(w, left, err)
}

type (
	askedKey struct{}
	asked    struct{ by, reason string }
)

// Asked says who asks for what a func of Membership does, as the history shows it (cli:ops), and why.
func Asked(ctx context.Context) (by, reason string) {
	a, _ := ctx.Value(askedKey{}).(asked)
	return a.by, a.reason
}

func (s *Server) transfer(w http.ResponseWriter, r *http.Request) {
	who := callerOf(r).name
	reason, ok := readReason(w, r)
	if !ok {
		return
	}
	source := sourceOf(r, who)
	leads, err := s.c.Members.Transfer(context.WithValue(r.Context(), askedKey{}, asked{source, reason}), r.URL.Query().Get("to"))
	if err == nil {
		s.c.Log.Info("leadership moved as asked", "leader", leads.Name, "term", leads.Term, "by", source, "reason", reason)
	}
	changed(w, leads, err)
}

// changed answers with the result of a change, or with why there was none.
func changed(w http.ResponseWriter, what any, err error) {
	if err == nil {
		answer(w, http.StatusOK, what)
		return
	}
	no, code := new(Refused), http.StatusConflict
	if !errors.As(err, &no) {
		no, code = &Refused{Detail: err.Error()}, http.StatusServiceUnavailable
	}
	if no.Unknown {
		code = http.StatusNotFound
	}
	answer(w, code, map[string]string{"error": "not changed", "detail": no.Detail, "field": "replica", "hint": no.Hint})
}
