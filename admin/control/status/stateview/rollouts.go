package stateview

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/rollout"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
	"github.com/quorate/quorate/internal/worker/errorrate"
)

// RolloutsOf lists the rollouts of a state, which has no figures for a step in progress.
func RolloutsOf(s *fsm.State) (list []api.Rollout) {
	for _, r := range s.Rollouts() {
		var p rollout.Progress
		if !r.IsAnalyzed() {
			p.Verdict = rollout.VerdictOf(r)
		}
		list = append(list, RolloutOf(s, r, p))
	}
	return list
}

// RolloutOf describes a rollout of s with what a replica knows about its progress.
func RolloutOf(s *fsm.State, r *fsm.Rollout, progress rollout.Progress) api.Rollout {
	if r.SkipsJudgement && progress.Harm+progress.Doubt != "" { // from the last evaluation before the operator overruled it
		progress.Harm = ""
		progress.Doubt = ""
		progress.Waiting = ""
		progress.DoubtSince = time.Time{}
	}
	p := r.Plan
	out := api.Rollout{ID: r.ID, Context: string(r.Path), Alias: r.Alias, Application: appid.OfRollout(s, r).String(), Balancer: r.Balancer, Target: r.Target(),
		State: r.State.String(), Percent: r.Percent(), Step: r.Step, Manual: r.Manual, Since: time.UnixMilli(r.Since).UTC(), By: r.By, Reason: r.Reason,
		Steps: p.Steps, Interval: new(float64(p.Interval) / 1000), MinRequests: &p.MinRequests, MaxErrorIncrease: new(float64(p.MaxErrorIncrease) / 1e6),
		OnFailure: new(p.OnFailure()), PreviewClients: append([]string{}, p.PreviewClients...), PreviewCookie: &p.PreviewCookie,
		New: versionOf(progress.New), Old: versionOf(progress.Old), Waiting: progress.Waiting, Doubt: cmp.Or(progress.Harm, progress.Doubt),
		DoubtSince: progress.DoubtSince.UTC(), SkipJudgement: r.SkipsJudgement, Qualifier: appid.RolloutQualifier(s, r),
	}
	if r.State == fsm.RolloutRolledBack || out.Doubt != "" {
		out.Overrule = overrulingCommand(s, r).String()
	}
	for _, n := range s.LiveNodes() {
		switch {
		case r.ContextOn(n) == nil:
		case r.VersionOf(n) == fsm.NewVersion:
			out.New.Workers = append(out.New.Workers, string(n.Route))
		case r.ContextOn(n).NotLive == fsm.HoldNone:
			out.Old.Workers = append(out.Old.Workers, string(n.Route))
		}
	}
	out.OtherApplications = otherApplications(s, r)
	slices.SortFunc(out.New.Workers, textfmt.Natural)
	slices.SortFunc(out.Old.Workers, textfmt.Natural)
	if r.Deadline != 0 && r.IsAnalyzed() {
		out.Deadline = new(time.UnixMilli(r.Deadline).UTC())
	}
	hasNew := s.HasAvailableWorker(r, fsm.NewVersion, progress.Failed)
	hasOld := s.HasAvailableWorker(r, fsm.OldVersion, progress.Failed)
	isSplit := out.Percent > 0 && out.Percent < 100
	switch {
	case out.Percent > 0 && !hasNew && hasOld:
		out.ActualPercent = new(0)
	case isSplit && hasNew && !hasOld:
		out.ActualPercent = new(100)
	}
	switch {
	case hasNew:
	case r.State == fsm.RolloutComplete:
		out.Waiting = "no worker of " + r.Target() + " is available, so new sessions go to the old version"
	case r.IsAnalyzed():
		out.Waiting = cmp.Or(out.Waiting, rollout.DescribeHolds(s, r))
	}
	return out
}

// overrulingCommand returns the command that continues a rollout that is in doubt or has been rolled back.
func overrulingCommand(s *fsm.State, r *fsm.Rollout) textfmt.CommandLine {
	qualifier := appid.RolloutQualifier(s, r)
	command := func(action string) textfmt.CommandLine {
		return textfmt.Command("quorate", "rollout", action).Operands(appid.OfRollout(s, r).String()).Flag("--balancer", qualifier)
	}
	if r.IsAnalyzed() {
		return command("resume").Switch("--skip-judgement", true)
	}
	start, p := command("start").Flag("--to", r.Domain), &r.Plan
	if r.Domain == "" {
		start = start.Flag("--to-workers", textfmt.CommaList(r.NewWorkers))
	}
	if qualifier == "" && len(s.Balancers()) > 1 {
		start = start.Flag("--balancer", r.Balancer)
	}
	if p.HoldOnFailure {
		start = start.Flag("--on-failure", p.OnFailure())
	}
	return start.Flag("--steps", textfmt.CommaList(p.Steps)).Flag("--interval", (time.Duration(p.Interval)*time.Millisecond).String()).
		Flag("--preview-clients", textfmt.CommaList(p.PreviewClients)).Flag("--preview-cookie", p.PreviewCookie).
		Switch("--manual", r.Manual).Switch("--no-wait", r.Manual).Switch("--reuse-workers", true).Switch("--skip-judgement", true)
}

func versionOf(t errorrate.Tally) api.RolloutVersion {
	round := func(n float64) int64 { return int64(math.Round(n)) }
	return api.RolloutVersion{Workers: []string{}, Requests: round(t.Requests), Failures: round(t.Failures),
		ClientErrors: round(t.ClientErrors), Slow: round(t.Slow), Hung: round(t.Hung), Diverted: round(t.Diverted)}
}

// otherApplications lists the applications that the workers of the new version have beside that of r.
func otherApplications(s *fsm.State, r *fsm.Rollout) []string {
	others := map[appid.ID]bool{}
	for _, n := range s.LiveNodes() {
		if r.VersionOf(n) != fsm.NewVersion || r.ContextOn(n) == nil {
			continue
		}
		for _, v := range n.VHosts {
			host := appid.MainHost(s, v.Aliases, n.Route, n.Config.Host)
			for _, c := range v.Contexts {
				if c.Path != r.Path || !r.Covers(n.Config.Balancer, v.Aliases) {
					others[appid.ID{Host: host, Path: c.Path}] = true
				}
			}
		}
	}
	if len(others) == 0 {
		return nil
	}
	return appid.Strings(slices.SortedFunc(maps.Keys(others), appid.ID.Compare))
}
