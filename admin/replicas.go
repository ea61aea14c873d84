package admin

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
)

// Membership holds the callbacks that change the cluster's membership and leadership. The text of a
// *Refused error is sent to the client.
type Membership struct {
	Remove   func(ctx context.Context, replica string) (Removed, error)        // the replica argument is a name or an ID
	Transfer func(ctx context.Context, replica string) (TransferResult, error) // if the replica argument is empty, any voter can become the leader
}

// Removed is the response to DELETE /api/v1/replicas/{replica}. It identifies the removed replica
// and reports the remaining voters.
type Removed struct {
	ID               string `json:"id"`
	Name             string `json:"name"`
	Voters           int    `json:"voters"`
	WantedVoters     int    `json:"wanted_voters"`
	FailureTolerance int    `json:"failure_tolerance"`
}

// TransferResult is the response to POST /api/v1/transfer. It identifies the new leader.
type TransferResult struct {
	ID   string  `json:"id"`
	Name string  `json:"name"`
	Term uint64  `json:"term"`
	Took float64 `json:"took"` // duration of the transfer in seconds; 0 if the replica already was the leader
}

// Refused is the error for a change that the cluster rejected.
type Refused struct {
	Detail  string
	Hint    string // suggested remedy; optional
	Unknown bool   // the replica does not exist
}

func (r *Refused) Error() string { return r.Detail }

func (s *Server) handleRemoveReplica(w http.ResponseWriter, r *http.Request) {
	who := callerOf(r).name
	reason, ok := readReason(w, r)
	if !ok {
		return
	}
	source := changeSource(r, who)
	left, err := s.cfg.Members.Remove(context.WithValue(r.Context(), requesterKey{}, requester{source, reason}), r.PathValue("replica"))
	if err == nil {
		s.cfg.Log.Info("replica removed as asked", "name", left.Name, "id", left.ID, "by", source, "reason", reason)
	}
	writeMembershipResult(w, left, err)
}

type (
	requesterKey struct{}
	requester    struct{ by, reason string }
)

// Asked returns the requester (such as "cli:ops") and the reason from the context that is passed to
// a Membership callback.
func Asked(ctx context.Context) (by, reason string) {
	a, _ := ctx.Value(requesterKey{}).(requester)
	return a.by, a.reason
}

func (s *Server) handleTransfer(w http.ResponseWriter, r *http.Request) {
	who := callerOf(r).name
	reason, ok := readReason(w, r)
	if !ok {
		return
	}
	source := changeSource(r, who)
	leads, err := s.cfg.Members.Transfer(context.WithValue(r.Context(), requesterKey{}, requester{source, reason}), r.URL.Query().Get("to"))
	if err == nil {
		s.cfg.Log.Info("leadership moved as asked", "leader", leads.Name, "term", leads.Term, "by", source, "reason", reason)
	}
	writeMembershipResult(w, leads, err)
}

// writeMembershipResult responds with the result of a membership change, or with its error.
func writeMembershipResult(w http.ResponseWriter, what any, err error) {
	if err == nil {
		writeJSON(w, http.StatusOK, what)
		return
	}
	no, code := new(Refused), http.StatusConflict
	if !errors.As(err, &no) {
		no, code = &Refused{Detail: err.Error()}, http.StatusServiceUnavailable
	}
	if no.Unknown {
		code = http.StatusNotFound
	}
	writeJSON(w, code, map[string]string{"error": "not changed", "detail": no.Detail, "field": "replica", "hint": no.Hint})
}

// TrafficAddresses returns the addresses of the traffic listeners, with the replica's own host in place of a
// wildcard address.
func (r Replica) TrafficAddresses() []string {
	list := slices.Clone(r.Addresses.Traffic)
	own, _, err := net.SplitHostPort(r.Addresses.Cluster)
	for i, address := range list {
		if a, _ := netip.ParseAddrPort(address); err == nil && a.Addr().IsUnspecified() {
			list[i] = net.JoinHostPort(own, strconv.Itoa(int(a.Port())))
		}
	}
	return list
}
