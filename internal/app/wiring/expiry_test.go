package wiring

import (
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

func TestOnlyReachableWorkersAreKeptAndOnlyAfterExpiry(t *testing.T) {
	config := &fsm.NodeConfig{Host: "10.0.0.1", Port: 8080, Type: "http"}
	old, _ := fsm.Preview(fsm.New(), fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: "w1", Config: config})
	for _, x := range []struct {
		name              string
		op                fsm.Op
		after             time.Duration
		snapshot, suspect bool
		want              int
	}{
		{name: "expired", op: fsm.OpExpire, want: 1},
		{name: "expired and unreachable", op: fsm.OpExpire, suspect: true},
		{name: "removed by an operator", op: fsm.OpDrop, after: time.Hour},
		{name: "snapshot after a long time", op: fsm.OpExpire, after: time.Hour, snapshot: true, want: 1},
		{name: "snapshot too early for an expiry", op: fsm.OpDrop, after: time.Second, snapshot: true},
	} {
		table := route.Compile(old, route.Options{})
		table.SetSuspect(table.Node("w1"), x.suspect)
		removal := fsm.Command{Op: x.op, Origin: fsm.FromSystem, Route: "w1"}
		next, results, err := fsm.Apply(old, fsm.Entry{Schema: 1, Time: x.after.Milliseconds(), Commands: []fsm.Command{removal}})
		if err != nil {
			t.Fatal(err)
		}
		if x.snapshot {
			results = nil
		}
		if got := new(ExpiryTracker).ExpiredButReachable(table, next, results, time.Minute); len(got) != x.want {
			t.Errorf("%s: got %v, want %d workers", x.name, got, x.want)
		}
	}
}

func TestSuccessiveSnapshotsCountAsOneGap(t *testing.T) {
	state := fsm.New()
	advance := func(to time.Duration, c fsm.Command) (*route.Table, []fsm.Result) {
		table := route.Compile(state, route.Options{})
		next, results, err := fsm.Apply(state, fsm.Entry{Schema: 1, Time: to.Milliseconds(), Commands: []fsm.Command{c}})
		if err != nil {
			t.Fatal(err)
		}
		state = next
		return table, results
	}
	register := func(name fsm.JVMRoute) fsm.Command {
		return fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: name, Config: &fsm.NodeConfig{Host: string(name), Port: 8080, Type: "http"}}
	}
	expire := func(name fsm.JVMRoute) fsm.Command {
		return fsm.Command{Op: fsm.OpExpire, Origin: fsm.FromSystem, Route: name}
	}
	var tracker ExpiryTracker
	for _, step := range []struct {
		at       time.Duration
		command  fsm.Command
		snapshot bool
		want     int
	}{
		{time.Second, register("w1"), false, 0},
		{50 * time.Second, register("w2"), true, 0},
		{70 * time.Second, expire("w1"), true, 1},
		{71 * time.Second, register("w3"), false, 0}, // an entry ends the gap
		{80 * time.Second, expire("w2"), true, 0},
	} {
		table, results := advance(step.at, step.command)
		if step.snapshot {
			results = nil
		}
		if got := tracker.ExpiredButReachable(table, state, results, time.Minute); len(got) != step.want {
			t.Errorf("at %v: got %v, want %d workers", step.at, got, step.want)
		}
	}
}
