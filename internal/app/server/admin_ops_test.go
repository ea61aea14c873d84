package server

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/quorate/quorate/raftnode"
)

// Replicas that have not applied a change are reported as unconfirmed, but the response waits only
// for those that are reachable.
func TestLaggingMembersAreUnconfirmed(t *testing.T) {
	at := func(name string, index uint64) raftnode.Member {
		return raftnode.Member{Name: name, Reachable: index > 0, Report: raftnode.Report{AppliedIndex: index}}
	}
	for _, c := range []struct {
		members []raftnode.Member
		names   string
		silent  bool
	}{
		{[]raftnode.Member{at("lb1", 9), at("lb2", 10)}, "", true},
		{[]raftnode.Member{at("lb1", 9), at("lb2", 0)}, "lb2", true},
		{[]raftnode.Member{at("lb1", 9), at("lb2", 8), at("lb3", 0)}, "lb2 lb3", false},
	} {
		if names, silent := laggingMembers(c.members, 9); strings.Join(names, " ") != c.names || silent != c.silent {
			t.Errorf("%+v: %q, %t", c.members, names, silent)
		}
	}
}

// The error for a change that failed because of a full disk includes the next step.
func TestFullDiskErrorHasAdvice(t *testing.T) {
	err := explainProposeError(fmt.Errorf("propose HOLD w1: %w: %w", raftnode.ErrUnwritable, syscall.ENOSPC))
	if !strings.Contains(err.Error(), "cannot write to its disk: no space left on device. Run `quorate status`") {
		t.Error(err)
	}
}
