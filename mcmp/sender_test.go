package mcmp

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/localstate"
)

func TestRemovalBeforeConfigSparesLiveWorkerOnAnotherHost(t *testing.T) {
	const holder, other, app = "127.0.0.2", "127.0.0.3", "JVMRoute=w1&Alias=localhost&Context=/shop"
	for _, test := range []struct {
		name, source, target string
		preceding            []string // the earlier messages on the connection
		isGone, wantRemoved  bool
	}{
		{name: "duplicate", source: other, target: "/", preceding: []string{"INFO"}},
		{name: "duplicate without a common context", source: other, target: "/*", preceding: []string{"INFO"}},
		{name: "restart", source: holder, target: "/", preceding: []string{"INFO"}, wantRemoved: true},
		{name: "restart on another host", source: other, target: "/", preceding: []string{"INFO"}, isGone: true, wantRemoved: true},
		{name: "undeployment from a second address", source: other, target: "/", preceding: []string{"INFO", "STOP-APP"}, wantRemoved: true},
		{name: "undeployment on a new connection", source: other, target: "/", wantRemoved: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			r := newTestServer(t, func(_ *testServer, c *Config) {
				c.Gone = func(fsm.JVMRoute) bool { return test.isGone }
			})
			first := r.dialFrom(t, holder)
			first.roundTrip("CONFIG", "/", configAt("w1", holder))
			first.roundTrip("ENABLE-APP", "/", app)

			second := r.dialFrom(t, test.source)
			for _, method := range test.preceding {
				second.roundTrip(method, "/", app)
			}
			reply := second.roundTrip("REMOVE-APP", test.target, app)
			n := localstate.Live(r.State(), "w1")
			removed := n == nil || n.Context("localhost", "/shop") == nil
			if removed != test.wantRemoved || (reply.status == 200) != test.wantRemoved {
				t.Errorf("removed=%t, want %t; the reply is %v", removed, test.wantRemoved, reply)
			}
			refused := r.server.Refused()
			reported := len(refused) == 1 && refused[0].Source == other && strings.Contains(refused[0].Why, "w1 is at http://"+holder)
			if reported == test.wantRemoved {
				t.Errorf("the refused workers are %v", refused)
			}
		})
	}
}

func TestRemovalBeforeConfigSparesProvisionalWorker(t *testing.T) {
	runMinority(t, func(m *minority) {
		m.registerProvisionally()
		duplicate := newSilentConn(m.Server)
		deliver(m.Server, duplicate, "127.0.0.2", "INFO", "/", "")
		deliver(m.Server, duplicate, "127.0.0.2", "REMOVE-APP", "/*", "JVMRoute=w1")
		m.wantServed("/blog /shop")
	})
}
