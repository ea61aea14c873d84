package clusterstatus

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/proxy"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// A scenario is a sequence of commands.
type scenario []fsm.Command

func (s scenario) then(c fsm.Command) scenario { return append(slices.Clip(s), c) }

// worker registers a worker. The aliases are separated by commas.
func (s scenario) worker(name fsm.JVMRoute, balancer, aliases string, paths ...fsm.Path) scenario {
	return s.then(fsm.Command{Op: fsm.OpConfig, Route: name, Config: &fsm.NodeConfig{Balancer: balancer, Type: "http", Host: "10.0.0.1", Port: 8000 + len(s)}}).
		app(fsm.OpEnable, name, aliases, paths...).then(fsm.Command{Op: fsm.OpStatus, Route: name, Load: 100})
}

func (s scenario) app(op fsm.Op, name fsm.JVMRoute, aliases string, paths ...fsm.Path) scenario {
	return s.then(fsm.Command{Op: op, Route: name, Aliases: strings.Split(aliases, ","), Contexts: paths})
}

func (s scenario) down(name fsm.JVMRoute) scenario {
	return s.then(fsm.Command{Op: fsm.OpStatus, Route: name, Load: -1})
}

func (s scenario) operator(op fsm.Op, name fsm.JVMRoute, path fsm.Path) scenario {
	return s.then(fsm.Command{Op: op, Origin: fsm.FromOperator, By: "ops", Route: name, Context: path})
}

// lost records an outage.
func (s scenario) lost(name fsm.JVMRoute, alias string, path fsm.Path) scenario {
	return s.then(fsm.Command{Op: fsm.OpOutage, Origin: fsm.FromOperator, Route: name, Aliases: []string{alias}, Context: path,
		Config: &fsm.NodeConfig{Balancer: "blue"}, Load: int(fsm.Enabled), Reason: "expired"})
}

func (s scenario) settings(change func(*fsm.Settings)) scenario {
	settings := fsm.DefaultSettings()
	change(&settings)
	return s.then(fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings})
}

func (s scenario) rules(rules ...fsm.Rule) scenario {
	return s.settings(func(x *fsm.Settings) { x.Rules = rules })
}

// atSchema makes the scenario run with a schema version other than the newest.
func (s scenario) atSchema(version uint16) scenario {
	return append(scenario{{Op: fsm.OpSchema, Version: version}}, s...)
}

func (s scenario) state(t testing.TB) *fsm.State {
	t.Helper()
	commands := slices.Clone(s)
	if len(s) == 0 || s[0].Op != fsm.OpSchema {
		commands = s.atSchema(fsm.SchemaVersion)
	}
	if !slices.ContainsFunc(s, func(c fsm.Command) bool { return c.Op == fsm.OpForm }) {
		commands = slices.Insert(commands, 1, fsm.Command{Op: fsm.OpForm, ClusterID: "ours"})
	}
	state, results, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: fsm.SchemaVersion, Time: 3000, Commands: commands})
	if i := slices.IndexFunc(results, func(r fsm.Result) bool { return r.Code != fsm.OK }); err != nil || i >= 0 {
		t.Fatalf("command %d: %v %+v", i, err, results[max(i, 0):])
	}
	return state
}

func (s scenario) availability(t testing.TB, unhealthy clusterHealth) availability {
	t.Helper()
	table := proxy.TableOf(s.state(t))
	return newAvailability(table, workerStatusesAt(&history.Past{Table: table}), unhealthy)
}

// problems runs the detectors for applications without enough workers, and lists those in sums.
func (served availability) problems(sums *api.WorkerSums) []api.Problem {
	a := &analysis{Input: &Input{Table: served.table}, status: new(api.Status), served: served}
	a.addAvailability()
	*sums = a.status.Workers
	return a.detect([]detector{unservedProblems, shortageProblems})
}

func summarize(problems []api.Problem) string {
	var lines []string
	for _, p := range problems {
		lines = append(lines, strings.TrimSpace(p.Replica+" "+p.Code)+": "+strings.TrimPrefix(p.Detail, "no available worker for "))
	}
	return strings.Join(lines, "\n")
}

func TestUnservedApplicationIsAProblem(t *testing.T) {
	var none scenario
	one := none.worker("w1", "blue", "localhost", "/shop")
	two := one.worker("w2", "blue", "localhost", "/shop")
	blueGreen := one.worker("w2", "green", "localhost", "/shop")
	standbyDown := one.worker("w2", "blue", "*", "/shop").down("w2")
	toBalancer := func(name string) fsm.Rule { return fsm.Rule{PathPrefix: "/shop", Action: "route", Balancer: name} }
	testers := fsm.Rule{When: []fsm.Condition{{Cookie: "beta"}}, Action: "route", Balancer: "green"}
	required := func(a fsm.Application) func(*fsm.Settings) {
		return func(s *fsm.Settings) { s.Applications = []fsm.Application{a} }
	}
	var manySites scenario
	for i := range 20 {
		manySites = manySites.worker(fsm.JVMRoute(fmt.Sprint("w", i)), "blue", fmt.Sprintf("site%d.example", i), "/")
	}
	for name, c := range map[string]struct {
		scenario
		want string
	}{
		"one of many sites":               {manySites.down("w7"), "no_usable_worker: site7.example/: w7 down"},
		"nothing is deployed":             {none.rules(toBalancer("green")), ""},
		"one of two serves":               {two.down("w1"), ""},
		"none serves":                     {two.app(fsm.OpEnable, "w1", "localhost", "/api").down("w1").operator(fsm.OpHold, "w2", ""), "no_usable_worker: /api: w1 down\nno_usable_worker: /shop: w1 down, w2 held"},
		"stopped on all workers":          {two.app(fsm.OpStop, "w1", "localhost", "/shop").app(fsm.OpDisable, "w2", "localhost", "/shop"), "no_usable_worker: /shop: w1 has it stopped, w2 has it disabled"},
		"undeployed":                      {one.app(fsm.OpRemove, "w1", "localhost", "/shop"), ""},
		"no STATUS yet":                   {one[:2], "no_usable_worker: /shop: w1 new"},
		"the context is drained":          {one.operator(fsm.OpDrain, "w1", "/shop"), "no_usable_worker: /shop: w1 draining"},
		"maintenance":                     {one.down("w1").operator(fsm.OpHold, "", "/shop"), ""},
		"a worker for all hosts":          {one.worker("w2", "blue", "*", "/shop").operator(fsm.OpDrain, "w1", ""), ""},
		"a standby for all hosts is down": {one.worker("w2", "blue", "*", "/shop").down("w2"), ""},
		"only it serves other hosts":      {one.worker("w2", "blue", "*", "/shop").down("w2").settings(func(s *fsm.Settings) { s.UseAlias = "true" }), "no_usable_worker: /shop: w2 down"},
		"only it serves a known host":     {standbyDown.worker("w3", "blue", "b.example", "/api"), "no_usable_worker: /shop on b.example: w2 down"},
		"only it serves a vacant host":    {standbyDown.worker("w3", "blue", "b.example", "/api").app(fsm.OpRemove, "w3", "b.example", "/api"), "no_usable_worker: /shop on b.example: w2 down"},
		"each known host is served":       {standbyDown.worker("w3", "blue", "b.example", "/shop"), ""},
		"the known host is rejected":      {standbyDown.worker("w3", "blue", "b.example", "/api").rules(fsm.Rule{Hosts: []string{"b.example"}, PathPrefix: "/shop", Action: "reject"}), ""},
		"only it serves a machine name":   {standbyDown.worker("w3", "blue", "localhost,w3", "/api").atSchema(9), ""},
		"a wildcard is down":              {one.worker("w2", "blue", "*.b.example", "/shop").down("w2"), "no_usable_worker: *.b.example/shop: w2 down"},
		"another site":                    {none.worker("w1", "blue", "a.example", "/").worker("w2", "blue", "b.example", "/").down("w2"), "no_usable_worker: b.example/: w2 down"},
		"aliases are ignored":             {none.worker("w1", "blue", "a.example", "/").worker("w2", "blue", "b.example", "/").down("w2").settings(func(s *fsm.Settings) { s.UseAlias = "false" }), ""},
		"misspelled balancer":             {one.rules(toBalancer("bleu")), "no_usable_worker: /shop (shared.rules[0] routes it to the balancer bleu, which has no workers)"},
		"misspelled for a host":           {one.rules(fsm.Rule{Hosts: []string{"a.example"}, Action: "route", Balancer: "bleu"}), "no_usable_worker: /shop (shared.rules[0] routes it to the balancer bleu, which has no workers)"},
		"balancer lacks it":               {one.worker("w2", "green", "localhost", "/api").rules(toBalancer("green")), "no_usable_worker: /shop (shared.rules[0] routes it to the balancer green, which does not have it)"},
		"a host for one balancer":         {one.worker("w2", "green", "localhost", "/api").rules(fsm.Rule{Hosts: []string{"api.example"}, Action: "route", Balancer: "green"}), ""},
		"a shadowed rule":                 {one.rules(toBalancer("blue"), toBalancer("bleu")), ""},
		"idle balancer is down":           {blueGreen.rules(toBalancer("green")).down("w1"), ""},
		"active balancer is down":         {blueGreen.rules(toBalancer("green")).down("w2"), "no_usable_worker: /shop: w2 down"},
		"testers are not served":          {blueGreen.rules(testers).down("w2"), "no_usable_worker: /shop in the balancer green: w2 down"},
		"only testers are served":         {blueGreen.rules(testers).app(fsm.OpStop, "w1", "localhost", "/shop"), "no_usable_worker: /shop: w1 has it stopped"},
		"only a balancer for testers":     {none.worker("w2", "green", "localhost", "/shop").rules(testers), ""},
		"meant only for testers":          {none.worker("w2", "green", "localhost", "/shop").rules(testers, fsm.Rule{PathPrefix: "/shop", Action: "reject"}), ""},
		"rejected for all":                {one.down("w1").rules(fsm.Rule{PathPrefix: "/shop", Action: "reject"}), ""},
		"restricted to some":              {one.down("w1").rules(fsm.Rule{PathPrefix: "/shop", AllowClients: []string{"10.0.0.0/8"}}), "no_usable_worker: /shop: w1 down"},
		"start page is redirected":        {one.down("w1").rules(fsm.Rule{Path: "/shop/", Action: "redirect", To: "/shop/start"}), "no_usable_worker: /shop: w1 down"},
		"only behind a prefix": {one.down("w1").rules(fsm.Rule{Hosts: []string{"a.example"}, PathPrefix: "/", ReplacePrefix: "/shop"}, fsm.Rule{Hosts: []string{"*"}, Action: "reject"}),
			"no_usable_worker: /shop: w1 down"},
		"outage":                 {none.lost("w1", "localhost", "/shop"), "no_usable_worker: /shop (its last worker, w1, expired)"},
		"outage of one site":     {one.lost("w2", "b.example", "/shop"), "no_usable_worker: b.example/shop (its last worker, w2, expired)"},
		"machine name is lost":   {none.worker("app-1", "blue", "app-1.corp.example", "/shop").lost("app-2", "app-2.corp.example", "/shop"), "no_usable_worker: app-2.corp.example/shop (its last worker, app-2, expired)"},
		"machine name is down":   {none.worker("w1", "blue", "host1", "/shop").worker("w2", "blue", "host2", "/shop").down("w2"), "no_usable_worker: host2/shop: w2 down"},
		"all machines are down":  {none.worker("w1", "blue", "host1", "/shop").down("w1"), "no_usable_worker: host1/shop: w1 down"},
		"machine and site names": {none.worker("w1", "blue", "a.example,host1", "/shop").worker("w2", "blue", "a.example,host2", "/shop").down("w2"), ""},
		"an alias of one worker": {none.worker("w1", "blue", "a.example", "/shop").worker("w2", "blue", "a.example,b.example", "/shop").down("w2"), "alias_unserved: /shop on b.example: w2 down"},
		"min_workers":            {none.settings(required(fsm.Application{Context: "/shop", MinWorkers: 2})), "no_usable_worker: /shop (0 available, min_workers is 2)"},
		"min_workers of one site": {none.worker("w1", "blue", "a.example", "/shop").settings(required(fsm.Application{Context: "/shop", Hosts: []string{"a.example"}, MinWorkers: 2})),
			"few_workers: too few workers for a.example/shop (1 available, min_workers is 2)"},
		"min_workers of an idle balancer": {one.settings(required(fsm.Application{Context: "/shop", Balancer: "green", MinWorkers: 1})),
			"few_workers: too few workers for /shop (0 available, min_workers is 1)"},
	} {
		t.Run(name, func(t *testing.T) {
			var sums api.WorkerSums
			if got := summarize(c.availability(t, nil).problems(&sums)); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if listed := len(sums.Unavailable) > 0; listed != strings.HasPrefix(c.want, "no_usable_worker") {
				t.Errorf("unavailable: %+v", sums.Unavailable)
			}
		})
	}
}

func TestProblemNamesTheAlias(t *testing.T) {
	for aliases, want := range map[string]string{"*": "*", "*.a.example": "*.a.example", "a.example": "a.example"} {
		static := scenario{}.worker("w1", "blue", aliases, "/shop").down("w1")
		static[0].Config.Fixed = true
		problems := static.availability(t, nil).problems(new(api.WorkerSums))
		if len(problems) != 1 || problems[0].Alias != want {
			t.Errorf("hosts %s: got %+v, want one problem with the alias %q", aliases, problems, want)
		}
	}
}

func TestReplicaThatReachesNoWorkerIsAProblem(t *testing.T) {
	a := scenario{}.worker("w1", "blue", "a.example", "/shop", "/api").worker("w2", "blue", "a.example", "/api").availability(t, nil)
	a.workers["w1"].status, a.workers["w1"].cutOff = "suspect", []string{"lb2"}
	problems := a.problems(new(api.WorkerSums))
	if got, want := summarize(problems), "lb2 no_usable_worker: a.example/shop: w1 unreachable"; got != want {
		t.Fatalf("got %q, want %q", got, want)
	}
	if p := problems[0]; p.Context != "/shop" || p.Alias != "a.example" || !p.Since.Equal(time.UnixMilli(3000)) {
		t.Errorf("%+v", p)
	}
}

func reportEverywhere(in *Input, u raftnode.Unhealthy) {
	for i := range in.Members {
		in.Members[i].Report.Unhealthy = append(in.Members[i].Report.Unhealthy, u)
	}
}

func TestDrainPreviewFollowsRouting(t *testing.T) {
	one := scenario{}.worker("w1", "blue", "localhost", "/shop", "/api")
	two := one.worker("w2", "blue", "localhost", "/shop")
	for name, c := range map[string]struct {
		scenario
		failing []fsm.JVMRoute
		path    fsm.Path
		want    string
	}{
		"last worker":             {two, nil, "", "/api"},
		"already draining":        {two.operator(fsm.OpDrain, "w1", ""), nil, "", "/api"},
		"another context":         {two, nil, "/shop", ""},
		"the other is down":       {two.down("w2"), nil, "/shop", "/shop"},
		"the other is unhealthy":  {two, []fsm.JVMRoute{"w2"}, "/shop", "/shop"},
		"both are unhealthy":      {two, []fsm.JVMRoute{"w1", "w2"}, "/shop", ""},
		"stopped anyway":          {two.app(fsm.OpStop, "w1", "localhost", "/api"), nil, "", ""},
		"maintenance":             {two.operator(fsm.OpHold, "", "/api"), nil, "", ""},
		"a worker for all hosts":  {one.worker("w2", "blue", "*", "/shop", "/api"), nil, "", ""},
		"routed to other workers": {one.worker("w2", "green", "localhost", "/shop", "/api").rules(fsm.Rule{Action: "route", Balancer: "green"}), nil, "", ""},
	} {
		in := inputOf(c.state(t))
		for _, r := range c.failing {
			reportEverywhere(in, raftnode.Unhealthy{Route: r, VHost: 1, Context: "/shop", State: route.HealthUnhealthy})
		}
		if got := strings.Join(in.UnservedWithout("w1", c.path, ""), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestMinWorkersExcludesUnhealthyApplications(t *testing.T) {
	s := scenario{}.settings(func(s *fsm.Settings) { s.Applications = []fsm.Application{{Context: "/shop", MinWorkers: 3}} }).
		worker("w1", "blue", "localhost", "/shop").worker("w2", "blue", "localhost", "/shop")
	for name, c := range map[string]struct {
		health raftnode.Unhealthy
		want   int
	}{
		"healthy":                {raftnode.Unhealthy{}, 2},
		"failing":                {raftnode.Unhealthy{State: route.HealthUnhealthy}, 1},
		"outlier in rotation":    {raftnode.Unhealthy{State: route.HealthOutlier}, 2},
		"failing on all workers": {raftnode.Unhealthy{State: route.HealthUnhealthy, AllFailing: true}, 2},
	} {
		in := inputOf(s.state(t))
		c.health.Route, c.health.VHost, c.health.Context = "w1", 1, "/shop"
		reportEverywhere(in, c.health)
		got := Build(in).Workers.Shortages
		if len(got) != 1 || got[0].Available != c.want {
			t.Errorf("%s: %+v, want %d available", name, got, c.want)
		}
	}
}

// BenchmarkAvailability measures the part of the status that finds unserved applications. Each worker
// has its own host, its own rule and 50 contexts.
func BenchmarkAvailability(b *testing.B) {
	for _, size := range [][2]int{{1000, 0}, {1000, 10}, {250, 250}, {1000, 1000}} {
		b.Run(fmt.Sprintf("workers=%d,down=%d", size[0], size[1]), func(b *testing.B) {
			var s scenario
			var rules []fsm.Rule
			var paths []fsm.Path
			for k := range 50 {
				paths = append(paths, fsm.Path(fmt.Sprint("/app", k)))
			}
			for i := range size[0] {
				name, host := fsm.JVMRoute(fmt.Sprint("w", i)), fmt.Sprintf("site%d.example", i)
				if s = s.worker(name, "blue", host, paths...); i < size[1] {
					s = s.down(name)
				}
				rules = append(rules, fsm.Rule{Hosts: []string{host}, Action: "route", Balancer: "blue"})
			}
			a := s.rules(rules...).availability(b, nil)
			for b.Loop() {
				a.problems(new(api.WorkerSums))
			}
		})
	}
}

func ignoreAliases(s *fsm.Settings) { s.UseAlias = "false" }

func TestPreviewOfADrainedContextCountsOtherDrains(t *testing.T) {
	in := inputOf(shop.operator(fsm.OpDrain, "w1", "/shop").state(t))
	wantEqual(t, "alone", in.UnservedWithout("w1", "/shop", ""), nil)
	wantEqual(t, "with w2", in.UnservedWithout("w1", "/shop", "", "w2"), []string{"/shop"})
}

func TestCutOffReplicaAddsNeitherCommonOutagesNorAliases(t *testing.T) {
	in := inputOf(shop.worker("w3", "blue", "a.example,b.example", "/shop").worker("w4", "blue", "a.example", "/api").down("w4").state(t))
	loseWorkers(in, 1, "w3")
	wantEqual(t, "problems", summarize(Build(in).Problems), "no_usable_worker: a.example/api: w4 down")
}

func TestAvailabilityProblemsTellApplicationsApart(t *testing.T) {
	needsThree := func(s *fsm.Settings) { s.Applications = []fsm.Application{{Context: "/shop", MinWorkers: 3}} }
	for name, c := range map[string]struct {
		scenario
		want string
	}{
		"two paths":              {scenario{}.worker("w1", "blue", "localhost", "/api", "/shop").down("w1"), "no_usable_worker: /api, /shop: w1 down"},
		"a second virtual host":  {shop.app(fsm.OpStop, "w1", "b.example", "/shop"), "no_usable_worker: b.example/shop: w1 has it stopped"},
		"too few in maintenance": {shop.settings(needsThree).operator(fsm.OpHold, "", "/shop"), ""},
		"too few beside an outage": {shop.settings(needsThree).worker("w3", "blue", "b.example", "/shop").down("w3"),
			"no_usable_worker: b.example/shop: w3 down\nfew_workers: too few workers for /shop (2 available, min_workers is 3)"},
		"one site is misrouted": {shop.worker("w3", "blue", "b.example", "/shop").rules(fsm.Rule{Hosts: []string{"b.example"}, Action: "route", Balancer: "bleu"}),
			"no_usable_worker: b.example/shop (shared.rules[0] routes it to the balancer bleu, which has no workers)"},
	} {
		wantEqual(t, name, summarize(c.availability(t, nil).problems(new(api.WorkerSums))), c.want)
	}
}

func TestProblemHasNoAliasIfAliasesAreIgnored(t *testing.T) {
	s := scenario{}.worker("w1", "blue", "*", "/shop").down("w1").settings(ignoreAliases)
	wantEqual(t, "problems", Build(inputOf(s.state(t))).Problems, []api.Problem{{Code: problem.NoUsableWorker, Cause: problem.CauseDown,
		Context: "/shop", Application: "/shop", Since: time.UnixMilli(3000).UTC(),
		Summary: "no available worker for /shop", Detail: "no available worker for /shop: w1 down"}})
}

// A worker's record can be newer than the table that is being analyzed.
func TestContextThatWasJustRemovedHasTheStatusOfItsWorker(t *testing.T) {
	disabled := scenario{}.worker("w1", "blue", "localhost", "/shop", "/wiki").app(fsm.OpDisable, "w1", "localhost", "/shop")
	a := disabled.availability(t, nil)
	a.workers = disabled.app(fsm.OpRemove, "w1", "localhost", "/shop").availability(t, nil).workers
	states, _ := a.workerStates(a.unserved())
	wantEqual(t, "states", states, []string{"w1 up"})
}

func TestUnservedApplicationsHaveTheirWorkersAndReason(t *testing.T) {
	s := Build(inputOf(scenario{}.lost("w1", "a.example", "/shop").state(t)))
	wantEqual(t, "workers", s.Workers.Unavailable[0].Workers, []string{"w1"})
	wantEqual(t, "outages", len(s.Workers.Outages), 1)
	wantEqual(t, "since", s.Problems[0].Since, time.UnixMilli(3000).UTC())

	in := inputOf(scenario{}.worker("w10", "blue", "a.example", "/shop").worker("w9", "blue", "a.example", "/shop").state(t))
	loseWorkers(in, 1, "w10", "w9")
	s = Build(in)
	wantEqual(t, "summary", s.Problems[0].Summary, "lb2 has no available worker for a.example/shop")
	wantEqual(t, "reason", s.Workers.Unavailable[0].Why, "w9 unreachable, w10 unreachable")
	wantEqual(t, "partial", s.Workers.Unavailable[0].Partial, true)
	wantEqual(t, "first suspect", s.Workers.Trouble[0].Route, "w9")
	wantEqual(t, "total", s.Workers.Total, 2)

	s = Build(inputOf(shop.worker("w3", "blue", "b.example", "/shop").down("w3").state(t)))
	wantEqual(t, "partial with one site down", s.Workers.Unavailable[0].Partial, true)
}

func TestShortageProblemNamesItsApplication(t *testing.T) {
	s := shop.settings(func(s *fsm.Settings) {
		s.Applications = []fsm.Application{{Context: "/shop", Hosts: []string{"a.example"}, MinWorkers: 3}}
	})
	const summary = "too few workers for a.example/shop"
	wantEqual(t, "problems", Build(inputOf(s.state(t))).Problems, []api.Problem{{Code: problem.FewWorkers, Context: "/shop",
		Alias: "a.example", Host: "a.example", Application: "a.example/shop", Summary: summary, Detail: summary + " (2 available, min_workers is 3)"}})
}

func TestMaintenanceCoversOnlyItsHostAndPath(t *testing.T) {
	state := shop.then(fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, Context: "/shop", Alias: "a.example"}).state(t)
	for _, c := range []struct {
		path, hosts string
		want        bool
	}{
		{"/shop", "A.example", true},
		{"/api", "a.example", false},
		{"/shop", "a.example b.example", false},
		{"/shop", "", false},
	} {
		wantEqual(t, c.hosts+c.path, isHeldOnAllWorkers(state, c.path, strings.Fields(c.hosts)), c.want)
	}
}

func TestWorkerWithoutAStatusCountsAsUnavailable(t *testing.T) {
	a := shop.down("w1").availability(t, nil)
	delete(a.workers, "w2")
	wantEqual(t, "problems", summarize(a.problems(new(api.WorkerSums))), "no_usable_worker: a.example/shop: w1 down")
}
