package stateview

import (
	"testing"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/statetest"
)

func TestHostIsKeptOnlyWhileNoWorkerRegistersIt(t *testing.T) {
	s := statetest.MustApply(t, fsm.New(), fsm.Command{Op: fsm.OpSchema, Version: 9}, fsm.RememberHosts("old.example"))
	check := func(want admin.Host, keepers ...string) {
		t.Helper()
		wantEqual(t, "hosts", HostsOf(route.Compile(s, route.Options{})), admin.Hosts{Hosts: []admin.Host{want, {Name: "old.example"}}, Replicated: true})
		wantEqual(t, "keepers", KeptHostsOf(s)["a.example"], keepers)
	}
	s = withWorker(t, s, "w1", "localhost", "a.example")
	s = withWorker(t, s, "w2", "localhost", "a.example")
	wantEqual(t, "kept hosts", KeptHostsOf(s), nil)

	s = statetest.MustApply(t, s, fsm.Command{Op: fsm.OpRemove, Route: "w1", Whole: true})
	s = withWorker(t, s, "w1", "localhost")
	check(admin.Host{Name: "a.example", Registered: true})

	s = statetest.MustApply(t, s, fsm.Command{Op: fsm.OpRemove, Route: "w2", Whole: true})
	check(admin.Host{Name: "a.example", Kept: true}, "w1")
}
