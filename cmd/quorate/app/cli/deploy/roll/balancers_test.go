package roll

import (
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
)

func TestRecordWithoutABalancerHasThoseOfItsRegisteredWorkers(t *testing.T) {
	s := &snapshot{byName: map[string]*api.Worker{"stage-1": {Balancer: "staging"}, "prod-1": {Balancer: "production"}}}
	all := []api.RollWorker{{Route: "stage-1"}, {Route: "prod-1"}, {Route: "absent"}}
	recorded := api.Roll{Workers: all,
		Balancer: "staging"}
	for name, c := range map[string]struct {
		record api.Roll
		want   []string
	}{
		"a recorded balancer": {recorded, []string{"staging"}},
		"registered workers":  {api.Roll{Workers: all}, []string{"production", "staging"}},
		"an absent worker":    {api.Roll{Workers: all[2:]}, nil},
	} {
		if got := recordedBalancers(s, c.record); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestOnlyListedWorkersOrAnEarlierRunCanSpanBalancers(t *testing.T) {
	shop := []api.Context{{Path: "/shop"}}
	s := newSnapshot(api.Workers{AnyHost: true, Workers: []api.Worker{
		{Route: "prod-1", Balancer: "prod", Domain: "blue", Contexts: shop},
		{Route: "stage-1", Balancer: "stage", Contexts: shop},
	}})
	record := func(routes ...string) (r api.Roll) {
		r.Context = "/shop"
		for _, route := range routes {
			r.Workers = append(r.Workers, api.RollWorker{Route: route})
		}
		return r
	}
	prod, stage, both := record("prod-1"), record("stage-1"), record("prod-1", "stage-1")
	const ambiguous = "--balancer stage"
	for name, c := range map[string]struct {
		options   Options
		records   []api.Roll // of the runs that can be continued
		balancers string
		advised   string // the balancer that the advice names
		err       string
	}{
		"no selection":               {err: ambiguous},
		"a balancer":                 {options: Options{Balancer: "stage"}, balancers: "stage", advised: "stage"},
		"a domain":                   {options: Options{Domain: "blue"}, balancers: "prod", advised: "prod"},
		"listed workers":             {options: Options{Workers: []string{"prod-1", "stage-1"}}, balancers: "prod stage"},
		"an earlier run":             {records: []api.Roll{stage}, balancers: "stage", advised: "stage"},
		"two earlier runs":           {records: []api.Roll{prod, stage}, err: ambiguous},
		"the run of a balancer":      {options: Options{Balancer: "stage"}, records: []api.Roll{prod, stage}, balancers: "stage", advised: "stage"},
		"the run of a domain":        {options: Options{Domain: "blue"}, records: []api.Roll{prod, stage}, balancers: "prod", advised: "prod"},
		"a run in both":              {records: []api.Roll{both}, balancers: "prod stage"},
		"a run in both and the flag": {options: Options{Balancer: "prod"}, records: []api.Roll{both}, err: "the earlier run has workers in prod, stage"},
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
