package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestTCPApplicationRefusesTheSettingsOfHTTP(t *testing.T) {
	for keys, want := range map[string]string{
		"context: /tcp:db, balancer: db, min_workers: 2, slow_start: 1m, balancing: least_requests, locality: off": "",
		"context: /tcp:db, health_check: {path: /primary, port: 8008}, rollout: {steps: [100]}":                    "",
		"context: /tcp:db, connect_check: true, balancing: client_hash":                                            "",

		"context: /shop, connect_check: true":                "applies only to TCP workers",
		"context: /tcp:db, health_check: {path: /primary}":   "port: auto: is required for TCP workers",
		"context: /tcp:db, hosts: [db.example]":              "applies only to HTTP",
		"context: /tcp:db, session_timeout: 5m":              "session_timeout: 5m: applies only to HTTP",
		"context: /tcp:db, concurrency: {total: 5}":          "applies only to HTTP",
		"context: /tcp:db, worker_tls: {verify: none}":       "applies only to HTTP",
		"context: /tcp:db/, failover: false":                 "failover: false: applies only to HTTP",
		"context: /tcp:db, rollout: {preview_cookie: 'a=b'}": "applies only to HTTP",
		"context: /tcp:db, balancer: other":                  "contradicts the context /tcp:db",
		"context: /tcp:DB":                                   "must end with the name of a balancer",
	} {
		_, err := LoadShared("q.yaml", []byte("shared: {applications: [{"+keys+"}]}"))
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
	}
}

func TestPrintedTCPSettingsLoadAgain(t *testing.T) {
	c, err := LoadShared("q.yaml", []byte(`shared:
  workers: [{name: db-1, url: "tcp://10.0.0.5:5432", balancer: db}]
  applications: [{context: "/tcp:db", min_workers: 1}]
`))
	if err != nil {
		t.Fatal(err)
	}
	again, err := LoadShared("q.yaml", c.Shared.Text())
	if err != nil {
		t.Fatal(err)
	}
	if changes := Differences(c.Shared, again.Shared); len(changes) > 0 {
		t.Errorf("got %+v", changes)
	}
}

func TestTeamConfiguresOnlyItsOwnTCPApplication(t *testing.T) {
	for context, want := range map[string]string{"/tcp:shop": "", "/tcp:blog": "belongs to the balancer blog"} {
		_, got := loadCompany(t, map[string]string{"teams/shop.yaml": "applications: [{context: '" + context + "', min_workers: 2}]"})
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", context, got, want)
		}
	}
}

func TestRulesDoNotMatchThePortOfATCPListener(t *testing.T) {
	c, err := Load(Source{Set: []string{"traffic.listeners[1].address=127.0.0.1:5432", "traffic.listeners[1].balancer=db"}})
	if err != nil {
		t.Fatal(err)
	}
	for port, want := range map[int]int{8080: 0, 5432: 1} {
		if got := c.Unmet([]Rule{{Ports: []int{port}, Action: "reject"}}); len(got) != want {
			t.Errorf("port %d: got %q", port, got)
		}
	}
}

func TestMisspelledBalancerOfATCPListenerGetsAWarning(t *testing.T) {
	for _, c := range []struct {
		listeners []string
		isWarned  bool
	}{{[]string{"bd"}, true}, {[]string{"db"}, false}, {[]string{"db", "registered"}, false}, {nil, false}} {
		set := []string{"shared.workers[0].name=db1", "shared.workers[0].url=tcp://10.0.0.5:5432", "shared.workers[0].balancer=db"}
		for i, balancer := range c.listeners {
			listener := indexPath("traffic.listeners", i)
			set = append(set, fmt.Sprint(listener, ".address=127.0.0.1:", 5432+i), listener+".balancer="+balancer)
		}
		got := strings.Join(mustLoad(t, Source{Set: set}).Warnings, "\n")
		if strings.Contains(got, "no listener has db; check the spelling") != c.isWarned {
			t.Errorf("listeners for %q: warnings %q", c.listeners, got)
		}
	}
}
