package rollout

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/statetest"
)

func TestLiveVersionFollowsItsWorkersToANewName(t *testing.T) {
	start := func(name fsm.JVMRoute, aliases ...string) []fsm.Command {
		return []fsm.Command{
			{Op: fsm.OpRemove, Route: name, Whole: true},
			{Op: fsm.OpConfig, Route: name, Config: &fsm.NodeConfig{Domain: string(name), Type: "http", Host: string(name) + ".internal", Port: 80}},
			{Op: fsm.OpEnable, Route: name, Aliases: append([]string{"localhost"}, aliases...), Contexts: []fsm.Path{"/shop"}},
		}
	}
	live := fsm.LiveVersion{Path: "/shop", Balancer: "mycluster", Unnamed: true, ByListedNames: true, Target: fsm.WorkerSet{Domains: []string{"green"}}}
	named := fsm.LiveVersion{Path: "/shop", Balancer: "mycluster", Alias: "shop.example"}
	const host = "shop.example"
	for name, c := range map[string]struct {
		later   []fsm.Command
		follows bool
	}{
		"the live worker":         {start("green", host), true},
		"both workers":            {slices.Concat(start("blue", host), start("green", host)), true},
		"only the idle worker":    {start("blue", host), false},
		"an ordinary restart":     {start("green"), false},
		"a new worker":            {start("other", host)[1:], false},
		"a site that had workers": {slices.Concat(start("other", host)[1:], start("green", host)), false},
		"a record of the name":    {append(start("green", host), fsm.SetLiveVersion(&named)), false},
	} {
		s := statetest.MustApply(t, statetest.Newest(t), slices.Concat(start("blue")[1:], start("green")[1:], []fsm.Command{fsm.SetLiveVersion(&live)}, c.later)...)
		copies := copiesForNewNames(s)
		if (len(copies) > 0) != c.follows {
			t.Errorf("%s: got %v", name, copies)
		}
		if len(copies) == 0 {
			continue
		}
		s = statetest.MustApply(t, s, slices.Concat(copies, start("blue", host))...)
		if s.Node("blue").Context("", "/shop").NotLive != fsm.HoldDrain || s.Node("green").Context("", "/shop").NotLive != fsm.HoldNone || copiesForNewNames(s) != nil {
			t.Errorf("%s: the records are %v", name, s.LiveVersions())
		}
	}
}
