package clusterstatus

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
	"github.com/quorate/quorate/raftnode"
)

// The reports of the replicas lag behind their checks, so a worker is not known to have failed at first.
func TestOneFailedCheckMakesAWorkerUnprovenBeforeItHasFailed(t *testing.T) {
	c, git := &modelCluster{t: t}, modelSite{"git", []string{"git.example"}}
	worker := git.worker(0)
	for name, change := range map[string]func(*Input, route.Deployment){
		"passed":      nil,
		"failed here": func(_ *Input, d route.Deployment) { d.Context.SetHealth(&route.Health{State: route.HealthUnhealthy}) },
		"failed elsewhere": func(in *Input, d route.Deployment) {
			in.Members[1].Report.Unhealthy = []raftnode.Unhealthy{{Route: worker, VHost: d.VHost, Context: "/", State: route.HealthUnhealthy}}
		},
		"not probed yet": func(in *Input, _ route.Deployment) { in.Probes = map[fsm.JVMRoute]Probe{worker: {Unchecked: true}} },
	} {
		c.reset()
		git.start(c, 0)
		in := c.input()
		for d := range in.Table.Deployments() {
			if change != nil {
				change(in, d)
			}
		}
		if failed, unproven := in.FailedByApplication()("/", rootOf("")), in.UnprovenByApplication()("/", rootOf("")); len(failed) > 0 || (len(unproven) == 0) != (change == nil) {
			t.Errorf("%s: failed %v, unproven %v", name, failed, unproven)
		}
	}
}

func rootOf(host string) func(*fsm.Node) *fsm.Context {
	return func(n *fsm.Node) *fsm.Context { return n.Context(host, "/") }
}

func TestFailureOfOneSiteDoesNotCountForAnotherOnTheSameWorker(t *testing.T) {
	c, git := &modelCluster{t: t}, modelSite{"git", []string{"git.example"}}
	worker := git.worker(1)
	c.reset()
	git.start(c, 0)
	git.start(c, 1)
	for n := range 2 {
		c.apply(fsm.Command{Op: fsm.OpEnable, Origin: fsm.FromWorker, Route: git.worker(n), Aliases: []string{"shop.example"}, Contexts: []fsm.Path{"/"}})
	}
	for _, host := range []string{"git.example", "shop.example"} {
		r := fsm.Rollout{Path: "/", Alias: host, Balancer: "mycluster", Domain: "green", Plan: fsm.DefaultRolloutPlan()}
		if res := c.apply(r.Command(fsm.RolloutStart, fsm.Figures{}))[0]; res.Code != fsm.OK {
			t.Fatal(res.Mess)
		}
	}
	in := c.input()
	for d := range in.Table.Deployments() {
		if d.Node.Route == string(worker) && d.Aliases()[0] == "git.example" {
			for i := range in.Members {
				in.Members[i].Report.Unhealthy = []raftnode.Unhealthy{{Route: worker, VHost: d.VHost, Context: "/", State: route.HealthUnhealthy}}
			}
		}
	}
	for _, r := range in.Table.State().Rollouts() {
		var want []fsm.JVMRoute
		if r.Alias == "git.example" {
			want = append(want, worker)
		}
		promote := r.Command(fsm.RolloutPromote, fsm.Figures{})
		for name, got := range map[string][]fsm.JVMRoute{
			"failed":             in.FailedByApplication()("/", r.ContextOn),
			"unproven":           in.UnprovenByApplication()("/", r.ContextOn),
			"failed for promote": in.FailedFor(&promote),
		} {
			if !slices.Equal(got, want) {
				t.Errorf("%s, %s: got %v, want %v", r.Alias, name, got, want)
			}
		}
	}
}
