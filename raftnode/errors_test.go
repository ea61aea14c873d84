package raftnode

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/hashicorp/raft"
)

func TestErrorsAreClassified(t *testing.T) {
	for _, test := range []struct {
		err  error
		want outcome
	}{
		{raft.ErrNotLeader, outcomeNotAccepted},
		{raft.ErrLeadershipTransferInProgress, outcomeNotAccepted},
		{raft.ErrEnqueueTimeout, outcomeNotAccepted},
		{errBusy, outcomeNotAccepted},
		{errLate, outcomeNotAccepted},
		{raft.ErrLeadershipLost, outcomeUnknown},
		{raft.ErrRaftShutdown, outcomeUnknown},
		{context.DeadlineExceeded, outcomeUnknown},
		{errors.New("disk full"), outcomeUnknown},
		{ErrExpired, outcomeFinal},
		{fmt.Errorf("%w: too large", errRefused), outcomeFinal},
	} {
		if got := outcomeOf(fmt.Errorf("propose: %w", test.err)); got != test.want {
			t.Errorf("%v: %d, not %d", test.err, got, test.want)
		}
		// The outcome must be the same after a round trip through a remote leader's response.
		if sent := decodeReason(encodeReason(test.err)); test.err != context.DeadlineExceeded && outcomeOf(sent) != test.want {
			t.Errorf("%v, sent as %q: %d, not %d", test.err, encodeReason(test.err), outcomeOf(sent), test.want)
		}
	}
	if decodeReason(encodeReason(nil)) != nil {
		t.Error("no error, sent, is an error")
	}
}
