//go:build e2e

package local

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/jepsen-lite/check"
	"github.com/quorate/quorate/jepsen-lite/internal/feature"
	"github.com/quorate/quorate/test/e2ekit"
)

// commandExceptions gives the reason why the test's run does not have to log a command.
var commandExceptions = map[fsm.Op]string{
	fsm.OpTick:   "the leader proposes it only if the log is idle, which depends on timing",
	fsm.OpExpire: "a worker must be unreachable for five minutes",
	fsm.OpSchema: "it needs an upgrade of all replicas, after which other-version could not roll back",
	fsm.OpAssign: "see the setting floating_ips",
	fsm.OpACME:   "see the setting acme",

	fsm.OpRoll - 1: "LOST-DOMAIN is retired: only the logs of earlier releases have it",
}

// The test runs each action of the operator and a few faults against real replicas, without
// clients, and reads the commands from the replicas' archives. Add a missing command to
// operatorActions or Faults, and an exception only if the workload cannot include it.
func TestWorkloadHasEveryStateMachineCommand(t *testing.T) {
	c := Config{Workers: 3, Dir: t.TempDir(), Program: e2ekit.RequireBinary(t),
		Seed: 1, For: time.Minute, Replicas: 3, Features: feature.Every()}
	err := withCluster(t.Context(), c, func(l *localRunner, ctx context.Context) error {
		l.rng = rand.New(rand.NewPCG(l.Seed, 0))
		for _, a := range operatorActions {
			a.do(l, ctx, l.rng)
		}
		l.purgeCache(ctx, l.rng)
		for range 10 { // a draw can select a zoned worker or an unchanged weight, which logs nothing
			l.changeWeight(ctx, l.rng)
		}
		for _, name := range []string{"restart-worker", "lose-application", "stop-site", "roll", "next-release", "undo", "join"} {
			if err := l.runFault(ctx, name); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	r, err := check.Load(c.Dir)
	if err != nil {
		t.Fatal(err)
	}
	var logged []fsm.Op
	for _, e := range r.Log {
		for _, command := range e.Commands {
			logged = append(logged, command.Op)
		}
	}
	for op := fsm.OpConfig; isKnown(op); op++ {
		if !slices.Contains(logged, op) && commandExceptions[op] == "" {
			t.Errorf("%s is neither in the workload nor in commandExceptions", op)
		}
	}
}

// isKnown reports whether op is a command of the state machine. The names of other values contain
// their number.
func isKnown(op fsm.Op) bool { return !strings.ContainsAny(op.String(), "0123456789") }
