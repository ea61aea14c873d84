package stateview

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

func TestAliasesAreTruncated(t *testing.T) {
	enable := fsm.Command{Op: fsm.OpEnable, Route: "app-1", Contexts: []fsm.Path{"/shop"}}
	for i := range 250 {
		enable.Aliases = append(enable.Aliases, fmt.Sprintf("h%d", i))
	}
	settings := fsm.DefaultSettings()
	s, _, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: 1, Time: 1, Commands: []fsm.Command{
		{Op: fsm.OpSettings, Settings: &settings},
		{Op: fsm.OpConfig, Route: "app-1", Config: &fsm.NodeConfig{Type: "http", Host: "10.0.1.21", Port: 80}},
		enable,
	}})
	if err != nil {
		t.Fatal(err)
	}
	w := WorkerOf(route.Compile(s, route.Options{}), s.Node("app-1"), time.UnixMilli(2))
	if c := w.Contexts[0]; len(c.Aliases) != 100 || c.More != 150 || c.Hosts() != "h0,h1,h2,h3,h4 and 245 more" {
		t.Errorf("%d aliases, %d more: %s", len(c.Aliases), c.More, c.Hosts())
	}
}
