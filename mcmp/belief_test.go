package mcmp

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

func TestBeliefComparesAllAliasesThatAreInUse(t *testing.T) {
	shop := func(aliases ...string) fsm.VHost {
		return fsm.VHost{Aliases: aliases, Contexts: []fsm.Context{{Path: "/shop", Status: fsm.Enabled}}}
	}
	b := believe(&fsm.Node{VHosts: []fsm.VHost{shop("a")}})
	if b.agreesWith(&fsm.Node{VHosts: []fsm.VHost{shop("a", "b")}}) {
		t.Error("another alias makes no difference")
	}
	if !b.agreesWith(&fsm.Node{VHosts: []fsm.VHost{shop(), shop("a")}}) {
		t.Error("a virtual host without aliases makes a difference")
	}
}

func TestOnlyTheHoldersUnconfirmedBeliefIsKeptIndefinitely(t *testing.T) {
	holder := stateAfter(t, configA).Node("w1")
	for _, c := range []struct {
		config            string
		unconfirmed, want bool
	}{{configA, true, true}, {configA, false, false}, {configB, true, false}} {
		all := newRegistrations()
		all.setBelief("w1", hostA, belief{node: stateAfter(t, c.config).Node("w1"), unconfirmed: c.unconfirmed, heard: time.Now().Add(-2 * maxMemory)})
		all.prune(func(fsm.JVMRoute) *fsm.Node { return holder }, 0)
		if got := all.lastBelief("w1", hostA).node != nil; got != c.want {
			t.Errorf("%+v: kept=%t", c, got)
		}
	}
}

func TestOnlyAConfigChangesTheBelievedConfiguration(t *testing.T) {
	b := believe(stateAfter(t, configA).Node("w1"))
	holder := stateAfter(t, configB, enableShop).Node("w1")
	for message, want := range map[string]string{enableShop: hostA, configB: hostB} {
		if got := b.after(commandOf(t, message), holder).node.Config.Host; got != want {
			t.Errorf("%s: the host is %s, want %s", message, got, want)
		}
	}
}

func TestBeliefFollowsTheContextsThatAMessageNames(t *testing.T) {
	const cart, site = "ENABLE-APP Alias=localhost&Context=/cart", "ENABLE-APP Alias=other&Context=/shop"
	before := stateAfter(t, configA, enableShop, cart, site)
	b := believe(before.Node("w1"))
	for _, op := range []fsm.Op{fsm.OpDisable, fsm.OpStop} {
		c := fsm.Command{Op: op, Origin: fsm.FromWorker, Route: "w1", Whole: true}
		st, _ := fsm.Preview(before, c)
		if !b.after(c, nil).agreesWith(st.Node("w1")) || !b.agreesWith(before.Node("w1")) {
			t.Errorf("%v must change all contexts of a copy", op)
		}
	}
	if got := b.afterWildcard(fsm.OpRemove).contexts; len(got) > 0 {
		t.Errorf("%v remain after the worker's removal", got)
	}
	got := b.after(commandOf(t, disableShop), stateAfter(t, configA, disableShop).Node("w1"))
	if !got.agreesWith(stateAfter(t, configA, disableShop, cart, site).Node("w1")) {
		t.Errorf("after DISABLE-APP: %v", got.contexts)
	}
}

func TestBeliefDisagreesWithAnyOtherRegistration(t *testing.T) {
	b := believe(stateAfter(t, configA, enableShop).Node("w1"))
	for _, messages := range [][]string{
		{configA + "&Domain=east", enableShop},
		{configA, disableShop},
		{configA, enableShop + "2"},
		{configA, enableShop, enableShop + "2"},
	} {
		if b.agreesWith(stateAfter(t, messages...).Node("w1")) {
			t.Errorf("it agrees with %q", messages)
		}
	}
}

func TestRepeatedWithdrawalKeepsAContextStopped(t *testing.T) {
	const app = "JVMRoute=w1&Alias=localhost&Context=/shop"
	for _, test := range []struct {
		name, messages string // a * marks a message for the whole worker, and + one of a script
		want           fsm.Status
	}{
		{"WildFly shuts down", "DISABLE STOP DISABLE", fsm.Stopped},
		{"with requests in flight", "DISABLE STOP STOP DISABLE", fsm.Stopped},
		{"after :stop", "*DISABLE *STOP DISABLE", fsm.Stopped},
		{"WildFly resumes", "DISABLE STOP DISABLE ENABLE", fsm.Enabled},
		{"the next withdrawal", "DISABLE STOP ENABLE DISABLE", fsm.Disabled},
		{"a start without automatic enabling", "STOP DISABLE", fsm.Disabled},
		{":disable after :stop", "*DISABLE *STOP *DISABLE", fsm.Disabled},
		{"a script disables", "DISABLE STOP +DISABLE", fsm.Disabled},
		{"a script has enabled", "DISABLE STOP +ENABLE DISABLE", fsm.Disabled},
	} {
		r := newTestServer(t, nil)
		worker := r.dial(t)
		worker.roundTrip("CONFIG", "/", configAt("w1", "127.0.0.1"))
		worker.roundTrip("ENABLE-APP", "/", app)
		for message := range strings.FieldsSeq(test.messages) {
			method := strings.TrimLeft(message, "*+") + "-APP"
			switch message[0] {
			case '*':
				worker.roundTrip(method, "/*", "JVMRoute=w1")
			case '+':
				deliver(r.server, nil, "10.9.9.9", method, "/", app)
			default:
				if reply := worker.roundTrip(method, "/", app); reply.status != 200 {
					t.Errorf("%s: %s: %v", test.name, method, reply)
				}
			}
		}
		if got := r.State().Node("w1").Context("localhost", "/shop").Status; got != test.want {
			t.Errorf("%s: got %s, want %s", test.name, got, test.want)
		}
	}
}
