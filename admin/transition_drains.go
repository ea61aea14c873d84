package admin

import (
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/appid"
	"github.com/quorate/quorate/internal/textfmt"
)

// Until the upgrade from 0.8.0 is finalized, a rollout drains the version that has lost. This file keeps
// operators' commands from ending or replacing those drains by accident. It has no effect afterwards.

// drainedVersions returns the versions of a worker that a rollout has drained or held.
func drainedVersions(st *fsm.State, r fsm.JVMRoute) (list []LosingVersion) {
	for _, h := range st.LosingHolds(r) {
		release := textfmt.Command("quorate", "release").Operands(string(r)).Flag("--context", h.Alias+string(h.Path))
		list = append(list, LosingVersion{Context: string(h.Path), Alias: h.Alias, Reason: h.Hold.Reason, Command: release.String(), Drained: true})
	}
	return list
}

// contextReleases returns the commands that end the drains and holds of a worker's applications. It omits
// each command that would end the drain of a rollout.
func contextReleases(st *fsm.State, r fsm.JVMRoute) (commands []fsm.Command) {
	losing := st.LosingHolds(r)
	keepsLosersOut := func(c fsm.Command) bool {
		after, result := fsm.Preview(st, c)
		return result.Code == fsm.OK && slices.Equal(after.LosingHolds(r), losing)
	}
	for _, h := range st.EffectiveIntent(r).Contexts { // sorted by path
		release := fsm.Command{Op: fsm.OpRelease, Origin: fsm.FromOperator, Route: r, Context: h.Path}
		if slices.ContainsFunc(losing, func(l fsm.ContextHold) bool { return l.Path == h.Path }) {
			release.Alias = h.Alias // it can be the hold of another site
			if h.Hold.IsByRollout() || !keepsLosersOut(release) {
				continue
			}
		}
		commands = append(commands, release)
	}
	return slices.CompactFunc(commands, func(a, b fsm.Command) bool { return a.Context == b.Context && a.Alias == b.Alias })
}

// aliasOfRolloutHold returns the alias under which a rollout has drained or held the one context that c
// selects, or "". A command with another alias, or without one, would add a second hold, which the next
// rollout would not end.
func aliasOfRolloutHold(st *fsm.State, c *fsm.Command) string {
	n, i := st.Node(c.Route), st.EffectiveIntent(c.Route)
	if n == nil || (c.Alias == "" && len(appid.DeploymentsOf(n, c.Context)) > 1) {
		return ""
	}
	selected := n.Context(c.Alias, c.Context)
	for _, h := range i.Contexts {
		if h.Hold.IsByRollout() && selected != nil && n.Context(h.Alias, h.Path) == selected {
			return h.Alias
		}
	}
	return ""
}
