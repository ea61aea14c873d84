package manager

import (
	"fmt"
	"io"
	"testing"

	"github.com/quorate/quorate/admin/control"
	"github.com/quorate/quorate/admin/control/query"
	"github.com/quorate/quorate/fsm"
)

// The cost of rendering the page is linear in the number of workers, with one Seen call per worker.
func TestManagerCostIsLinearInWorkers(t *testing.T) {
	const few, times = 100, 8
	asked := 0
	m := newManager(Config{Control: new(control.Control), AllowCmd: true,
		Seen:     func(n *fsm.Node) query.Seen { asked++; return query.Seen{Node: n} },
		Requests: func(fsm.JVMRoute, int, fsm.Path) int64 { return 0 },
	})
	allocations := func(n int) float64 {
		var nodes []*fsm.Node
		for i := range n {
			nodes = append(nodes, &fsm.Node{Route: fsm.JVMRoute(fmt.Sprint("app-", i)), VHosts: []fsm.VHost{
				{ID: 1, Aliases: []string{"localhost"}, Contexts: []fsm.Context{{Path: "/shop"}, {Path: "/api"}}}}})
		}
		asked = 0
		return testing.AllocsPerRun(1, func() {
			if err := m.render(io.Discard, page{Groups: m.groupNodes(nodes)}); err != nil {
				t.Fatal(err)
			}
			if asked%n != 0 {
				t.Errorf("%d questions for %d workers", asked, n)
			}
		})
	}
	small, large := allocations(few), allocations(few*times)
	t.Logf("figure: %d workers: %.0f allocations, %d: %.0f", few, small, few*times, large)
	if large > 1.2*times*small {
		t.Errorf("%d times as many workers cost %.1f times as many allocations", times, large/small)
	}
}
