package history

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historytest"
	"github.com/quorate/quorate/admin/control/history/observation"
	"github.com/quorate/quorate/fsm"
)

func TestConditionsEvaluateOnState(t *testing.T) {
	p := historytest.New(t)
	p.Add(2, "20:00:00", historytest.Config("w1", "blue", "ajp://10.0.1.21:8009"), historytest.Enable("w1", "/shop", "/api"), historytest.Load("w1", 10))
	p.Add(3, "20:00:01", historytest.Config("w2", "", "ajp://10.0.1.22:8009"), historytest.Enable("w2", "/shop"))
	settings := fsm.DefaultSettings()
	settings.Zones = []fsm.Zone{{Name: "dc1", Networks: []string{"10.0.1.21/32"}}}
	p.Add(4, "20:00:02", fsm.Command{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion})
	p.Add(5, "20:00:03", fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings})
	p.Close()
	for text, want := range map[string]bool{
		`worker("w1").zone == "dc1" && worker("w2").zone == ""`:                           true,
		`worker("w1").load < 20 && context("w1","/shop").enabled`:                         true,
		`worker("w2").load == -1`:                                                         true,
		`worker("w9").load < 20`:                                                          false, // an unknown worker has no load factor
		`worker("w9").load >= 20`:                                                         false,
		`worker("w9").exists`:                                                             false,
		`context("w9","/shop").enabled || context("w1","/x").exists`:                      false,
		`!context("w1","/x").enabled`:                                                     true,
		`workers == 2 && contexts == 3 && holds == 0`:                                     true,
		`usable("/shop") == 1 and usable("/x") == 0`:                                      true,
		`worker("w1").domain == "blue" && worker("w1").address == "ajp://10.0.1.21:8009"`: true,
	} {
		holds, err := ParseCondition(text)
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		if got, err := holds.evaluate(newStateCounts(p.State)); err != nil || got != want {
			t.Errorf("%s: %t, %v; want %t", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		`worker("w1").laod < 20`:      "a worker has no field laod; did you mean load?",
		`context("w1","/").enable`:    "a context has no field enable; did you mean enabled?",
		`wroker("w1").load < 20`:      "unknown name wroker; did you mean worker?",
		`now() == now()`:              "unknown name now; valid names are workers, contexts, holds, usable, unavailable, problem, worker, context",
		`worker("w1").load <`:         "at character 19: unexpected token EOF",
		`worker("w1").load`:           "expected bool",
		`worker("w1").load == "high"`: "mismatched types",
		`worker(1).load < 2`:          "cannot use int as argument (type string)",
		``:                            "unexpected token EOF",
	} {
		if _, err := ParseCondition(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %s", text, err, want)
		}
	}
}

func TestApplicationEnabledAfterItsWorkersStopIsUsable(t *testing.T) {
	counts := newStateCounts(shopState(t))
	counts.observe(observation.Picture{"lb1": seeing(
		api.Event{Op: observation.Override, Route: "w1", Code: "STOP"},
		api.Event{Op: observation.Override, Route: "w1", Context: "/blog", Code: "ENABLE"},
	)})
	const text = `usable("/shop") == 0 && usable("/blog") == 1`
	if holds, err := mustParseCondition(t, text).evaluate(counts); !holds {
		t.Errorf("%s is false; error %v", text, err)
	}
}

func TestConditionsEvaluateOnObservations(t *testing.T) {
	counts := newStateCounts(shopState(t))
	counts.observe(observation.Picture{"lb1": seeing(
		api.Event{Op: observation.Override, Route: "w1", Context: "/shop", Code: "STOP"},
		api.Event{Op: observation.Override, Route: "w1", Context: "/blog", Code: "ENABLE"},
		api.Event{Op: observation.Failing, Route: "w2", Context: "/site", Alias: "a.example"},
		api.Event{Op: observation.Unavailable, Context: "/shop"},
		api.Event{Op: observation.Problem, Code: "disk_full"},
	)})
	for _, text := range []string{
		`usable("/shop") == 0 && usable("/blog") == 1`,
		`usable("a.example/site") == 0 && usable("b.example/site") == 1`,
		`unavailable("/shop") && !unavailable("/site")`,
		`problem("disk_full") && !problem("no_leader")`,
		`context("w2", "a.example/site").unhealthy && !context("w2", "b.example/site").unhealthy`,
	} {
		if holds, err := mustParseCondition(t, text).evaluate(counts); !holds {
			t.Errorf("%s is false; error %v", text, err)
		}
	}
}
