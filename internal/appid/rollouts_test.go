package appid

import (
	"slices"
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

func TestSelectorOfARolloutSelectsNoOther(t *testing.T) {
	s := fsm.New().PreviewAll([]fsm.Command{{Op: fsm.OpSchema, Origin: fsm.FromSystem, Version: fsm.SchemaVersion}})
	for _, step := range []struct {
		alias    string
		old, new fsm.JVMRoute
		want     []string
	}{
		{"localhost", "w1", "w2", []string{"/"}},
		{"git.example", "w3", "w4", []string{"git.example/", "localhost/"}},
	} {
		for _, worker := range []fsm.JVMRoute{step.old, step.new} {
			s = s.PreviewAll([]fsm.Command{
				{Op: fsm.OpConfig, Route: worker, Config: &fsm.NodeConfig{Type: "http", Host: string(worker), Port: 80}},
				{Op: fsm.OpEnable, Route: worker, Aliases: []string{step.alias}, Contexts: []fsm.Path{"/"}},
				{Op: fsm.OpStatus, Route: worker, Load: 100},
			})
		}
		next := fsm.Rollout{Path: "/", Alias: MainOf(step.alias), Unnamed: !IsSiteName(step.alias),
			Balancer: s.Settings().DefaultBalancer, NewWorkers: []fsm.JVMRoute{step.new}, Plan: fsm.DefaultRolloutPlan()}
		s, _ = fsm.Preview(s, next.Command(fsm.RolloutStart, fsm.Figures{}))
		var got []string
		for _, r := range s.Rollouts() {
			id := OfRollout(s, r)
			got = append(got, id.String())
			if selected := SelectRollouts(s, id); !slices.Equal(selected, []*fsm.Rollout{r}) {
				t.Errorf("%s selects %v, want %v", id, selected, r)
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, step.want) {
			t.Errorf("got %q, want %q", got, step.want)
		}
	}
	for selector, want := range map[string]int{"/": 2, "default-host/": 1} {
		if got := SelectRollouts(s, Parse(selector)); len(got) != want {
			t.Errorf("%s selects %d rollouts, want %d", selector, len(got), want)
		}
	}
}

func TestBalancerIsNamedOnlyIfAnotherHasTheSelector(t *testing.T) {
	prod := withWorker(t, stateWith(t, func(*fsm.Settings) {}), "p1", "prod", "shop.example", "/")
	both := withWorker(t, prod, "s1", "stage", "shop.example", "/")
	r := &fsm.Rollout{Alias: "shop.example", Path: "/", Balancer: "prod"}
	for _, c := range []struct {
		state        *fsm.State
		name, choice string
	}{
		{prod, "shop.example/", "shop.example/"},
		{both, "shop.example/ (balancer prod)", "shop.example/ --balancer prod"},
	} {
		balancer := RolloutQualifier(c.state, r)
		if got := InBalancer("shop.example/", balancer); got != c.name {
			t.Errorf("got %q, want %q", got, c.name)
		}
		if got := Choice("shop.example/", balancer); got != c.choice {
			t.Errorf("got %q, want %q", got, c.choice)
		}
	}
}
