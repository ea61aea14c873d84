package query

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/fsm"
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

func TestSilentWorkerDoesNotRespond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := func(ctx context.Context, r fsm.JVMRoute) error {
			if r == "silent" {
				<-ctx.Done()
			}
			return ctx.Err()
		}
		if !allRespond(t.Context(), []fsm.JVMRoute{"a", "b"}, check) || allRespond(t.Context(), []fsm.JVMRoute{"a", "silent"}, check) {
			t.Error("want true without the silent worker, and false with it")
		}
	})
}
