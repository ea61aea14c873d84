package fsm

import (
	"reflect"
	"slices"
	"testing"
)

// The expected commands are those that release 0.4.0 proposes.
func TestConstructorsKeepTheWireFormat(t *testing.T) {
	edited := func(c Command, edit func(*Command)) Command {
		edit(&c)
		return c
	}
	token := Token{Name: "ci", Role: "view", Hash: "ab12", Expires: 7}
	for name, c := range map[string]struct{ got, want Command }{
		"SetWeight":   {SetWeight("w1", 50), Command{Op: 18, Route: "w1", Load: 50}},
		"AddToken":    {AddToken(token), Command{Op: 23, Token: &token}},
		"RevokeToken": {RevokeToken("ci"), Command{Op: 23, Token: &Token{Name: "ci"}}},
		"BanReplica":  {BanReplica("8b0e", "lb2"), Command{Op: 16, ReplicaID: "8b0e", Reason: "lb2"}},
		"AssignCommand": {
			FloatingIP{Address: "192.0.2.1", Generation: 3}.AssignCommand("lb2"),
			Command{Op: 17, Alias: "192.0.2.1", Load: 3, ReplicaID: "lb2"},
		},
		"SetKeep": {
			edited(Command{Op: OpDrain, Route: "w1"}, func(c *Command) { c.SetKeep(2, []JVMRoute{"w2"}) }),
			Command{Op: 7, Route: "w1", Load: 2, Gone: []JVMRoute{"w2"}},
		},
		"MarkUnreachable": {
			edited(Command{Op: OpDrop, Route: "w1"}, (*Command).MarkUnreachable),
			Command{Op: 10, Route: "w1", Gone: []JVMRoute{"w1"}},
		},
		"SetFailedWorkers": {
			edited(Command{Op: OpRollout}, func(c *Command) { c.SetFailedWorkers([]JVMRoute{"w2"}) }),
			Command{Op: 22, Gone: []JVMRoute{"w2"}},
		},
	} {
		if !reflect.DeepEqual(c.got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, c.got, c.want)
		}
	}
	ban := BanReplica("8b0e", "lb2")
	if got := ban.BannedName(); got != "lb2" {
		t.Errorf("the banned replica is %q", got)
	}
}

func TestSetKeepDoesNotTurnADrainIntoARestore(t *testing.T) {
	unavailable := []JVMRoute{"absent", "w2"}
	c := Command{Op: OpDrain, Origin: FromOperator, Route: "absent"}
	c.SetKeep(1, unavailable)
	if _, r := Preview(raisedState(t, 5), c); r.Code == OK {
		t.Error("the drain of an unknown worker was accepted")
	}
	if !slices.Equal(unavailable, []JVMRoute{"absent", "w2"}) {
		t.Errorf("the argument was changed to %q", unavailable)
	}
}
