package fsm

import (
	"fmt"
	"testing"
)

// The masks that one entry caches give the same outages as separate entries, also if a worker is
// deployed between two removals.
func TestExpiriesInOneEntryMatchSeparateEntries(t *testing.T) {
	const sites = 200
	deploy := func(route, alias string) []Command {
		return []Command{
			{Op: OpConfig, Route: JVMRoute(route), Config: &NodeConfig{Type: "http", Host: route, Port: 80}},
			{Op: OpEnable, Route: JVMRoute(route), Aliases: []string{alias}, Contexts: []Path{"/shop"}},
		}
	}
	var setup, changes []Command
	for i := range sites {
		first, second := fmt.Sprint("a", i), fmt.Sprint("b", i)
		setup = append(setup, deploy(first, fmt.Sprint("site", i))...)
		if i%2 == 0 {
			changes = append(changes, deploy(second, fmt.Sprint("SITE", i))...)
		}
		changes = append(changes, Command{Op: OpExpire, Route: JVMRoute(first)})
		if i%4 == 0 {
			changes = append(changes, Command{Op: OpExpire, Route: JVMRoute(second)})
		}
	}
	start, _ := mustApply(t, raisedState(t, 4), Entry{Schema: 4, Time: 2, Commands: setup})
	together, _ := mustApply(t, start, Entry{Schema: 4, Time: 3, Commands: changes})
	separate := start
	for _, c := range changes {
		separate, _ = mustApply(t, separate, Entry{Schema: 4, Time: 3, Commands: []Command{c}})
	}
	if got := len(together.Outages()); got != sites*3/4 || describeOutages(together) != describeOutages(separate) {
		t.Errorf("%d outages, want %d:\n%s\n%s", got, sites*3/4, describeOutages(together), describeOutages(separate))
	}
	checkState(t, together)
}
