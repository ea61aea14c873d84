package appid

import (
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestSelectRolloutsPrefersAnExactAliasToAWildcard(t *testing.T) {
	commands := []fsm.Command{{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion}}
	for worker, alias := range map[fsm.JVMRoute]string{"git": "git.example", "old": "*.example", "new": "*.example"} {
		commands = append(commands,
			fsm.Command{Op: fsm.OpConfig, Route: worker, Config: &fsm.NodeConfig{Type: "http", Host: string(worker), Port: 80}},
			fsm.Command{Op: fsm.OpEnable, Route: worker, Aliases: []string{alias}, Contexts: []fsm.Path{"/"}},
			fsm.Command{Op: fsm.OpStatus, Route: worker, Load: 100})
	}
	r := fsm.Rollout{Path: "/", Alias: "*.example", Balancer: fsm.DefaultSettings().DefaultBalancer,
		NewWorkers: []fsm.JVMRoute{"new"}, Plan: fsm.DefaultRolloutPlan()}
	s := fsm.New().PreviewAll(append(commands, r.Command(fsm.RolloutStart, fsm.Figures{})))
	for selector, want := range map[string]int{"/": 1, "*.example/": 1, "wiki.example/": 1, "git.example/": 0} {
		if got := SelectRollouts(s, Parse(selector)); len(got) != want {
			t.Errorf("%s selects %d rollouts, want %d", selector, len(got), want)
		}
	}
}
