package admin

import (
	"context"
	"testing"

	"github.com/quorate/quorate/fsm"
)

// Changes still work if the Config has only the callbacks of the first release.
func TestFirstReleaseCallbacksSuffice(t *testing.T) {
	f := newFakeCluster(t)
	url := f.startAPI(t, func(c *Config) {
		o := &c.Operate
		o.Doubts, o.Unconfirmed, o.Unmet, o.Fixed = nil, nil, nil, Fixed{}
		o.Settle = func(_ []byte, now *fsm.Settings) (*fsm.Settings, []SettingChange, error) {
			next := *now
			next.NoContextStatus = 410
			return &next, []SettingChange{{Key: "shared.no_context_status", From: "404", To: "410"}}, nil
		}
		o.Drained = func(context.Context, fsm.JVMRoute, fsm.Path) Drain { return Drain{} }
	})
	if code, got := sendChange(t, "POST", url+"/api/v1/settings", `{"shared": {"no_context_status": 410}}`, "X-Quorate-Request", "1"); code != 200 || got["index"] != 7.0 {
		t.Errorf("settings: %d %v", code, got)
	}
	if now := f.state().Settings().NoContextStatus; now != 410 {
		t.Errorf("the state has %d", now)
	}
	if code, got := sendChange(t, "DELETE", url+"/api/v1/workers/app-1", "", "X-Quorate-Request", "1"); code != 200 {
		t.Errorf("remove: %d %v", code, got)
	}
	if code, got := sendChange(t, "GET", url+"/api/v1/traffic", ""); code != 200 {
		t.Errorf("traffic: %d %v", code, got)
	}
}
