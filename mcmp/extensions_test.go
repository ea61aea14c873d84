package mcmp

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/fsm"
)

func TestKeepBalancerLeavesSettingsUnchanged(t *testing.T) {
	for _, schema := range []uint16{fsm.MinSchema, fsm.SchemaVersion} {
		r := newTestServer(t, func(r *testServer, _ *Config) {
			r.state, _, _ = fsm.Apply(fsm.New(), fsm.Entry{Schema: schema, Commands: []fsm.Command{{Op: fsm.OpSchema, Version: schema}}})
			r.propose = func(_ context.Context, c fsm.Command) (fsm.Result, error) {
				r.mu.Lock()
				defer r.mu.Unlock()
				if why := r.state.NotYet(&c); why != "" {
					return fsm.Result{}, errors.New(why)
				}
				next, results, err := fsm.Apply(r.state, fsm.Entry{Schema: schema, Commands: []fsm.Command{c}})
				r.state = next
				return results[0], err
			}
		})
		for _, c := range []struct{ fields, cookie string }{
			{"JVMRoute=a1&Port=1&KeepBalancer=yes&StickySessionCookie=FIRST", "FIRST"},
			{"JVMRoute=java&Port=2&StickySessionCookie=SID", "SID"},
			{"JVMRoute=a2&Port=3&KeepBalancer=yes", "SID"},
			{"JVMRoute=a1&Port=1&KeepBalancer=yes&StickySessionCookie=FIRST", "SID"},
		} {
			a := r.roundTrip(t, "CONFIG", "/", c.fields)
			if b := r.State().Balancer("mycluster"); a.status != 200 || b.Cookie != c.cookie {
				t.Errorf("schema %d, %s: %s, %+v", schema, c.fields, a, b)
			}
		}
	}
}

func TestIdleTimeAndSingleWorkerInfo(t *testing.T) {
	r := newTestServer(t, func(_ *testServer, c *Config) {
		c.Idle = func(context.Context, fsm.JVMRoute) time.Duration { return 1500 * time.Millisecond }
	})
	r.register(t, "w1", 8080)
	r.register(t, "w2", 8081)
	for fields, want := range map[string]string{"": "", "&ReportIdle=yes": "Type=DISABLE-APP-RSP&JvmRoute=w1&Idle=1500\n"} {
		if a := r.roundTrip(t, "DISABLE-APP", "/*", "JVMRoute=w1"+fields); a.status != 200 || a.body != want {
			t.Errorf("DISABLE-APP with %q: %s", fields, a)
		}
	}
	for fields, want := range map[string]int{"": 2, "JVMRoute=w2": 1, "JVMRoute=w3": 0} {
		if a := r.roundTrip(t, "INFO", "/", fields); strings.Count(a.body, "Node:") != want || (want > 0 && !strings.Contains(a.body, "Name: w2")) {
			t.Errorf("INFO with %q: %s", fields, a)
		}
	}
}

func TestZoneIsStoredUnlessItIsInvalid(t *testing.T) {
	for zone, isValid := range map[string]bool{"eu-west-1a": true, "a%2Cb": false, strings.Repeat("z", fsm.MaxZoneName+1): false} {
		m, err := parseConfig([]byte("JVMRoute=w1&Zone=" + zone))
		if (err == nil) != isValid || (isValid && m.Config.Zone != zone) {
			t.Errorf("%s: %+v, %v", zone, m.Config, err)
		}
	}
}
