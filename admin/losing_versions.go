package admin

import (
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// LosingVersion is an application whose version on a worker has [lost a rollout](deploying.md#the-next-release).
// The release of the whole worker keeps it out of service.
type LosingVersion struct {
	Context string `json:"context"`         // the context path
	Alias   string `json:"alias,omitempty"` // the host name that selects the application, if it needs one
	Reason  string `json:"reason"`          // how it has lost, for people
	Command string `json:"command"`         // the command that returns it to service
}

// Shield is the drain or hold of an application whose [session cookie](deploying.md#workers-with-several-applications)
// would lead new visitors to a losing version on the same worker. The release of the whole worker keeps it.
type Shield struct {
	Context string `json:"context"`         // the context path
	Alias   string `json:"alias,omitempty"` // the host name to which the drain or hold is restricted
	Losing  string `json:"losing"`          // the context path of the losing version
	Command string `json:"command"`         // the command that ends the drain or hold
}

// losingVersions returns the losing versions of a worker. Its domain counts only while it is registered.
func losingVersions(st *fsm.State, r fsm.JVMRoute) (list []LosingVersion) {
	for _, h := range st.LosingHolds(r) {
		release := textfmt.Command("quorate", "release").Operands(string(r)).Flag("--context", h.Alias+string(h.Path))
		list = append(list, LosingVersion{Context: string(h.Path), Alias: h.Alias, Reason: h.Hold.Reason, Command: release.String()})
	}
	return list
}

// setLosingVersions records what the releases of a worker do to the losing versions that it has in st.
func (d *Drain) setLosingVersions(st *fsm.State, r fsm.JVMRoute, releases []fsm.Command) {
	before := losingVersions(st, r)
	if before == nil {
		return
	}
	for _, release := range releases {
		release.Origin = fsm.FromOperator
		st, _ = fsm.Preview(st, release)
	}
	d.Losing = losingVersions(st, r)
	d.Returned = slices.DeleteFunc(before, func(v LosingVersion) bool { return slices.Contains(d.Losing, v) })
}

// contextReleases returns the commands that end the drains and holds of a worker's applications. It omits
// each command that would return a losing version to service, or end its shield.
func (s *Server) contextReleases(st *fsm.State, r fsm.JVMRoute) (commands []fsm.Command) {
	losing, shields := st.LosingHolds(r), s.cfg.Shields(st, r)
	keepsLosersOut := func(c fsm.Command) bool {
		after, result := fsm.Preview(st, c)
		return result.Code == fsm.OK && slices.Equal(after.LosingHolds(r), losing) && slices.Equal(s.cfg.Shields(after, r), shields)
	}
	for _, h := range st.EffectiveIntent(r).Contexts { // sorted by path
		release := fsm.Command{Op: fsm.OpRelease, Origin: fsm.FromOperator, Route: r, Context: h.Path}
		hasShield := slices.ContainsFunc(shields, func(x Shield) bool { return x.Context == string(h.Path) })
		if hasShield || slices.ContainsFunc(losing, func(l fsm.ContextHold) bool { return l.Path == h.Path }) {
			release.Alias = h.Alias // it can be the hold of another site
			if h.Hold.IsByRollout() || !keepsLosersOut(release) {
				continue
			}
		}
		commands = append(commands, release)
	}
	return slices.CompactFunc(commands, func(a, b fsm.Command) bool { return a.Context == b.Context && a.Alias == b.Alias })
}
