package whatif

import (
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/test/statetest"
)

func TestAccessRuleForATCPListenerIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		allowed, workers, before, after string
		isRefused                       bool
	}{
		"port":                     {after: "{ports: [5432], OFFICE}", isRefused: true},
		"port of an open one":      {allowed: "0.0.0.0/0", after: "{ports: [5432], OFFICE}", isRefused: true},
		"blocklist":                {after: "{ports: [5432], clients: [192.0.2.0/24], action: reject}", isRefused: true},
		"balancer":                 {after: "{when: [{field: registered_balancer, equals: db}], OFFICE}", isRefused: true},
		"all requests":             {after: "{OFFICE}", isRefused: true},
		"listener with its list":   {allowed: "10.0.0.0/8", after: "{OFFICE}"},
		"port for HTTP":            {after: "{ports: [8080], OFFICE}"},
		"path":                     {after: "{path_prefix: /admin, OFFICE}"},
		"balancer with HTTP too":   {workers: "db localhost /", after: "{when: [{field: registered_balancer, equals: db}], OFFICE}"},
		"no restriction":           {after: "{ports: [5432], compress: true}"},
		"beside a general setting": {before: "{compress: true}", after: "{compress: true}, {OFFICE}", isRefused: true},
		"narrower than it was":     {before: "{OFFICE}", after: "{allow_clients: [10.1.0.0/16]}"},
		"beside an earlier other":  {before: "{path_prefix: /admin, OFFICE}", after: "{path_prefix: /admin, OFFICE}, {ports: [5432], OFFICE}", isRefused: true},
	} {
		set := []string{"traffic.listeners[0].address=0.0.0.0:8080", "traffic.listeners[1].address=0.0.0.0:5432", "traffic.listeners[1].balancer=db"}
		if c.allowed != "" {
			set = append(set, "traffic.listeners[1].allowed_cidrs="+c.allowed)
		}
		cfg, err := config.Load(config.Source{Set: set})
		if err != nil {
			t.Fatal(err)
		}
		before := withShared(t, clusterWith(t, statetest.Newest(t), c.workers), "rules: ["+c.before+"]")
		got := tcpRules(&Change{Listeners: cfg.Traffic.Listeners, Before: before, after: withShared(t, before, "rules: ["+c.after+"]")})
		if (len(got) > 0) != c.isRefused {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
