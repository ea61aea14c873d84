package stateview

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/test/statetest"
)

func TestOutageNamesItsSiteAndItsLastWorker(t *testing.T) {
	settings := fsm.DefaultSettings()
	settings.Sites = []fsm.Site{{Hosts: []string{"a.example"}, Path: "/wiki/en", Balancer: "wiki"}}
	outage := fsm.Command{Op: fsm.OpOutage, Route: "w1", Context: "/wiki", Aliases: []string{"a.example"},
		Config: &fsm.NodeConfig{Balancer: "wiki"}, Load: int(fsm.Enabled), Reason: "expired"}
	s := statetest.MustApply(t, statetest.Newest(t), fsm.Command{Op: fsm.OpSettings, Settings: &settings}, outage)
	wantEqual(t, "outages", OutagesOf(s), []api.Outage{{
		Host:     "a.example",
		Context:  "/wiki",
		SitePath: "/wiki/en",
		Aliases:  []string{"a.example"},
		Balancer: "wiki",
		Worker:   "w1",
		Since:    time.UnixMilli(s.Outages()[0].Since).UTC(),
		Why:      "its last worker, w1, expired",
	}})
}

func TestAliasesOfAnOutageAreTruncated(t *testing.T) {
	outage := fsm.Command{Op: fsm.OpOutage, Context: "/shop", Config: &fsm.NodeConfig{}, Load: int(fsm.Enabled)}
	for i := range api.MostAliases + 2 {
		outage.Aliases = append(outage.Aliases, fmt.Sprintf("h%d", i))
	}
	got := OutagesOf(statetest.MustApply(t, statetest.Newest(t), outage))[0]
	wantEqual(t, "shown aliases", len(got.Aliases), api.MostAliases)
	wantEqual(t, "further aliases", got.More, 2)
}
