package whatif

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/statetest"
)

func TestWarningAboutApplicationsThatLoseAListedHost(t *testing.T) {
	wiki := fsm.Application{Context: "/wiki", Hosts: []string{"portal.example"}, MinWorkers: 1}
	optional := fsm.Application{Context: "/wiki", Hosts: wiki.Hosts}
	listing := func(items ...fsm.Application) fsm.Command {
		settings := fsm.DefaultSettings()
		settings.Applications = items
		return fsm.Command{Op: fsm.OpSettings, Settings: &settings}
	}
	for name, c := range map[string]struct {
		alias         string
		before, after fsm.Command
		warns         bool
	}{
		"a new item":               {"localhost", listing(), listing(wiki), true},
		"min_workers is added":     {"localhost", listing(optional), listing(wiki), true},
		"no min_workers":           {"localhost", listing(), listing(optional), false},
		"an old item":              {"localhost", listing(wiki), listing(wiki, fsm.Application{Context: "/hr"}), false},
		"the worker has the alias": {"portal.example", listing(), listing(wiki), false},
	} {
		s := statetest.MustApply(t, statetest.Newest(t), c.before,
			fsm.Command{Op: fsm.OpConfig, Route: "hr-1", Config: &fsm.NodeConfig{Type: "http", Host: "127.0.0.1", Port: 8080}},
			fsm.Command{Op: fsm.OpEnable, Route: "hr-1", Aliases: []string{c.alias}, Contexts: []fsm.Path{"/hr"}},
			fsm.Command{Op: fsm.OpStatus, Route: "hr-1", Load: 1})
		got := strings.Join(warningsAfter(s, []fsm.Command{c.after}), "\n")
		if strings.Contains(got, "the requests for portal.example no longer reach /hr") != c.warns {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
