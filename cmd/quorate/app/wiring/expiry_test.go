package wiring

import (
	"slices"
	"testing"
	"testing/synctest"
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
		registers         bool // the worker has sent CONFIG again
		want              int
	}{
		{name: "expired", op: fsm.OpExpire, want: 1},
		{name: "expired and unreachable", op: fsm.OpExpire, suspect: true},
		{name: "removed by an operator", op: fsm.OpDrop, after: time.Hour},
		{name: "snapshot after a long time", op: fsm.OpExpire, after: time.Hour, snapshot: true, want: 1},
		{name: "snapshot during the next registration", op: fsm.OpExpire, after: time.Hour, snapshot: true, registers: true, want: 1},
		{name: "snapshot too early for an expiry", op: fsm.OpDrop, after: time.Second, snapshot: true},
	} {
		table := route.Compile(old, route.Options{})
		table.SetSuspect(table.Node("w1"), x.suspect)
		removal := fsm.Command{Op: x.op, Origin: fsm.FromSystem, Route: "w1"}
		next, results, err := fsm.Apply(old, fsm.Entry{Schema: 1, Time: x.after.Milliseconds(), Commands: []fsm.Command{removal}})
		if err != nil {
			t.Fatal(err)
		}
		if x.registers {
			next, _ = fsm.Preview(next, fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: "w1", Config: config})
		}
		if x.snapshot {
			results = nil
		}
		if got := new(ExpiryTracker).ExpiredButReachable(table, next, results, time.Minute); len(got) != x.want {
			t.Errorf("%s: got %v, want %d workers", x.name, got, x.want)
		}
	}
}

func TestRemovalInASnapshotIsAnExpiryOnlyIfTheWorkerCanExpire(t *testing.T) {
	for name, x := range map[string]struct {
		origin      fsm.Origin
		expireAfter time.Duration
		kept        int
	}{
		"registered worker":  {fsm.FromWorker, time.Minute, 1},
		"static worker":      {fsm.FromOperator, time.Minute, 0},
		"expiry is disabled": {fsm.FromWorker, 0, 0},
	} {
		apply := func(s *fsm.State, at time.Duration, c fsm.Command) *fsm.State {
			next, results, err := fsm.Apply(s, fsm.Entry{Schema: fsm.SchemaVersion, Time: at.Milliseconds(), Commands: []fsm.Command{c}})
			if err != nil || results[0].Code != fsm.OK {
				t.Fatalf("%s: %+v, %v", name, results, err)
			}
			return next
		}
		config := &fsm.NodeConfig{Host: "10.0.0.1", Port: 8080, Type: "http", Fixed: x.origin == fsm.FromOperator}
		empty := apply(fsm.New(), 0, fsm.Command{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion})
		old := apply(empty, time.Second, fsm.Command{Op: fsm.OpConfig, Origin: x.origin, Route: "w1", Config: config})
		next := apply(old, time.Hour, fsm.Command{Op: fsm.OpDrop, Origin: fsm.FromOperator, Route: "w1"})
		if got := new(ExpiryTracker).ExpiredButReachable(route.Compile(old, route.Options{}), next, nil, x.expireAfter); len(got) != x.kept {
			t.Errorf("%s: kept %v, want %d workers", name, got, x.kept)
		}
	}
}

func TestEverythingThatArrivesAtTheHealCountsAsOneGap(t *testing.T) {
	expire := fsm.Command{Op: fsm.OpExpire, Origin: fsm.FromSystem, Route: "w1"}
	type step struct {
		written, applied int // in seconds
		command          fsm.Command
		snapshot         bool
	}
	for name, x := range map[string]struct {
		steps []step
		kept  int
	}{
		"two snapshots":                 {[]step{{50, 70, registration("w2"), true}, {70, 200, expire, true}}, 1},
		"delayed entries, a snapshot":   {[]step{{20, 70, registration("w2"), false}, {50, 71, registration("w3"), false}, {70, 72, expire, true}}, 1},
		"timely entries, a snapshot":    {[]step{{40, 40, registration("w2"), false}, {75, 75, registration("w3"), false}, {80, 80, expire, true}}, 0},
		"the empty state starts no gap": {[]step{{60, 2, expire, true}}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var tracker ExpiryTracker
				var kept []fsm.JVMRoute
				state, start := fsm.New(), time.Now()
				for _, s := range append([]step{{1, 1, registration("w1"), false}}, x.steps...) {
					time.Sleep(time.Duration(s.applied)*time.Second - time.Since(start))
					next, results, err := fsm.Apply(state, fsm.Entry{Schema: 1, Time: int64(s.written) * 1000, Commands: []fsm.Command{s.command}})
					if err != nil {
						t.Fatal(err)
					}
					if s.snapshot {
						results = nil
					}
					kept = tracker.ExpiredButReachable(route.Compile(state, route.Options{}), next, results, time.Minute)
					state = next
				}
				if len(kept) != x.kept {
					t.Errorf("kept %v, want %d workers", kept, x.kept)
				}
			})
		})
	}
}

func TestSnapshotExpiresOnlyWorkersThatLeftService(t *testing.T) {
	expire := fsm.Command{Op: fsm.OpExpire, Origin: fsm.FromSystem, Route: "w1"}
	status := fsm.Command{Op: fsm.OpStatus, Origin: fsm.FromWorker, Route: "w1", Load: 50}
	registered, _ := fsm.Preview(fsm.New(), registration("w1"))
	removed, result := fsm.Preview(registered, expire)
	for name, x := range map[string]struct {
		old, next *fsm.State
		want      []fsm.JVMRoute
	}{
		"forgotten":       {registered, fsm.New(), []fsm.JVMRoute{"w1"}},
		"unchanged":       {registered, registered, nil},
		"back in service": {registered, removed.PreviewAll([]fsm.Command{registration("w1"), status}), nil},
		"already removed": {removed, fsm.New(), nil},
	} {
		if got := expiredWorkers(x.old, x.next, nil, true); !slices.Equal(got, x.want) {
			t.Errorf("%s: got %v, want %v", name, got, x.want)
		}
	}
	empty := route.Compile(fsm.New(), route.Options{})
	if got := new(ExpiryTracker).ExpiredButReachable(empty, removed, []fsm.Result{result}, time.Minute); got != nil {
		t.Errorf("kept %v, which is not in the table", got)
	}
}
