package api

import (
	"strings"
	"testing"
	"time"
)

func TestDrainWaitsForSessionTimeout(t *testing.T) {
	const halfHour = 30 * time.Minute
	shop := []string{"/shop"}
	for name, c := range map[string]struct {
		drain           Drain
		idle            time.Duration
		reason, warning string
	}{
		"no sessions":                {Drain{}, time.Minute, "", ""},
		"sessions without a timeout": {Drain{UntimedSessions: shop}, halfHour, "/shop has sessions and no session_timeout", ""},
		"a timeout":                  {Drain{Sessions: &DrainSessions{Timeout: 5}}, 5 * time.Second, "that is the session_timeout", ""},
		"a timeout beside an application without sessions": {
			Drain{Sessions: &DrainSessions{Timeout: 5, Untracked: []string{"/api"}}}, time.Minute, "", ""},
		"a short timeout beside sessions without one": {
			Drain{Sessions: &DrainSessions{Timeout: 5, Untracked: shop}, UntimedSessions: shop}, halfHour, "/shop has sessions and no session_timeout", ""},
		"a long timeout beside sessions without one": {
			Drain{Sessions: &DrainSessions{Timeout: 3600, Untracked: shop}, UntimedSessions: shop}, time.Hour, "that is the session_timeout", ""},
		"a stored time below the timeout": {Drain{Hold: &Hold{Idle: 60}, Sessions: &DrainSessions{Timeout: 1800}},
			time.Minute, "that idle time is stored with the drain", "(1m) is shorter than session_timeout (30m)"},
		"no idle time": {Drain{Hold: &Hold{Idle: NoIdle}, UntimedSessions: shop},
			0, "that idle time is stored with the drain", "(0s) is shorter than the assumed session timeout (30m)"},
	} {
		t.Run(name, func(t *testing.T) {
			wantEqual(t, "the idle time", c.drain.RequiredIdle(), c.idle)
			wantEqual(t, "the reason", c.drain.IdleReason(), c.reason)
			if got := c.drain.SessionWarning(c.idle); !strings.Contains(got, c.warning) || (got == "") != (c.warning == "") {
				t.Errorf("got the warning %q, want %q", got, c.warning)
			}
		})
	}
}
