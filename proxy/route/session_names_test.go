package route

import (
	"maps"
	"strconv"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// startWithNames registers a worker of a path with its own cookie, and a path parameter of that name.
func (w *fixture) startWithNames(t fataler, number int, path, name string) {
	route, config := "w"+strconv.Itoa(number), nodeConfig(8000+number)
	config.Cookie, config.PathParam = name, name
	w.apply(t, fsm.Command{Op: fsm.OpConfig, Origin: fsm.FromWorker, Route: fsm.JVMRoute(route), Config: config},
		appCommand(fsm.OpEnable, route, "localhost", path), statusCommand(route, 100))
}

func TestSettingsOverrideTheSessionNamesOfWorkers(t *testing.T) {
	w := newFixture()
	w.start(t, 1, "localhost", 100, "/")
	w.start(t, 2, "localhost", 100, "/")
	w.startWithNames(t, 3, "/wiki", "WIKI")
	for _, c := range []struct {
		change            func(*fsm.Settings)
		cookie, pathParam string
	}{
		{func(*fsm.Settings) {}, "WIKI", "WIKI"},
		{func(s *fsm.Settings) { s.Affinity.Cookie = "ALL" }, "ALL", "WIKI"},
		{func(s *fsm.Settings) { s.Applications = []fsm.Application{{Context: "/wiki", RouteCookie: "OWN"}} }, "OWN", "WIKI"},
		{func(s *fsm.Settings) { s.Affinity.Cookie, s.Affinity.PathParam = "", "all" }, "OWN", "all"},
	} {
		w.change(t, c.change)
		for _, f := range []*Request{pathRequest("/wiki", c.cookie+"=1.w3"), pathRequest("/wiki;" + c.pathParam + "=1.w3")} {
			var d Decision
			allocations := testing.AllocsPerRun(10, func() { d.Decide(w.table, f) })
			if !d.Sticky || allocations > 0 {
				t.Errorf("%s with %v: sticky is %t, with %v allocations", f.Path.Target, f.Cookies, d.Sticky, allocations)
			}
		}
	}
}

func TestDecisionHasTheCookieOfTheSelectedWorker(t *testing.T) {
	w := newFixture()
	w.startWithNames(t, 1, "/shop", "OLD")
	w.startWithNames(t, 2, "/shop", "NEW")
	got := map[string]string{}
	for range 2 {
		d := Decide(w.table, pathRequest("/shop"))
		d.Begin()
		d.End()
		got[d.Node.Route] = d.SessionCookie()
	}
	if want := map[string]string{"w1": "OLD", "w2": "NEW"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}

	w.change(t, func(s *fsm.Settings) { s.Affinity.Drop = new(true) })
	w.apply(t, statusCommand("w1", -1))
	if d := Decide(w.table, pathRequest("/shop", "OLD=1.w1")); !d.Strip || d.Policy.Cookie != "OLD" {
		t.Errorf("after a failover, Strip is %t for the cookie %s", d.Strip, d.Policy.Cookie)
	}
}

// fixtureWithAliasPerWorker returns a table in which each worker of /shop has a host group of its own, and
// another application has a custom cookie.
func fixtureWithAliasPerWorker(t fataler, workers int) *fixture {
	w := newFixture()
	settings := fsm.DefaultSettings()
	settings.UseAlias = "false"
	w.apply(t, fsm.Command{Op: fsm.OpSettings, Settings: &settings})
	w.startWithNames(t, 0, "/wiki", "WIKI")
	for i := 1; i <= workers; i++ {
		w.start(t, i, "localhost,host"+strconv.Itoa(i), 100, "/shop")
	}
	return w
}

// Each search visits all host groups, so one search for each of them would take quadratic time.
func TestEqualSessionNamesAreSearchedOnce(t *testing.T) {
	w := fixtureWithAliasPerWorker(t, 3)
	w.startWithNames(t, 4, "/shop", "NEW")
	if d := Decide(w.table, pathRequest("/shop", "NEW=1.w4")); !d.Sticky {
		t.Error("the cookie of the last host group is ignored")
	}
	searches := map[string]int{}
	g, _ := w.table.paths.get("/shop")
	for _, p := range g.hostGroups {
		if u := p.names[0]; u.cache.Load() != nil {
			searches[u.cookie]++
		}
	}
	if want := map[string]int{standardCookie: 1, "NEW": 1}; !maps.Equal(searches, want) {
		t.Errorf("got %v, want %v", searches, want)
	}
}

func BenchmarkSessionNamesOf200HostGroups(b *testing.B) {
	w, f := fixtureWithAliasPerWorker(b, 200), pathRequest("/shop", "JSESSIONID=1.w200")
	var d Decision
	b.ReportAllocs()
	for b.Loop() {
		if d.Decide(w.table, f); !d.Sticky {
			b.Fatal(d.Why)
		}
	}
}
