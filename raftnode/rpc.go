package raftnode

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode/internal/datadir"
	"github.com/quorate/quorate/raftnode/internal/transport"
)

// Replicas call each other over HTTP/2 on the cluster port. All RPCs use POST. Those served by the
// leader use msgpack; the others take JSON.
//
//	path           served by     request            response
//	/v1/proposals  leader        entries            result and index of each (forward.go)
//	/v1/read       leader        -                  read index
//	/v1/remove     leader        member ID          success or refusal
//	/v1/transfer   leader        member ID or ""    success or refusal
//	/v1/report     any replica   caller's Report    callee's Report
//	/v1/worker     any replica   route and context  the part of the callee's Report about them
//	/v1/hash       any replica   index              state hash at that index
//	/v1/promise    non-member    Promise            {} or status 409
//	/v1/history    any replica   index range        archived entries in that range
//	/v1/snapshot   any replica   index              the newest archived snapshot before it
//	/v1/traffic    any replica   -                  traffic of the last hour
//	/v1/query      any replica   topic and body     result of Config.Query
//	/v1/tickets    any replica   caller's keys      callee's session ticket keys
//	/v1/floating   any replica   caller's status    callee's status of the floating IP addresses
//
// Deadlines are sent as remaining durations or as readings of the callee's clock, because the
// replicas' clocks may differ.

// A proposeRequest is the request of every RPC that the leader serves.
type proposeRequest struct {
	Budget int64  // remaining time in ms
	Again  bool   // an earlier attempt may be in the log
	Entry  []byte // the encoded commands
	Member string // member ID, for remove and transfer
	By     string // the requesting operator, for remove

	// ArriveBy is the time from which the leader refuses Entry, in Unix ms by the leader's clock, or 0
	// for no limit. Budget does not count time in transit, so a delayed command could undo a newer one.
	ArriveBy int64
}

// A proposeResponse is the leader's response. An empty Reason means success.
type proposeResponse struct {
	Reason string
	Index  uint64
	Result fsm.Result

	Refusal *Refusal // for remove and transfer
}

// rpcHandler returns the handler that serves RPCs from other replicas.
func (r *Replica) rpcHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/proposals", r.handleProposals)
	mux.HandleFunc("POST /v1/read", r.leaderHandler(func(ctx context.Context, l *leadership, _ proposeRequest) (a proposeResponse, err error) {
		a.Index, err = l.readIndex(ctx)
		return a, err
	}))
	mux.HandleFunc("POST /v1/remove", r.leaderHandler(operatorHandler((*leadership).removeMember)))
	mux.HandleFunc("POST /v1/transfer", r.leaderHandler(operatorHandler((*leadership).transferTo)))
	mux.HandleFunc("POST /v1/report", jsonHandler(func(caller string, theirs Report) (Report, error) {
		now := time.Now()
		if theirs.ID == caller {
			r.peers.recordReport(theirs, now.Add(-reportTimeout), now)
		}
		r.peers.update(caller, func(c *peerState) { c.fetched = now })
		return r.localReport(), nil
	}))
	mux.HandleFunc("POST /v1/worker", jsonHandler(func(_ string, q workerQuery) (Report, error) { return r.cfg.WorkerReport(q.Route, q.Context), nil }))
	mux.HandleFunc("POST /v1/ready", jsonHandler(func(_ string, q ReadinessQuery) (string, error) { return r.unready(context.Background(), q), nil }))
	mux.HandleFunc("POST /v1/hash", jsonHandler(func(_ string, q hashRequest) (hashResponse, error) { return r.hashAt(q), nil }))
	mux.HandleFunc("POST /v1/promise", jsonHandler(func(caller string, p datadir.Promise) (struct{}, error) {
		return struct{}{}, r.bootstrapper.handlePromise(caller, p)
	}))
	mux.HandleFunc("POST /v1/history", r.archiver.handler(packEntries))
	mux.HandleFunc("POST /v1/snapshot", r.archiver.handler(packSnapshot))
	mux.HandleFunc("POST /v1/traffic", jsonHandler(func(string, struct{}) (any, error) { return r.cfg.Traffic(), nil }))
	mux.HandleFunc("POST /v1/query", jsonHandler(func(_ string, q peerQuery) (any, error) { return r.handleQuery(context.Background(), q) }))
	mux.HandleFunc("POST /v1/tickets", jsonHandler(r.handleTicketKeys))
	mux.HandleFunc("POST /v1/floating", jsonHandler(r.handleFloating))
	return mux
}

// leaderHandler returns a handler that calls f, with the caller's deadline, if this replica is the
// leader.
func (r *Replica) leaderHandler(f func(context.Context, *leadership, proposeRequest) (proposeResponse, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		var q proposeRequest
		if err := msgpack.NewDecoder(req.Body).Decode(&q); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		ctx, cancel := context.WithTimeout(req.Context(), time.Duration(q.Budget)*time.Millisecond)
		defer cancel()
		var a proposeResponse
		err := error(errNotLeader)
		if l := r.leading.Load(); l != nil {
			a, err = f(ctx, l, q)
		}
		a.Reason = encodeReason(err)
		writeResponse(w, msgpack.Marshal, a)
	}
}

// handleProposals serves a batch of forwarded proposals. It responds when all of them are complete,
// which adds little delay because they usually share one entry.
func (r *Replica) handleProposals(w http.ResponseWriter, req *http.Request) {
	var questions []proposeRequest
	if err := msgpack.NewDecoder(req.Body).Decode(&questions); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	answers := make([]proposeResponse, len(questions))
	l := r.leading.Load()
	taken := make([]*proposal, len(questions))
	for i, q := range questions {
		if l == nil {
			answers[i].Reason = encodeReason(errNotLeader)
			continue
		}
		cmds, err := q.acceptCommands()
		if err != nil {
			answers[i].Reason = encodeReason(err)
			continue
		}
		ctx, cancel := context.WithTimeout(req.Context(), time.Duration(q.Budget)*time.Millisecond)
		defer cancel()
		taken[i] = l.enqueueProposal(ctx, cmds, q.Again)
	}
	for i, p := range taken {
		if p != nil {
			a := l.awaitResult(p)
			answers[i] = proposeResponse{Reason: encodeReason(a.err), Index: a.index, Result: a.res}
		}
	}
	writeResponse(w, msgpack.Marshal, answers)
}

// acceptCommands decodes q.Entry, which has the same encoding and checksum as a log entry.
// It returns errLate if the request took too long to arrive.
func (q *proposeRequest) acceptCommands() ([]fsm.Command, error) {
	if q.ArriveBy != 0 && time.Now().UnixMilli() >= q.ArriveBy {
		return nil, errLate
	}
	e, err := fsm.DecodeEntry(q.Entry)
	if err == nil && len(e.Commands) == 0 {
		err = errors.New("no command")
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errRefused, err)
	}
	return e.Commands, nil
}

// jsonHandler returns a handler that calls f with the caller's replica ID and the decoded JSON
// request. An error from f is returned with status 409.
func jsonHandler[Q, A any](f func(caller string, q Q) (A, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		var q Q
		if err := json.NewDecoder(req.Body).Decode(&q); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		a, err := f(transport.CallerOf(req.Context()).ID, q)
		if err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
			return
		}
		writeResponse(w, json.Marshal, a)
	}
}

func writeResponse(w http.ResponseWriter, marshal func(any) ([]byte, error), answer any) {
	body, err := marshal(answer)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	_, _ = w.Write(body)
}

// callPeer performs a JSON RPC on the replica with the given ID.
func (r *Replica) callPeer(ctx context.Context, id, path string, question, answer any) error {
	if r.port == nil {
		return fmt.Errorf("%s: %w: standalone", id, ErrUnreachable)
	}
	body, err := json.Marshal(question)
	if err != nil {
		return err
	}
	if body, err = r.port.Call(ctx, id, http.MethodPost, path, body); err != nil {
		return err
	}
	return json.Unmarshal(body, answer)
}

// callLeader performs a msgpack RPC on the leader.
func (r *Replica) callLeader(ctx context.Context, leader, path string, question, answer any) error {
	body, err := msgpack.Marshal(question)
	if err != nil {
		return fmt.Errorf("%w: %w", errRefused, err)
	}
	body, err = r.port.Call(ctx, leader, http.MethodPost, path, body)
	if err != nil {
		if ctx.Err() == nil {
			r.leader.recordFailure(leader, time.Now())
		}
		if errors.Is(err, ErrUnreachable) {
			return fmt.Errorf("%w: %w", errNotLeader, err) // nothing was sent, so the caller can safely retry
		}
		return err
	}
	r.leader.recordSuccess(leader)
	return msgpack.Unmarshal(body, answer)
}

// remainingMillis returns the time until the deadline of ctx, in milliseconds.
func remainingMillis(ctx context.Context) int64 {
	deadline, ok := ctx.Deadline()
	if !ok {
		return defaultTimeout.Milliseconds()
	}
	return max(1, time.Until(deadline).Milliseconds())
}
