package server

import (
	"testing"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
)

func TestMinWorkersExcludesUnhealthyApplications(t *testing.T) {
	settings := fsm.DefaultSettings()
	settings.Applications = []fsm.Application{{Context: "/shop", MinWorkers: 3}}
	commands := []fsm.Command{{Op: fsm.OpSchema, Version: 4}, {Op: fsm.OpSettings, Settings: &settings}}
	for _, w := range []fsm.JVMRoute{"w1", "w2"} {
		commands = append(commands,
			fsm.Command{Op: fsm.OpConfig, Route: w, Config: &fsm.NodeConfig{Type: "http", Host: string(w), Port: 8080}},
			fsm.Command{Op: fsm.OpEnable, Route: w, Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}})
	}
	s, _, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: 4, Commands: commands})
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		health *mergedHealth
		want   int
	}{
		"healthy":                {nil, 2},
		"failing or ejected":     {&mergedHealth{}, 1},
		"outlier in rotation":    {&mergedHealth{ContextHealth: admin.ContextHealth{Available: true}}, 2},
		"failing on all workers": {&mergedHealth{allFailing: true}, 2},
	} {
		got := shortagesOf(s, clusterHealth{"w1": {{1, "/shop"}: c.health}}, func(*fsm.Node) workerStatus { return workerStatus{usable: true} })
		if len(got) != 1 || got[0].Available != c.want {
			t.Errorf("%s: %+v, want %d available", name, got, c.want)
		}
	}
}
