package control

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/statetest"
)

func configAtPort(port int) fsm.Command {
	return fsm.Command{Op: fsm.OpConfig, Route: "w1", Config: &fsm.NodeConfig{Type: "http", Host: "10.0.0.1", Port: port}}
}

// A worker that has restarted is unreachable until its first STATUS, but a restore must not replace
// its registration.
func TestRestartedWorkerCountsAsRunning(t *testing.T) {
	fresh := statetest.MustApply(t, statetest.Newest(t), configAtPort(8080))
	reported := statetest.MustApply(t, fresh, fsm.Command{Op: fsm.OpStatus, Route: "w1", Load: 50})
	for name, c := range map[string]struct {
		state             *fsm.State
		registered, heard time.Duration // how long ago
		reachable, want   bool
	}{
		"reachable":                      {reported, time.Hour, time.Hour, true, true},
		"silent and unreachable":         {reported, time.Hour, 16 * time.Second, false, false},
		"restarted at the same address":  {reported, time.Hour, 3 * time.Second, false, true},
		"registered at a failed replica": {fresh, 3 * time.Second, time.Hour, false, true},
		"never sent STATUS":              {fresh, time.Hour, time.Hour, false, false},
		"just restored":                  {reported, time.Second, time.Hour, false, false},
	} {
		members := []raftnode.Member{{Self: true}, {Report: raftnode.Report{Heard: []raftnode.Heard{{Route: "w1", Age: c.heard.Milliseconds(), Period: 10_000}}}}}
		now := time.UnixMilli(c.state.Node("w1").Since).Add(c.registered)
		if got := runningTest(c.state, members, func(fsm.JVMRoute) bool { return c.reachable }, now)("w1"); got != c.want {
			t.Errorf("%s: running is %t", name, got)
		}
	}
}

func TestRestoreReportsConcurrentRejection(t *testing.T) {
	empty := statetest.Newest(t)
	entry := empty.PlanRestore(statetest.MustApply(t, empty, configAtPort(8080)), func(fsm.JVMRoute) bool { return false }).Commands
	for i := range entry {
		entry[i].ID[0] = byte(i + 1)
	}
	commit := func(s *fsm.State) error {
		next, _, err := fsm.Apply(s, fsm.Entry{Schema: s.Schema(), Time: s.Time(), Commands: entry})
		if err != nil {
			t.Fatal(err)
		}
		return checkAccepted(next, entry)
	}
	if err := commit(empty); err != nil {
		t.Errorf("without another change: %v", err)
	}
	if err := commit(statetest.MustApply(t, empty, configAtPort(9090))); !strings.Contains(fmt.Sprint(err), `CONFIG w1: Node with "w1" JVMRoute already exists`) {
		t.Errorf("after the worker registered elsewhere: %v", err)
	}
	if err := checkAccepted(empty, entry); !strings.Contains(fmt.Sprint(err), "the result is unknown") {
		t.Errorf("without recorded results: %v", err)
	}
}

func TestBackupWithNewerSettingsIsRefused(t *testing.T) {
	settings := fsm.DefaultSettings()
	settings.Applications = []fsm.Application{{Context: "/shop", WaitWorker: new(5)}}
	backup := statetest.MustApply(t, statetest.Newest(t), fsm.Command{Op: fsm.OpSettings, Settings: &settings})
	older, _ := fsm.Preview(fsm.New(), fsm.Command{Op: fsm.OpSchema, Version: 9})
	if err := checkBackupSupported(older, backup); !strings.Contains(fmt.Sprint(err), "cannot be restored") {
		t.Errorf("with an earlier schema: %v", err)
	}
	if err := checkBackupSupported(statetest.Newest(t), backup); err != nil {
		t.Error(err)
	}
}
