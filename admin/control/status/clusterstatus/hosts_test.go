package clusterstatus

import (
	"fmt"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/status/stateview"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/worker/outcome"
)

func anyName(string) bool { return true }

func TestFullHostListIsAProblem(t *testing.T) {
	var names []string
	for i := range fsm.MaxHostBytes / fsm.MaxAlias {
		names = append(names, fmt.Sprintf("%0*d", fsm.MaxAlias, i))
	}
	problemsWith := func(names []string) []api.Problem {
		table := scenario{fsm.RememberHosts(names...)}.availability(t, nil).table
		return hostLimitProblems(&analysis{Input: &Input{Table: table}})
	}
	if got := problemsWith(names[1:]); len(got) > 0 {
		t.Errorf("below the limit: %+v", got)
	}
	if got := problemsWith(names); len(got) != 1 || got[0].Code != problem.HostsFull {
		t.Errorf("at the limit: %+v", got)
	}
}

func TestHostNameWithoutAWorkerIsAProblem(t *testing.T) {
	running := scenario{}.worker("w1", "blue", "localhost,a.example", "/").worker("w2", "blue", "b.example", "/wiki")
	stopped := running.app(fsm.OpRemove, "w1", "localhost,a.example", "/")
	for name, c := range map[string]struct {
		scenario
		want string
	}{
		"running":          {running, ""},
		"stopped":          {stopped, "its requests are refused"},
		"no longer listed": {stopped.app(fsm.OpEnable, "w1", "localhost", "/"), "its requests are refused"},
		"still registered": {stopped.app(fsm.OpEnable, "w1", "localhost", "/").worker("w3", "blue", "a.example", "/"), ""},
		"an outage":        {running.then(fsm.Command{Op: fsm.OpExpire, Route: "w1"}), ""},
		"retired":          {stopped.rules(fsm.Rule{Hosts: []string{"a.example"}, Action: "reject"}), ""},
		"served by *":      {stopped.worker("w3", "blue", "*", "/"), ""},
		"hosts ignored":    {stopped.settings(func(s *fsm.Settings) { s.UseAlias = "false" }), ""},
	} {
		s := Build(inputOf(c.state(t)))
		got := ""
		for _, p := range s.Problems {
			if p.Code == problem.HostUnregistered {
				got += p.Detail + s.Advice(p)
			}
		}
		if !strings.Contains(got, c.want) || (c.want != "") != strings.Contains(got, "`quorate hosts forget a.example`") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestRefusedNameOfTheOnlySiteHarmsClients(t *testing.T) {
	plain := scenario{}.worker("w1", "blue", "localhost", "/shop")
	refused := plain.then(fsm.RememberHosts("a.example"))
	for want, s := range map[string]scenario{problem.CauseOnlySite: refused, "": refused.worker("w2", "blue", "b.example", "/wiki")} {
		in := inputOf(s.state(t))
		in.RefusedHosts = []string{"a.example"}
		if got := unregisteredHostProblems(&analysis{Input: in}); len(got) != 1 || got[0].Cause != want {
			t.Errorf("got %+v, want the cause %q", got, want)
		}
	}
	adding := plain.worker("w2", "blue", "localhost,a.example", "/shop")
	for name, c := range map[string]struct {
		before, after scenario
		want          string
	}{
		"restored":                    {plain, refused, "[a.example/shop]"},
		"aliases count again":         {refused.settings(func(s *fsm.Settings) { s.UseAlias = "false" }), refused, "[a.example/shop]"},
		"already refused":             {refused, refused, "[]"},
		"the last for unlisted names": {adding, adding.operator(fsm.OpDrain, "w1", ""), "[/shop]"},
	} {
		before := c.before.state(t)
		if got := fmt.Sprint(inputOf(before).Impact(before, c.after.state(t))); got != c.want {
			t.Errorf("%s: the impact is %s, want %s", name, got, c.want)
		}
	}
}

func TestRememberedHostsDoNotMatterIfAliasesAreIgnored(t *testing.T) {
	var names []string
	for i := range fsm.MaxHostBytes / fsm.MaxAlias {
		names = append(names, fmt.Sprintf("%0*d", fsm.MaxAlias, i))
	}
	in := inputOf(scenario{fsm.RememberHosts(names...)}.settings(ignoreAliases).state(t))
	wantEqual(t, "problems", hostLimitProblems(analyze(in)), nil)
	wantEqual(t, "refused hosts", refusedHosts(in.Table, 1, anyName), nil)
}

func TestRestrictedHostWithoutAWorkerIsRefused(t *testing.T) {
	s := shop.then(fsm.RememberHosts("old.example")).rules(fsm.Rule{Hosts: []string{"old.example"}, AllowClients: []string{"10.0.0.0/8"}})
	wantEqual(t, "refused hosts", refusedHosts(inputOf(s.state(t)).Table, 1, anyName), []string{"old.example"})
}

func TestListOfRefusedHostsIsLimited(t *testing.T) {
	s := shop.then(fsm.RememberHosts("old1.example", "old2.example", "old3.example"))
	table := inputOf(s.state(t)).Table
	for limit, want := range map[int]int{2: 2, 4: 3} {
		wantEqual(t, "refused hosts", len(refusedHosts(table, limit, anyName)), want)
	}
}

func TestLastHostProblemPointsToFurtherNames(t *testing.T) {
	s := shop
	var names []string
	for i := range maxHostProblems + 1 {
		names = append(names, fmt.Sprintf("old%d.example", i))
		s = s.then(fsm.RememberHosts(names[i]))
	}
	a := analyze(inputOf(s.state(t)))
	a.RefusedHosts = names
	got := unregisteredHostProblems(a)
	if len(got) != maxHostProblems || !strings.HasSuffix(got[len(got)-1].Detail, "refused; `quorate hosts` lists further names") {
		t.Errorf("got %+v", got)
	}
}

func TestKeptHostIsNoProblemIfAliasesAreIgnored(t *testing.T) {
	s := tomcatSites.app(fsm.OpRemove, "w1", "localhost,a.example", "/").app(fsm.OpEnable, "w1", "localhost", "/").settings(ignoreAliases).atSchema(9)
	wantEqual(t, "problems", unregisteredHostProblems(analyze(inputOf(s.state(t)))), nil)
}

func TestDisplacedApplicationShowsTheSiteToDeclare(t *testing.T) {
	wiki := scenario{}.worker("w1", "blue", "localhost,portal.example", "/wiki")
	both := wiki.worker("w2", "blue", "localhost", "/billing")
	for name, c := range map[string]struct {
		scenario
		outcome           outcome.Kind
		cause, wantDetail string
	}{
		"displaced":     {both, outcome.Vanished, problem.CauseHostClaimed, `{hosts: ["portal.example"], path: /billing, balancer: NAME}`},
		"several names": {both.worker("w3", "blue", "git.example", "/git"), outcome.Vanished, problem.CauseHostClaimed, `{hosts: ["HOST"]`},
		"undeployed":    {wiki, outcome.Vanished, "vanished", ""},
		"own errors":    {both, outcome.WorkerError, "worker_error", ""},
	} {
		a := analyze(inputOf(c.state(t)))
		a.status.Workers.Failing = []api.FailingApplication{{Context: "/billing", Cause: c.outcome}}
		if got := failingProblems(a)[0]; got.Cause != c.cause || !strings.Contains(got.Detail, c.wantDetail) {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestMaintenanceOfOneNameExcusesItsWholeSite(t *testing.T) {
	hosts := []string{"a.example", "www.a.example"}
	held := scenario{}.worker("w1", "blue", "localhost,a.example,www.a.example", "/").worker("w2", "green", "b.example", "/").
		then(fsm.Command{Op: fsm.OpHold, Origin: fsm.FromOperator, Alias: "www.a.example", Context: "/"})
	wantEqual(t, "unlisted", isHeldOnAllWorkers(held.state(t), "/", hosts), false)
	for name, change := range map[string]func(*fsm.Settings){
		"listed":   func(s *fsm.Settings) { s.Applications = []fsm.Application{{Context: "/", Hosts: hosts}} },
		"declared": func(s *fsm.Settings) { s.Sites = []fsm.Site{{Hosts: hosts, Path: "/", Balancer: "blue"}} },
	} {
		s := held.settings(change).state(t)
		wantEqual(t, name+", failed checks are expected", isHeldUnderAllNames(s, appid.Parse("a.example/")), name == "listed")
		wantEqual(t, name+", those of another site", isHeldUnderAllNames(s, appid.Parse("b.example/")), false)
		wantEqual(t, name+", in the API", stateview.ApplicationsOf(s)[0].ListedNames, name == "listed")
		wantEqual(t, name, isHeldOnAllWorkers(s, "/", hosts), true)
		wantEqual(t, name+", another site", isHeldOnAllWorkers(s, "/", []string{"b.example"}), false)
	}
}

func TestNameOfARetiredMachineIsReportedOnlyOnDemand(t *testing.T) {
	leave := func(r fsm.JVMRoute) fsm.Command { return fsm.Command{Op: fsm.OpRemove, Route: r, Whole: true} }
	retired := scenario{}.worker("w1", "blue", "localhost,shop.example,node1", "/").
		worker("w2", "blue", "localhost,shop.example,w2.corp", "/").then(leave("w2"))
	for name, c := range map[string]struct {
		scenario
		demand, want []string
	}{
		"one worker is retired":  {retired, nil, nil},
		"clients use its name":   {retired, []string{"w2.corp"}, []string{"host_unregistered w2.corp"}},
		"the site has no worker": {retired.then(leave("w1")), nil, []string{"host_unregistered shop.example"}},
	} {
		in := inputOf(c.state(t))
		in.RefusedHosts = c.demand
		var got []string
		for _, p := range unregisteredHostProblems(analyze(in)) {
			got = append(got, p.Code+" "+p.Host)
		}
		wantEqual(t, name, got, c.want)
	}
}

func TestWorkersWithMachineNamesRemainOneApplication(t *testing.T) {
	for name, c := range map[string]struct{ useAlias, aliases, want string }{
		"beside a site":                      {"auto", "localhost,shop.example,", "shop.example/shop"},
		"beside a site, aliases are ignored": {"false", "localhost,shop.example,", "shop.example/shop"},
		"alone, aliases are ignored":         {"false", "localhost,", "/shop"},
	} {
		s := scenario{}.worker("w1", "blue", c.aliases+"node7", "/shop").worker("w2", "blue", c.aliases+"w2.corp", "/shop").
			settings(func(s *fsm.Settings) { s.UseAlias = c.useAlias })
		in := inputOf(s.state(t))
		var ids []string
		for d := range in.Table.Deployments() {
			ids = append(ids, d.Context.ID().String())
		}
		wantEqual(t, name, ids, []string{c.want, c.want})
		wantEqual(t, name+", the impact of a drain", fmt.Sprint(in.Impact(in.State, s.operator(fsm.OpDrain, "w2", "").state(t))), "[]")
		wantEqual(t, name+", the problems of a failure", summarize(s.down("w2").availability(t, nil).problems(new(api.WorkerSums))), "")
	}
}
