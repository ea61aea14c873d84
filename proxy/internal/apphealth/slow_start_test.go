package apphealth

import (
	"log/slog"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/proxy/route"
)

func TestRecoveryStartsRamp(t *testing.T) {
	for previous, want := range map[string]bool{route.HealthUnhealthy: true, route.HealthEjected: true, route.HealthOutlier: false} {
		settings := fsm.DefaultSettings()
		settings.Applications = []fsm.Application{{Context: "/shop", SlowStart: time.Hour.Milliseconds()}}
		state, _, err := fsm.Apply(fsm.New(), fsm.Entry{Schema: 1, Time: 1000, Commands: []fsm.Command{
			{Op: fsm.OpSchema, Version: fsm.SchemaVersion},
			{Op: fsm.OpConfig, Route: "w1", Config: &fsm.NodeConfig{Type: "http", Host: "10.0.0.1", Port: 8080}},
			{Op: fsm.OpEnable, Route: "w1", Aliases: []string{"localhost"}, Contexts: []fsm.Path{"/shop"}},
			{Op: fsm.OpStatus, Route: "w1", Load: 100},
			{Op: fsm.OpSettings, Settings: &settings},
		}})
		if err != nil {
			t.Fatal(err)
		}
		table, m := route.Compile(state, route.Options{}), Monitor{Log: slog.New(slog.DiscardHandler)}
		for d := range table.Deployments() {
			d.Context.SetHealth(&route.Health{State: previous})
			m.publish(&member{Deployment: d}, time.Now())
		}
		if ramps := table.SlowStart("w1", time.Now().UnixMilli()); (len(ramps) > 0) != want {
			t.Errorf("slow start after the state %s: %v", previous, ramps)
		}
	}
}
