package clusterstatus

import (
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
		"failed here": func(_ *Input, d route.Deployment) { d.Context.SetHealth(&route.Health{State: route.HealthFailing}) },
		"failed elsewhere": func(in *Input, d route.Deployment) {
			in.Members[1].Report.Unhealthy = []raftnode.Unhealthy{{Route: worker, VHost: d.VHost, Context: "/", State: route.HealthFailing}}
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
		if failed, unproven := in.FailedByPath()("/"), in.UnprovenByPath()("/"); len(failed) > 0 || (len(unproven) == 0) != (change == nil) {
			t.Errorf("%s: failed %v, unproven %v", name, failed, unproven)
		}
	}
}
