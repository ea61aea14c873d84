package runner

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/jepsen-lite/history"
)

// recorded runs f in virtual time and returns the operations that it records.
func recorded(t *testing.T, f func(context.Context, *history.Writer)) (operations []history.Operation) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		record, err := history.Create(dir, history.About{})
		if err != nil {
			t.Fatal(err)
		}
		f(t.Context(), record)
		if err := record.Close(); err != nil {
			t.Fatal(err)
		}
	})
	_, operations, err := history.Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	return operations
}

func TestFaultThatTimesOutHasUnknownOutcome(t *testing.T) {
	ops := recorded(t, func(ctx context.Context, record *history.Writer) {
		got := InjectFault(ctx, record, "stop", time.Minute, func(context.Context) (string, error) { return "lb1", nil })
		if got != "stop lb1" {
			t.Errorf("description %q, want %q", got, "stop lb1")
		}
		InjectFault(ctx, record, "freeze", time.Minute, func(ctx context.Context) (string, error) {
			<-ctx.Done()
			return "lb2", ctx.Err()
		})
	})
	if len(ops) != 2 || ops[0].Outcome != history.OK {
		t.Fatalf("recorded %+v, want two faults, of which the first took effect", ops)
	}
	if o := ops[1]; o.Who != "lb2" || o.Outcome != history.Unknown || o.Ended.Sub(o.Began) != time.Minute {
		t.Errorf("recorded %+v, want an unknown outcome for lb2 after one minute", o)
	}
}

func TestRecoveryIsRecordedUnlessInterrupted(t *testing.T) {
	var results []bool
	ops := recorded(t, func(ctx context.Context, record *history.Writer) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		for _, wait := range []func() error{
			func() error { return nil },
			func() error { return errors.New("no leader") },
			func() error { cancel(); return ctx.Err() },
		} {
			results = append(results, AwaitRecovery(ctx, record, history.LeaderAgain, wait))
		}
	})
	if want := []bool{true, false, false}; !slices.Equal(results, want) {
		t.Errorf("results %v, want %v", results, want)
	}
	if len(ops) != 2 || ops[0].Outcome != history.OK || ops[1].Outcome != history.Refused || ops[1].Note != "no leader" {
		t.Errorf("recorded %+v, want one success and one failure", ops)
	}
}

func stateItself(s State) (State, error) { return s, nil }

func TestEqualStatesNeedSameIndexAndHash(t *testing.T) {
	for other, wantEqual := range map[State]bool{{"lb2", 7, "a"}: true, {"lb2", 8, "a"}: false, {"lb2", 7, "b"}: false} {
		if err := CheckEqualStates([]State{{"lb1", 7, "a"}, other}, stateItself); (err == nil) != wantEqual {
			t.Errorf("%v: error %v, want equal=%t", other, err, wantEqual)
		}
	}
}

func TestCaughtUpIgnoresLaterEntries(t *testing.T) {
	states := []State{{Name: "lb1", Index: 9}, {Name: "lb2", Index: 5}}
	caughtUp := CaughtUp(func() []State { return states }, stateItself)
	if caughtUp() == nil {
		t.Error("lb2 has caught up at index 5, want an error")
	}
	states[0].Index, states[1].Index = 20, 9
	if err := caughtUp(); err != nil {
		t.Errorf("lb2 is at index 9: %v", err)
	}
}

func TestStopWaitsForOperationInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, completed := NewWorkload(), 0
		w.Go(func() {
			for w.Pause(time.Second) {
				time.Sleep(time.Minute)
				completed++
			}
		})
		time.Sleep(2 * time.Second)
		w.Stop()
		w.Stop()
		if completed != 1 {
			t.Errorf("%d operations completed, want 1", completed)
		}
	})
}
