package rafttransport

import (
	"testing"

	"github.com/hashicorp/raft"
)

func TestOnlyVotersConfirmTheCurrentVerification(t *testing.T) {
	servers := []raft.Server{{ID: "leader"}, {ID: "a"}, {ID: "b"}, {ID: "standby", Suffrage: raft.Nonvoter}}
	var c Confirmations
	earlier, current := c.Begin(2), c.Begin(2)
	for _, step := range []struct {
		name      string
		follower  raft.ServerID
		confirmed Verification
		want      bool
	}{
		{"an earlier round", "a", earlier, false},
		{"another term", "b", Verification{term: 1, round: current.round}, false},
		{"a non-voter", "standby", current, false},
		{"a voter", "a", current, true},
		{"its overtaken response", "a", earlier, true},
	} {
		c.record(step.follower, step.confirmed)
		if got := c.HasQuorum(current, "leader", servers); got != step.want {
			t.Errorf("after %s: quorum %t, want %t", step.name, got, step.want)
		}
	}
}

// A fixedResponseTransport gives the same response to every AppendEntries request.
type fixedResponseTransport struct {
	Transport
	response raft.AppendEntriesResponse
}

func (t fixedResponseTransport) AppendEntries(_ raft.ServerID, _ raft.ServerAddress, _ *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	*a = t.response
	return nil
}

func TestRejectedHeartbeatDoesNotConfirmLeadership(t *testing.T) {
	servers := []raft.Server{{ID: "leader"}, {ID: "a"}, {ID: "b"}}
	for _, response := range []raft.AppendEntriesResponse{{Term: 2, Success: true}, {Term: 3}} {
		var c Confirmations
		current := c.Begin(2)
		peers := confirmingTransport{fixedResponseTransport{response: response}, &c}
		if err := peers.AppendEntries("a", "", &raft.AppendEntriesRequest{Term: 2}, new(raft.AppendEntriesResponse)); err != nil {
			t.Fatal(err)
		}
		if got := c.HasQuorum(current, "leader", servers); got != response.Success {
			t.Errorf("after a response in term %d: quorum %t, want %t", response.Term, got, response.Success)
		}
	}
}
