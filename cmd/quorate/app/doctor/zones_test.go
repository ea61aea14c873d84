package doctor

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/raftnode"
	"github.com/quorate/quorate/test/statetest"
)

func TestCheckZones(t *testing.T) {
	worker := func(name fsm.JVMRoute, host, zone string) fsm.Command {
		return fsm.Command{Op: fsm.OpConfig, Route: name, Config: &fsm.NodeConfig{Type: "http", Host: host, Port: 80, Zone: zone}}
	}
	settings := fsm.DefaultSettings()
	settings.Zones = []fsm.Zone{{Name: "dc1", Networks: []string{"10.1.0.0/16"}}}
	define := fsm.Command{Op: fsm.OpSettings, Origin: fsm.FromOperator, Settings: &settings}
	inside, outside, misnamed := worker("w1", "10.1.0.1", ""), worker("w2", "10.2.0.1", ""), worker("w3", "10.1.0.3", "dc9")

	for name, c := range map[string]struct {
		commands []fsm.Command
		members  []raftnode.Member
		want     []string // the beginning of each finding
	}{
		"no zones": {[]fsm.Command{inside}, []raftnode.Member{{Name: "lb1"}}, nil},
		"names without zones": {[]fsm.Command{misnamed}, []raftnode.Member{{Name: "lb1", Report: raftnode.Report{Zone: "dc9"}}},
			[]string{"warn zone dc9: is named by lb1, w3, but ignored"}},
		"named zones":    {[]fsm.Command{define, worker("w4", "10.2.0.4", "dc1")}, []raftnode.Member{{Name: "lb1", Zone: "dc1", Report: raftnode.Report{Zone: "dc1"}}}, []string{"ok zones"}},
		"expired worker": {[]fsm.Command{misnamed, {Op: fsm.OpExpire, Origin: fsm.FromSystem, Route: "w3"}}, nil, nil},
		"all in zones":   {[]fsm.Command{inside, define}, []raftnode.Member{{Name: "lb1", Zone: "dc1"}}, []string{"ok zones: all replicas and workers have a zone. Summary"}},
		"some outside": {[]fsm.Command{inside, outside, misnamed, define}, []raftnode.Member{{Name: "lb1", Zone: "dc1"}, {Name: "lb2"}, {Name: "lb3", ZoneUnknown: true}},
			[]string{"warn zone dc9: is named by w3,", "warn replicas without a zone: lb2.", "warn replicas of unknown zone: lb3.", "warn workers without a zone: w2."}},
	} {
		state := statetest.MustApply(t, statetest.Newest(t), c.commands...)
		var status api.Status
		if len(state.Settings().Zones) > 0 {
			status.Zones = &api.Zones{Summary: "Summary"}
		}
		var x report
		x.checkZones(status, c.members, state)
		if !slices.EqualFunc(x.findings, c.want, func(f api.Finding, want string) bool {
			return strings.HasPrefix(f.Result+" "+f.What+": "+f.Detail, want)
		}) {
			t.Errorf("%s: %+v", name, x.findings)
		}
	}
}
