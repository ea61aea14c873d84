package raftnode

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// A Divergence records that this replica's state at an index differs from the majority's. The cause
// is memory or disk corruption, or nondeterminism in fsm.Apply.
type Divergence struct {
	Index          uint64
	Hash, Majority string
	Since          time.Time
}

// A hashRequest requests the state hash at an index.
type hashRequest struct {
	Index uint64 `json:"index"`
}

// A hashResponse carries a state hash, or "" if the hash is unknown.
type hashResponse struct {
	Hash string `json:"hash"`
}

func (r *Replica) hashAt(q hashRequest) hashResponse {
	if h, ok := r.fsm.HashAt(q.Index); ok {
		return hashResponse{h.String()}
	}
	return hashResponse{}
}

// majorityHashAt queries every member for its state hash at index. It returns the hash that more
// than half of the members have, or "" if there is none. It takes at most a second.
func (r *Replica) majorityHashAt(index uint64) string {
	servers := r.servers()
	q := hashRequest{index}
	votes := make(map[string]int)
	var others []string
	for _, m := range servers {
		if id := string(m.ID); id == r.id {
			votes[r.hashAt(q).Hash]++
		} else {
			others = append(others, id)
		}
	}
	for _, a := range callEach[hashResponse](r.done, r, others, "/v1/hash", q) {
		votes[a.Hash]++
	}
	delete(votes, "")
	for h, n := range votes {
		if n > len(servers)/2 {
			return h
		}
	}
	return ""
}

// handleDivergence keeps this replica from spreading its incorrect state. The replica gives up
// leadership, and Config.OnDivergence stops the other components that use the state. The replica
// continues to vote, because its log is still intact.
func (r *Replica) handleDivergence(s Divergence) {
	if !r.diverged.CompareAndSwap(nil, &s) {
		return
	}
	r.resigned.Store(true)
	if r.raft.State() == raft.Leader {
		ctx, cancel := context.WithTimeout(r.done, 2*r.raftTimeout())
		defer cancel()
		if err := r.transferLeadership(ctx, ""); err != nil {
			r.log.Warn("leadership transfer failed", "error", err)
		}
	}
	if r.cfg.OnDivergence != nil {
		r.cfg.OnDivergence(s)
	}
}

// Hashes returns the state hash after each recent command, by index.
func (r *Replica) Hashes() map[uint64]string {
	all := make(map[uint64]string)
	for index, h := range r.fsm.Hashes() {
		all[index] = h.String()
	}
	return all
}
