package rafttransport

import (
	"io"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// A heartbeat that changes the term or the role must go through Raft's main loop, because on the
// fast path it would race with elections.
func TestOnlyIdleHeartbeatsTakeFastPath(t *testing.T) {
	open := func() *raft.NetworkTransport {
		n, err := raft.NewTCPTransport("127.0.0.1:0", nil, 1, time.Minute, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	leader, inner := open(), open()
	defer leader.Close()
	follower := newVotingTransport(&backoffTransport{Transport: inner}, func() []raft.Server { return nil }, func(term uint64) bool { return term == 7 },
		FollowerGuard{})
	defer follower.Close()
	answer := func(by uint64) func(raft.RPC) {
		return func(q raft.RPC) { q.Respond(&raft.AppendEntriesResponse{LastLog: by}, nil) }
	}
	const beside, mainLoop = 1, 2
	follower.SetHeartbeatHandler(answer(beside))
	go func() {
		for {
			select {
			case q := <-follower.Consumer():
				answer(mainLoop)(q)
			case <-t.Context().Done():
				return
			}
		}
	}()
	for term, by := range map[uint64]uint64{6: mainLoop, 7: beside, 8: mainLoop} {
		beat := raft.AppendEntriesRequest{ProtocolVersion: raft.ProtocolVersionMax, Addr: []byte("lb1"), Term: term}
		var got raft.AppendEntriesResponse
		if err := leader.AppendEntries("lb2", inner.LocalAddr(), &beat, &got); err != nil || got.LastLog != by {
			t.Errorf("term %d: answered by %d, want %d; %v", term, got.LastLog, by, err)
		}
	}
}
