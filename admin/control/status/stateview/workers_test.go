package stateview

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/rollout"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/test/statetest"
)

func TestAliasesAreTruncated(t *testing.T) {
	enable := fsm.Command{Op: fsm.OpEnable, Route: "app-1", Contexts: []fsm.Path{"/shop"}}
	for i := range 250 {
		enable.Aliases = append(enable.Aliases, fmt.Sprintf("h%d", i))
	}
	settings := fsm.DefaultSettings()
	s, _, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: 1, Time: 1, Commands: []fsm.Command{
		{Op: fsm.OpSettings, Settings: &settings},
		{Op: fsm.OpConfig, Route: "app-1", Config: &fsm.NodeConfig{Type: "http", Host: "10.0.1.21", Port: 80}},
		enable,
	}})
	if err != nil {
		t.Fatal(err)
	}
	w := WorkerOf(route.Compile(s, route.Options{}), s.Node("app-1"), ContextsOf(s, s.Node("app-1")), time.UnixMilli(2))
	if c := w.Contexts[0]; len(c.Aliases) != 100 || c.More != 150 || c.Hosts() != "h0,h1,h2,h3,h4 and 245 more" {
		t.Errorf("%d aliases, %d more: %s", len(c.Aliases), c.More, c.Hosts())
	}
}

func wantEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

// withWorker registers a worker that has /shop, and its name as its domain.
func withWorker(t *testing.T, s *fsm.State, name fsm.JVMRoute, aliases ...string) *fsm.State {
	t.Helper()
	return statetest.MustApply(t, s,
		fsm.Command{Op: fsm.OpConfig, Route: name, Config: &fsm.NodeConfig{Type: "http", Host: string(name), Port: 80, Domain: string(name)}},
		fsm.Command{Op: fsm.OpEnable, Route: name, Aliases: aliases, Contexts: []fsm.Path{"/shop"}},
		fsm.Command{Op: fsm.OpStatus, Route: name, Load: 1})
}

func blueAndGreen(t *testing.T) *fsm.State {
	return withWorker(t, withWorker(t, statetest.Newest(t), "blue", "localhost"), "green", "localhost")
}

func TestWorkerListIncludesDeploymentsShortagesAndVacantHosts(t *testing.T) {
	settings := fsm.DefaultSettings()
	settings.Applications = []fsm.Application{{Context: "/shop", MinWorkers: 2}}
	roll := fsm.Roll{Path: "/wiki", Run: 1, Workers: []fsm.RollWorker{{Route: "w9", Port: 1}}}
	s := statetest.MustApply(t, blueAndGreen(t), fsm.Command{Op: fsm.OpSettings, Settings: &settings}, fsm.RememberHosts("old.example"),
		rolloutToGreen().Command(fsm.RolloutStart, fsm.Figures{}), roll.StartCommand(0))
	s = statetest.MustApply(t, s, fsm.Command{Op: fsm.OpEnable, Route: "blue", Aliases: []string{"a.example"}, Contexts: []fsm.Path{"/shop"}})
	got := WorkersOf(route.Compile(s, route.Options{}), 7, time.Unix(1, 0))
	wantEqual(t, "rollouts", got.Rollouts, []api.Rollout{RolloutOf(s, s.Rollout("/shop"), rollout.Progress{})})
	wantEqual(t, "rolls", got.Rolls, []api.Roll{RollOf(s, s.Roll("/wiki", ""), nil)})
	wantEqual(t, "vacant hosts", got.VacantHosts, []string{"old.example"})
	wantEqual(t, "shortages", got.Shortages, []api.Shortage{{Context: "/shop", Available: 1, MinWorkers: 2}})
	wantEqual(t, "green", got.Workers[1].Why, "a rollout gives the worker's version no new sessions")
}

func TestObstaclesExplainWhyAWorkerThatIsUpIsUnavailable(t *testing.T) {
	s := statetest.MustApply(t, blueAndGreen(t), fsm.Command{Op: fsm.OpEnable, Route: "blue", Aliases: []string{"a.example"}, Contexts: []fsm.Path{"/wiki"}})
	stopped := statetest.MustApply(t, s, fsm.Command{Op: fsm.OpStop, Route: "blue", Whole: true})
	for name, c := range map[string]struct {
		state       *fsm.State
		shop, wiki  eligibility.Obstacles
		status, why string
	}{
		"unavailable":      {s, eligibility.Ejected, eligibility.FailsCheck, "up", "the application is ejected as an outlier"},
		"partly available": {s, eligibility.Ejected, 0, "up", "unchanged"},
		"down":             {s, eligibility.Down, eligibility.Down, "down", "unchanged"},
		"nothing enabled":  {stopped, eligibility.Stopped, eligibility.Stopped, "up", "unchanged"},
	} {
		n := c.state.Node("blue")
		cached := ContextsOf(c.state, n)
		got := api.Worker{Status: c.status, Why: "unchanged", Contexts: cached}
		SetObstacles(&got, n, func(_ *fsm.VHost, k *fsm.Context) eligibility.Obstacles {
			if k.Path == "/shop" {
				return c.shop
			}
			return c.wiki
		})
		want := api.Worker{Status: c.status, Why: c.why, Usable: c.wiki == 0, Contexts: ContextsOf(c.state, n)}
		wantEqual(t, "cached contexts", cached, want.Contexts)
		want.Contexts[0].Obstacles, want.Contexts[1].Obstacles = c.shop, c.wiki
		wantEqual(t, name, got, want)
	}
}

func TestVHostOfTellsEqualContextsApart(t *testing.T) {
	n := &fsm.Node{VHosts: []fsm.VHost{{ID: 1, Contexts: []fsm.Context{{Path: "/"}}}, {ID: 2, Contexts: []fsm.Context{{Path: "/"}}}}}
	wantEqual(t, "virtual host", VHostOf(n, &n.VHosts[1].Contexts[0]), &n.VHosts[1])
}
