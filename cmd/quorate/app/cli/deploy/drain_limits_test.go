package deploy

import (
	"testing"
	"time"

	"github.com/quorate/quorate/admin/api"
)

func TestDrainLimits(t *testing.T) {
	halfHour := &api.DrainSessions{Timeout: 1800}
	for _, c := range []struct {
		flags         drainer
		sessions      *api.DrainSessions
		idle, timeout time.Duration
	}{
		{drainer{}, nil, time.Minute, 30 * time.Minute},
		{drainer{}, halfHour, 30 * time.Minute, 2 * time.Hour},
		{drainer{idleGiven: true}, halfHour, 0, 30 * time.Minute},
		{drainer{idleGiven: true, idle: time.Hour}, nil, time.Hour, 4 * time.Hour},
		{drainer{timeout: time.Second}, halfHour, 30 * time.Minute, time.Second},
	} {
		if idle, timeout := c.flags.limits(api.Drain{Sessions: c.sessions}); idle != c.idle || timeout != c.timeout {
			t.Errorf("%+v: got %s and %s", c, idle, timeout)
		}
	}
}
