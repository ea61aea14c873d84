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

func TestMaintenanceOfAWildcardLeavesOutTheNamesOfOtherWorkers(t *testing.T) {
	for name, c := range map[string]struct {
		useAlias, blog, url string
		isHeld              bool
	}{
		"an exact name":            {"auto", "*.blog.example", "vip.blog.example/a/", false},
		"aliases are required":     {"true", "*.blog.example", "vip.blog.example/a/", false},
		"a narrower wildcard":      {"auto", "*.blog.example", "ann.eu.blog.example/a/", false},
		"an enclosing context":     {"auto", "*.blog.example", "root.blog.example/a/", false},
		"a name of the wildcard":   {"auto", "*.blog.example", "ann.blog.example/a/", true},
		"the held workers list it": {"auto", "*.blog.example,own.blog.example", "own.blog.example/a/", true},
		"both groups list it":      {"auto", "*.blog.example,vip.blog.example", "vip.blog.example/a/", true},
		"aliases are ignored":      {"false", "*.blog.example", "vip.blog.example/a/", true},
	} {
		for _, op := range []fsm.Op{fsm.OpDrain, fsm.OpHold} {
			w := newFixture()
			w.changeSettings(t, func(s *fsm.Settings) { s.UseAlias = c.useAlias })
			w.start(t, 1, c.blog, 100, "/a")
			w.start(t, 2, "vip.blog.example,*.eu.blog.example", 100, "/a")
			w.start(t, 3, "root.blog.example", 100, "/")
			w.apply(t, fsm.Command{Op: op, Alias: "*.blog.example", Context: "/a"})
			d := Decide(w.table, hostRequest(c.url))
			if (d.Why == OnHold) != c.isHeld || (d.Node == nil) != c.isHeld {
				t.Errorf("%s, %v: got %s", name, op, d.describeOutcome())
			}
		}
	}
}
