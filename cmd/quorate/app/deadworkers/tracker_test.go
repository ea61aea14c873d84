package deadworkers

import (
	"fmt"
	"log/slog"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/restartgate"
	"github.com/quorate/quorate/mcmp"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/statetest"
)

// A replica has the worker w1, and one peer. It has run for a minute, and its probes pass without a connection.
type replica struct {
	Tracker
	peer  raftnode.Report
	heard mcmp.Heard
}

func newReplica(t *testing.T, port int) *replica {
	var c proxy.Config
	c.Upstream.Health.Probe = "none"
	p, err := proxy.New(c)
	if err != nil {
		t.Fatal(err)
	}
	p.Reset(1, statetest.MustApply(t, statetest.Newest(t),
		fsm.Command{Op: fsm.OpConfig, Route: "w1", Config: &fsm.NodeConfig{Type: "ajp", Host: "127.0.0.1", Port: port}},
		fsm.Command{Op: fsm.OpStatus, Route: "w1", Load: 50}))
	r := &replica{heard: mcmp.Heard{Ago: time.Hour}}
	r.Tracker = Tracker{
		Proxy:     p,
		Started:   time.Now().Add(-time.Minute),
		HeardFrom: func(fsm.JVMRoute) (mcmp.Heard, bool) { return r.heard, true },
		Peers:     func() []raftnode.Member { return []raftnode.Member{{Reachable: true, Report: r.peer}} },
		Index:     func() uint64 { return 1 },

		ConfirmRunning: func(fsm.JVMRoute) {},
	}
	return r
}

func (r *replica) fail(err error) { r.Proxy.HealthOf(r.Proxy.Table().Node("w1")).Suspect(err) }

func (r *replica) die() {
	r.Proxy.HealthOf(r.Proxy.Table().Node("w1")).AdoptDeath(time.Now().Add(-time.Second))
}

func (r *replica) wantWait(t *testing.T, when string, want bool) {
	t.Helper()
	if got := r.Proxy.HealthOf(r.Proxy.Table().Node("w1")).Gate().IsClosed(); got != want {
		t.Errorf("%s: the replica waits: %t, want %t", when, got, want)
	}
}

func TestOnlyALaterStatusForTheSameAddressEndsTheWait(t *testing.T) {
	status := []raftnode.Heard{{Route: "w1"}}
	for name, c := range map[string]struct {
		peer  raftnode.Report
		waits bool
	}{
		"nothing":              {raftnode.Report{}, true},
		"STATUS":               {raftnode.Report{Heard: status}, false},
		"earlier STATUS":       {raftnode.Report{Heard: []raftnode.Heard{{Route: "w1", Age: 60_000}}}, true},
		"script":               {raftnode.Report{Heard: []raftnode.Heard{{Route: "w1", Age: 60_000, Cadence: restartgate.Once}}}, false},
		"CONFIG":               {raftnode.Report{Heard: []raftnode.Heard{{Route: "w1", IsConfig: true}}}, true},
		"provisional instance": {raftnode.Report{Heard: status, Provisional: []fsm.JVMRoute{"w1"}}, true},
		"newer state":          {raftnode.Report{Heard: status, AppliedIndex: 2}, true},
	} {
		r := newReplica(t, 8009)
		r.die()
		r.peer = c.peer
		r.Update()
		r.wantWait(t, name, c.waits)
	}
}

func TestPingDoesNotEndTheWait(t *testing.T) {
	r := newReplica(t, 8009)
	r.die()
	r.Check(t.Context(), "w1")
	r.wantWait(t, "PING", true)
	r.heard.Ago = 0
	r.Check(t.Context(), "w1")
	r.wantWait(t, "STATUS", false)
}

func TestReplicaAdoptsOnlyADeathThatItCouldNotSee(t *testing.T) {
	for name, c := range map[string]struct {
		died, heard time.Duration // ago
		failure     error
		waits       bool
	}{
		"before the start":      {10 * time.Minute, time.Hour, nil, true},
		"STATUS since":          {10 * time.Minute, time.Second, nil, false},
		"reachable from here":   {time.Second, time.Hour, nil, false},
		"unreachable from here": {time.Second, time.Hour, syscall.EHOSTUNREACH, true},
	} {
		peer, r := newReplica(t, 8009), newReplica(t, 8009)
		peer.fail(syscall.ECONNREFUSED)
		r.peer = raftnode.Report{Deaths: Deaths(peer.Proxy), Clock: time.Now().Add(c.died).UnixMilli()}
		r.heard.Ago = c.heard
		if c.failure != nil {
			r.fail(c.failure)
		}
		r.Update()
		r.wantWait(t, name, c.waits)
	}
}

func TestOnlyADeathOutlastsARestart(t *testing.T) {
	for name, c := range map[string]struct {
		failure error
		port    int // after the restart
		waits   bool
	}{
		"dead":     {syscall.ECONNREFUSED, 8009, true},
		"moved":    {syscall.ECONNREFUSED, 8010, false},
		"no route": {syscall.EHOSTUNREACH, 8009, false},
		"timeout":  {os.ErrDeadlineExceeded, 8009, false},
	} {
		dir, log := usedDataDir(t), slog.New(slog.DiscardHandler)
		before, after := newReplica(t, 8009), newReplica(t, c.port)
		before.fail(c.failure)
		err := before.Restore(dir, log).save()
		if err != nil {
			t.Fatal(err)
		}
		after.Restore(dir, log)
		after.wantWait(t, name, c.waits)
	}
}

func TestScriptedWorkerIsStillKnownAfterARestart(t *testing.T) {
	dir, log := usedDataDir(t), slog.New(slog.DiscardHandler)
	before, after := newReplica(t, 8009), newReplica(t, 8009)
	before.peer.Heard = []raftnode.Heard{{Route: "w1", Cadence: restartgate.Once}}
	err := before.Restore(dir, log).save()
	if err != nil {
		t.Fatal(err)
	}
	after.HeardFrom = func(fsm.JVMRoute) (mcmp.Heard, bool) { return mcmp.Heard{}, false }
	after.Restore(dir, log)
	after.fail(syscall.ECONNREFUSED)
	after.Update()
	after.wantWait(t, "script", false)
	after.peer.Heard = []raftnode.Heard{{Route: "w1", Age: 60_000, Cadence: restartgate.Periodic}}
	after.Update()
	after.wantWait(t, "replaced by a worker", true)
}

// usedDataDir returns the directory of a replica that has run before w1 registered.
func usedDataDir(t *testing.T) string {
	dir, r := t.TempDir(), newReplica(t, 8009)
	r.Proxy.Reset(2, statetest.Newest(t))
	r.restoreAndSave(t, dir)
	return dir
}

func (r *replica) restoreAndSave(t *testing.T, dir string) {
	t.Helper()
	err := r.Restore(dir, slog.New(slog.DiscardHandler)).save()
	if err != nil {
		t.Fatal(err)
	}
}

// waitAfterRefusal returns how long w1 stays out of service without a STATUS.
func (r *replica) waitAfterRefusal() string {
	r.fail(syscall.ECONNREFUSED)
	r.Update()
	gate, now := r.Proxy.HealthOf(r.Proxy.Table().Node("w1")).Gate(), time.Now()
	atOnce, later := gate.Admit(now), gate.Admit(now.Add(restartgate.MaxWait))
	switch {
	case atOnce:
		return "none"
	case later:
		return "limited"
	}
	return "unlimited"
}

func TestWaitForARegularStatusHasNoLimit(t *testing.T) {
	heard := []raftnode.Heard{{Route: "w1", Cadence: restartgate.Periodic}}
	for name, peer := range map[string]raftnode.Member{
		"peer reports":         {Reachable: true},
		"peer does not report": {},
		"peer is ahead":        {Reachable: true, Report: raftnode.Report{AppliedIndex: 2, Heard: heard}},
	} {
		r := newReplica(t, 8009)
		r.heard.Cadence = restartgate.Periodic
		r.Peers = func() []raftnode.Member { return []raftnode.Member{peer} }
		if got := r.waitAfterRefusal(); got != "unlimited" {
			t.Errorf("%s: the wait is %s", name, got)
		}
	}
}

func TestFirstStatusAfterARestartKeepsTheCadence(t *testing.T) {
	for first, want := range map[restartgate.Cadence]string{restartgate.Unknown: "unlimited", restartgate.Once: "none"} {
		dir, before, after := usedDataDir(t), newReplica(t, 8009), newReplica(t, 8009)
		before.heard.Cadence = restartgate.Periodic
		before.restoreAndSave(t, dir)
		after.heard = mcmp.Heard{Ago: time.Second, Cadence: first}
		after.restoreAndSave(t, dir)
		if got := after.waitAfterRefusal(); got != want {
			t.Errorf("cadence %d: the wait is %s, want %s", first, got, want)
		}
	}
}

func TestWaitAfterARestartOfAllReplicas(t *testing.T) {
	for name, c := range map[string]struct {
		dir   string
		heard mcmp.Heard // before the restart
		want  string
	}{
		"repeated STATUS":          {usedDataDir(t), mcmp.Heard{Cadence: restartgate.Periodic}, "unlimited"},
		"unknown cadence":          {usedDataDir(t), mcmp.Heard{Ago: time.Hour}, "limited"},
		"silent since the upgrade": {t.TempDir(), mcmp.Heard{Ago: time.Hour}, "none"},
		"STATUS since the upgrade": {t.TempDir(), mcmp.Heard{}, "limited"},
	} {
		before, after := newReplica(t, 8009), newReplica(t, 8009)
		before.heard = c.heard
		before.restoreAndSave(t, c.dir)
		after.HeardFrom = func(fsm.JVMRoute) (mcmp.Heard, bool) { return mcmp.Heard{}, false }
		after.restoreAndSave(t, c.dir)
		if got := after.waitAfterRefusal(); got != c.want {
			t.Errorf("%s: the wait is %s, want %s", name, got, c.want)
		}
	}
}

func TestPeerConfirmsThatAWorkerHasKeptRunning(t *testing.T) {
	for peerIndex, want := range map[uint64]bool{1: true, 2: false} {
		r, peer := newReplica(t, 8009), newReplica(t, 8009)
		r.die()
		r.Check(t.Context(), "w1")
		peer.peer.Deaths = Deaths(r.Proxy)
		peer.ConfirmRunning = func(w fsm.JVMRoute) {
			r.peer = raftnode.Report{AppliedIndex: peerIndex, Heard: []raftnode.Heard{{Route: w, Age: 60_000, RanFor: 60_001}}}
		}
		peer.Update()
		r.Update()
		r.Check(t.Context(), "w1")
		r.wantWait(t, fmt.Sprint("peer at index ", peerIndex), !want)
	}
}
