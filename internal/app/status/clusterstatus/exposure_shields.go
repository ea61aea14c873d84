package clusterstatus

import (
	"slices"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/base/appid"
	"github.com/quorate/quorate/internal/base/textfmt"
	"github.com/quorate/quorate/proxy/route"
)

// Shields returns an operator's drains and holds of a worker's applications whose end would expose a losing version.
func Shields(s *fsm.State, t *route.Table, r fsm.JVMRoute) (list []admin.Shield) {
	for _, hold := range s.EffectiveIntent(r).Contexts {
		if hold.Hold.IsByRollout() {
			continue
		}
		if path := shieldedPath(s, t, r, hold); path != "" {
			release := textfmt.Command("quorate", "release").Operands(string(r)).Flag("--context", hold.Alias+string(hold.Path))
			list = append(list, admin.Shield{Context: string(hold.Path), Alias: hold.Alias, Losing: string(path), Command: release.String()})
		}
	}
	return list
}

// shieldedPath returns the path of a drained, losing version of a worker that gets the cookie of the entrance, or "".
// A worker that is restarting may not have registered both applications, so other workers then supply the cookies.
func shieldedPath(s *fsm.State, t *route.Table, r fsm.JVMRoute, entrance fsm.ContextHold) fsm.Path {
	own, holds := s.Node(r), s.EffectiveIntent(r).Contexts
	for _, h := range hostsOf(s.Nodes()) {
		selects := func(alias string, p fsm.Path) bool { return appid.ID{Host: alias, Path: p}.Selects(h.vhost.Aliases, p) }
		if (own != nil && own.Config.Balancer != h.node.Config.Balancer) || !selects(entrance.Alias, entrance.Path) {
			continue
		}
		for _, c := range h.vhost.Contexts {
			isRegistered := own != nil && own.Removed == 0
			hasBoth := isRegistered && own.Context(entrance.Alias, entrance.Path) != nil && own.Context(entrance.Alias, c.Path) != nil
			if c.Path == entrance.Path || (hasBoth && h.node.Route != r) {
				continue
			}
			hasLost := slices.ContainsFunc(s.LosingAliases(r, h.node.Config.Balancer, c.Path), func(alias string) bool { return selects(alias, c.Path) })
			if h.node.Route == r {
				hasLost = h.whyClosed(s, &c) == losingVersion
			}
			isHeld := slices.ContainsFunc(holds, func(x fsm.ContextHold) bool {
				return x.Path == c.Path && x.Hold.Mode == fsm.HoldAll && selects(x.Alias, x.Path)
			})
			if hasLost && !isHeld && t.SharesCookie(h.node.Route, h.vhost.ID, entrance.Path, c.Path) {
				return c.Path
			}
		}
	}
	return ""
}
