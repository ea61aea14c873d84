package admin

import (
	"cmp"
	"strings"
	"testing"
	"time"
)

func TestDrainWaitsForSessionTimeout(t *testing.T) {
	for _, c := range []struct {
		sessions    *DrainSessions
		given, idle time.Duration
		warning     string
	}{
		{nil, 0, time.Minute, "Set session_timeout in shared.applications"},
		{&DrainSessions{Timeout: 1800}, 0, 30 * time.Minute, ""},
		{&DrainSessions{Timeout: 5}, 0, 5 * time.Second, ""},
		{&DrainSessions{Timeout: 5, Untracked: []string{"/api"}}, 0, time.Minute, "session timeout of /api is unknown"},
		{&DrainSessions{Timeout: 1800, Untracked: []string{"/api"}}, 0, 30 * time.Minute, "of /api"},
		{&DrainSessions{Timeout: 1800}, time.Minute, 30 * time.Minute, "(1m) is shorter than session_timeout (30m)"},
	} {
		d := Drain{Sessions: c.sessions}
		warning := d.SessionWarning(cmp.Or(c.given, c.idle))
		if d.DefaultIdle() != c.idle || !strings.Contains(warning, c.warning) || (warning == "") != (c.warning == "") {
			t.Errorf("%+v: got %s and %q, want %s and %q", c.sessions, d.DefaultIdle(), warning, c.idle, c.warning)
		}
	}
}
