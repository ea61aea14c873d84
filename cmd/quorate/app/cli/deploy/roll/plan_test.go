package roll

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/appid"
)

func mustPlan(t *testing.T, d *Deployment) *snapshot {
	t.Helper()
	s, err := d.plan(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// shopsAt returns a context /shop for each of the hosts.
func shopsAt(hosts ...string) (list []api.Context) {
	for _, host := range hosts {
		list = append(list, api.Context{Host: host, Path: "/shop", Aliases: []string{host}, Status: enabled})
	}
	return list
}

// wantPreview checks the workers that a preview lists, or else its error.
func wantPreview(t *testing.T, d *Deployment, want string) {
	t.Helper()
	names, err := d.Preview(t.Context())
	got := strings.Join(names, " ")
	if err != nil {
		got += err.Error()
	}
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPlanSelectsAndOrdersTheWorkers(t *testing.T) {
	const pending, updating, updated = api.RollPending, api.RollUpdating, api.RollUpdated
	for name, test := range map[string]struct {
		prepare func(*tracedCluster, *Deployment)
		want    string
	}{
		"all domains":         {func(*tracedCluster, *Deployment) {}, "w1 w2 w3"},
		"one domain":          {func(_ *tracedCluster, d *Deployment) { d.Domain = "east" }, "w2"},
		"unknown domain":      {func(_ *tracedCluster, d *Deployment) { d.Domain = "west" }, `no worker in the domain "west" has /shop`},
		"unknown application": {func(_ *tracedCluster, d *Deployment) { d.Application.Path = "/blog" }, ErrNoWorker.Error()},
		"outlier":             {func(c *tracedCluster, _ *Deployment) { c.worker("w3").Contexts[0].Health = outlier }, "w3 w1 w2"},
		"unknown worker": {func(_ *tracedCluster, d *Deployment) {
			d.StartOver, d.Workers = true, []string{"w1", "w4"}
		}, `--worker: "w4" is not a worker of /shop`},
		"absent worker of an ignored run": {func(c *tracedCluster, d *Deployment) {
			c.record(updated, pending, pending, pending).Failure = "failed"
			d.Workers = []string{"w2", "w4"}
		}, `--worker: "w4" is not a worker of /shop`},
		"absent worker of a resumed run": {func(c *tracedCluster, d *Deployment) {
			c.record(updated, pending, pending, pending)
			d.Resume, d.Workers = true, []string{"w2", "w4"}
		}, "w2"},
		"resumed in one domain": {func(c *tracedCluster, d *Deployment) {
			c.record(updated, pending, pending, pending)
			d.Resume, d.Domain = true, "east"
		}, "w2"},
		"resumed in the recorded domain": {func(c *tracedCluster, d *Deployment) {
			c.record(updated, pending).Domain, d.Resume = "east", true
		}, "w2"},
		"resumed with another list": {func(c *tracedCluster, d *Deployment) {
			c.record(updated, pending).Explicit = true
			d.Resume, d.Workers = true, []string{"w3"}
		}, "w3"},
		"listed worker has lost the application": {func(c *tracedCluster, d *Deployment) {
			c.record(updated, updating)
			c.worker("w2").Contexts, d.Resume, d.Workers = nil, true, []string{"w2"}
			c.rollouts = []api.Rollout{{Context: "/shop", Old: api.RolloutVersion{Workers: []string{"w2"}}}}
		}, "w2"},
		"worker of the domain has lost the application": {func(c *tracedCluster, d *Deployment) {
			c.record(updated, updating)
			c.worker("w2").Contexts, d.Resume, d.Domain = nil, true, "east"
		}, "w2"},
		"released during its drain":   {func(c *tracedCluster, _ *Deployment) { c.record(updated, api.RollDraining) }, "w1 w2 w3"},
		"released during its command": {func(c *tracedCluster, _ *Deployment) { c.record(updated, updating) }, "w1 w2 w3"},
		"nothing to start over":       {func(_ *tracedCluster, d *Deployment) { d.StartOver, d.OnlyContext = true, true }, "w1 w2 w3"},
		"record with another scope": {func(c *tracedCluster, d *Deployment) {
			c.record(updated).OnlyContext, d.Resume = true, true
		}, "--resume and --start-over require the same --only-context setting as the earlier run"},
		"drain of an unrelated worker": {func(c *tracedCluster, d *Deployment) {
			c.record(updated)
			c.holds["w9"], d.Resume = ownDrain, true
		}, "w2 w3"},
		"abandoned drain": {func(c *tracedCluster, _ *Deployment) { c.holds["w3"] = ownDrain }, "w3 w1 w2"},
		"abandoned drain with another scope": {func(c *tracedCluster, _ *Deployment) {
			c.otherHolds = []api.Intent{{Route: "w3", Context: "/shop", Hold: ownDrain}}
		}, "w1 w2 w3"},
		"drain of another application": {func(c *tracedCluster, _ *Deployment) { c.holds["w9"] = api.Hold{Reason: "workers roll of /blog"} }, "w1 w2 w3"},
	} {
		runTraced(t, name, func(t *testing.T, c *tracedCluster, d *Deployment) {
			c.worker("w2").Domain = "east"
			test.prepare(c, d)
			wantPreview(t, d, test.want)
		})
	}
}

func TestOnlyARolloutOfTheSameApplicationPreventsADeployment(t *testing.T) {
	for name, test := range map[string]struct {
		rollout  api.Rollout
		prevents bool
	}{
		"same host":    {api.Rollout{Context: "/shop", Alias: "localhost"}, true},
		"another host": {api.Rollout{Context: "/shop", Alias: "b.example"}, false},
		"another path": {api.Rollout{Context: "/blog"}, false},
		"rolled back":  {api.Rollout{Context: "/shop", State: "rolled_back"}, false},
	} {
		runTraced(t, name, func(t *testing.T, c *tracedCluster, d *Deployment) {
			test.rollout.Old.Workers = []string{"w2"}
			c.rollouts = []api.Rollout{test.rollout}
			want := "w1 w2 w3"
			if test.prevents {
				want = rolloutError{test.rollout, "w2"}.Error()
			}
			wantPreview(t, d, want)
		})
	}
}

func TestHoldPreventsADeploymentUnlessItIsOfAnotherSite(t *testing.T) {
	const refusal = `w1 is out of service: held by ann ("heap dump")`
	for alias, want := range map[string]string{"a.example": "w1", "b.example": refusal, "unknown.example": refusal, "": refusal} {
		runTraced(t, alias, func(t *testing.T, c *tracedCluster, d *Deployment) {
			c.worker("w1").Contexts = shopsAt("a.example", "b.example")
			c.otherHolds = []api.Intent{{Route: "w1", Context: "/shop", Alias: alias, Hold: operatorHold}}
			d.Application.Host, d.OnlyContext = "b.example", true
			wantPreview(t, d, want)
		})
	}
}

func TestPathAloneSelectsSeveralSitesOnlyIfHostsAreIgnored(t *testing.T) {
	workers := []api.Worker{{Route: "w1", Contexts: shopsAt("a.example")}, {Route: "w2", Contexts: shopsAt("b.example")}}
	runTraced(t, "hosts matter", func(t *testing.T, c *tracedCluster, d *Deployment) {
		c.workers = workers
		_, err := d.Preview(t.Context())
		if _, ok := err.(SelectorError); !ok {
			t.Errorf("got %v, want a SelectorError", err)
		}
	})
	for selector, want := range map[string]int{"/shop": 2, "a.example/shop": 1} {
		d := Deployment{Application: appid.Parse(selector)}
		if got, err := d.selectFrom(newSnapshot(api.Workers{AnyHost: true, Workers: workers})); err != nil || len(got) != want {
			t.Errorf("%s selects %d workers, want %d: %v", selector, len(got), want, err)
		}
	}
}

func TestWorkerThatRegistersLaterTakesPartOnlyWithTheSameSite(t *testing.T) {
	runTraced(t, "three new workers", func(t *testing.T, c *tracedCluster, d *Deployment) {
		mustPlan(t, d)
		c.record()
		c.add("w4", "/blog")
		c.add("w5", "/shop")
		c.workers = append(c.workers, api.Worker{Route: "w6", Contexts: shopsAt("b.example")})
		_, err := d.refresh(t.Context())
		c.wantSteps(t, err, "", "w5 is pending")
		c.wantOutput(t, "w5 has registered during the deployment, and is updated too.")
	})
}

func TestAliasIsNeededOnlyToTellSitesApart(t *testing.T) {
	for _, test := range []struct{ selector, hosts, want string }{
		{"b.example/shop", "a.example b.example", "b.example"},
		{"b.example/shop", "a.example", "b.example"},
		{"b.example/shop", "b.example", ""},
		{"b.example/shop", "", ""},
		{"/shop", "a.example b.example", ""},
	} {
		d := Deployment{Application: appid.Parse(test.selector)}
		if got := d.aliasOn(&api.Worker{Route: "w1", Contexts: shopsAt(strings.Fields(test.hosts)...)}); got != test.want {
			t.Errorf("%+v: got %q", test, got)
		}
	}
}

func TestDifferentSelectorsCanMeanTheSameApplication(t *testing.T) {
	s := newSnapshot(api.Workers{Workers: []api.Worker{{Route: "w1", Contexts: shopsAt("a.example", "b.example")}}})
	for _, test := range []struct {
		own, other, worker string
		want               bool
	}{
		{"a.example/shop", "/shop", "w1", true},
		{"a.example/shop", "b.example/shop", "w1", false},
		{"a.example/shop", "a.example/shop", "absent", true},
		{"a.example/shop", "/shop", "absent", true},
		{"/shop", "a.example/shop", "absent", true},
		{"a.example/shop", "b.example/shop", "absent", false},
		{"/shop", "/blog", "absent", false},
	} {
		d := Deployment{Application: appid.Parse(test.own)}
		if got := d.isSameApplication(appid.Parse(test.other), test.worker, s); got != test.want {
			t.Errorf("%+v: got %t", test, got)
		}
	}
}
