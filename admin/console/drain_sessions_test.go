package console

import (
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestDrainDialogWaitsForSessionTimeout(t *testing.T) {
	a := &actionDialog{Now: api.Drain{Idle: 120, Sessions: &api.DrainSessions{Count: 3, Timeout: 1800}}}
	if p := a.Progress(); a.Empty() || p.Quiet != "30m" || a.SessionWarning() != "" {
		t.Errorf("drained: %t, progress %+v, warning %q", a.Empty(), p, a.SessionWarning())
	}
	a.Now.Hold = &api.Hold{Mode: "drain", Idle: 60}
	if !a.Empty() || a.SessionWarning() == "" {
		t.Errorf("with a shorter idle time: drained: %t, warning %q", a.Empty(), a.SessionWarning())
	}
	a.Now.Hold = &api.Hold{Mode: "drain", Idle: 300}
	if p := a.Progress(); a.Empty() || p.Quiet != "5m" {
		t.Errorf("with a stored idle time: drained: %t, progress %+v", a.Empty(), p)
	}
}
