package clusterstatus

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy"
)

// stickyWorker is like worker, but registers the session settings of a Tomcat. The domain is the name up to a dash.
func (s scenario) stickyWorker(name fsm.JVMRoute, balancer, aliases string, paths ...fsm.Path) scenario {
	next := s.worker(name, balancer, aliases, paths...)
	c := next[len(s)].Config
	c.Sticky, c.Cookie, c.PathParam = true, "JSESSIONID", "jsessionid"
	c.Domain, _, _ = strings.Cut(string(name), "-")
	return next
}

// rollOut starts a rollout to green in the balancer prod, and continues with the actions.
func (s scenario) rollOut(t testing.TB, path fsm.Path, actions ...fsm.RolloutAction) scenario {
	r := fsm.Rollout{Path: path, Alias: "a.example", Balancer: "prod", Domain: "green", Plan: fsm.RolloutPlan{Steps: []int{50, 100}}}
	s = s.then(r.Command(fsm.RolloutStart, fsm.Figures{}))
	for _, action := range actions {
		s = s.then(s.state(t).Rollout(path).Command(action, fsm.Figures{}))
	}
	return s
}

func blueAndGreen(paths ...fsm.Path) scenario {
	return scenario{}.stickyWorker("blue", "prod", "a.example", paths...).stickyWorker("green", "prod", "a.example", paths...)
}

func TestExposureIsReportedOnlyIfRoutingCannotAvoidIt(t *testing.T) {
	const promote, rollBack, finish = fsm.RolloutPromote, fsm.RolloutRollBack, fsm.RolloutFinish
	const holdGreen, noHold = "`quorate hold green --context a.example/billing`", "another cookie name."
	withItems := func(list ...fsm.Application) func(*fsm.Settings) {
		return func(s *fsm.Settings) { s.Applications = list }
	}
	both := blueAndGreen("/", "/billing")
	lost := both.rollOut(t, "/billing", promote, rollBack)
	siblings := blueAndGreen("/bill", "/billing").rollOut(t, "/billing")
	onlyGreenRoot := lost.operator(fsm.OpHold, "blue", "/")
	for _, c := range []struct {
		name string
		scenario
		want string // a part of the advice, or "" if there is no problem
	}{
		{"last worker of the root", onlyGreenRoot, holdGreen},
		{"staging is no substitute", onlyGreenRoot.stickyWorker("other", "staging", "a.example", "/"), holdGreen},
		{"another site is no substitute", onlyGreenRoot.stickyWorker("other", "prod", "b.example", "/"), holdGreen},
		{"last worker of both", lost.down("blue"), holdGreen},
		{"rolled back behind a drain", lost.operator(fsm.OpDrain, "blue", "/"), holdGreen},
		{"the root has a rollout to that worker", lost.rollOut(t, "/", promote), holdGreen},
		{"withheld on the last worker of the root", both.rollOut(t, "/billing").operator(fsm.OpHold, "blue", "/"), noHold},
		{"promoted behind a drain", both.rollOut(t, "/billing", promote, promote).operator(fsm.OpDrain, "green", "/"), noHold},
		{"common affinity cookie", siblings.operator(fsm.OpDrain, "blue", "/bill").
			settings(withItems(fsm.Application{Context: "/bill", SessionCookie: "R"}, fsm.Application{Context: "/billing", SessionCookie: "R"})), noHold},

		{"withheld", both.rollOut(t, "/billing"), ""},
		{"rolled back", lost, ""},
		{"at 100%", both.rollOut(t, "/billing", promote, promote), ""},
		{"finished", both.rollOut(t, "/billing", promote, promote, finish), ""},
		{"no rollout", both.operator(fsm.OpDrain, "green", "/billing"), ""},
		{"both versions in service", both.rollOut(t, "/billing", promote), ""},
		{"held", onlyGreenRoot.operator(fsm.OpHold, "green", "/billing"), ""},
		{"undeployed", onlyGreenRoot.app(fsm.OpRemove, "green", "a.example", "/billing"), ""},
		{"root drained", lost.operator(fsm.OpDrain, "green", "/"), ""},
		{"worker drained", lost.operator(fsm.OpDrain, "green", ""), ""},
		{"both applications at 100%", both.rollOut(t, "/billing", promote, promote).rollOut(t, "/", promote, promote), ""},
		{"rollout of the root", both.rollOut(t, "/"), ""},
		{"sibling path", siblings.operator(fsm.OpDrain, "blue", "/bill"), ""},
		{"root of another site", siblings.app(fsm.OpEnable, "green", "b.example", "/"), ""},
		{"own cookie name", onlyGreenRoot.settings(withItems(fsm.Application{Context: "/billing", RouteCookie: "BILLING"})), ""},
		{"not sticky", onlyGreenRoot.settings(func(s *fsm.Settings) { s.Affinity.Sticky = new(false) }), ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			a := analyze(inputOf(c.state(t)))
			got := exposureProblems(a)
			if c.want == "" {
				wantEqual(t, "problems", got, nil)
				return
			}
			if len(got) != 1 {
				t.Fatalf("got %v", got)
			}
			advice := a.status.Advice(got[0])
			if !strings.Contains(advice, c.want) || strings.Contains(advice, "--context") != strings.Contains(c.want, "--context") {
				t.Errorf("got %q, want %q", advice, c.want)
			}
		})
	}
}

func TestRolloutsInOppositeDirectionsWarnOfTheirExposures(t *testing.T) {
	s := blueAndGreen("/", "/a", "/b").rollOut(t, "/a").rollOut(t, "/b", fsm.RolloutPromote, fsm.RolloutPromote).state(t)
	for _, r := range s.Rollouts() {
		got := RolloutWarnings(s, proxy.TableOf(s), r)
		if len(got) != 1 || !strings.Contains(got[0], "a.example"+string(r.Path)) {
			t.Errorf("%s: %q", r.Path, got)
		}
	}
}

func TestRolloutListsTheOtherApplicationsOfOnlyItsNewWorkers(t *testing.T) {
	s := blueAndGreen("/", "/billing").app(fsm.OpEnable, "blue", "a.example", "/old").app(fsm.OpEnable, "green", "b.example", "/billing").
		stickyWorker("green-2", "staging", "a.example", "/billing", "/test").rollOut(t, "/billing").state(t)
	wantEqual(t, "applications", stateview.RolloutsOf(s)[0].OtherApplications, []string{"a.example/", "b.example/billing"})
}

func TestExposureIsAProblemButNeverUnhealthy(t *testing.T) {
	for _, schema := range []uint16{fsm.MinSchema, fsm.SchemaVersion} {
		formed := scenario{{Op: fsm.OpSchema, Version: schema}, {Op: fsm.OpForm, ClusterID: "ours"}}
		commands := append(formed, blueAndGreen("/", "/billing").rollOut(t, "/billing").operator(fsm.OpDrain, "blue", "/")...)
		state, _, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: schema, Time: 3000, Commands: commands})
		if err != nil {
			t.Fatal(err)
		}
		s := Build(inputOf(state))
		isNotice := slices.ContainsFunc(s.Notices, func(text string) bool { return strings.Contains(text, "new visitors") })
		if len(s.Problems) == 0 || isNotice || !s.Cluster.Healthy {
			t.Errorf("schema %d: problems %v, notices %q, healthy %v", schema, s.Problems, s.Notices, s.Cluster.Healthy)
		}
	}
}

func BenchmarkExposuresOf2000Workers(b *testing.B) {
	all := scenario{}.settings(func(s *fsm.Settings) { s.MaxWorkers = 2000 })
	for i := range 1000 {
		for _, domain := range []string{"blue-", "green-"} {
			all = all.stickyWorker(fsm.JVMRoute(fmt.Sprint(domain, i)), "prod", "a.example", "/", "/a", "/b", "/c", "/billing")
		}
	}
	a := analyze(inputOf(all.rollOut(b, "/billing").state(b)))
	for b.Loop() {
		exposureProblems(a)
	}
}

func TestRolloutWarnsOfANewVersionThatGetsNoVisitors(t *testing.T) {
	weight := func(s scenario, name fsm.JVMRoute, percent int) scenario {
		c := fsm.SetWeight(name, percent)
		c.Origin = fsm.FromOperator
		return s.then(c)
	}
	started := blueAndGreen("/billing").rollOut(t, "/billing")
	rolledBack := blueAndGreen("/billing").rollOut(t, "/billing", fsm.RolloutRollBack)
	for name, c := range map[string]struct {
		scenario
		want string
	}{
		"no weight for the new version": {weight(started, "green", 0), "`quorate workers weight green 100%`"},
		"a low weight":                  {weight(started, "green", 1), ""},
		"no weight for the old version": {weight(started, "blue", 0), ""},
		"after the rollback":            {weight(rolledBack, "green", 0), ""},
	} {
		s := c.state(t)
		got := strings.Join(RolloutWarnings(s, inputOf(s).Table, s.Rollout("/billing")), "\n")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
