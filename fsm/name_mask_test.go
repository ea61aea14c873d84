package fsm

import (
	"fmt"
	"runtime"
	"slices"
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

// Similar names are the rule among workers, and each false match costs a search of the records.
func TestMasksOfDifferentNamesRarelyIntersect(t *testing.T) {
	const names = 2000
	for _, format := range []string{"site%d.example.org", "/app%d"} {
		masks, matches := make([]nameMask, names), 0
		for i := range masks {
			masks[i] = maskOf(fmt.Sprintf(format, i))
			for _, earlier := range masks[:i] {
				if masks[i].intersects(earlier) {
					matches++
				}
			}
		}
		if pairs := names * (names - 1) / 2; matches > pairs/10_000 {
			t.Errorf("%s: %d of %d pairs intersect, want at most 1 in 10,000", format, matches, pairs)
		}
	}
}

// An entry copies the list of outages once, however many workers it removes or brings back, and leaves
// the list of the previous state unchanged.
func TestEntryCopiesOutagesOnce(t *testing.T) {
	const workers = 100
	var deploy, expire []Command
	for i := range workers {
		route := fmt.Sprint("w", i)
		deploy = append(deploy, Command{Op: OpConfig, Route: JVMRoute(route), Config: &NodeConfig{Type: "http", Host: route, Port: 80}},
			Command{Op: OpEnable, Route: JVMRoute(route), Aliases: []string{route}, Contexts: []Path{"/shop"}})
		expire = append(expire, Command{Op: OpExpire, Route: JVMRoute(route)})
	}
	bytesWith := func(others int) (total uint64) {
		s, _ := mustApply(t, raisedState(t, 4), Entry{Schema: 4, Time: 2, Commands: deploy})
		next := *s
		for i := range others {
			next.putOutages(&Outage{Path: "/wiki", Aliases: []string{fmt.Sprint("site", i)}, Worker: "gone"})
		}
		s = next.freeze()
		for i, commands := range [][]Command{expire, deploy} {
			previous, kept := s, slices.Clone(s.Outages())
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			s, _, _ = Apply(previous, Entry{Schema: 4, Time: 3, Commands: commands})
			runtime.ReadMemStats(&after)
			total += after.TotalAlloc - before.TotalAlloc
			if want := others + workers*(1-i); len(s.Outages()) != want || !slices.Equal(previous.Outages(), kept) {
				t.Fatalf("entry %d: got %d outages, want %d and an unchanged previous state", i, len(s.Outages()), want)
			}
		}
		return total
	}
	const others = 5000
	if few, many := bytesWith(0), bytesWith(others); many > few+others*200 {
		t.Errorf("two entries allocate %d bytes without other outages and %d bytes with %d", few, many, others)
	}
}
