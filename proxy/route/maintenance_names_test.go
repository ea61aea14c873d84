package route

import (
	"testing"

	"github.com/quorate/quorate/fsm"
)

func TestMaintenanceCoversItsOtherNamesWithoutAllocating(t *testing.T) {
	w := newFixture()
	w.changeSettings(t, func(s *fsm.Settings) { s.UseAlias = "false" })
	w.start(t, 1, "a.example,*.a.example", 100, "/shop")
	w.start(t, 2, "b.example", 100, "/shop/blog")
	w.apply(t, fsm.Command{Op: fsm.OpHold, Alias: "a.example", Context: "/shop", Aliases: []string{"*.a.example", fsm.AnyName}})
	for url, want := range map[string]bool{"www.a.example/shop/": true, "192.0.2.1/shop/": true, "b.example/shop/blog/": false} {
		f := hostRequest(url)
		var d Decision
		allocations := testing.AllocsPerRun(10, func() { d.Decide(w.table, f) })
		if (d.Why == OnHold) != want || allocations > 0 {
			t.Errorf("%s: got %s with %v allocations", url, d.describeOutcome(), allocations)
		}
	}
}
