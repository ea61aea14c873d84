package clusterstatus

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/worker/eligibility"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

func freeze(in *Input, workers ...string) {
	for _, name := range workers {
		in.Table.Node(name).SilentSince.Store(new(time.Now().Add(-time.Minute)))
	}
}

func TestKeepCountsSubstitutesThatAreNoWorse(t *testing.T) {
	two := scenario{}.worker("w1", "blue", "a.example", "/").worker("w2", "blue", "a.example", "/")
	three := two.worker("w3", "blue", "a.example", "/")
	idle := two.worker("w3", "green", "a.example", "/").rules(fsm.Rule{Action: "route", Balancer: "green"})
	frozen := func(workers ...string) func(*Input) { return func(in *Input) { freeze(in, workers...) } }
	failing := func(vhost int, isIgnored bool, workers ...fsm.JVMRoute) func(*Input) {
		return func(in *Input) {
			for _, r := range workers {
				reportEverywhere(in, raftnode.Unhealthy{Route: r, VHost: vhost, Context: "/", State: route.HealthUnhealthy, AllFailing: isIgnored})
			}
		}
	}
	const none = "a.example/ would have 0 available workers, and must keep 1"
	const silent = " (w2 does not count, because the worker accepts connections, but does not respond)"
	for name, c := range map[string]struct {
		scenario
		observe func(*Input)
		keep    int
		others  []string
		want    string
	}{
		"the other is frozen":      {two, frozen("w2"), 1, nil, none + silent},
		"it is frozen itself":      {two, frozen("w1"), 1, nil, ""},
		"both are frozen":          {two, frozen("w1", "w2"), 1, nil, ""},
		"both are unreachable":     {two, func(in *Input) { loseWorkers(in, 0, "w1", "w2"); loseWorkers(in, 1, "w1", "w2") }, 1, nil, ""},
		"each replica reaches one": {two, func(in *Input) { loseWorkers(in, 0, "w1"); loseWorkers(in, 1, "w2") }, 1, nil, none + " (w2 does not count, because the worker is unreachable)"},
		"one replica reaches none": {two, func(in *Input) { loseWorkers(in, 1, "w1", "w2") }, 1, nil, ""},
		"ejected beside a frozen one": {two, func(in *Input) {
			freeze(in, "w2")
			reportEverywhere(in, raftnode.Unhealthy{Route: "w1", VHost: 1, Context: "/", State: route.HealthEjected})
		}, 1, nil, none + silent},
		"all checks fail":           {two, failing(1, true, "w1", "w2"), 1, nil, ""},
		"another site fails":        {two.app(fsm.OpEnable, "w2", "b.example", "/"), failing(2, false, "w2"), 1, nil, ""},
		"already drained":           {two.operator(fsm.OpDrain, "w1", ""), frozen("w2"), 1, nil, ""},
		"two are left":              {three, frozen(), 2, nil, ""},
		"another is drained too":    {three, frozen(), 2, []string{"w3"}, "a.example/ would have 1 available worker, and must keep 2"},
		"an idle balancer":          {idle, frozen(), 1, nil, ""},
		"frozen in an idle one":     {idle, frozen("w2"), 1, nil, none + silent},
		"an alias of its own":       {scenario{}.worker("w1", "blue", "a.example,www.example", "/").worker("w2", "blue", "a.example", "/"), frozen(), 1, nil, ""},
		"the last of a shared name": {scenario{}.worker("w1", "blue", "a.example,b.example", "/").worker("w2", "blue", "a.example", "/").worker("w3", "blue", "b.example", "/").down("w3"), frozen(), 1, nil, "b" + none[1:]},
	} {
		in := inputOf(c.state(t))
		c.observe(in)
		drain := &fsm.Command{Op: fsm.OpDrain, Route: "w1"}
		if got := in.CheckKeep(drain, c.keep, c.others); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if got := in.FailedFor(drain); slices.Contains(got, "w2") != strings.Contains(c.want, "w2") {
			t.Errorf("%s: the state machine must not count %v", name, got)
		}
	}
}

func TestRuleThatShutsOutAnApplicationIsAnImpact(t *testing.T) {
	sites := scenario{}.worker("w1", "blue", "a.example,www.a.example", "/").worker("w2", "blue", "b.example", "/").worker("w3", "green", "b.example", "/")
	protect := fsm.Rule{Hosts: []string{"a.example"}, PathPrefix: "/admin", AllowClients: []string{"10.0.0.0/8"}}
	rejectOthers := fsm.Rule{Hosts: []string{"*"}, Action: "reject"}
	for name, c := range map[string]struct {
		before, after []fsm.Rule
		want          string
	}{
		"other hosts are rejected": {nil, []fsm.Rule{protect, rejectOthers}, "b.example/"},
		"already rejected":         {[]fsm.Rule{rejectOthers}, []fsm.Rule{protect, rejectOthers}, ""},
		"one path is rejected":     {nil, []fsm.Rule{{PathPrefix: "/admin", Action: "reject"}}, ""},
		"one name is redirected":   {nil, []fsm.Rule{{Hosts: []string{"www.a.example"}, Action: "redirect", To: "https://a.example/"}}, ""},
		"another balancer":         {nil, []fsm.Rule{{Hosts: []string{"b.example"}, Action: "route", Balancer: "green"}}, ""},
	} {
		in := inputOf(sites.rules(c.before...).state(t))
		if got := strings.Join(appid.Strings(in.Impact(in.State, sites.rules(c.after...).state(t))), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestOnlyAReplicaThatReportsObstaclesContradictsASilence(t *testing.T) {
	for _, isOlder := range []bool{false, true} {
		in := inputOf(shop.state(t))
		sent := in.Members[1].Report
		if !isOlder {
			sent.Obstacles = ObstaclesToReport(in.Table)
		}
		data, _ := json.Marshal(sent)
		if err := json.Unmarshal(data, &in.Members[1].Report); err != nil {
			t.Fatal(err)
		}
		freeze(in, "w1")
		if w := firstWorker(in); w.Contexts[0].Obstacles != eligibility.Silent.If(isOlder) || w.Usable == isOlder {
			t.Errorf("the peer is older: %t; got %+v", isOlder, w)
		}
	}
}

func TestWitnessDoesNotHideAFailingCheck(t *testing.T) {
	in := inputOf(scenario{}.worker("w1", "blue", "a.example", "/").state(t))
	makeWitness(&in.Members[0])
	in.Members[1].Report.Unhealthy = []raftnode.Unhealthy{{Route: "w1", VHost: 1, Context: "/", State: route.HealthUnhealthy}}
	if w := firstWorker(in); w.Usable || w.Why != "the application fails its health check" {
		t.Errorf("%+v", w)
	}
}

func TestCachedContextsKeepNoObstacles(t *testing.T) {
	in := inputOf(shop.state(t))
	freeze(in, "w1")
	_, cache := in.Workers(raftnode.Applied{State: in.State}, nil)
	in.Table.Node("w1").SilentSince.Store(nil)
	if list, _ := in.Workers(raftnode.Applied{State: in.State}, cache); list.Workers[0].Contexts[0].Obstacles != 0 {
		t.Errorf("%+v", list.Workers[0])
	}
}

// BenchmarkCheckKeep shows whether the cost is linear. Each worker also has its machine's name as an alias.
func BenchmarkCheckKeep(b *testing.B) {
	for _, size := range []struct{ workers, sites int }{{1000, 1}, {10_000, 1}, {1000, 500}, {10_000, 5000}} {
		b.Run(fmt.Sprintf("%+v", size), func(b *testing.B) {
			s := scenario{}.settings(func(s *fsm.Settings) { s.MaxWorkers = size.workers })
			for i := range size.workers {
				one := scenario{}.worker(fsm.JVMRoute(fmt.Sprint("w", i)), "blue", fmt.Sprintf("localhost,w%d,www.site%d.example", i, i%size.sites), "/")
				one[0].Config.Port += i
				s = append(s, one...)
			}
			in := inputOf(s.state(b))
			for b.Loop() {
				if why := in.CheckKeep(&fsm.Command{Route: "w1"}, 1, nil); why != "" {
					b.Fatal(why)
				}
			}
		})
	}
}

func TestLastResortIsUnavailableButNoOutage(t *testing.T) {
	in := inputOf(shop.state(t))
	freeze(in, "w1", "w2")
	if got := Build(in).Workers; got.Usable != 0 || len(got.Unavailable) > 0 {
		t.Errorf("%+v", got)
	}
}

func TestDenialsOnOneReplicaCountForAll(t *testing.T) {
	in := inputOf(shop.state(t))
	in.Members[1].Report.Obstacles = map[fsm.JVMRoute]eligibility.Obstacles{"w1": eligibility.DeniesAll}
	if w := firstWorker(in); w.Usable {
		t.Errorf("%+v", w)
	}
}

func TestSilentWorkerIsReportedToPeers(t *testing.T) {
	in := inputOf(shop.state(t))
	freeze(in, "w1")
	wantEqual(t, "obstacles", ObstaclesToReport(in.Table), map[fsm.JVMRoute]eligibility.Obstacles{"w1": eligibility.Silent})
}

func TestKeepChecksOnlyTheSelectedApplication(t *testing.T) {
	in := inputOf(shop.app(fsm.OpEnable, "w1", "a.example", "/api").app(fsm.OpEnable, "w1", "b.example", "/shop").state(t))
	drain := &fsm.Command{Op: fsm.OpDrain, Route: "w1", Context: "/shop", Alias: "A.example"}
	wantEqual(t, "with a substitute", in.CheckKeep(drain, 1, nil), "")
	drain.Alias = "b.example"
	wantEqual(t, "without one", in.CheckKeep(drain, 1, nil), "b.example/shop would have 0 available workers, and must keep 1")
}

func TestKeepChecksAllHostNamesOfEveryApplication(t *testing.T) {
	s := scenario{}.worker("w1", "blue", "a.example,b.example", "/api", "/shop").worker("w2", "blue", "a.example", "/api").
		worker("w3", "blue", "b.example", "/api").down("w3").worker("w4", "blue", "a.example,b.example", "/shop")
	got := inputOf(s.state(t)).CheckKeep(&fsm.Command{Op: fsm.OpDrain, Route: "w1"}, 1, nil)
	wantEqual(t, "refusal", got, "b.example/api would have 0 available workers, and must keep 1")
}

func TestSubstituteInAnIdleBalancerNeedsACommonHost(t *testing.T) {
	for _, c := range []struct {
		own, other, useAlias string
		counts               bool
	}{
		{"a.example", "b.example", "true", false},
		{"a.example", "b.example", "false", true},
		{"a.example", "*", "true", true},
		{"*", "a.example", "true", true},
	} {
		s := scenario{}.worker("w1", "blue", c.own, "/").worker("w2", "blue", c.other, "/").worker("w3", "green", "*", "/").
			settings(func(s *fsm.Settings) {
				s.UseAlias, s.Rules = c.useAlias, []fsm.Rule{{Action: "route", Balancer: "green"}}
			})
		why := inputOf(s.state(t)).CheckKeep(&fsm.Command{Op: fsm.OpDrain, Route: "w1"}, 1, nil)
		wantEqual(t, fmt.Sprint(c, why), why == "", c.counts)
	}
}

func TestBrokenWorkerCanGiveWayOnlyToOneThatIsNoWorse(t *testing.T) {
	drain := &fsm.Command{Op: fsm.OpDrain, Route: "w1"}
	in := inputOf(shop.state(t))
	loseWorkers(in, 0, "w1")
	loseWorkers(in, 1, "w1")
	freeze(in, "w2")
	wantEqual(t, "frozen instead of unreachable", in.FailedFor(drain), nil)

	in = inputOf(shop.state(t))
	reportEverywhere(in, raftnode.Unhealthy{Route: "w1", VHost: 1, Context: "/shop", State: route.HealthUnhealthy})
	loseWorkers(in, 1, "w2")
	wantEqual(t, "suspect instead of unhealthy", in.FailedFor(drain), nil)
}

func TestUnfitSubstitutesAreSortedAndListedOnce(t *testing.T) {
	var s scenario
	for _, name := range []fsm.JVMRoute{"w1", "w2", "w3"} {
		s = s.worker(name, "blue", "a.example", "/api", "/shop")
	}
	in := inputOf(s.state(t))
	freeze(in, "w2", "w3")
	wantEqual(t, "workers", in.FailedFor(&fsm.Command{Op: fsm.OpDrain, Route: "w1"}), []fsm.JVMRoute{"w2", "w3"})
}

func TestReplicaThatCannotConnectDoesNotContradictASilence(t *testing.T) {
	in := inputOf(shop.state(t))
	in.Members[1].Report.Obstacles = ObstaclesToReport(in.Table)
	loseWorkers(in, 1, "w1")
	freeze(in, "w1")
	wantEqual(t, "obstacles", firstWorker(in).Contexts[0].Obstacles, eligibility.Silent)
}

func TestRollThatAddsTheFirstAliasCanDrainItsLastWorker(t *testing.T) {
	rolling := func(aliases string, stage fsm.RollStage) scenario {
		r := fsm.Roll{Path: "/", Run: 1, Workers: []fsm.RollWorker{{Route: "w1", Port: 8080}, {Route: "w2", Port: 8080, Stage: stage}}}
		return scenario{}.worker("w1", "blue", aliases, "/").worker("w2", "blue", "localhost,a.example", "/").then(r.StartCommand(0))
	}
	for name, c := range map[string]struct {
		scenario
		frozen   []string
		mayDrain bool
	}{
		"updated":            {rolling("localhost", fsm.RollUpdated), nil, true},
		"not updated":        {rolling("localhost", fsm.RollPending), nil, false},
		"updated but frozen": {rolling("localhost", fsm.RollUpdated), []string{"w2"}, false},
		"updated but down":   {rolling("localhost", fsm.RollUpdated).down("w2"), nil, false},
		"another name":       {rolling("localhost,b.example", fsm.RollUpdated), nil, false},
	} {
		in := inputOf(c.state(t))
		freeze(in, c.frozen...)
		if why := in.CheckKeep(&fsm.Command{Op: fsm.OpDrain, Route: "w1"}, 1, nil); (why == "") != c.mayDrain {
			t.Errorf("%s: got %q", name, why)
		}
	}
}
