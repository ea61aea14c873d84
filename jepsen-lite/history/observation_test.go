package history

import (
	"reflect"
	"testing"
)

const info = `Node: [0],Name: w1,Balancer: mycluster,LBGroup: ,Host: 127.0.0.1,Port: 8009,Type: http,Load: 87
Node: [1],Name: w2,Balancer: mycluster,LBGroup: ,Host: ::1,Port: 8010,Type: http,Load: -1
Vhost: [0:1:0], Alias: localhost
Context: [0:1:0], Context: /shop, Status: ENABLED
Context: [0:1:1], Context: /blog, Status: STOPPED
`

func TestLooksParsesInfoReply(t *testing.T) {
	list, err := Looks(Operation{Who: "reader1", Via: "lb2", Outcome: OK}, info, "w1", "w2", "w3")
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []struct{ what, saw string }{
		{"w1", "127.0.0.1:8009 load 87, /blog STOPPED, /shop ENABLED"},
		{"w2", "::1:8010 load -1"},
		{"w3", Unregistered},
	} {
		if o := list[i]; o.Kind != Look || o.Via != "lb2" || o.What != want.what || o.Saw != want.saw {
			t.Errorf("%+v, want a look at %s that saw %q", o, want.what, want.saw)
		}
		r, err := ParseRegistration(want.saw)
		if err != nil || r.String() != want.saw {
			t.Errorf("%q became %q, error %v", want.saw, r, err)
		}
	}
	if _, err := Looks(Operation{}, "Node: [0]", "w1"); err == nil {
		t.Error("an answer that is no INFO has no error")
	}
	if _, err := ParseRegistration("something"); err == nil {
		t.Error("a text that is no registration has no error")
	}
}

func TestCutConcernsMatchingPairs(t *testing.T) {
	type question struct{ replica, other, group string }
	for _, test := range []struct {
		cut     Operation
		yes, no question
	}{
		{Operation{Who: "lb1", Via: "lb2"}, question{"lb2", "lb1", Replicas}, question{"lb3", "lb1", Replicas}},
		{Operation{Who: "lb1", Via: Workers}, question{"lb1", "w1", Workers}, question{"lb1", "user1", Users}},
		{Operation{Who: "w1", Via: Replicas}, question{"lb3", "w1", Workers}, question{"lb3", "w2", Workers}},
		{Operation{Who: "lb1"}, question{"lb1", "user1", Users}, question{"lb2", "user1", Users}},
	} {
		if q := test.yes; !test.cut.Concerns(q.replica, q.other, q.group) {
			t.Errorf("%+v does not concern %v", test.cut, q)
		}
		if q := test.no; test.cut.Concerns(q.replica, q.other, q.group) {
			t.Errorf("%+v concerns %v", test.cut, q)
		}
	}
}

func TestSessionWorker(t *testing.T) {
	got := []string{SessionWorker("8F3A.app-4"), SessionWorker("8F3A"), SessionWorker("")}
	if want := []string{"app-4", "", ""}; !reflect.DeepEqual(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
