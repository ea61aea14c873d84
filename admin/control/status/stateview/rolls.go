package stateview

import (
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/rollout"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
)

// RollsOf lists the rolling deployments of a state, which has no judgement of them.
func RollsOf(s *fsm.State) (list []api.Roll) {
	for _, r := range s.Rolls() {
		list = append(list, RollOf(s, r, nil))
	}
	return list
}

// RollOf describes a rolling deployment of s with a judgement, which can be nil.
func RollOf(s *fsm.State, r *fsm.Roll, v *rollout.Verdict) api.Roll {
	out := api.Roll{Failure: r.Failure, By: r.By, Since: time.UnixMilli(r.Since).UTC(), Workers: []api.RollWorker{},
		Context: string(r.Path), Alias: r.Alias, Run: r.Run,
		Script: r.Script, Artifacts: r.Artifacts, OnlyContext: r.OnlyContext, Domain: r.Domain, Explicit: r.IsExplicit, SkipJudgement: r.SkipsJudgement}
	out.Balancer, out.ToBalancer = r.Balancer, r.ToBalancer
	if names := s.BalancersOf(r); r.Balancer == "" && len(names) == 1 { // a record from before schema version 8 has none
		out.Balancer = names[0]
	}
	out.Qualifier = appid.Qualifier(s, out.ID(), out.Balancer)
	out.Judged = v != nil
	if v == nil {
		v = new(rollout.Verdict)
	}
	out.Harm = v.Harm
	out.Doubt = v.Doubt
	out.New = versionOf(v.New)
	out.Old = versionOf(v.Old)
	out.DoubtSince = v.DoubtSince.UTC()
	out.OldIsWorse = v.OldIsWorse
	out.LongestWait = v.LongestWait.Seconds()
	for _, w := range slices.SortedFunc(slices.Values(r.Workers), func(a, b fsm.RollWorker) int { return textfmt.Natural(string(a.Route), string(b.Route)) }) {
		out.Workers = append(out.Workers, api.RollWorker{Route: string(w.Route), Host: w.Host, Port: w.Port, Alias: w.Alias, Stage: w.Stage.String()})
		switch w.Version() {
		case fsm.NewVersion:
			out.New.Workers = append(out.New.Workers, string(w.Route))
		case fsm.OldVersion:
			out.Old.Workers = append(out.Old.Workers, string(w.Route))
		}
	}
	return out
}
