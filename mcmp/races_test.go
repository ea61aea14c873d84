package mcmp

import (
	"context"
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/mcmp/client"
)

// A worker is removed between its INFO and its CONFIG. It enables only the contexts that INFO did
// not list, so the server must make it resend the others.
func TestRemovedWhileItRegisters(t *testing.T) {
	taken := defaultNodeConfig()
	taken.Type, taken.Host, taken.Port = "http", "10.0.0.1", 8080
	for name, remove := range map[string]fsm.Command{
		"by another worker at its address": {Op: fsm.OpConfig, Route: "w2", Config: &taken, Gone: []fsm.JVMRoute{"w1"}},
		"by an operator":                   {Op: fsm.OpDrop, Route: "w1"},
		"because it was unreachable":       {Op: fsm.OpExpire, Route: "w1"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newTestServer(t, nil)
			if err := javaWorker(t, r, host([]string{"localhost"}, "/a", "/b")).Cycle(t.Context()); err != nil {
				t.Fatal(err)
			}
			restarted, err := client.New(client.Config{
				Proxies: []client.Proxy{{Address: r.addr}},
				Node:    client.Node{Route: "w1", Host: "10.0.0.1", Port: 8081},
				Hosts:   []client.Host{host([]string{"localhost"}, "/a", "/b", "/new")},
			})
			if err != nil {
				t.Fatal(err)
			}
			defer restarted.Close()
			r.propose = func(_ context.Context, c fsm.Command) (fsm.Result, error) {
				if c.Op == fsm.OpConfig && remove.Op != 0 {
					r.apply(remove)
					remove.Op = 0
				}
				return r.apply(c)
			}
			if err := restarted.Cycle(t.Context()); err == nil {
				t.Error("its STATUS was accepted")
			}
			if n := r.State().Node("w1"); n.Load != 100 {
				t.Errorf("the load of the refused STATUS is lost: %+v", n)
			}
			if err := restarted.Cycle(t.Context()); err != nil {
				t.Error(err)
			}
			if got := r.enabledContexts(); !slices.Equal(got, []string{"/a", "/b", "/new"}) {
				t.Errorf("it serves %q", got)
			}
		})
	}
}
