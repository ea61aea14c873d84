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
	"github.com/quorate/quorate/raftnode/internal/transport"
)

// What replicas ask each other, by HTTP/2 on the cluster port:
//
//	POST /v1/proposals the leader: entries, msgpack        answer: result and index of each (outbox.go)
//	POST /v1/propose   the same for one, from and to older versions
//	POST /v1/read      the leader: nothing                 answer: an index that holds everything acknowledged
//	POST /v1/remove    the leader: a member's id           answer: done, or why not
//	POST /v1/transfer  the leader: an id, or ""            answer: done, or why not
//	POST /v1/report    anyone: own Report, JSON            answer: theirs
//	POST /v1/hash      anyone: an index, JSON              answer: the hash of the state there
//	POST /v1/promise   an unformed one: Promise, JSON      answer: {} or 409
//	POST /v1/history   anyone: a range of indexes, JSON    answer: what its archive has of it
//	POST /v1/traffic   anyone: nothing                     answer: its traffic of the last hour, JSON
//
// The time left travels as a duration, because two clocks need not agree.

// proposeRequest is a question to the leader.
type proposeRequest struct {
	Budget int64  // ms left
	Again  bool   // an earlier attempt may be in the log
	Entry  []byte // the commands
	Member string // id, for remove and transfer
	By     string // the operator who asks, for remove
}

// proposeAnswer is the leader's answer. Reason "" means that it did what was asked.
type proposeAnswer struct {
	Reason string
	Index  uint64
	Result fsm.Result

	Refusal *Refusal // of remove and transfer
}

// handler answers the other replicas.
func (r *Replica) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/proposals", r.answerProposals)
	mux.HandleFunc("POST /v1/propose", r.asLeader(func(ctx context.Context, l *leadership, q proposeRequest) (proposeAnswer, error) {
		cmds, err := q.commands()
		if err != nil {
			return proposeAnswer{}, err
		}
		a := l.await(l.submit(ctx, cmds, q.Again))
		return proposeAnswer{Index: a.index, Result: a.res}, a.err
	}))
	mux.HandleFunc("POST /v1/read", r.asLeader(func(ctx context.Context, l *leadership, _ proposeRequest) (a proposeAnswer, err error) {
		a.Index, err = l.readIndex(ctx)
		return a, err
	}))
	mux.HandleFunc("POST /v1/remove", r.asLeader(answerOperator((*leadership).removeMember)))
	mux.HandleFunc("POST /v1/transfer", r.asLeader(answerOperator((*leadership).transferTo)))
	mux.HandleFunc("POST /v1/report", answerJSON(func(caller string, theirs Report) (Report, error) {
		if theirs.ID == caller {
			now := time.Now()
			r.roster.heard(theirs, now.Add(-askTime), now)
		}
		return r.report(), nil
	}))
	mux.HandleFunc("POST /v1/hash", answerJSON(func(_ string, q hashQuestion) (hashAnswer, error) { return r.hashAt(q), nil }))
	mux.HandleFunc("POST /v1/promise", answerJSON(func(caller string, p Promise) (struct{}, error) {
		return struct{}{}, r.formation.promised(caller, p)
	}))
	mux.Handle("POST /v1/history", r.history)
	mux.HandleFunc("POST /v1/traffic", answerJSON(func(string, struct{}) (any, error) { return r.c.Traffic(), nil }))
	return mux
}

// asLeader answers what only a leader can, within the time that the asker has left.
func (r *Replica) asLeader(f func(context.Context, *leadership, proposeRequest) (proposeAnswer, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		var q proposeRequest
		if err := msgpack.NewDecoder(req.Body).Decode(&q); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		ctx, cancel := context.WithTimeout(req.Context(), time.Duration(q.Budget)*time.Millisecond)
		defer cancel()
		var a proposeAnswer
		err := error(errNotLeader)
		if l := r.leading.Load(); l != nil {
			a, err = f(ctx, l, q)
		}
		a.Reason = reasonOf(err)
		write(w, msgpack.Marshal, a)
	}
}

// answerProposals answers the commands that a follower has gathered, when all are done: they
// are likely to go into one entry.
func (r *Replica) answerProposals(w http.ResponseWriter, req *http.Request) {
	var questions []proposeRequest
	if err := msgpack.NewDecoder(req.Body).Decode(&questions); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	answers := make([]proposeAnswer, len(questions))
	l := r.leading.Load()
	taken := make([]*proposal, len(questions))
	for i, q := range questions {
		if l == nil {
			answers[i].Reason = reasonOf(errNotLeader)
			continue
		}
		cmds, err := q.commands()
		if err != nil {
			answers[i].Reason = reasonOf(err)
			continue
		}
		ctx, cancel := context.WithTimeout(req.Context(), time.Duration(q.Budget)*time.Millisecond)
		defer cancel()
		taken[i] = l.submit(ctx, cmds, q.Again)
	}
	for i, p := range taken {
		if p != nil {
			a := l.await(p)
			answers[i] = proposeAnswer{Reason: reasonOf(a.err), Index: a.index, Result: a.res}
		}
	}
	write(w, msgpack.Marshal, answers)
}

// commands reads what travels as an entry, with the same bytes and checksum as in the log.
func (q *proposeRequest) commands() ([]fsm.Command, error) {
	e, err := fsm.DecodeEntry(q.Entry)
	if err == nil && len(e.Commands) == 0 {
		err = errors.New("no command")
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errRefused, err)
	}
	return e.Commands, nil
}

// answerJSON answers a question in JSON from the replica with the id caller. An error of f is
// a refusal, with status 409.
func answerJSON[Q, A any](f func(caller string, q Q) (A, error)) http.HandlerFunc {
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
		write(w, json.Marshal, a)
	}
}

func write(w http.ResponseWriter, marshal func(any) ([]byte, error), answer any) {
	body, err := marshal(answer)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	_, _ = w.Write(body)
}

// call sends a question to another replica and reads its answer, both JSON.
func (r *Replica) call(ctx context.Context, id, path string, question, answer any) error {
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

// askLeader sends a question to the leader and reads its answer, both msgpack.
func (r *Replica) askLeader(ctx context.Context, leader, path string, question, answer any) error {
	body, err := msgpack.Marshal(question)
	if err != nil {
		return fmt.Errorf("%w: %w", errRefused, err)
	}
	body, err = r.port.Call(ctx, leader, http.MethodPost, path, body)
	if err != nil {
		if ctx.Err() == nil {
			r.leader.noAnswer(leader, time.Now())
		}
		if errors.Is(err, ErrUnreachable) {
			return fmt.Errorf("%w: %w", errNotLeader, err) // nothing was sent
		}
		return err
	}
	r.leader.answered(leader)
	return msgpack.Unmarshal(body, answer)
}

// budget is the time left in ctx, in ms.
func budget(ctx context.Context) int64 {
	deadline, ok := ctx.Deadline()
	if !ok {
		return defaultBudget.Milliseconds()
	}
	return max(1, time.Until(deadline).Milliseconds())
}
