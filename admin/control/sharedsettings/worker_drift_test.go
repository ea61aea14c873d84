package sharedsettings

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
)

func TestWorkerDriftIsCachedButNeverStale(t *testing.T) {
	const workers = 100
	load := func(n int) *config.Config {
		var set []string
		for i := range n {
			set = append(set, fmt.Sprintf("shared.workers[%d].name=w%d", i, i), fmt.Sprintf("shared.workers[%d].url=http://127.0.0.1:%d", i, 8000+i))
		}
		conf, err := config.Load(config.Source{Set: set})
		if err != nil {
			t.Fatal(err)
		}
		return conf
	}
	conf, state := load(workers), emptyNewestState()
	apply := func(cmds ...fsm.Command) {
		t.Helper()
		for _, c := range cmds {
			var result fsm.Result
			if state, result = fsm.Preview(state, c); result.Mess != "" {
				t.Fatal(result.Mess)
			}
		}
	}
	operate := func(cmds ...fsm.Command) {
		t.Helper()
		for _, c := range cmds {
			c.Origin = fsm.FromOperator
			apply(c)
		}
	}
	var drift workerDrift
	want := func(when string, differs bool) {
		t.Helper()
		if got := drift.differences(conf, state); len(got) > 0 != differs {
			t.Errorf("%s: differences %v, want some: %t", when, got, differs)
		}
	}

	apply(formCommand(conf))
	want("before the workers are registered", true)
	apply(BootstrapWorkerCommands(conf)...)
	want("after they are registered", false)

	before := state
	operate(fsm.Command{Op: fsm.OpHold, Route: "w1"})
	want("after a hold", false)
	allocations := testing.AllocsPerRun(1, func() {
		drift.differences(conf, before)
		drift.differences(conf, state)
	})
	if allocations >= workers {
		t.Errorf("%.0f allocations: a hold must not repeat the comparison of %d workers", allocations, workers)
	}

	moved := conf.Shared.Workers[1]
	moved.URL = "http://127.0.0.1:7000"
	operate(RegistrationCommands(moved, state.Node("w1"))...)
	want("after a worker has moved", true)
	operate(RegistrationCommands(conf.Shared.Workers[1], state.Node("w1"))...)
	want("after it has moved back", false)

	conf = load(workers - 1)
	want("after a reload", true)
}
