package server

import (
	"bytes"
	"context"
	"io"
	"slices"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/testenv"
)

// A lagging replica gives up its traffic only if another replica serves with a newer state.
func TestLaggingReplicaYieldsToNewerPeer(t *testing.T) {
	other := func(change func(*raftnode.Member)) []raftnode.Member {
		m := raftnode.Member{Name: "lb2", Reachable: true, Report: raftnode.Report{Ready: true, AppliedIndex: 9, Addresses: raftnode.Addresses{Traffic: []string{"10.0.0.12:8080"}}}}
		change(&m)
		return []raftnode.Member{{Name: "lb1", Self: true, Reachable: true, Report: raftnode.Report{Ready: true, AppliedIndex: 9}}, m}
	}
	for what, c := range map[string]struct {
		change func(*raftnode.Member)
		want   bool
	}{
		"another has more":                  {func(*raftnode.Member) {}, true},
		"another is stuck at the same":      {func(m *raftnode.Member) { m.Report.AppliedIndex = 8 }, false},
		"the other one is dead by now":      {func(m *raftnode.Member) { m.Reachable = false }, false},
		"the other one is not ready":        {func(m *raftnode.Member) { m.Report.Ready = false }, false},
		"the other one serves no users":     {func(m *raftnode.Member) { m.Report.Addresses.Traffic = nil }, false},
		"what the other has is not settled": {func(m *raftnode.Member) { m.Report.Boot = true }, false},
	} {
		if got := peerHasNewerState(8, other(c.change)); got != c.want {
			t.Errorf("%s: %v, want %v", what, got, c.want)
		}
	}
}

func TestCutOffRequiresBetterPeer(t *testing.T) {
	one := []fsm.JVMRoute{"w1"}
	both := []fsm.JVMRoute{"w1", "w2"}
	for _, c := range []struct {
		name                 string
		unreachable, workers int
		others               []fsm.JVMRoute // workers that the other replica cannot reach
		ready                bool           // the other replica is ready
		want                 bool
	}{
		{"there are no workers", 0, 0, nil, true, false},
		{"it reaches one", 1, 2, nil, true, false},
		{"the other one reaches both", 2, 2, nil, true, true},
		{"the other one reaches one", 2, 2, one, true, true},
		{"the other one reaches none", 2, 2, both, true, false},
		{"the other one is not ready", 2, 2, nil, false, false},
	} {
		m := raftnode.Member{Reachable: true, Report: raftnode.Report{Ready: c.ready, Unreachable: c.others, Addresses: raftnode.Addresses{Traffic: []string{"10.0.0.2:80"}}}}
		if got := isCutOff(c.unreachable, c.workers, []raftnode.Member{{Self: true}, m}); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

// The cluster's first entry holds the static workers. It reaches the routing table after the
// replica has learned the cluster ID from it.
func TestNotReadyBeforeTheFirstEntryIsRouted(t *testing.T) {
	testenv.SkipIfShort(t)
	t.Parallel()
	s, stop := startStandalone(t, t.TempDir(), new(bytes.Buffer))
	defer stop()
	s.catchUp.mu.Lock()
	defer s.catchUp.mu.Unlock()
	s.proxy.Reset(0, fsm.New())
	if got := s.notReady(); !slices.Equal(got, []string{"workers not known yet"}) {
		t.Errorf("reasons: %q", got)
	}
}

// startStandalone runs a single replica in this process and waits until it is ready. The log is
// complete when stop has returned.
func startStandalone(t *testing.T, dir string, log *bytes.Buffer) (s *Server, stop func()) {
	conf, err := config.Load(config.Source{Set: []string{"replica.name=lb1", "replica.data_dir=" + dir,
		"traffic.listeners=127.0.0.1:0", "mcmp.listeners=127.0.0.1:0", "admin.address=127.0.0.1:0", "access_log.enabled=false"}})
	if err != nil {
		t.Fatal(err)
	}
	logs := testLogs(t, conf, log)
	s = New(Options{Config: conf, Logs: logs,
		WriteVersion: func(w io.Writer) error { _, err := io.WriteString(w, "quorate test\n"); return err }})
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	testenv.Eventually(t, "the replica is ready", func() bool { return s.accepting.Load() && len(s.notReady()) == 0 })
	return s, func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		logs.Close()
	}
}

func TestReplacedReplicaStaysUnreadyWithoutItsSuccessor(t *testing.T) {
	withLeader(t, func(t *testing.T, f *fixture) {
		f.replaced.Store(true)
		wantEqual(t, "reasons", f.notReady(), []string{"replaced by a recovered cluster: delete the data directory to join it"})
	})
}
