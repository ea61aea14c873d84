package raftnode

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// Divergence says that this replica's state at an index is not that of the majority. Either memory
// or the disk has returned something wrong, or Apply is not deterministic.
type Divergence struct {
	Index          uint64
	Hash, Majority string
	Since          time.Time
}

// firstComparedSchema is the oldest schema version whose binaries take part in hash comparisons. Binaries of
// different versions have the same hash at the same index, because the encoding depends on the state's version.
const firstComparedSchema = 3

// hashQuestion asks for the hash of the state at an index. Schema is the version of the cluster's state: a binary
// of schema version 3 responds only if that is its own version.
type hashQuestion struct {
	Index  uint64 `json:"index"`
	Schema uint16 `json:"schema"`
}

// hashAnswer has "" if the hash is not known, or not to be compared.
type hashAnswer struct {
	Hash string `json:"hash"`
}

func (r *Replica) hashAt(q hashQuestion) hashAnswer {
	if h, ok := r.machine.HashAt(q.Index); ok && q.Schema >= firstComparedSchema {
		return hashAnswer{h.String()}
	}
	return hashAnswer{}
}

// majorityAt asks every member for the hash of its state at index, and returns the hash that
// more than half of them have, or "" if there is none. It takes a second at most.
func (r *Replica) majorityAt(index uint64) string {
	servers, q := r.servers(), hashQuestion{index, max(r.State().State.Schema(), firstComparedSchema)}
	votes := make(map[string]int)
	var others []string
	for _, m := range servers {
		if id := string(m.ID); id == r.id {
			votes[r.hashAt(q).Hash]++
		} else {
			others = append(others, id)
		}
	}
	for _, a := range askEach[hashAnswer](r.done, r, others, "/v1/hash", q) {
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

// diverge ends every duty by which this replica would hand its wrong state to others. It
// leads no more, and Config.OnDivergence does the rest. It still votes, because its log is as good
// as before.
func (r *Replica) diverge(s Divergence) {
	if !r.diverged.CompareAndSwap(nil, &s) {
		return
	}
	r.resigned.Store(true)
	if r.raft.State() == raft.Leader {
		ctx, cancel := context.WithTimeout(r.done, 2*time.Second*time.Duration(r.c.Multiplier))
		defer cancel()
		if err := r.transfer(ctx, ""); err != nil {
			r.log.Warn("leadership transfer failed", "error", err)
		}
	}
	if r.c.OnDivergence != nil {
		r.c.OnDivergence(s)
	}
}

// Hashes returns the hash of the state after each of the last commands, by index.
func (r *Replica) Hashes() map[uint64]string {
	all := make(map[uint64]string)
	for index, h := range r.machine.Hashes() {
		all[index] = h.String()
	}
	return all
}
