package sharedsettings

import (
	"reflect"
	"strings"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
)

func TestApplicationsReachTheLog(t *testing.T) {
	c, err := config.LoadShared("q.yaml", []byte(`shared:
  applications:
    - context: /shop/
      hosts: [Shop.Example., "*.bücher.example"]
      balancer: blue
      min_workers: 2
      health_check: {path: "/shop/ready?full=1", port: 9000, host: shop.example, interval: 4s, timeout: 1s, rise: 4, fall: 5, expect: [200, 204], headers: {X-A: b}}
      outlier_detection: true
      slow_start: 30s
      balancing: least_requests
      session_timeout: 30m
    - {context: /, health_check: {path: /ready}}
`))
	if err != nil {
		t.Fatal(err)
	}
	want := []fsm.Application{{
		Context: "/shop", Hosts: []string{"shop.example", "*.xn--bcher-kva.example"}, Balancer: "blue", MinWorkers: 2,
		HealthCheck: fsm.HealthCheck{Path: "/shop/ready?full=1", Port: 9000, Host: "shop.example", Interval: 4000, Timeout: 1000, Rise: 4, Fall: 5, Expect: []int{200, 204},
			Headers: []fsm.Header{{Name: "X-A", Value: "b"}}},
		OutlierDetection: true, SlowStart: 30_000, LeastRequests: true, SessionTimeout: 1_800_000,
	}, {
		Context: "/", HealthCheck: fsm.HealthCheck{Path: "/ready", Interval: 5000, Timeout: 2000, Rise: 2, Fall: 3},
	}}
	s := FromConfig(c.Shared, 1)
	if !reflect.DeepEqual(s.Applications, want) {
		t.Errorf("in the log: %+v, want %+v", s.Applications, want)
	}
	if back := ToConfig(s).Applications; !reflect.DeepEqual(back, c.Shared.Applications) {
		t.Errorf("converted back to %+v", back)
	}
	if sent, err := config.LoadShared("body", c.SharedText()); err != nil || !reflect.DeepEqual(sent.Shared.Applications, c.Shared.Applications) {
		t.Errorf("%s does not load to the same applications: %v", c.SharedText(), err)
	}
	if err := CheckShared(c); err != nil {
		t.Error(err)
	}
}

func TestInvalidApplications(t *testing.T) {
	for items, want := range map[string]string{
		"{min_workers: 1}":                                          "shared.applications[0].context",
		"{context: shop}":                                           "must be a path that starts with /",
		"{context: /a, hosts: []}":                                  "must not be empty",
		"{context: /a}, {context: /a/}":                             "is already configured by shared.applications[0]",
		"{context: /a, hosts: [x, y]}, {context: /a, hosts: [Y]}":   "is already configured by shared.applications[0]",
		"{context: /a, balancing: random}":                          "must be auto, round_robin, least_requests or client_hash",
		"{context: /a, health_check: {port: 9000}}":                 "health_check.path",
		"{context: /a, health_check: {path: /a, interval: 0s}}":     "must be at least 100ms",
		"{context: /a, health_check: {path: /a, expect: []}}":       "must not be empty",
		"{context: /a, health_check: {path: /a, expect: [200, 9]}}": "expect[1]",
		"{context: /a, health_check: {path: /a, expect: [2xx]}}":    "must be an integer from 200 to 599",
		"{context: /a, health_check: {path: /a, port: -1}}":         "must be auto or an integer from 1 to 65535",
		"{context: /a, health_check: {path: /a, fall: -1}}":         "must be an integer from 1 to",
	} {
		if _, err := config.LoadShared("q.yaml", []byte("shared: {applications: ["+items+"]}")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", items, err, want)
		}
	}
}
