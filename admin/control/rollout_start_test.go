package control_test

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/test/apitest"
)

func TestRolloutRequestIdentifiesOneApplication(t *testing.T) {
	f := apitest.NewClusterAt(t, fsm.SchemaVersion)
	f.AddWorker(t, "gone", "shop", "localhost", "/gone")
	f.AddWorker(t, "other-1", "other", "other.example", "/api")
	f.AddWorker(t, "both-1", "shop", "localhost", "/both")
	f.AddWorker(t, "both-2", "other", "localhost", "/both")
	f.MustApply(t, fsm.Command{Op: fsm.OpDrop, Origin: fsm.FromOperator, Route: "gone"})
	for _, c := range []struct {
		context, alias, balancer         string
		wantPath                         fsm.Path
		wantAlias, wantBalancer, invalid string
	}{
		{context: "/shop", invalid: "context"},
		{context: "/shop/", alias: "localhost", wantPath: "/shop", wantBalancer: "shop"},
		{context: "/shop", alias: "admin.example.com", wantPath: "/shop", wantAlias: "admin.example.com", wantBalancer: "shop"},
		{context: "/", wantPath: "/", wantAlias: "admin.example.com", wantBalancer: "shop"},
		{context: "/api", invalid: "context"},
		{context: "/both", invalid: "balancer"},
		{context: "/api", balancer: "OTHER", wantPath: "/api", wantAlias: "other.example", wantBalancer: "other"},
		{context: "/api", balancer: "shop", wantPath: "/api", wantBalancer: "shop"},
		{context: "/api", alias: "Other.Example", wantPath: "/api", wantAlias: "other.example", wantBalancer: "other"},
		{context: "/api", alias: "admin.example.com", invalid: "alias"},
		{context: "/shop", balancer: "other", invalid: "alias"},
		{context: "/shoq", invalid: "context"},
		{context: "/gone", invalid: "context"},
	} {
		q := api.RolloutRequest{Context: c.context, Alias: c.alias, Balancer: c.balancer, To: "green", Manual: true}
		got, err := control.RequestedRollout(&q, f.Current())
		if field := apitest.InvalidFieldOf(t, err); field != c.invalid {
			t.Errorf("%+v: the invalid field is %q: %v", c, field, err)
		} else if err == nil {
			apitest.WantEqual(t, c.context, *got, fsm.Rollout{Path: c.wantPath, Alias: c.wantAlias, Unnamed: c.wantAlias == "", ByListedNames: c.wantAlias == "",
				Balancer: c.wantBalancer, Domain: "green", Manual: true, Plan: fsm.DefaultRolloutPlan()})
		}
	}
}

func TestRolloutRequestNeedsEitherADomainOrWorkers(t *testing.T) {
	state := apitest.NewClusterAt(t, fsm.SchemaVersion).Current()
	longest := strings.Repeat("x", fsm.MaxRoute)
	for _, c := range []struct {
		domain  string
		workers []string
		want    []fsm.JVMRoute
		invalid string
	}{
		{domain: "green"},
		{workers: []string{"b", "a", "b"}, want: []fsm.JVMRoute{"a", "b"}},
		{workers: []string{longest}, want: []fsm.JVMRoute{fsm.JVMRoute(longest)}},
		{workers: []string{longest + "x"}, invalid: "to_workers"},
		{workers: []string{"a", ""}, invalid: "to_workers"},
		{workers: []string{"a b"}, invalid: "to_workers"},
		{invalid: "to"},
		{domain: "green", workers: []string{"a"}, invalid: "to"},
	} {
		q := api.RolloutRequest{Context: "/shop", Alias: "localhost", To: c.domain, ToWorkers: c.workers}
		got, err := control.RequestedRollout(&q, state)
		if field := apitest.InvalidFieldOf(t, err); field != c.invalid {
			t.Errorf("%q, %.20q: the invalid field is %q, want %q", c.domain, c.workers, field, c.invalid)
		} else if err == nil {
			apitest.WantEqual(t, "the new workers", got.NewWorkers, c.want)
		}
	}
}

func TestRolloutRequestStartsFromThePlanOfItsApplication(t *testing.T) {
	f := apitest.NewClusterAt(t, fsm.SchemaVersion)
	f.EditSettings(t, func(s *fsm.Settings) {
		s.Applications = []fsm.Application{{Context: "/shop", Rollout: fsm.RolloutPlan{Steps: []int{10, 100}, Interval: 7000, MinRequests: 3}}}
	})
	q := api.RolloutRequest{Context: "/shop", Alias: "localhost", To: "green", MinRequests: new(9)}
	got, err := control.RequestedRollout(&q, f.Current())
	if err != nil {
		t.Fatal(err)
	}
	apitest.WantEqual(t, "the plan", got.Plan, fsm.RolloutPlan{Steps: []int{10, 100}, Interval: 7000, MinRequests: 9})
}

func TestRolloutPlanOverridesOnlyWhatItSpecifies(t *testing.T) {
	base := fsm.RolloutPlan{Steps: []int{50, 100}, Interval: 1000, MinRequests: 5, MaxErrorIncrease: 7,
		HoldOnFailure: true, PreviewClients: []string{"192.0.2.0/24"}, PreviewCookie: "qa=1"}
	for body, edit := range map[string]func(*fsm.RolloutPlan){
		`{}`:                            func(*fsm.RolloutPlan) {},
		`{"steps": [1, 100]}`:           func(p *fsm.RolloutPlan) { p.Steps = []int{1, 100} },
		`{"interval": 0}`:               func(p *fsm.RolloutPlan) { p.Interval = 0 },
		`{"interval": 2.5}`:             func(p *fsm.RolloutPlan) { p.Interval = 2500 },
		`{"interval": 1e9}`:             func(p *fsm.RolloutPlan) { p.Interval = 1e12 },
		`{"min_requests": 0}`:           func(p *fsm.RolloutPlan) { p.MinRequests = 0 },
		`{"min_requests": 2147483646}`:  func(p *fsm.RolloutPlan) { p.MinRequests = math.MaxInt32 - 1 },
		`{"max_error_increase": 0}`:     func(p *fsm.RolloutPlan) { p.MaxErrorIncrease = 0 },
		`{"max_error_increase": 0.029}`: func(p *fsm.RolloutPlan) { p.MaxErrorIncrease = 29_000 },
		`{"max_error_increase": 1}`:     func(p *fsm.RolloutPlan) { p.MaxErrorIncrease = 1_000_000 },
		`{"on_failure": "drain"}`:       func(p *fsm.RolloutPlan) { p.HoldOnFailure = false },
		`{"on_failure": "hold"}`:        func(*fsm.RolloutPlan) {},
		`{"preview_cookie": ""}`:        func(p *fsm.RolloutPlan) { p.PreviewCookie = "" },
		`{"preview_cookie": "a=b"}`:     func(p *fsm.RolloutPlan) { p.PreviewCookie = "a=b" },
		`{"preview_clients": []}`:       func(p *fsm.RolloutPlan) { p.PreviewClients = nil },
		`{"preview_clients": ["10.1.2.3/8", "::ffff:10.0.0.1", "2001:db8::1"]}`: func(p *fsm.RolloutPlan) {
			p.PreviewClients = []string{"10.0.0.0/8", "10.0.0.1/32", "2001:db8::1/128"}
		},
	} {
		var request api.RolloutPlan
		if err := json.Unmarshal([]byte(body), &request); err != nil {
			t.Fatal(err)
		}
		got, want := base, base
		edit(&want)
		if err := control.OverridePlan(&request, &got); err != nil {
			t.Errorf("%s: %v", body, err)
		}
		apitest.WantEqual(t, body, got, want)
	}
}

func TestRolloutPlanRejectsValuesOutOfRange(t *testing.T) {
	networks := func(n int) []string { return slices.Repeat([]string{"10.0.0.0/8"}, n) }
	for i, c := range []struct {
		plan    api.RolloutPlan
		invalid string
	}{
		{api.RolloutPlan{Steps: []int{}}, "steps"},
		{api.RolloutPlan{Steps: []int{5, 50}}, "steps"},
		{api.RolloutPlan{Interval: new(-0.1)}, "interval"},
		{api.RolloutPlan{Interval: new(1e9 + 1)}, "interval"},
		{api.RolloutPlan{MinRequests: new(-1)}, "min_requests"},
		{api.RolloutPlan{MinRequests: new(math.MaxInt32)}, "min_requests"},
		{api.RolloutPlan{MaxErrorIncrease: new(-0.01)}, "max_error_increase"},
		{api.RolloutPlan{MaxErrorIncrease: new(1.01)}, "max_error_increase"},
		{api.RolloutPlan{OnFailure: new("stop")}, "on_failure"},
		{api.RolloutPlan{PreviewCookie: new("qa")}, "preview_cookie"},
		{api.RolloutPlan{PreviewClients: networks(fsm.MaxPreviewClients)}, ""},
		{api.RolloutPlan{PreviewClients: networks(fsm.MaxPreviewClients + 1)}, "preview_clients"},
		{api.RolloutPlan{PreviewClients: []string{"office"}}, "preview_clients"},
		{api.RolloutPlan{PreviewClients: []string{"::ffff:10.0.0.0/104"}}, "preview_clients"},
	} {
		err := control.OverridePlan(&c.plan, new(fsm.RolloutPlan))
		if field := apitest.InvalidFieldOf(t, err); field != c.invalid {
			t.Errorf("case %d: the invalid field is %q, want %q", i, field, c.invalid)
		} else if field == "min_requests" {
			apitest.WantContains(t, err.Error(), "0 to 2147483646")
		}
	}
}

func TestLimitToSiteFindsTheNameOfAllWorkers(t *testing.T) {
	deployments := slices.Repeat([]appid.Deployment{{Aliases: []string{"a.example", "www.shop.example"}}}, 3)
	deployments = append(deployments, appid.Deployment{Aliases: []string{"www.shop.example"}})
	r := &fsm.Rollout{Path: "/", Domain: "green", Plan: fsm.DefaultRolloutPlan()}
	control.LimitToSite(apitest.NewClusterAt(t, fsm.SchemaVersion).Current(), r, deployments)
	if r.Alias != "www.shop.example" {
		t.Errorf("limited to %q", r.Alias)
	}
}

func TestRefusedStartOfARolloutIsExplained(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Cluster.AddWorker(t, "w1", "shop", "*.a.example", "/wiki")
	a.Cluster.AddWorker(t, "w2", "shop", "b.example", "/wiki")
	a.Cluster.AddWorker(t, "w3", "shop", "*", "/blog")
	for _, c := range []struct{ body, field, want string }{
		{`{"context": "/api", "to": "blue", "deadline": 31622401}`, "deadline", "must be 0 to 31622400 seconds"},
		{`{"context": "b.example/wiki", "to_workers": ["w1"]}`, "to_workers", "w1, which serves *.a.example/wiki in the balancer shop"},
		{`{"context": "x.a.example/wiki", "to": "blue"}`, "alias", "so specify *.a.example/wiki"},
		{`{"context": "/none", "balancer": "shop", "to": "blue"}`, "context", `no worker has "/none"`},
	} {
		apitest.WantContains(t, a.Call("POST /api/v1/rollouts/start", c.body).WantRejected(400, c.field).Detail, c.want)
	}
	a.Call("POST /api/v1/rollouts/start", `{"context": "localhost/blog", "to": "blue"}`).WantStatus(200)
}

func TestRolloutIsNotLimitedToASiteIfAliasesAreIgnored(t *testing.T) {
	f := apitest.NewClusterAt(t, fsm.SchemaVersion)
	f.EditSettings(t, func(s *fsm.Settings) { s.UseAlias = "false" })
	q := api.RolloutRequest{Context: "/", To: "green"}
	got, err := control.RequestedRollout(&q, f.Current())
	apitest.WantEqual(t, "the error", err, nil)
	apitest.WantEqual(t, "the rollout", got, &fsm.Rollout{Path: "/", Balancer: "shop", Domain: "green", Plan: fsm.DefaultRolloutPlan()})
}

func TestRolloutCanStartOnWorkersThatHaveLost(t *testing.T) {
	a := newTestAPI(t, nil)
	a.Call("POST /api/v1/rollouts/start", `{"context": "/api", "to": "blue"}`).WantStatus(200)
	a.Call("POST /api/v1/rollouts/rollback", `{"context": "/api"}`).WantStatus(200)
	a.Call("POST /api/v1/rollouts/finish", `{"context": "/api"}`).WantStatus(200)
	for _, reuses := range []bool{false, true} {
		q := api.RolloutRequest{Context: "/api", To: "blue", ReuseWorkers: reuses}
		r, err := control.RequestedRollout(&q, a.Cluster.Current())
		if err != nil || r.ReusesWorkers != reuses {
			t.Errorf("reuse_workers %t: %+v, %v", reuses, r, err)
		}
	}
}

func TestRolloutWithoutASiteNameLeavesOutAListedSite(t *testing.T) {
	f := apitest.NewClusterAt(t, fsm.MinSchema)
	f.EditSettings(t, func(s *fsm.Settings) {
		s.Applications = []fsm.Application{{Context: "/wiki", Hosts: []string{"shop2"}}}
	})
	f.AddWorker(t, "wiki1", "wiki", "localhost", "/wiki")
	f.AddWorker(t, "wiki2", "wiki", "localhost", "/wiki")
	listed := []string{"localhost", "shop2"}
	st, _ := fsm.Preview(f.Current(), fsm.Command{Op: fsm.OpEnable, Route: "wiki2", Aliases: listed, Contexts: []fsm.Path{"/wiki"}})
	q := api.RolloutRequest{Context: "/wiki", Alias: "localhost", To: "green"}
	r, err := control.RequestedRollout(&q, st)
	if err != nil || r.Covers("wiki", listed) || !r.Covers("wiki", listed[:1]) {
		t.Errorf("got %+v, %v", r, err)
	}
}

func TestRolloutCoversExactlyTheWorkersOfItsApplication(t *testing.T) {
	const jboss = "default-host,localhost,example.com"
	for name, c := range map[string]struct{ useAlias, selector, workers, want string }{
		"JBoss AS 7":                  {"auto", "", jboss + " " + jboss, "w0 w1"},
		"JBoss AS 7 beside a site":    {"auto", "localhost", jboss + " localhost,a.example", "w0"},
		"all stock servers":           {"auto", "", jboss + " localhost default-host", "w0 w1 w2"},
		"all stock servers, and site": {"auto", "localhost", jboss + " localhost localhost,a.example", "w0 w1"},
		"a numbered site":             {"auto", "localhost", "localhost localhost,shop2", "w0"},
		"a site and machine names":    {"auto", "a.example", "localhost,a.example,n1 localhost,a.example,n2 localhost,n3", "w0 w1"},
		"only machine names":          {"false", "", "localhost,node7 localhost,node8", "w0 w1"},
	} {
		f := apitest.NewClusterAt(t, fsm.SchemaVersion)
		f.EditSettings(t, func(s *fsm.Settings) { s.UseAlias = c.useAlias })
		workers := strings.Fields(c.workers)
		for i, aliases := range workers {
			first, _, _ := strings.Cut(aliases, ",")
			f.AddWorker(t, fsm.JVMRoute(fmt.Sprint("w", i)), "wiki", first, "/wiki")
		}
		st := f.Current()
		for i, aliases := range workers {
			st, _ = fsm.Preview(st, fsm.Command{Op: fsm.OpEnable, Route: fsm.JVMRoute(fmt.Sprint("w", i)), Aliases: strings.Split(aliases, ","), Contexts: []fsm.Path{"/wiki"}})
		}
		q := api.RolloutRequest{Context: "/wiki", Alias: c.selector, To: "green"}
		r, err := control.RequestedRollout(&q, st)
		if err != nil {
			apitest.WantEqual(t, name, string(endpoint.CodeOf(err)), c.want)
			continue
		}
		var covered []string
		for _, n := range st.Nodes() {
			if r.ContextOn(n) != nil {
				covered = append(covered, string(n.Route))
			}
		}
		apitest.WantEqual(t, name, strings.Join(covered, " "), c.want)
	}
}
