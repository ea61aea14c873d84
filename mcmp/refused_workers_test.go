package mcmp

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// A rejected worker is logged with the reason, and Server.Refused lists it until it is accepted.
func TestRefusedWorkers(t *testing.T) {
	r := newTestServer(t, nil)
	r.register(t, "app-1", 8080)
	r.register(t, "app-3", 8083)
	long := strings.Repeat("x", 2000)
	for _, c := range []struct{ body, log, why string }{
		{"JVMRoute=app-2&Host=127.0.0.1&Port=8080", `worker=app-2 field=Host value=127.0.0.1:8080 holder="app-1 is at http://127.0.0.1:8080"`,
			"Another for the same worker already exist (app-1 is at http://127.0.0.1:8080)"},
		{"JVMRoute=app-3&Host=127.0.0.1&Port=8084", `worker=app-3 field=JVMRoute value=app-3 holder="app-3 is at http://127.0.0.1:8083"`,
			`Node with "app-3" JVMRoute already exists (app-3 is at http://127.0.0.1:8083)`},
		{"JVMRoute=app-4&Type=HTTP", `worker=app-4 field=Type value=HTTP`, "Type field has bad value (Type=HTTP)"},
		{"Port=0&JVMRoute=app-5", `worker=app-5 field=Port value=0`, "Port field has bad value (Port=0)"},
		{"JVMRoute=app-5&Type=HTTP", `worker=app-5 field=Type value=HTTP`, "Type field has bad value (Type=HTTP)"}, // a second error from the same worker
		{"JVMRoute=app-6&Host=a%1B%5B2Jb", `worker=app-6 field=Host value=a\x1b[2Jb`, `The message cannot be parsed: pair 2 contains byte 1B (Host=a\x1b[2Jb)`},
		{"JVMRoute=app-7&Host=" + long, `worker=app-7 field=Host value=` + long[:59] + "…", "Host field too big (Host=" + long[:59] + "…)"},
		{"JVMRoute=" + long, `worker=` + long[:59] + "… field=JVMRoute value=" + long[:59] + "…", "JVMRoute field too big (JVMRoute=" + long[:59] + "…)"},
		{"Port=8080", `error="SYNTAX: JVMRoute can't be empty"`, "JVMRoute can't be empty"},
	} {
		for range 2 {
			if a := r.roundTrip(t, "CONFIG", "/", c.body); a.status != 500 {
				t.Errorf("%.60s: %s", c.body, a)
			}
		}
		if n := r.logs.count(c.log + "\n"); n != 1 {
			t.Errorf("%d lines with %s", n, c.log)
		}
		if got := r.server.Refused()[0]; got.Why != c.why || got.Source != "127.0.0.1" {
			t.Errorf("%+v, want %s", got, c.why)
		}
	}
	if n := len(r.server.Refused()); n != 8 {
		t.Errorf("%d workers, want 8: %v", n, r.server.Refused())
	}

	full := &Error{Type: typeGeneral, Mess: "GENERAL: The disk of this replica is full"}
	taken := fsm.Command{Op: fsm.OpConfig, Route: "app-2", Config: &fsm.NodeConfig{Type: "http", Host: "127.0.0.1", Port: 8080}}
	if annotateConflict(r.State(), taken, full); full.Holder != "" {
		t.Errorf("%s is to blame for a full disk", full.Holder)
	}

	r.register(t, "app-5", 8085)
	r.roundTrip(t, "STATUS", "/", "JVMRoute=nobody&Load=1") // a normal error for a worker that has yet to register
	if n, all := len(r.server.Refused()), fmt.Sprint(r.server.Refused()); n != 7 || strings.Contains(all, "app-5") || strings.Contains(all, "nobody") {
		t.Errorf("after app-5 was accepted: %s", all)
	}
	r.roundTrip(t, "ENABLE-APP", "/", "JVMRoute=app-5&Context=/shop")
	if got := r.server.Refused()[0]; got.Worker != "app-5" || got.Why != "Context without Alias" {
		t.Errorf("%+v", got)
	}
	for i := range 2 * maxRefused {
		r.roundTrip(t, "CONFIG", "/", fmt.Sprintf("JVMRoute=many%d&Port=0", i))
	}
	if all := r.server.Refused(); len(all) != maxRefused || all[0].Worker != fmt.Sprintf("many%d", 2*maxRefused-1) {
		t.Errorf("%d workers, the last one is %s", len(all), all[0].Worker)
	}
}

func TestRegistrationThroughAnotherReplicaEndsOnlyTheRefusalOfConfig(t *testing.T) {
	r := newTestServer(t, nil)
	r.roundTrip(t, "CONFIG", "/", "JVMRoute=app-1&Port=0")
	r.roundTrip(t, "ENABLE-APP", "/", "JVMRoute=app-2&Context=/shop")
	r.server.Registered("192.0.2.1", "app-1")
	if got := r.server.Refused(); len(got) != 2 {
		t.Errorf("after another host has registered with the name: %+v", got)
	}
	r.server.Registered("127.0.0.1", "app-1")
	r.server.Registered("127.0.0.1", "app-2")
	if got := r.server.Refused(); len(got) != 1 || got[0].Worker != "app-2" {
		t.Errorf("after both have registered: %+v", got)
	}
}
