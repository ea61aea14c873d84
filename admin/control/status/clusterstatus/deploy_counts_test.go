package clusterstatus

import (
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy"
)

// Contexts are recounted after a deployment, but not after a load factor change.
func TestCountDeployed(t *testing.T) {
	p, err := proxy.New(proxy.Config{})
	if err != nil {
		t.Fatal(err)
	}
	state, index := fsm.New(), uint64(0)
	apply := func(c fsm.Command) {
		t.Helper()
		index++
		next, results, err := fsm.Apply(state, fsm.Entry{Schema: 1, Time: time.Now().UnixMilli(), Commands: []fsm.Command{c}})
		if err != nil || results[0].Code != fsm.OK {
			t.Fatal(results, err)
		}
		state = next
		p.Reset(index, state)
	}
	var last *DeployCounts
	for _, route := range []fsm.JVMRoute{"app-1", "app-2"} {
		apply(fsm.Command{Op: fsm.OpConfig, Route: route, Config: &fsm.NodeConfig{Balancer: "b", Type: "http", Host: string(route), Port: 8080}})
		apply(fsm.Command{Op: fsm.OpEnable, Route: route, Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop", "/api"}})
		last = CountDeployed(p.Table().Nodes(), last)
	}
	if last.contexts != 4 || last.applications != 2 {
		t.Errorf("%d contexts, %d applications, want 4 and 2", last.contexts, last.applications)
	}
	apply(fsm.Command{Op: fsm.OpStatus, Route: "app-1", Load: 50})
	if CountDeployed(p.Table().Nodes(), last) != last {
		t.Error("it counts again after another load")
	}
	apply(fsm.Command{Op: fsm.OpEnable, Route: "app-2", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/new"}})
	if now := CountDeployed(p.Table().Nodes(), last); now.contexts != 5 || now.applications != 3 {
		t.Errorf("%d contexts, %d applications, want 5 and 3", now.contexts, now.applications)
	}
}
