package roll

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin"
)

func TestRecordWithoutABalancerHasThoseOfItsRegisteredWorkers(t *testing.T) {
	s := &snapshot{byName: map[string]*admin.Worker{"stage-1": {Balancer: "staging"}, "prod-1": {Balancer: "production"}}}
	all := []admin.RollWorker{{Route: "stage-1"}, {Route: "prod-1"}, {Route: "absent"}}
	recorded := admin.Roll{Workers: all}
	recorded.Balancer = "staging"
	for name, c := range map[string]struct {
		record admin.Roll
		want   []string
	}{
		"a recorded balancer": {recorded, []string{"staging"}},
		"registered workers":  {admin.Roll{Workers: all}, []string{"production", "staging"}},
		"an absent worker":    {admin.Roll{Workers: all[2:]}, nil},
	} {
		if got := recordedBalancers(s, c.record); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestOnlyListedWorkersOrAnEarlierRunCanSpanBalancers(t *testing.T) {
	shop := []admin.Context{{Path: "/shop"}}
	s := newSnapshot(admin.Workers{AnyHost: true, Workers: []admin.Worker{
		{Route: "prod-1", Balancer: "prod", Domain: "blue", Contexts: shop},
		{Route: "stage-1", Balancer: "stage", Contexts: shop},
	}})
	record := func(routes ...string) (r admin.Roll) {
		r.Context = "/shop"
		for _, route := range routes {
			r.Workers = append(r.Workers, admin.RollWorker{Route: route})
		}
		return r
	}
	prod, stage, both := record("prod-1"), record("stage-1"), record("prod-1", "stage-1")
	const ambiguous = "--balancer stage"
	for name, c := range map[string]struct {
		options   Options
		records   []admin.Roll // of the runs that can be continued
		balancers string
		advised   string // the balancer that the advice names
		err       string
	}{
		"no selection":               {err: ambiguous},
		"a balancer":                 {options: Options{Balancer: "stage"}, balancers: "stage", advised: "stage"},
		"a domain":                   {options: Options{Domain: "blue"}, balancers: "prod", advised: "prod"},
		"listed workers":             {options: Options{Workers: []string{"prod-1", "stage-1"}}, balancers: "prod stage"},
		"an earlier run":             {records: []admin.Roll{stage}, balancers: "stage", advised: "stage"},
		"two earlier runs":           {records: []admin.Roll{prod, stage}, err: ambiguous},
		"the run of a balancer":      {options: Options{Balancer: "stage"}, records: []admin.Roll{prod, stage}, balancers: "stage", advised: "stage"},
		"the run of a domain":        {options: Options{Domain: "blue"}, records: []admin.Roll{prod, stage}, balancers: "prod", advised: "prod"},
		"a run in both":              {records: []admin.Roll{both}, balancers: "prod stage"},
		"a run in both and the flag": {options: Options{Balancer: "prod"}, records: []admin.Roll{both}, err: "the earlier run has workers in prod, stage"},
	} {
		d := Deployment{Options: c.options}
		d.Application.Path = "/shop"
		err := d.selectBalancers(s, c.records, c.records != nil)
		if c.err != "" {
			if err == nil || !strings.Contains(err.Error(), c.err) {
				t.Errorf("%s: got the error %v, want %q", name, err, c.err)
			}
			continue
		}
		if err != nil || strings.Join(d.balancers, " ") != c.balancers || d.Balancer != c.advised {
			t.Errorf("%s: got %v, the advice for %q and %v, want %s and %q", name, d.balancers, d.Balancer, err, c.balancers, c.advised)
		}
	}
}
