package clusterstatus

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/problem"
	"github.com/quorate/quorate/internal/textfmt"
)

// disagreementProblems reports, for each balancer, the workers whose session settings do not apply.
func disagreementProblems(a *analysis) (list []api.Problem) {
	state := a.Table.LocalState()
	workers := map[string]map[string][]string{} // by balancer and setting
	for d := range a.Table.Deployments() {
		cfg := &d.Node.Record().Config
		b := state.Balancer(cfg.Balancer)
		if b == nil || cfg.Fixed || cfg.KeepsBalancer || cfg.IsTCP() {
			continue
		}
		for _, setting := range overruledSettings(cfg, b, state.Settings(), d.Context.Application()) {
			if workers[b.Name] == nil {
				workers[b.Name] = map[string][]string{}
			}
			workers[b.Name][setting] = append(workers[b.Name][setting], d.Node.Route)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(workers)) {
		var parts []string
		for setting, routes := range workers[name] {
			slices.Sort(routes)
			parts = append(parts, setting+", unlike "+textfmt.Some(slices.Compact(routes), 3))
		}
		slices.Sort(parts)
		summary := "workers disagree with the settings of the balancer " + name
		list = append(list, api.Problem{Code: problem.WorkersDisagree, Key: name, Summary: summary, Detail: summary + ": it uses " + strings.Join(parts, "; ")})
	}
	return list
}

// overruledSettings returns the settings of b, as NAME=VALUE, for which the worker's own value would treat
// the requests of an application differently. The application is nil if it has no settings.
func overruledSettings(own *fsm.NodeConfig, b *fsm.Balancer, shared *fsm.Settings, app *fsm.Application) (list []string) {
	add := func(name string, value any) { list = append(list, fmt.Sprint(name, "=", value)) }
	if max(own.WaitWorker, 0) != max(b.WaitWorker, 0) && shared.WaitWorker == nil {
		add("WaitWorker", b.WaitWorker)
	}
	// The default number of retries depends on the server, so only their absence is a disagreement.
	if (own.MaxAttempts > 0) != (b.MaxAttempts > 0) && shared.MaxAttempts == nil {
		add("Maxattempts", b.MaxAttempts)
	}
	affinity := &shared.Affinity
	if affinity.Mode == "none" {
		return list
	}
	if own.Sticky != b.Sticky && affinity.Sticky == nil {
		add("StickySession", b.Sticky)
	}
	if isSticky := *cmp.Or(affinity.Sticky, &b.Sticky); !isSticky {
		return list
	}
	isForceOverridden := affinity.Force != nil || (app != nil && app.Failover != nil)
	if own.StickyForce != b.StickyForce && !isForceOverridden {
		add("StickySessionForce", b.StickyForce)
	}
	if own.StickyDrop != b.StickyDrop && affinity.Drop == nil {
		add("StickySessionRemove", b.StickyDrop)
	}
	return list
}
