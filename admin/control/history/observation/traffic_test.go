package observation

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/counters"
	"github.com/quorate/quorate/internal/worker/outcome"
)

func TestTrafficIsCountedOncePerMinuteAndApplication(t *testing.T) {
	dir := t.TempDir()
	s := newTestStore(t, dir, "lb1", Retention{})
	shop, blog := appid.ID{Host: "shop.example", Path: "/"}, appid.ID{Host: "blog.example", Path: "/"}
	var n, failed uint64
	m := &TrafficMeter{Store: s, TakeTrouble: func(appid.ID) map[string]counters.Trouble { return nil }}
	m.Totals = func() map[appid.ID]counters.Responses {
		return map[appid.ID]counters.Responses{
			shop: {Class: [6]uint64{2: n, 5: failed}, Outcomes: outcome.Counts{outcome.Served: n, outcome.WorkerError: failed}},
			blog: {Class: [6]uint64{2: n, 4: n}, Abandoned: n, Outcomes: outcome.Counts{outcome.Served: n, outcome.ClientLeft: n}},
			{}:   {Class: [6]uint64{4: n}, Outcomes: outcome.Counts{outcome.Refused: n}},
		}
	}
	describe := func() string {
		play(t, s, 1, 0, nil)
		var list []string
		for minute := range NewReader(dir).Minutes(second(0), second(200)) {
			for _, x := range minute.Traffic {
				list = append(list, fmt.Sprintf("%d %s%s %d/%d/%d", minute.Start.Minute(), x.Host, x.Context, x.Requests, x.ClientErrors, x.ServerErrors))
			}
		}
		return strings.Join(list, ", ")
	}
	for ; n <= 75; n++ {
		if n == 65 {
			failed = 4
		}
		s.Add(second(int(n)), nil)
		m.Tick(second(int(n)))
	}
	want := "0  60/60/0, 0 blog.example/ 120/0/0, 0 shop.example/ 60/0/0, 1 shop.example/ 14/0/4"
	if got := describe(); got != want {
		t.Errorf("failures are written early:\n%s\nwant %s", got, want)
	}
	m.Flush(second(76))
	want += ", 1  16/16/0, 1 blog.example/ 32/0/0, 1 shop.example/ 6/0/0"
	if got := describe(); got != want {
		t.Errorf("%s\nwant %s", got, want)
	}
}

// The workers are compared at the end of the minute, even if all requests have been written before.
func TestTrafficKeepsOutcomesLatencyAndWorkers(t *testing.T) {
	dir := t.TempDir()
	s := newTestStore(t, dir, "lb1", Retention{})
	shop := appid.ID{Path: "/shop"}
	totals := counters.Responses{Class: [6]uint64{2: 20}, Outcomes: outcome.Counts{outcome.Served: 11, outcome.Incomplete: 9}}
	totals.Latency[1], totals.Latency[6] = 19, 1
	m := &TrafficMeter{
		Store:  s,
		Totals: func() map[appid.ID]counters.Responses { return map[appid.ID]counters.Responses{shop: totals} },
		TakeTrouble: func(appid.ID) map[string]counters.Trouble {
			return map[string]counters.Trouble{"a": {Failed: 9}, "b": {Slow: 1}}
		},
		Loads: func() map[appid.ID]map[string]uint64 { return map[appid.ID]map[string]uint64{shop: {"a": 10, "b": 10}} },
	}
	for n := range 61 {
		s.Add(second(n), nil)
		m.Tick(second(n))
	}
	play(t, s, 1, 0, nil)
	var list []Traffic
	for minute := range NewReader(dir).Minutes(second(0), second(59)) {
		list = append(list, minute.Traffic...)
	}
	const want = `[{"context":"/shop","requests":20,"outcomes":{"incomplete":9,"served":11},"latency":[0,19,0,0,0,0,1]},` +
		`{"context":"/shop","requests":0,"slow":1,"standouts":[{"worker":"a","failed":9}]}]`
	if got, err := json.Marshal(list); string(got) != want {
		t.Errorf("%s, %v", got, err)
	}
}

func TestAbandonedRequestsAreCountedOnceAndNotAsClientErrors(t *testing.T) {
	before := counters.Responses{Class: [6]uint64{4: 10}, Abandoned: 4}
	for name, c := range map[string]struct{ total4xx, totalAbandoned, clientErrors, abandoned uint64 }{
		"no change":                 {10, 4, 0, 0},
		"both have grown":           {15, 6, 3, 2},
		"status is not counted yet": {10, 5, 0, 1},
		"totals have started again": {12, 1, 11, 1},
	} {
		got := trafficBetween(before, counters.Responses{Class: [6]uint64{4: c.total4xx}, Abandoned: c.totalAbandoned})
		if got.ClientErrors != c.clientErrors || got.Abandoned != c.abandoned {
			t.Errorf("%s: got %+v, want %d client errors and %d abandoned", name, got, c.clientErrors, c.abandoned)
		}
	}
}

func TestTotalsCanStartAgain(t *testing.T) {
	before := counters.Responses{Class: [6]uint64{2: 1, 5: 1}, Outcomes: outcome.Counts{outcome.Served: 1, outcome.WorkerError: 1}}
	after := counters.Responses{Class: [6]uint64{2: 3}, Outcomes: outcome.Counts{outcome.Served: 3}}
	if got := trafficBetween(before, after); got.Requests != 3 || got.ServerErrors != 0 {
		t.Errorf("%+v", got)
	}
}

func TestOverrideOfAllApplications(t *testing.T) {
	all := func(op fsm.Op) fsm.Command { return fsm.Command{Op: op, Whole: true} }
	one := func(op fsm.Op) fsm.Command { return fsm.Command{Op: op, Contexts: []fsm.Path{"/a"}} }
	for want, messages := range map[string][]fsm.Command{
		"STOP":            {one(fsm.OpEnable), all(fsm.OpStop)},
		"DISABLE STOP/a":  {all(fsm.OpDisable), one(fsm.OpStop)},
		"STOP ENABLE/a":   {all(fsm.OpStop), one(fsm.OpEnable)},
		"CONFIG ENABLE/a": {all(fsm.OpRemove), {Op: fsm.OpConfig}, one(fsm.OpEnable)}, // a restart
	} {
		var o Overrides
		for _, c := range messages {
			o.Add(c)
		}
		var got []string
		for _, e := range o.Conditions() {
			got = append(got, e.Code+e.Context)
		}
		wantEqual(t, "overrides", strings.Join(got, " "), want)
	}
}

func TestOverridesKeepTheLatestMessageOfEachApplication(t *testing.T) {
	var o Overrides
	for _, c := range []fsm.Command{{Op: fsm.OpConfig}, {Op: fsm.OpEnable, Contexts: []fsm.Path{"/a"}}, {Op: fsm.OpEnable, Contexts: []fsm.Path{"/b"}},
		{Op: fsm.OpStatus, Load: 50}, {Op: fsm.OpStop, Contexts: []fsm.Path{"/a"}}} {
		c.Route = "w1"
		o.Add(c)
	}
	var got []string
	for _, e := range o.Conditions() {
		got = append(got, e.Code+e.Context)
	}
	if strings.Join(got, " ") != "CONFIG ENABLE/b STOP/a" {
		t.Error(got)
	}
	o.End("w1")
	if left := o.Conditions(); left != nil {
		t.Error(left)
	}
}

func TestTroubleIsRecordedWithoutNewRequests(t *testing.T) {
	shop := appid.ID{Path: "/shop"}
	for trouble, want := range map[counters.Trouble]Traffic{
		{Slow: 1}:   {Context: "/shop", Slow: 1},
		{Failed: 9}: {Context: "/shop", Standouts: []Standout{{Worker: "a", Failed: 9}}},
	} {
		dir := t.TempDir()
		m := &TrafficMeter{
			Store:       newTestStore(t, dir, "lb1", Retention{}),
			Totals:      func() map[appid.ID]counters.Responses { return map[appid.ID]counters.Responses{shop: {}} },
			TakeTrouble: func(appid.ID) map[string]counters.Trouble { return map[string]counters.Trouble{"a": trouble} },
			Loads:       func() map[appid.ID]map[string]uint64 { return map[appid.ID]map[string]uint64{shop: {"a": 10, "b": 10}} },
		}
		m.Store.Add(epoch, nil)
		m.Tick(epoch)
		m.Flush(second(1))
		mustSucceed(t, m.Store.Flush())
		wantEqual(t, "minutes", slices.Collect(NewReader(dir).Minutes(epoch, second(1))), []Minute{{epoch, []Traffic{want}}})
	}
}

func TestLowerLatencyCountShowsThatTotalsStartedAgain(t *testing.T) {
	var before, after counters.Responses
	before.Latency[0], after.Latency[1] = 1, 2
	wantEqual(t, "latency", trafficBetween(before, after).Latency, []uint64{0, 2})
}

func TestTrafficKeepsDisruptionsWhoseRequestsAreAlreadyWritten(t *testing.T) {
	dir := t.TempDir()
	s := newTestStore(t, dir, "lb1", Retention{})
	want := counters.Disruptions{
		Moves:    []counters.Move{{Worker: "a", Sessions: 1, Requests: 2, First: 3}},
		Refusals: []counters.Refusal{{Status: 403, Setting: "s", Rule: "r", RuleID: "i", Requests: 4, First: 5}},
	}
	m := &TrafficMeter{
		Store:           s,
		Totals:          func() map[appid.ID]counters.Responses { return map[appid.ID]counters.Responses{{Path: "/shop"}: {}} },
		TakeTrouble:     func(appid.ID) map[string]counters.Trouble { return nil },
		TakeDisruptions: func(appid.ID) counters.Disruptions { return want },
	}
	s.Add(second(0), nil)
	m.Tick(second(0))
	m.Flush(second(1))
	mustSucceed(t, s.Flush())
	wantEqual(t, "minutes", slices.Collect(NewReader(dir).Minutes(epoch, second(1))), []Minute{{epoch, []Traffic{{Context: "/shop", Disruptions: want}}}})
}
